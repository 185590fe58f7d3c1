// Runs a real kube-apiserver, without controllers, over a single kvorum member.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import https from "node:https";
import path from "node:path";
import { prefixRange } from "../harness/client.js";
import { startCluster } from "../harness/cluster.js";
import { freePort } from "../harness/ports.js";
import { Process } from "../harness/process.js";
import { ROOT } from "../harness/programs.js";
import { TIMEOUT_MS, waitFor } from "../harness/wait.js";

const GET_TOOLS = "tests/compat/helm/get-tools";
const TOOLS = "build/helm";
const PROGRAM = path.join(ROOT, TOOLS, "api/bin/kube-apiserver");

// The reason to skip a test, or false. In CI, startApiServer() downloads the program instead.
export const MISSING =
  !fs.existsSync(PROGRAM) && !process.env.CI && `run ${GET_TOOLS} ${TOOLS}, which needs micromamba`;

function encryptionConfiguration(resource) {
  const keys = [{ name: "key1", secret: randomBytes(32).toString("base64") }];
  return JSON.stringify({
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: [resource], providers: [{ aescbc: { keys } }] }],
  });
}

class ApiServer {
  #cluster;
  #port;
  #process;
  #token = randomBytes(16).toString("hex");

  constructor(cluster) {
    this.#cluster = cluster;
  }

  #file(name, content) {
    const file = path.join(this.#cluster.directory, name);
    if (content !== undefined) fs.writeFileSync(file, content);
    return file;
  }

  #opensslRequest(...flags) {
    const args = ["req", "-new", "-key", this.#file("key.pem"), "-subj", "/CN=test", ...flags];
    return execFileSync("openssl", args, { encoding: "utf8" });
  }

  async start({ encrypt, flags = [] }) {
    const key = this.#file("key.pem");
    execFileSync("openssl", ["ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key]);
    // The server's self-signed certificate and a signing request, which samples can contain too.
    this.pem = {
      certificate: this.#opensslRequest("-x509", "-addext", "subjectAltName=IP:127.0.0.1"),
      request: this.#opensslRequest(),
    };
    this.#port = await freePort();
    const encryption = encrypt && this.#file("encryption.json", encryptionConfiguration(encrypt));
    const args = [
      `--etcd-servers=${this.#cluster.members[0].url}`,
      "--bind-address=127.0.0.1",
      "--advertise-address=127.0.0.1",
      `--secure-port=${this.#port}`,
      `--tls-cert-file=${this.#file("certificate.pem", this.pem.certificate)}`,
      `--tls-private-key-file=${key}`,
      "--endpoint-reconciler-type=none",
      "--service-cluster-ip-range=10.96.0.0/24",
      "--service-account-issuer=https://kubernetes.test",
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      `--token-auth-file=${this.#file("tokens", `${this.#token},admin,1,system:masters`)}`,
      "--authorization-mode=RBAC",
      "--disable-admission-plugins=ServiceAccount",
      ...(encryption ? [`--encryption-provider-config=${encryption}`] : []),
      ...flags,
    ];
    this.#process = new Process(PROGRAM, args, this.#file("kube-apiserver.log"));
    await this.#process.waitFor("kube-apiserver became ready", () => this.#send("GET", "/readyz"));
  }

  // Returns the body of a successful response.
  async #send(method, url, body) {
    const options = {
      method,
      ca: this.pem.certificate,
      signal: AbortSignal.timeout(TIMEOUT_MS),
      headers: {
        Authorization: `Bearer ${this.#token}`,
        "Content-Type": "application/json",
        "User-Agent": "kubectl", // This becomes the manager in metadata.managedFields.
      },
    };
    const response = await new Promise((resolve, reject) => {
      const request = https.request(`https://127.0.0.1:${this.#port}${url}`, options, resolve);
      request.on("error", reject).end(JSON.stringify(body));
    });
    const text = Buffer.concat(await response.toArray()).toString();
    if (response.statusCode >= 300) throw new Error(`${method} ${url}: ${text}`);
    return text;
  }

  async get(url) {
    return JSON.parse(await this.#send("GET", url));
  }

  // Returns the resources of one version that are kept in the store, each with its `url`.
  async #resourcesOf(apiVersion, namespace) {
    const base = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
    return (await this.get(base)).resources
      .filter(({ verbs }) => verbs.includes("watch"))
      .map((resource) => {
        const scope = namespace && resource.namespaced ? `/namespaces/${namespace}` : "";
        return { ...resource, url: `${base}${scope}/${resource.name}` };
      });
  }

  // Returns the stored resources of all groups and versions.
  async resources() {
    const { groups } = await this.get("/apis");
    const versions = groups.flatMap((group) => group.versions.map((v) => v.groupVersion));
    return (await Promise.all(["v1", ...versions].map((v) => this.#resourcesOf(v)))).flat();
  }

  // Returns the URL of the object's collection. A new custom resource is served only after a delay.
  async #collectionOf({ apiVersion, kind, metadata }) {
    const resource = await waitFor(`the resource of ${apiVersion} ${kind}`, async () =>
      (await this.#resourcesOf(apiVersion, metadata.namespace)).find((r) => r.kind === kind),
    );
    return resource.url;
  }

  async create(objects) {
    for (const object of objects) {
      await this.#send(
        "POST",
        `${await this.#collectionOf(object)}?fieldValidation=Strict`,
        object,
      );
    }
  }

  // Returns the API server's current JSON for the object with this type and name.
  async read(object) {
    return this.get(`${await this.#collectionOf(object)}/${object.metadata.name}`);
  }

  async replace(object) {
    await this.#send("PUT", `${await this.#collectionOf(object)}/${object.metadata.name}`, object);
  }

  // Returns [{key, value}] for the keys with the prefix, by default at the latest revision.
  async stored(prefix, revision) {
    const range = { ...prefixRange(prefix), revision };
    const { kvs = [] } = await this.#cluster.client().call("kv/range", range);
    return kvs.map((kv) => ({
      key: Buffer.from(kv.key, "base64").toString(),
      value: Buffer.from(kv.value ?? "", "base64"),
    }));
  }

  async stop() {
    await this.#process?.kill();
    await this.#cluster.stop();
  }
}

// Returns a ready API server, which the caller stops. The options are `encrypt`, the name of a
// resource to encrypt, and further `flags`.
export async function startApiServer(options = {}) {
  execFileSync(GET_TOOLS, [TOOLS], { cwd: ROOT });
  const server = new ApiServer(await startCluster({ size: 1, console: false }));
  try {
    await server.start(options);
  } catch (error) {
    await server.stop();
    throw error;
  }
  return server;
}
