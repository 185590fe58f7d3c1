import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readJson, readStream, send } from "../../../features/console/web/api/transport.ts";
import { fakeBrowser, hang, json, refuseConnection, SELF } from "./fake_browser.js";

const text = (body, status) => () => new Response(body, { status });
const page = (status, title) => text(`<html><head><title>${status} ${title}</title>`, status);

describe("a request", () => {
  for (const [what, respond, code, message] of [
    ["the gateway's error", () => json({ code: 7, message: "denied" }, 403), 7, /^denied$/],
    ["etcd 3.4's error", () => json({ error: "x", code: 3, message: "bad" }, 400), 3, /^bad$/],
    [
      "a missing lease",
      () => json({ code: 5, message: "etcdserver: requested lease not found" }, 404),
      5,
      /lease not found/,
    ],
    ["a missing route", () => json({ code: 5, message: "Not Found" }, 404), 12, /does not have/],
    ["a reverse proxy's error", page(502, "Bad Gateway"), 14, /\(HTTP status 502: Bad Gateway\)$/],
    ["a reverse proxy's login", page(401, "Login"), 2, /^a proxy .* its own login[^<]*$/],
    ["a reverse proxy's size limit", page(413, "Too Large"), 2, /too large for a proxy[^<]*$/],
    ["a page without a title", text("<h1>No</h1>", 403), 2, /^HTTP status 403$/],
    ["a rejected host name", text("x".repeat(9999), 421), 2, /^HTTP status 421: x{300}$/],
    ["an error whose body is null", text("null", 500), 2, /status 500/],
    ["a page instead of JSON", text("<html>", 200), 2, /not JSON/],
    ["a refused connection", refuseConnection, 14, /cannot connect/],
  ]) {
    test(`maps ${what} to code ${code}`, async (t) => {
      fakeBrowser(t, respond);
      await assert.rejects(send({ url: SELF }, readJson), { code, message });
    });
  }

  test("times out, also while it reads the body", async (t) => {
    fakeBrowser(t, (request) => ({ text: () => hang(request) }));
    await assert.rejects(send({ url: SELF, timeoutMs: 1 }, readJson), { code: 4 });
  });

  test("releases the connection of a stream that it stops reading", async (t) => {
    const requests = fakeBrowser(t, text('{"result":1}\n', 200));
    await send({ url: SELF, timeoutMs: Infinity }, (response) => readStream(response, () => false));
    assert.ok(requests[0].signal.aborted);
  });
});

describe("a stream", () => {
  // Returns the messages and the final error of a body that arrives in chunks of `size` bytes.
  async function readAll(body, size = Infinity, status = 200) {
    const bytes = Buffer.from(body);
    const start = (controller) => {
      for (let i = 0; i < bytes.length; i += size) controller.enqueue(bytes.subarray(i, i + size));
      controller.close();
    };
    const messages = [];
    const response = new Response(new ReadableStream({ start }), { status });
    const error = await readStream(response, (message) => messages.push(message)).catch((e) => e);
    return [messages, error.code, error.message];
  }
  const closed = [14, "the member closed the stream"];

  test("yields the same messages wherever its chunks end", async () => {
    for (const size of [1, 2, 7, 19, Infinity]) {
      const outcome = await readAll('{"result":"é€😀"}\n{"result":{}}\n', size);
      assert.deepEqual(outcome, [["é€😀", {}], ...closed]);
    }
  });

  test("counts as closed if it ends within a message", async () => {
    assert.deepEqual(await readAll('{"result":1}\n{"result":2'), [[1], ...closed]);
  });

  for (const [what, line] of [
    ["the gateway's error", '{"error":{"code":8,"message":"slow"}}\n'],
    ["etcd 3.4's error", '{"error":{"grpc_code":8,"http_code":429,"message":"slow"}}\n'],
  ]) {
    test(`ends with ${what}`, async () => {
      assert.deepEqual(await readAll(`{"result":1}\n${line}`), [[1], 8, "slow"]);
      assert.deepEqual(await readAll(line, Infinity, 429), [[], 8, "slow"]);
    });
  }
});
