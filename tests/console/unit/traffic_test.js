import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../../features/console/web/lib/prometheus.ts";
import { pointsOf } from "../../../features/console/web/model/traffic_points.ts";
import { ScrapeHistory, scrapeOf } from "../../../features/console/web/model/traffic_scrapes.ts";
import { Traffic } from "./api.ts";

const NONE = { reads: 0, writes: 0, latency: new Map(), fsync: new Map() };

// Returns intervals of 5 s with the same figures, from `startMs` until at most `endMs`.
function intervals(startMs, endMs, figures) {
  return Array.from({ length: Math.floor((endMs - startMs) / 5000) }, (_, i) => ({
    ...NONE,
    ...figures,
    startMs: startMs + i * 5000,
    endMs: startMs + (i + 1) * 5000,
  }));
}

const points = (members, nowMs, windowMs = 60_000) =>
  pointsOf(new Map(Object.entries(members)), nowMs, windowMs);

test("a steady load gives a flat sum, however the members' intervals lie", () => {
  for (let nowMs = 100_000; nowMs <= 105_000; nowMs += 250) {
    const [a, b] = [intervals(0, nowMs, { writes: 50 }), intervals(1700, nowMs, { writes: 20 })];
    const all = points({ a, b }, nowMs);
    assert.deepEqual(new Set(all.map(({ writes }) => writes.toFixed(6))), new Set(["14.000000"]));
    assert.ok(all.at(-1).timeMs >= nowMs - 10_000);
  }
});

test("the time before any member's start is a gap, and a long window has fewer points", () => {
  const a = intervals(90_000, 100_000, { reads: 5 });
  const reads = points({ a }, 100_000, 20_000).map((point) => point.reads);
  assert.deepEqual(reads, [undefined, undefined, undefined, 1, 1]);
  assert.equal(points({ a }, 120_000, 12 * 3600_000).length, 361);
});

test("latency covers all members, also with different buckets, and fsync each member", () => {
  const buckets = (...pairs) => new Map(pairs);
  const a = intervals(0, 5000, { latency: buckets([0.01, 50]) });
  const b = intervals(0, 5000, {
    latency: buckets([0.015, 0], [0.02, 50]),
    fsync: buckets([0.01, 9]),
  });
  const { p50, p99, fsyncP99 } = points({ a, b }, 5000).at(-1);
  assert.deepEqual([p50.toFixed(4), p99.toFixed(4)], ["0.0100", "0.0199"]);
  assert.deepEqual([fsyncP99.get("a"), fsyncP99.get("b").toFixed(4)], [undefined, "0.0099"]);
});

test("members that are missing from the charts are named", async (t) => {
  t.mock.method(Date, "now", () => 1_000_000);
  const seconds = { 1: 300, 2: 60 };
  const callMember = async (_, __, { member_id }) => {
    const interval = {
      duration_milliseconds: seconds[member_id] * 1000,
      writes: seconds[member_id],
    };
    return { traffic: { header: { member_id }, intervals: [interval] } };
  };
  const peers = ["1", "2", "3"].map((id) => ({
    id,
    name: `m${id}`,
    target: id in seconds ? { memberId: id, isRelayed: true } : undefined,
  }));
  const result = await new Traffic().read({ callMember }, peers, { windowMs: 300_000 });
  assert.deepEqual(result.omissions, ["m2 (before the last 60 s)", "m3 (it is unreachable)"]);
  assert.equal(result.points.at(-1).writes.toFixed(6), "2.000000");
});

test("a scrape counts only key-value requests", () => {
  const metrics = new Metrics(`
grpc_server_handled_total{grpc_code="OK",grpc_method="Range"} 5
grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Range"} 1
grpc_server_handled_total{grpc_code="OK",grpc_method="Put"} 2
grpc_server_handled_total{grpc_code="OK",grpc_method="Txn"} 1
grpc_server_handled_total{grpc_code="OK",grpc_method="Status"} 100
etcd_server_request_duration_seconds_bucket{type="Put",le="+Inf"} 2
etcd_server_request_duration_seconds_bucket{type="LeaseGrant",le="+Inf"} 100
grpc_server_handling_seconds_bucket{grpc_method="Put",le="+Inf"} 50`);
  const { reads, writes, latency } = scrapeOf(metrics, 0);
  assert.deepEqual([reads, writes, [...latency]], [6, 3, [[Infinity, 2]]]);
});

test("a scrape of an older etcd uses the histogram of gRPC", () => {
  const metrics = new Metrics('grpc_server_handling_seconds_bucket{grpc_method="Put",le="+Inf"} 5');
  assert.deepEqual([...scrapeOf(metrics, 0).latency], [[Infinity, 5]]);
});

// Each scrape is [timeMs, figures]. Returns the intervals between them.
function scraped(...scrapes) {
  const history = new ScrapeHistory();
  for (const [timeMs, figures] of scrapes) history.add({ ...NONE, timeMs, ...figures });
  return history.intervals;
}

test("scrapes yield the increase, and one just after the last is ignored", () => {
  const cumulative = (fast, all) =>
    new Map([
      [0.01, fast],
      [Infinity, all],
    ]);
  const [interval, ...rest] = scraped(
    [0, { reads: 100, latency: cumulative(1, 2) }],
    [2000, { reads: 120, latency: cumulative(4, 9) }],
    [2050, { reads: 121 }],
  );
  assert.deepEqual([interval.reads, [...interval.latency.values()], rest], [20, [3, 4], []]);
});

for (const [what, ...scrapes] of [
  ["the first scrape", [0, { reads: 9 }]],
  ["a restart", [0, { reads: 9 }], [2000, { reads: 1 }]],
  ["a long pause", [0, {}], [100_000, { reads: 9 }]],
  ["a clock that is set back", [2000, {}], [0, { reads: 9 }]],
]) {
  test(`${what} yields no interval`, () => assert.deepEqual(scraped(...scrapes), []));
}
