// The locations of the programs that the tests start. Each function throws if its program is missing.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

function firstExisting(candidates, advice) {
  const found = candidates.find((candidate) => fs.existsSync(candidate));
  if (!found) throw new Error(`cannot find ${path.basename(candidates[0])}; ${advice}`);
  return path.resolve(found);
}

export function kvorumPath() {
  const file = process.env.KVORUM_BIN || path.join(ROOT, "build/release/kvorum");
  return firstExisting([file], "run ./dev build, or set KVORUM_BIN");
}

export function kvorumctlPath() {
  const file = path.join(path.dirname(kvorumPath()), "kvorumctl");
  return firstExisting([file], "it must be beside the server");
}

// Returns Debian's etcd, which is version 3.4 on Debian 12 and 3.5 on Debian 13.
export function etcdPath() {
  const files = ["3.4", "3.5"].map((version) => `${ROOT}/build/etcd-${version}/usr/bin/etcd`);
  return firstExisting(files, "./dev console test unpacks it");
}

export function nginxPath() {
  return firstExisting([`${ROOT}/build/nginx/usr/sbin/nginx`], "./dev console test unpacks it");
}

export function chromiumPath() {
  const onPath = process.env.PATH.split(":").map((directory) => path.join(directory, "chromium"));
  const { CHROMIUM_BIN } = process.env;
  return firstExisting(CHROMIUM_BIN ? [CHROMIUM_BIN] : onPath, "install it, or set CHROMIUM_BIN");
}
