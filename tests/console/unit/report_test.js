import assert from "node:assert/strict";
import { test } from "node:test";
import { firstExpiry } from "../../../features/console/web/model/report.ts";

const NOW = Date.parse("2030-01-01T00:00:00Z");
const leaf = (year) => ({ flag: "--cert-file", isCA: false, notAfter: `${year}-06-01T00:00:00Z` });
const ca = (year, flag = "--trusted-ca-file") => ({ ...leaf(year), flag, isCA: true });

for (const [what, members, expected] of [
  ["is undefined without certificates", [[], []], undefined],
  ["is the earliest of all members", [[leaf(2033), ca(2040)], [leaf(2031)]], leaf(2031)],
  ["can be a CA", [[leaf(2033), ca(2031), ca(2040)]], ca(2031)],
  ["skips an expired CA whose bundle has a valid one", [[ca(2029), ca(2040)]], ca(2040)],
  ["keeps an expired CA if only another bundle is valid", [[ca(2029), ca(2040, "--x")]], ca(2029)],
  ["keeps an expired CA if only another member has a new one", [[ca(2029)], [ca(2040)]], ca(2029)],
  ["keeps an expired leaf with a valid chain", [[leaf(2029), ca(2040, "--cert-file")]], leaf(2029)],
]) {
  test(`the first expiry ${what}`, () => {
    const states = members.map((certificates) => ({ certificates }));
    assert.deepEqual(firstExpiry(states, NOW), expected);
  });
}
