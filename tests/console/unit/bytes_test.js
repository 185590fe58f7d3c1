import assert from "node:assert/strict";
import { test } from "node:test";
import { href, keyHref, leaseHref, parseRoute } from "../../../features/console/web/app/routes.ts";
import * as bytes from "../../../features/console/web/lib/bytes.ts";
import { seeds } from "./random.js";

const utf8 = (text) => Buffer.from(text).toString("latin1");
const ALL_BYTES = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
const FRAGMENTS = [
  ...["\\", "\\x", "x41", "%", "%41", "&key=", "#", "?", "+", " ", "/", "\0", "\n", "\xff"],
  ...["\xc3", "\xe2\x80", "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"],
  ...["é", "😀", "\u202e", "\ufeff", "\ufffd"].map(utf8),
];
const SAMPLES = seeds(2000).map((random, i) => random.string(i % 2 ? FRAGMENTS : ALL_BYTES, 20));

test("showKey escapes exactly what cannot be seen", () => {
  for (const [key, shown] of [
    [utf8("/a b/é/日本/😀<b>"), "/a b/é/日本/😀<b>"],
    ["\0\t\n\x1b\x7f", "\\x00\\x09\\x0a\\x1b\\x7f"],
    [" a b  ", "\\x20a b \\x20"],
    ["\\x41", "\\\\x41"],
    ["\xff\xc3(", "\\xff\\xc3("],
    ["\xc0\xaf\xed\xa0\x80", "\\xc0\\xaf\\xed\\xa0\\x80"],
    [utf8("\u202e\u00a0\ufeff"), "\\xe2\\x80\\xae\\xc2\\xa0\\xef\\xbb\\xbf"],
    // A Hangul filler is a letter, but it has no glyph.
    [utf8("a\u3164"), "a\\xe3\\x85\\xa4"],
  ]) {
    assert.equal(bytes.showKey(key), shown);
  }
});

test("parseKey inverts showKey, and keeps other backslashes", () => {
  for (const key of SAMPLES) {
    assert.equal(bytes.parseKey(bytes.showKey(key)), key);
    assert.doesNotMatch(bytes.showKey(key), /\p{Cc}|\p{Cf}/u);
  }
  assert.equal(bytes.parseKey("a\\b\\xZZ\\xFF\\"), "a\\b\\xZZ\xff\\");
});

test("text, hex and Base64 conversions agree with Buffer", () => {
  for (const value of [...SAMPLES, utf8("\ufeffé\r\n".repeat(50_000))]) {
    const buffer = Buffer.from(value, "latin1");
    const isUtf8 = Buffer.from(buffer.toString()).equals(buffer);
    assert.equal(bytes.toText(value), isUtf8 ? buffer.toString() : undefined);
    if (isUtf8) assert.equal(bytes.fromText(buffer.toString()), value);
    assert.equal(bytes.toHex(value).replace(/\s/g, ""), buffer.toString("hex"));
    assert.equal(bytes.parseHex(bytes.toHex(value)), value);
    assert.equal(bytes.fromBase64(buffer.toString("base64")), value);
  }
});

test("hex has 16 bytes on a line, and must consist of pairs", () => {
  assert.equal(bytes.toHex("\0".repeat(17)), `${"00 ".repeat(15)}00\n00`);
  assert.equal(bytes.parseHex(" Ff\n0a "), "\xff\n");
  for (const text of ["f", "0x00", "gg"]) assert.equal(bytes.parseHex(text), undefined);
});

test("a route carries any bytes through a URL", () => {
  for (const key of SAMPLES.filter(Boolean)) {
    const params = { prefix: key.slice(0, 3), key, tab: "history" };
    const { hash } = new URL(href("keys", params), "http://127.0.0.1/ui/");
    assert.deepEqual(parseRoute(hash), { page: "keys", params });
  }
});

test("routes are readable, and omit empty parameters", () => {
  assert.equal(keyHref("/app/a b.json"), "#/keys?key=/app/a%20b.json");
  assert.equal(href("keys", { prefix: "", key: undefined }), "#/keys");
  assert.equal(leaseHref("9223372036854775807"), "#/leases?id=7fffffffffffffff");
});

test("parseRoute accepts whatever a user types", () => {
  for (const [fragment, page, params] of [
    ["", "", {}],
    ["#keys", "keys", {}],
    ["#/keys?key=é=%C3%A9?%zz%&&tab", "keys", { key: utf8("é=é?%zz%") }],
  ]) {
    assert.deepEqual(parseRoute(fragment), { page, params });
  }
});
