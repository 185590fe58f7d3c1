// A client of the JSON gateway. Keys and values are strings or Buffers, and 64-bit integers in
// responses are strings.

import http from "node:http";
import { TIMEOUT_MS } from "./wait.js";

const UNAUTHENTICATED = 16;
const MAX_TXN_OPS = 128;

export const base64 = (data) => Buffer.from(data).toString("base64");

// Returns the fields `key` and `range_end` that select all keys with the prefix.
export function prefixRange(prefix) {
  const bytes = Buffer.from(prefix);
  const last = bytes.findLastIndex((byte) => byte !== 0xff);
  const end = last < 0 ? [0] : [...bytes.subarray(0, last), bytes[last] + 1];
  return { key: base64(bytes.length > 0 ? bytes : [0]), range_end: base64(end) };
}

export class ApiError extends Error {
  // `code` is the gRPC status code.
  constructor(rpc, code, message) {
    super(`${rpc}: ${message}`);
    this.code = code;
  }
}

// Unlike fetch(), node:http lets a lock request wait for longer than five minutes.
async function post(url, body, headers, signal) {
  const response = await new Promise((resolve, reject) => {
    http
      .request(url, { method: "POST", headers, signal, agent: false }, resolve)
      .on("error", reject)
      .end(JSON.stringify(body));
  });
  const text = Buffer.concat(await response.toArray()).toString();
  return { ok: response.statusCode === 200, text };
}

export class Client {
  #url;
  #credentials;
  #token;

  // `url` returns the endpoint for the next request. `credentials` is {name, password} or undefined.
  constructor(url, credentials) {
    this.#url = url;
    this.#credentials = credentials;
  }

  // Calls an RPC such as "kv/range" and returns its response. Logs in when necessary.
  async call(rpc, request = {}, signal = AbortSignal.timeout(TIMEOUT_MS)) {
    if (!this.#credentials) return this.#send(rpc, request, signal);
    if (this.#token) {
      try {
        return await this.#send(rpc, request, signal, this.#token);
      } catch (error) {
        if (error.code !== UNAUTHENTICATED && !/auth store is old/.test(error.message)) throw error;
      }
    }
    this.#token = (await this.#send("auth/authenticate", this.#credentials, signal)).token;
    return this.#send(rpc, request, signal, this.#token);
  }

  async #send(rpc, request, signal, token) {
    const headers = token ? { Authorization: token } : {};
    const { ok, text } = await post(`${this.#url()}/v3/${rpc}`, request, headers, signal);
    if (ok) return JSON.parse(text);
    const { code, message = text } = text.startsWith("{") ? JSON.parse(text) : {};
    throw new ApiError(rpc, code, message);
  }

  // Returns the revision of the write.
  async put(key, value, lease) {
    const { header } = await this.call("kv/put", { key: base64(key), value: base64(value), lease });
    return header.revision;
  }

  // Writes an iterable of [key, value] in as few transactions as possible.
  async putAll(entries) {
    let success = [];
    let bytes = 0;
    for (const [key, value] of entries) {
      success.push({ request_put: { key: base64(key), value: base64(value) } });
      bytes += key.length + value.length;
      if (success.length < MAX_TXN_OPS && bytes < 512 << 10) continue;
      await this.call("kv/txn", { success });
      [success, bytes] = [[], 0];
    }
    if (success.length > 0) await this.call("kv/txn", { success });
  }

  // Returns the key's KeyValue with `value` as a Buffer, or undefined if the key does not exist.
  async get(key) {
    const { kvs: [kv] = [] } = await this.call("kv/range", { key: base64(key) });
    return kv && { ...kv, key, value: Buffer.from(kv.value ?? "", "base64") };
  }

  async count(prefix) {
    const { count = 0 } = await this.call("kv/range", { ...prefixRange(prefix), count_only: true });
    return Number(count);
  }

  async delete(key) {
    await this.call("kv/deleterange", { key: base64(key) });
  }

  // Returns the ID of a new lease.
  async grant(seconds) {
    return (await this.call("lease/grant", { TTL: seconds })).ID;
  }
}
