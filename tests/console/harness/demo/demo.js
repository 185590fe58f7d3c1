// A cluster with realistic data, for screenshots and for trying the console.

import { setMaxListeners } from "node:events";
import { startCluster } from "../cluster.js";
import { startLeaseHolders, startLoad } from "./clients.js";
import { AUTH, PREFIX_QUOTAS, writeData } from "./data.js";

// Returns {cluster, stop}. The cluster has authentication, audit logs, prefix quotas and a backup.
// `load` adds light traffic, and the other options are those of startCluster.
export async function startDemo({ load = false, ...options } = {}) {
  const cluster = await startCluster({
    auth: AUTH,
    audit: true,
    backup: true,
    prefixQuotas: PREFIX_QUOTAS,
    ...options,
  });
  const clients = new AbortController();
  setMaxListeners(100, clients.signal);
  const stop = () => {
    clients.abort();
    return cluster.stop();
  };
  try {
    await writeData(cluster);
    await startLeaseHolders(cluster, clients.signal);
  } catch (error) {
    await stop();
    throw error;
  }
  if (load) startLoad(cluster, clients.signal);
  return { cluster, stop };
}
