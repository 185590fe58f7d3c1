import assert from "node:assert/strict";
import { test } from "node:test";
import { LargestKey } from "../../../features/console/web/model/largest_key.ts";

test("the key index is scanned only when the result may have changed", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  let scans = 0;
  const largest = new LargestKey({ callMember: async () => ({ largest_keys: [++scans] }) });
  const measure = async (used, may_read_all_keys = true) => {
    const status = { dbSizeInUse: String(used), dbSizeQuota: "100" };
    const member = { endpoint: "m1", status, describe: { may_read_all_keys } };
    await largest.addTo([{}, member], {});
    return member.largest_key;
  };
  assert.equal(await measure(49), undefined);
  assert.equal(await measure(80, false), undefined);
  assert.equal(await measure(80), 1);
  assert.equal(await measure(82), 1);
  assert.equal(await measure(60), 2);
  now += 61_000;
  assert.equal(await measure(60), 3);
  assert.equal(await measure(10), undefined);
});
