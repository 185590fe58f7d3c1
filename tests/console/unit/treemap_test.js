import assert from "node:assert/strict";
import { test } from "node:test";
import { squarify } from "../../../features/console/web/lib/treemap.ts";
import { seeds } from "./random.js";

const BOUNDS = { x: 10, y: 20, width: 900, height: 400 };
const area = ({ width, height }) => width * height;

function overlap(a, b) {
  const along = (start, length) =>
    Math.max(
      0,
      Math.min(a[start] + a[length], b[start] + b[length]) - Math.max(a[start], b[start]),
    );
  return along("x", "width") * along("y", "height");
}

test("tiles fill the bounds in proportion to weights from a byte to gigabytes", () => {
  const assertClose = (actual, expected) => assert.ok(Math.abs(actual - expected) < 1e-6);
  for (const random of seeds(300)) {
    const weights = random.list(40, () => 1 + random.below(10 ** random.below(11)));
    weights.sort((a, b) => b - a);
    const total = weights.reduce((sum, weight) => sum + weight, 0);
    const tiles = squarify(weights, BOUNDS);
    assert.equal(tiles.length, weights.length);
    tiles.forEach((tile, i) => {
      assertClose(area(tile), (area(BOUNDS) * weights[i]) / total);
      assertClose(overlap(tile, BOUNDS), area(tile));
      for (const other of tiles.slice(0, i)) assertClose(overlap(tile, other), 0);
    });
  }
});

test("equal weights give tiles that are nearly square", () => {
  for (const { width, height } of squarify(Array(36).fill(1), BOUNDS)) {
    assert.ok(Math.max(width / height, height / width) < 2);
  }
});
