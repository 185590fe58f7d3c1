// Real clusters of kvorum or etcd on free loopback ports, with their data in a temporary directory.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { enableAuth, passwordOf } from "./auth.js";
import { Client } from "./client.js";
import { FRONTS } from "./fronts.js";
import { freePort } from "./ports.js";
import { makeDirectory, Process, removeDirectory } from "./process.js";
import { etcdPath, kvorumPath, ROOT } from "./programs.js";
import { waitFor } from "./wait.js";

const loopbackUrl = async (scheme) => `${scheme}://127.0.0.1:${await freePort()}`;

class Member {
  #command;

  // Clients and browsers use `url`, which is usually advertised. With TLS, the harness uses `plainUrl`, a second
  // port that is not advertised, because the JSON gateway does not log in by certificate.
  static async create(name, directory, tls) {
    const plainUrl = await loopbackUrl("http");
    const url = tls ? await loopbackUrl("https") : plainUrl;
    const peerUrl = await loopbackUrl("http");
    return Object.assign(new Member(), { name, directory, url, plainUrl, peerUrl });
  }

  get running() {
    return this.process?.running ?? false;
  }

  // Starts the process without waiting for it. Later calls repeat the first command.
  launch(program, flags) {
    this.#command ??= [program, flags, `${this.directory}.log`];
    this.process = new Process(...this.#command);
  }

  // Returns when the member serves linearizable reads, which requires a quorum.
  async waitUntilHealthy() {
    await this.process.waitFor(`${this.name} became healthy`, async () => {
      const signal = AbortSignal.timeout(10_000);
      const response = await fetch(`${this.plainUrl}/health`, { signal });
      return (await response.json()).health === "true";
    });
  }
}

class Cluster {
  members = [];
  directory = makeDirectory();
  #options;

  constructor(options) {
    this.#options = options;
  }

  get clientUrls() {
    return this.members.map((member) => member.url);
  }

  get consoleUrl() {
    return `${this.front.url}/ui/`;
  }

  async start() {
    const { size = 3, names = [], etcd, tls, auth, backup, front = "none", hidden } = this.#options;
    for (let i = 1; i <= size; i++) {
      const directory = path.join(this.directory, `m${i}`);
      this.members.push(await Member.create(names[i - 1] ?? `m${i}`, directory, tls));
    }
    if (tls) this.#certs("init", ...this.members.map(({ name }) => `${name}=127.0.0.1`));
    if (backup) fs.mkdirSync(path.join(this.directory, "backup"));
    for (const member of this.members) {
      member.advertisedUrl = hidden ? await loopbackUrl("http") : member.url;
      member.launch(etcd ? etcdPath() : kvorumPath(), this.#flags(member));
    }
    await Promise.all(this.members.map((member) => member.waitUntilHealthy()));
    if (auth) await enableAuth(this.client(null), auth);
    const hasConsole = this.#options.console ?? !etcd;
    if (hasConsole) this.front = await FRONTS[process.env.KVORUM_CONSOLE_FRONT || front](this);
  }

  #flags(member) {
    const { etcd, tls, audit, backup, prefixQuotas, flags = [] } = this.#options;
    const certificates = path.join(this.directory, "certs/members", member.name);
    const quotas = Object.entries(prefixQuotas ?? {}).map((quota) => quota.join("="));
    return [
      `--name=${member.name}`,
      `--data-dir=${member.directory}`,
      `--listen-client-urls=${[...new Set([member.url, member.plainUrl])].join()}`,
      `--advertise-client-urls=${member.advertisedUrl}`,
      `--listen-peer-urls=${member.peerUrl}`,
      `--initial-advertise-peer-urls=${member.peerUrl}`,
      `--initial-cluster=${this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`,
      // An overloaded host must not cause elections.
      "--election-timeout=2500",
      "--bcrypt-cost=4",
      (this.#options.console ?? !etcd) && "--enable-console",
      audit && `--audit-log=${member.directory}-audit.log`,
      backup && `--backup-url=file://${this.directory}/backup`,
      quotas.length > 0 && `--prefix-quota=${quotas.join()}`,
      tls && `--cert-file=${certificates}/server.pem`,
      tls && `--key-file=${certificates}/server-key.pem`,
      tls && `--trusted-ca-file=${certificates}/ca.pem`,
      tls && "--client-cert-auth",
      ...flags,
    ].filter(Boolean);
  }

  #certs(...args) {
    const days = String(this.#options.certificateDays ?? 365);
    const flags = ["--dir", path.join(this.directory, "certs"), "--days", days];
    execFileSync(path.join(ROOT, "deploy/certs/kvorum-certs"), [...flags, ...args]);
  }

  // Issues a client certificate for the user, and returns the flags with which kvorumctl presents it.
  certificateFlags(user) {
    this.#certs("client", user);
    const files = path.join(this.directory, "certs/clients", user);
    return [
      `--cacert=${files}/ca.pem`,
      `--cert=${files}/client.pem`,
      `--key=${files}/client-key.pem`,
    ];
  }

  // Returns a client of `member`, or else of the first member that runs. By default it acts as root
  // if authentication is enabled. With `user` null, it does not log in.
  client(user = this.#options.auth ? "root" : null, member = undefined) {
    const url = () => (member ?? this.members.find((m) => m.running) ?? this.members[0]).plainUrl;
    return new Client(url, user === null ? undefined : { name: user, password: passwordOf(user) });
  }

  // Returns the leader once all running members agree on it.
  leader() {
    const clients = this.members.map((member) => this.client(undefined, member));
    return waitFor("a leader", async () => {
      const running = this.members.filter((member) => member.running);
      const statuses = await Promise.all(
        running.map((member) => clients[this.members.indexOf(member)].call("maintenance/status")),
      );
      return running.find((_, i) =>
        statuses.every((s) => s.leader === statuses[i].header.member_id),
      );
    });
  }

  async kill(...members) {
    await Promise.all(members.map((member) => member.process.kill()));
  }

  // Starts killed members, by default all of them, and waits until they are healthy.
  async restart(...members) {
    if (members.length === 0) members = this.members.filter((member) => !member.running);
    for (const member of members) member.launch();
    await Promise.all(members.map((member) => member.waitUntilHealthy()));
  }

  async stop() {
    await this.front?.stop();
    await this.kill(...this.members.filter((member) => member.running));
    removeDirectory(this.directory);
  }
}

// Returns a healthy cluster, which the caller stops. All options are optional:
//   size             The number of members (default 3).
//   names            The members' names (default m1, m2 and so on).
//   etcd             Runs Debian's etcd instead of kvorum.
//   front            The name of the front through which consoleUrl leads; see FRONTS.
//   hidden           The members advertise client URLs at which nothing listens.
//   console          false omits --enable-console.
//   auth             Enables authentication with {roles, users}; see enableAuth.
//   audit, backup    Enable the audit logs and a continuous backup to a directory.
//   prefixQuotas     Maps prefixes to sizes, as in {"/tenant/": "1MiB"}.
//   tls              Clients must present a certificate; see certificateFlags.
//   certificateDays  The validity of all certificates (default 365).
//   flags            Further flags of every member.
export async function startCluster(options = {}) {
  const cluster = new Cluster(options);
  try {
    await cluster.start();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}
