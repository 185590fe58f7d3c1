import assert from "node:assert/strict";
import { test } from "node:test";
import { undoCommand } from "../../../features/console/web/model/undo.ts";
import { ApiError, ChangeSearch, Code, findAuthors } from "./key_model.ts";

// `logs` maps each member to a function that returns its response to a search.
function newSearch(logs, query = {}) {
  const callMember = async (endpoint, _, body) => ({
    header: { member_id: endpoint },
    enabled: true,
    supports_filters: true,
    ...(await logs[endpoint](body)),
  });
  const peers = Object.keys(logs).map((name) => ({
    name,
    target: { memberId: name, endpoint: name },
  }));
  return new ChangeSearch({ callMember }, peers, { prefix: "/app/", user: "", ...query });
}

// Returns a log with these revisions, the newest first, that returns at most 30 in each response.
const logOf =
  (revisions) =>
  ({ cursor = 0 }) => ({
    changes: revisions.slice(cursor, cursor + 30).map((revision) => ({ revision })),
    next_cursor: cursor + 30 < revisions.length ? cursor + 30 : undefined,
  });

test("each page continues the list without a hole, however the logs are filled", async () => {
  const all = Array.from({ length: 450 }, (_, i) => 450 - i);
  const isRare = (revision) => revision % 10 === 0;
  const search = newSearch({
    a: logOf(all.filter(isRare)),
    b: logOf(all.filter((r) => !isRare(r))),
  });
  for (let shown = 100; shown <= 500; shown += 100) {
    assert.ok(search.hasMore);
    await search.loadMore();
    assert.deepEqual(
      search.changes.map(({ revision }) => revision),
      all.slice(0, shown),
    );
  }
  assert.equal(search.hasMore, false);
});

test("every log that was not searched completely has its reason", async () => {
  const search = newSearch({
    disabled: () => ({ enabled: false }),
    // It ignores the filters, so its changes must not be shown.
    older: () => ({ supports_filters: false, changes: [{ revision: 5 }] }),
    etcd: () => Promise.reject(new ApiError(Code.unimplemented, "")),
    down: () => Promise.reject(new ApiError(Code.unavailable, "")),
    endless: () => ({ next_cursor: "next" }),
  });
  await search.loadMore();
  const states = search.logs.map(({ state }) => state);
  assert.deepEqual(states, ["disabled", "unsupported", "unsupported", "failed", "more"]);
  assert.deepEqual([search.changes, search.unfinished], [[], [search.logs[4]]]);
});

test("a time at or before the epoch is still a bound", async () => {
  let request;
  await newSearch({ a: (body) => void (request = body) }, { sinceMs: 2, untilMs: -5 }).loadMore();
  assert.deepEqual([request.since_unix_micros, request.until_unix_micros], ["2000", "1999"]);
});

test("an undo command names the revision, because a row may show only a part of it", () => {
  for (const kind of ["DELETE", "DELETE_RANGE"]) {
    assert.equal(undoCommand({ kind, revision: "42" }), "kvorumctl restore-keys --deleted-at 42");
  }
  for (const kind of [undefined, "LEASE_REVOKE", "LEASE_EXPIRE"]) {
    assert.equal(undoCommand({ kind, key: btoa("/a"), revision: "42" }), undefined);
  }
});

test("the history of a key reports the gaps of the logs", async () => {
  const page = { header: { member_id: "a" }, enabled: true, gaps: [{ reason: "removed member" }] };
  const peer = { name: "a", target: { memberId: "a", endpoint: "a" } };
  const authors = await findAuthors({ callMember: async () => page }, [peer, peer], { key: "k" });
  assert.deepEqual(authors.gapReasons, ["removed member"]);
});
