import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeSamples } from "../../../features/console/web/model/activity.ts";

const sample = (name, seconds, response) => ({
  name,
  response: { elapsed_microseconds: String(seconds * 1e6), ...response },
});
const row = (prefix, counts) => ({ prefix: btoa(prefix), counts });
const figures = (rows, counter) => rows.map(({ subject, rates }) => [subject, rates[counter]]);

test("rates add up over the members, each over its own duration", () => {
  const { total, prefixes, isApproximate } = mergeSamples(
    [
      sample("m1", 2, {
        total: { writes: "22" },
        prefixes: [row("/a/", { writes: "12" }), row("/\xff/", { writes: "10" })],
      }),
      sample("m2", 4, { total: { writes: "8" }, prefixes: [row("/\xff/", { writes: "8" })] }),
      sample("m3", 2, {}),
    ],
    "writes",
  );
  assert.deepEqual([total.writes, total.reads, isApproximate], [13, 0, false]);
  assert.deepEqual(figures(prefixes, "writes"), [
    ["/\xff/", 7],
    ["/a/", 6],
  ]);
});

test("each order ranks by its own counters", () => {
  const prefixes = [
    row("writes", { writes: "5" }),
    row("reads", { reads: "5" }),
    row("events", { events: "5" }),
    row("bytes", { write_bytes: "9", event_bytes: "9" }),
    row("operations", { writes: "2", reads: "2", events: "2", read_bytes: "10" }),
  ];
  for (const order of ["writes", "reads", "events", "bytes", "operations"]) {
    assert.equal(mergeSamples([sample("m1", 1, { prefixes })], order).prefixes[0].subject, order);
  }
});

test("a client is its user, its certificate and its address", () => {
  const bob = { user: "bob", address: "10.0.0.1" };
  const others = [{ ...bob, address: "10.0.0.2" }, { ...bob, certificate_name: "app" }, {}];
  const clients = (list) => ({
    clients: list.map((client) => ({ client, counts: { reads: "1" } })),
  });
  const samples = [sample("m1", 1, clients([...others, bob])), sample("m2", 1, clients([bob]))];
  assert.deepEqual(figures(mergeSamples(samples, "reads").clients, "reads"), [
    [bob, 2],
    ...others.map((client) => [client, 1]),
  ]);
});

test("only the busiest rows remain", () => {
  const prefixes = Array.from({ length: 100 }, (_, i) => row(`/${i}/`, { reads: String(i) }));
  const activity = mergeSamples([sample("m1", 1, { prefixes, approximate: true })], "reads");
  assert.deepEqual([activity.prefixes.length, activity.prefixes[0].subject], [12, "/99/"]);
  assert.ok(activity.isApproximate);
});

test("slow watchers name their member, and the slowest is first", () => {
  const behind = (revisions) => ({ slow_watchers: [{ revisions_behind: revisions }] });
  const samples = [sample("m1", 1, behind("900")), sample("m2", 1, behind("1000"))];
  assert.deepEqual(mergeSamples(samples, "reads").slowWatchers, [
    { member: "m2", revisions_behind: "1000" },
    { member: "m1", revisions_behind: "900" },
  ]);
});

test("failures add up by status code, and the most frequent is first", () => {
  const failed = (code, count) => ({ code, count });
  const samples = [
    sample("m1", 2, { failed: [failed("NotFound", "8"), failed("ResourceExhausted", "6")] }),
    sample("m2", 1, { failed: [failed("ResourceExhausted", "2")] }),
    sample("m3", 1, {}),
  ];
  assert.deepEqual(mergeSamples(samples, "reads").failures, [
    ["ResourceExhausted", 5],
    ["NotFound", 4],
  ]);
});
