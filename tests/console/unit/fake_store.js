// A multi-version store with the interface of the console's Client, as far as the key browser reads.
// Keys and values are byte strings. It responds without timers, so tests are deterministic.

import { ApiError, Code } from "./key_model.ts";

const encode = ({ key, value, ...numbers }) => ({ key: btoa(key), value: btoa(value), ...numbers });

function contains({ key, range_end: end }, candidate) {
  if (end === undefined) return candidate === atob(key);
  return candidate >= atob(key) && (atob(end) === "\0" || candidate < atob(end));
}

export class FakeStore {
  hasQuorum = true;
  revision = 1;
  compactRevision = 0;
  // All changes in order. A deletion has version 0.
  changes = [];
  // Every request as [rpc, body].
  requests = [];
  // Runs before each request, and before each batch of a watch. It may wait or throw.
  intercept = () => {};
  watchBatchEvents = 3;
  #current = new Map();
  #sorted;

  constructor(keys = []) {
    for (const key of keys) this.put(key, "");
  }

  put(key, value) {
    const version = (this.#current.get(key)?.version ?? 0) + 1;
    this.#current.set(key, this.#record(key, value, version));
  }

  delete(key) {
    if (this.#current.delete(key)) this.#record(key, "", 0);
  }

  #record(key, value, version) {
    this.#sorted = undefined;
    this.changes.push({ key, value, version, mod_revision: ++this.revision });
    return this.changes.at(-1);
  }

  #stateAt(revision) {
    const inOrder = (changes) =>
      [...changes].filter(({ version }) => version > 0).sort((a, b) => (a.key < b.key ? -1 : 1));
    if (!revision) return (this.#sorted ??= inOrder(this.#current.values()));
    if (revision < this.compactRevision) {
      throw new ApiError(11, "etcdserver: mvcc: required revision has been compacted");
    }
    const past = this.changes.filter((change) => change.mod_revision <= revision);
    return inOrder(new Map(past.map((change) => [change.key, change])).values());
  }

  #range(request) {
    const all = this.#stateAt(request.revision).filter(({ key }) => contains(request, key));
    const kvs = request.count_only ? [] : all.slice(0, request.limit || undefined).map(encode);
    const header = { revision: String(this.revision) };
    return { header, kvs, count: String(all.length), more: kvs.length < all.length };
  }

  async call(rpc, body) {
    this.requests.push([rpc, body]);
    await this.intercept(rpc, body);
    if (rpc === "kv/range") return this.#range(body);
    if (rpc === "maintenance/status") return { header: { revision: String(this.revision) } };
    if (body.success.length > 128) throw new ApiError(Code.unknown, "too many operations");
    return {
      responses: body.success.map((op) => ({ response_range: this.#range(op.request_range) })),
    };
  }

  // Replays the existing events only, and then stays open until the signal is aborted.
  async watch(request, signal, receive) {
    receive({ created: true });
    if (request.start_revision < this.compactRevision) {
      if (!receive({ canceled: true, compact_revision: String(this.compactRevision) })) return;
    }
    const events = this.changes
      .filter(({ key }) => contains(request, key))
      .filter((change) => change.mod_revision >= request.start_revision)
      .map((change) => ({ type: change.version ? undefined : "DELETE", kv: encode(change) }));
    while (events.length > 0) {
      const batch = events.splice(0, this.watchBatchEvents);
      await this.intercept("watch", batch);
      if (!receive({ events: batch })) return;
    }
    signal.throwIfAborted();
    await new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  }
}
