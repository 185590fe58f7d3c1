import assert from "node:assert/strict";
import { test } from "node:test";
import {
  countLineEndings,
  trailingSpace,
  withLineEnding,
} from "../../../features/console/web/lib/line_endings.ts";

test("a carriage return alone is neither counted nor converted", () => {
  const text = "\na\r\nb\rc\n\r";
  assert.deepEqual(countLineEndings(text), { LF: 2, CRLF: 1 });
  assert.equal(withLineEnding(text, "LF"), "\na\nb\rc\n\r");
  assert.equal(withLineEnding(text, "CRLF"), "\r\na\r\nb\rc\r\n\r");
});

test("trailing space ends before the carriage return", () => {
  assert.deepEqual(trailingSpace(" a \t\r"), { start: 2, end: 4 });
  assert.deepEqual(trailingSpace("  "), { start: 0, end: 2 });
  assert.deepEqual(trailingSpace("a"), { start: 1, end: 1 });
});
