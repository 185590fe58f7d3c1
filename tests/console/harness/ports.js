// Free loopback ports. They lie below the kernel's ephemeral range, so that no outgoing connection
// takes the port of a member that is down, and above all ports that Chromium refuses to use.

import { randomInt } from "node:crypto";
import net from "node:net";

const FIRST_PORT = 11000;
const LAST_PORT = 19999;
const used = new Set();

function canListen(port) {
  return new Promise((resolve) => {
    const server = net.createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

// Never returns the same port twice.
export async function freePort() {
  for (let attempt = 0; attempt < 1000; attempt++) {
    const port = randomInt(FIRST_PORT, LAST_PORT + 1);
    if (used.has(port)) continue;
    used.add(port);
    if (await canListen(port)) return port;
  }
  throw new Error(`no port between ${FIRST_PORT} and ${LAST_PORT} is free`);
}
