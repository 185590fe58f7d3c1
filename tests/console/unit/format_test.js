import assert from "node:assert/strict";
import { test } from "node:test";
import * as format from "../../../features/console/web/lib/format.ts";

test("quantities change their unit at the right value", () => {
  const cases = {
    size: { 0: "0 B", 999: "999 B", 1500: "1.5 kB", 999_499: "999 kB", 999_500: "1 MB" },
    duration: { 119.9: "119 s", 120: "2 min", 7199: "119 min", 7200: "2 h", 172_800: "2 days" },
    percent: { 0: "0%", 0.0005: "<0.1%", 0.0512: "5.1%", 0.5: "50%", 1.2: "120%" },
    latency: { 0.00025: "0.3 ms", 0.25: "250 ms", 1.5: "1.5 s" },
  };
  for (const [name, texts] of Object.entries(cases)) {
    for (const [value, text] of Object.entries(texts)) assert.equal(format[name](+value), text);
  }
  assert.deepEqual([format.plural(1, "key"), format.plural(1200, "key")], ["1 key", "1,200 keys"]);
});

test("a time that is out of range does not throw", () => {
  assert.equal(format.dateTime(9e18), "an unknown time");
});

test("lease IDs keep all 64 bits", () => {
  for (const id of ["1", "9007199254740993", "9223372036854775807", "-9223372036854775808"]) {
    assert.equal(format.parseLeaseId(format.hexId(id)), id);
  }
  for (const text of ["", "0", "0x1", "g", "8000000000000000", "1".repeat(17)]) {
    assert.equal(format.parseLeaseId(text), undefined);
  }
});

test("abbreviate keeps both ends, and only whole characters", () => {
  assert.equal(format.abbreviate("abcdef", 6), "abcdef");
  assert.equal(format.abbreviate("abcdefg", 6), "abc…efg");
  assert.equal(format.abbreviate("😀".repeat(10), 6), "😀…😀");
});
