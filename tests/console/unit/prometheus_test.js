import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Metrics,
  histogramIncrease,
  quantile,
} from "../../../features/console/web/lib/prometheus.ts";

const metrics = new Metrics(`# HELP requests_total requests_total 9
requests_total{method="Put",note="a } \\" 7,x=\\"y"} 2 1700000000
requests_total{method="Range"} 1.5e+03
has_leader 1
not a sample
seconds_bucket{method="Put",le="0.1"} 1
seconds_bucket{method="Put",le="+Inf"} 2
seconds_bucket{method="Range",le="0.1"} 10
seconds_bucket{method="Range",le="+Inf"} 20
`);
const histogram = (counts) => new Map(counts.map((count, i) => [[1, 2, 4, Infinity][i], count]));

test("sum selects series by label, and tells a missing metric from zero", () => {
  const sumOf = (method) => metrics.sum("requests_total", ({ labels }) => labels.method === method);
  assert.deepEqual([metrics.sum("requests_total"), sumOf("Put"), sumOf("Txn")], [1502, 2, 0]);
  assert.deepEqual([metrics.sum("has_leader"), metrics.sum("absent")], [1, undefined]);
  assert.deepEqual(Object.keys(metrics.series("requests_total")[0].labels), ["method", "note"]);
});

test("histogram merges series", () => {
  assert.deepEqual([...metrics.histogram("seconds")].flat(), [0.1, 11, Infinity, 22]);
});

test("the increase across a restart is empty", () => {
  const [early, late] = [histogram([1, 2, 2, 2]), histogram([1, 5, 6, 7])];
  assert.deepEqual(histogramIncrease(early, late), histogram([0, 3, 4, 5]));
  assert.equal(histogramIncrease(late, early).size, 0);
});

test("quantile interpolates within a bucket, and stops at the last finite bound", () => {
  const quantiles = [0.1, 0.2, 0.5, 0.99].map((q) => quantile(histogram([20, 20, 80, 100]), q));
  assert.deepEqual(quantiles, [0.5, 1, 3, 4]);
  assert.equal(quantile(histogram([0, 0, 0, 0]), 0.5), undefined);
  assert.equal(quantile(new Map(), 0.5), undefined);
});
