// Runs a demo cluster until it is interrupted, or for an hour.

import { setTimeout as delay } from "node:timers/promises";
import { passwordOf } from "./harness/auth.js";
import { AUTH } from "./harness/demo/data.js";
import { startDemo } from "./harness/demo/demo.js";

const USAGE = `usage: ./dev console demo [--single] [--idle]

Runs three members with sample data on loopback, for at most an hour, and then deletes their data.

  --single  Run one member.
  --idle    Send no traffic besides lease renewals.`;

const flags = process.argv.slice(2);
if (flags.some((flag) => flag !== "--single" && flag !== "--idle")) {
  console.error(USAGE);
  process.exit(flags.includes("--help") ? 0 : 2);
}

const { cluster, stop } = await startDemo({
  size: flags.includes("--single") ? 1 : 3,
  load: !flags.includes("--idle"),
});
for (const { name, url, process } of cluster.members) {
  console.log(`${name} serves ${url} and has PID ${process.pid}.`);
}
console.log(`The logs are in ${cluster.directory}. To stop, press Ctrl-C or kill ${process.pid}.`);
console.log(
  `The users ${Object.keys(AUTH.users).join(", ")} have the password ${passwordOf("NAME")}.`,
);
console.log(
  `Open ${cluster.consoleUrl} and log in as root with the password ${passwordOf("root")}.`,
);
await delay(3_600_000);
await stop();
