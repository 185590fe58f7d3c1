// Runs `kvorumctl console` in front of a cluster.

import { randomUUID } from "node:crypto";
import path from "node:path";
import { Process } from "./process.js";
import { kvorumctlPath } from "./programs.js";

const LINK = /http:\/\/127\.0\.0\.1:\d+\/ui\/#token=[0-9a-f]+(?=\s)/g;

// `flags` are further flags of kvorumctl, such as cluster.certificateFlags("alice"). Returns:
//   origin      The proxy's origin.
//   nextLink()  Returns a one-time link that it has not returned before. The command prints the
//               next link only after the previous one has been used.
//   process     The command's Process.
//   stop()      Kills the command.
export async function startProxy(cluster, flags = [], endpoints = cluster.clientUrls) {
  const process = new Process(
    kvorumctlPath(),
    ["console", `--endpoints=${endpoints.join()}`, ...flags],
    path.join(cluster.directory, `proxy-${randomUUID()}.log`),
  );
  const link = (index) =>
    process.waitFor("the console's link was printed", () => process.output.match(LINK)?.[index]);
  let returned = 0;
  return {
    origin: new URL(await link(0)).origin,
    nextLink: () => link(returned++),
    process,
    stop: () => process.kill(),
  };
}
