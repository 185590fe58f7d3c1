// A front is what stands between a browser and the members: a tunnel, a load balancer or nginx.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { freePort } from "./ports.js";
import { makeDirectory, Process, removeDirectory } from "./process.js";
import { nginxPath, ROOT } from "./programs.js";

// The password of nginx's Basic authentication is in the URL, and is never entered again. A page
// therefore fails if it makes the browser forget the password.
const BASIC_LOGIN = "visitor:visitor-password";
const PASSWORD_FILE = "/etc/nginx/kvorum.htpasswd";
const UPSTREAM = "http://127.0.0.1:2379";

// Forwards each TCP connection to the member that `pick` returns. Returns:
//   url           The URL of the port.
//   disconnect()  Closes the open connections.
//   sentTo(m)     Returns everything that was sent to the member, as text.
//   stop()        Closes the port.
export async function forwardPort(pick) {
  const sockets = new Set();
  const sent = new Map();
  const server = net.createServer({ noDelay: true }, (client) => {
    const member = pick();
    const port = Number(new URL(member.url).port);
    const upstream = net.connect({ host: "127.0.0.1", port, noDelay: true });
    if (!sent.has(member)) sent.set(member, []);
    client.on("data", (chunk) => sent.get(member).push(chunk));
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ]) {
      sockets.add(from);
      from.on("error", () => to.destroy()).on("close", () => sockets.delete(from));
      from.pipe(to);
    }
  });
  await once(server.listen(await freePort(), "127.0.0.1"), "listening");
  const disconnect = () => sockets.forEach((socket) => socket.destroy());
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    disconnect,
    sentTo: (member) => Buffer.concat(sent.get(member) ?? []).toString(),
    stop() {
      server.close();
      disconnect();
    },
  };
}

// Picks a running member at random, and never the same one twice in a row if there is a choice.
function startBalancer({ members }) {
  let last = members[0];
  return forwardPort(() => {
    const others = members.filter((member) => member.running && member !== last);
    if (others.length > 0) last = others[randomInt(others.length)];
    return last;
  });
}

// Serves `location`, which is written for a member at UPSTREAM, with nginx's default settings.
async function startNginx({ members }, location) {
  const [directory, port] = [makeDirectory(), await freePort()];
  const file = (name) => path.join(directory, name);
  const temporary = ["client_body", "proxy", "fastcgi", "scgi", "uwsgi"];
  fs.writeFileSync(file("passwords"), `${BASIC_LOGIN.replace(":", ":{PLAIN}")}\n`);
  fs.writeFileSync(
    file("nginx.conf"),
    `daemon off;
    master_process off;
    pid ${file("pid")};
    events {}
    http {
      access_log off;
      ${temporary.map((name) => `${name}_temp_path ${directory};`).join("\n")}
      server {
        listen 127.0.0.1:${port};
        ${location.replace(UPSTREAM, members[0].url).replace(PASSWORD_FILE, file("passwords"))}
      }
    }`,
  );
  const process = new Process(nginxPath(), ["-e", "stderr", "-c", file("nginx.conf")], file("log"));
  await process.waitFor("nginx started", () => fs.existsSync(file("pid")));
  const login = location.includes("auth_basic") ? `${BASIC_LOGIN}@` : "";
  return {
    url: `http://${login}127.0.0.1:${port}/kvorum`,
    async stop() {
      await process.kill();
      removeDirectory(directory);
    },
  };
}

const subPath = (more = "") => `location /kvorum/ { proxy_pass ${UPSTREAM}/; ${more} }`;

function documentedLocation() {
  const page = fs.readFileSync(path.join(ROOT, "docs/console.md"), "utf8");
  return /```nginx\n([^`]*)```/.exec(page)[1];
}

// Each function starts a front before a cluster, and returns {url, stop}.
export const FRONTS = {
  none: ({ members }) => ({ url: members[0].url, stop() {} }),
  port: ({ members }) => forwardPort(() => members[0]),
  balancer: startBalancer,
  nginx: (cluster) => startNginx(cluster, subPath()),
  "nginx-basic": (cluster) =>
    startNginx(cluster, subPath(`auth_basic kvorum; auth_basic_user_file ${PASSWORD_FILE};`)),
  "nginx-documented": (cluster) => startNginx(cluster, documentedLocation()),
};
