import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../../console/web/lib/prometheus.ts";
import { scrapeOf, Traffic, WINDOW_MS } from "../../../console/web/model/traffic.ts";

// Returns a histogram with `fast` observations under 10 ms, and `slow` ones from 10 to 20 ms.
function buckets(fast = 0, slow = 0) {
  return new Map([
    [0.01, fast],
    [0.02, fast + slow],
    [Infinity, fast + slow],
  ]);
}

// Each round is [timeMs, figures by member]. Returns the last point.
function lastPoint(...rounds) {
  const traffic = new Traffic();
  for (const [timeMs, members] of rounds) {
    const zero = { timeMs, reads: 0, writes: 0, latency: buckets(), fsync: buckets() };
    const scrapes = Object.entries(members).map(([id, figures]) => [id, { ...zero, ...figures }]);
    traffic.add(new Map(scrapes), timeMs);
  }
  return traffic.points.at(-1);
}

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

test("rates add up over the members, each over its own interval", () => {
  const { reads, writes } = lastPoint(
    [0, { a: { reads: 100 }, b: { writes: 10 } }],
    [4000, { a: { timeMs: 2000, reads: 120, writes: 2 }, b: { reads: 4, writes: 30 } }],
  );
  assert.deepEqual([reads, writes], [11, 6]);
});

test("latency covers the interval and all members, and fsync each member", () => {
  const { p50, p99, fsyncP99 } = lastPoint(
    [0, { a: { latency: buckets(0, 1000) }, b: {} }],
    [
      2000,
      { a: { latency: buckets(50, 1000) }, b: { latency: buckets(0, 50), fsync: buckets(9) } },
    ],
  );
  assert.deepEqual([p50.toFixed(4), p99.toFixed(4)], ["0.0100", "0.0198"]);
  assert.deepEqual([fsyncP99.get("a"), fsyncP99.get("b").toFixed(4)], [undefined, "0.0099"]);
});

for (const [what, ...rounds] of [
  ["the first scrape", [0, { a: { reads: 9 } }]],
  ["a restart", [0, { a: { reads: 9 } }], [2000, { a: { reads: 1 } }]],
  ["a long pause", [0, { a: {} }], [60_000, { a: { reads: 9 } }]],
  ["a clock that is set back", [2000, { a: {} }], [0, { a: { reads: 9 } }]],
  ["a member that is down", [0, { a: {} }], [2000, {}]],
]) {
  test(`${what} leaves a gap`, () => {
    const { reads, writes, p99 } = lastPoint(...rounds);
    assert.deepEqual([reads, writes, p99], [undefined, undefined, undefined]);
  });
}

test("a scrape just after the last one is ignored", () => {
  const rounds = [
    [0, { a: {} }],
    [2000, { a: { reads: 20 } }],
    [2050, { a: { reads: 20 } }],
  ];
  assert.equal(lastPoint(...rounds).timeMs, 2000);
  assert.equal(lastPoint(...rounds, [4000, { a: { reads: 40 } }]).reads, 10);
});

test("points expire after the window", () => {
  const traffic = new Traffic();
  for (const timeMs of [0, 2000, WINDOW_MS + 1000]) traffic.add(new Map(), timeMs);
  assert.deepEqual(
    traffic.points.map(({ timeMs }) => timeMs),
    [2000, WINDOW_MS + 1000],
  );
});
