import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError, Code, KeyWriter } from "./key_model.ts";

const base = { key: "k", value: "old", createRevision: 2, modRevision: 5, version: 3 };
const change = (value) => ({ key: "k", base, value });
const LOST = new ApiError(Code.unavailable, "this browser cannot connect");

// Returns a writer whose first write fails with `error`, and whose second one finds `current`.
async function afterFailure(error, first, current) {
  const kvs = current && [{ create_revision: "2", ...current, value: btoa(current.value) }];
  const conflict = { responses: [{ response_range: { kvs } }] };
  let writes = 0;
  const write = () => (writes++ === 0 ? Promise.reject(error) : Promise.resolve(conflict));
  const writer = new KeyWriter({ write });
  await assert.rejects(writer.apply(first), error);
  assert.equal(writer.isWriting, false);
  return writer;
}

test("a conflict after a lost response names another client only if that is certain", async () => {
  for (const [first, second, current, expected] of [
    ["a", "a", { value: "a", version: "4" }, "present"],
    ["a", "b", { value: "a", version: "4" }, "self"],
    ["a", "a", { value: "theirs", version: "4" }, "other"],
    ["a", "a", { value: "a", version: "4", lease: "7" }, "other"],
    ["a", "a", { value: "theirs", version: "5" }, "unknown"],
    ["a", "a", undefined, "unknown"],
    [undefined, undefined, undefined, "present"],
    [undefined, undefined, { value: "new", version: "1", create_revision: "9" }, "unknown"],
  ]) {
    const writer = await afterFailure(LOST, change(first), current);
    const { kind, author } = await writer.apply(change(second));
    assert.equal(author ?? kind, expected, JSON.stringify([first, second, current]));
  }
});

test("only a rejection proves that a write had no effect", async () => {
  for (const [error, isUncertain] of [
    [LOST, true],
    [new ApiError(Code.unknown, "HTTP status 500"), true],
    [new ApiError(Code.unknown, "the request is too large (HTTP status 413)"), false],
    [new ApiError(Code.permissionDenied, "etcdserver: permission denied"), false],
    [new Error("No member with a quorum can be reached."), false],
  ]) {
    assert.equal((await afterFailure(error, change("a"))).isUncertain, isUncertain, error.message);
  }
});
