import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { shellWord } from "../../../features/console/web/lib/shell.ts";
import { undoCommand } from "../../../features/console/web/model/undo.ts";
import { ApiError, ChangeSearch, Code } from "./key_model.ts";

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

test("an undo command has the narrowest prefix that covers the searched keys", () => {
  const range = (start, end) => ({
    kind: "DELETE_RANGE",
    range_key: btoa(start),
    range_end: btoa(end),
  });
  for (const [change, searched, prefix] of [
    [{ kind: "DELETE", key: btoa("/app/a") }, "/app/", "/app/a"],
    [{ kind: "DELETE", key: btoa("/app/a\0b") }, "", "/app/a"],
    [range("/app/", "/app0"), "", "/app/"],
    [range("/app/", "/app0"), "/app/db/", "/app/db/"],
    [range("/app/a", "/app/f"), "/", "/app/"],
    [range("/app/a", "\0"), "", "''"],
    [range("\0", "\0"), "/app/", "/app/"],
  ]) {
    assert.equal(
      undoCommand({ ...change, revision: "42" }, searched),
      `kvorumctl restore-keys --prefix ${prefix} --from-revision 41`,
    );
  }
  for (const kind of [undefined, "LEASE_REVOKE", "LEASE_EXPIRE"]) {
    assert.equal(undoCommand({ kind, key: btoa("/a"), revision: "42" }, ""), undefined);
  }
});

test("a shell passes on a quoted word exactly, and the word has no hidden character", () => {
  const bytes = Array.from({ length: 255 }, (_, i) => `${String.fromCharCode(i + 1)}a`);
  const words = [...bytes, "", "it's $HOME `true` \\ *", "\xc3\xa4 b", "\xe2\x80\xae", "'\n\\"];
  const quoted = words.map(shellWord).join(" ");
  assert.match(quoted, /^[ -~ä]*$/);
  const output = execFileSync("bash", ["-c", `printf '%s\\0' ${quoted}`], { encoding: "latin1" });
  assert.deepEqual(output.split("\0").slice(0, -1), words);
});
