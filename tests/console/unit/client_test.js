import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Client } from "../../../features/console/web/api/client.ts";
import { waitFor } from "../harness/wait.js";
import {
  etcdError,
  fakeBrowser,
  hang,
  json,
  PROXY_HOST,
  refuseConnection,
} from "./fake_browser.js";

const LOGIN = "auth/authenticate";
const rejectToken = () => etcdError(16, "invalid auth token");

// With `password` undefined and a token, the client is in the state that follows a reload.
function setUp(t, respond, { token, password } = {}) {
  const requests = fakeBrowser(t, respond);
  const client = new Client(PROXY_HOST);
  if (token) client.credentials.set("bob", password, token);
  client.onLoginNeeded = t.mock.fn();
  return {
    client,
    prompts: () => client.onLoginNeeded.mock.callCount(),
    // Returns the members that have received a request for the path.
    receivers: (path) => requests.filter((r) => r.path === path).map((r) => r.member),
  };
}

// Returns a promise with its own method `resolve`.
function deferred() {
  let resolve;
  return Object.assign(new Promise((r) => (resolve = r)), { resolve });
}

describe("the failover of kvorumctl console", () => {
  for (const [what, fail] of [
    ["is down", refuseConnection],
    ["does not respond", hang],
    ["has no leader", () => etcdError(14, "no leader")],
    ["is a learner", () => etcdError(9, "rpc not supported for learner")],
  ]) {
    test(`leaves a member that ${what}, and stays with the next`, async (t) => {
      const { client, receivers } = setUp(t, (r) =>
        r.member === "m1" ? fail(r) : json({ count: "1" }),
      );
      assert.deepEqual(await client.call("kv/range", {}, { timeoutMs: 10 }), { count: "1" });
      await client.call("kv/range", {});
      assert.deepEqual(receivers("kv/range"), ["m1", "m2", "m2"]);
    });
  }

  test("does not repeat a request that every member would deny", async (t) => {
    const { client, receivers } = setUp(t, () => etcdError(7, "permission denied"));
    await assert.rejects(client.call("kv/range", {}), { code: 7 });
    assert.deepEqual(receivers("kv/range"), ["m1"]);
  });

  test("looks for a member with an RPC of kvorum, but not with one of etcd", async (t) => {
    const { client, receivers } = setUp(t, ({ member }) =>
      member === "m3" ? json({}) : new Response("Not Found", { status: 404 }),
    );
    await assert.rejects(client.call("auth/status", {}), { code: 12 });
    await client.call("kvorum/usage", {});
    assert.deepEqual(receivers("auth/status"), ["m1"]);
    assert.deepEqual(receivers("kvorum/usage"), ["m1", "m2", "m3"]);
  });

  test("reports a member's error rather than a failure to connect", async (t) => {
    const { client } = setUp(t, ({ member }) =>
      member === "m2" ? new Response("Not Found", { status: 404 }) : refuseConnection(),
    );
    await assert.rejects(client.call("kvorum/usage", {}), { code: 12 });
  });

  test("ends when the request is aborted", async (t) => {
    const { client, receivers } = setUp(t, hang);
    const controller = new AbortController();
    const call = client.call("kv/range", {}, { signal: controller.signal });
    controller.abort();
    await assert.rejects(call, { name: "AbortError" });
    assert.deepEqual(receivers("kv/range"), ["m1"]);
  });

  test("does not evade a login through another cluster without authentication", async (t) => {
    const { client, prompts } = setUp(t, ({ member }) =>
      member === "m1" ? etcdError(3, "user name is empty") : json({}),
    );
    await assert.rejects(client.call("kv/range", {}), /user name is empty/);
    assert.equal(prompts(), 1);
  });

  test("starts a broken watch again on another member", async (t) => {
    const { client } = setUp(t, ({ member }) => new Response(`{"result":{"from":"${member}"}}\n`));
    const senders = [];
    await client.watch({}, new AbortController().signal, ({ from }) => senders.push(from) < 2);
    assert.deepEqual(senders, ["m1", "m2"]);
  });
});

describe("a write", () => {
  for (const [what, fail] of [
    ["a lost connection", refuseConnection],
    ["a timeout of the member", () => etcdError(14, "request timed out")],
    ["a change of the leader", () => etcdError(14, "leader changed")],
  ]) {
    test(`is not sent again after ${what}`, async (t) => {
      const { client, receivers } = setUp(t, ({ path }) => (path === "kv/txn" ? fail() : json({})));
      await assert.rejects(client.write("kv/txn", {}), { code: 14 });
      assert.deepEqual(receivers("kv/txn"), ["m1"]);
    });
  }

  test("goes only to a member that works", async (t) => {
    const { client, receivers } = setUp(t, ({ member }) =>
      member === "m1" ? refuseConnection() : json({}),
    );
    await client.write("kv/txn", {});
    assert.deepEqual(receivers("kv/txn"), ["m2"]);
  });

  test("is not sent without a quorum, and its error leaves no doubt", async (t) => {
    const { client, receivers } = setUp(t, () => etcdError(14, "no leader"));
    await assert.rejects(client.write("kv/txn", {}), (error) => error.code === undefined);
    assert.deepEqual(receivers("kv/txn"), []);
  });

  test("is applied once if the member rejects its token", async (t) => {
    let applied = 0;
    const respond = ({ path, token }) => {
      if (path !== "kv/txn") return json({ token: "new" });
      return token === "new" ? json({ applied: ++applied }) : rejectToken();
    };
    const { client } = setUp(t, respond, { token: "old", password: "secret" });
    assert.deepEqual(await client.write("kv/txn", {}), { applied: 1 });
  });
});

describe("a rejected token", () => {
  const loggedIn = { token: "old", password: "secret" };
  const acceptNewToken = (login) => (request) => {
    if (request.path === LOGIN) return login(request);
    return request.token === "new" ? json({}) : rejectToken();
  };

  test("is renewed once for concurrent requests, and only the token is stored", async (t) => {
    const login = ({ body }) => {
      assert.deepEqual(body, { name: "bob", password: "secret" });
      return json({ token: "new" });
    };
    const { client, receivers, prompts } = setUp(t, acceptNewToken(login), loggedIn);
    await Promise.all([1, 2, 3].map(() => client.call("kv/range", {})));
    assert.deepEqual([receivers(LOGIN), prompts()], [["m1"], 0]);
    const { user, token, password } = new Client(PROXY_HOST).credentials;
    assert.deepEqual([user, token, password], ["bob", "new", undefined]);
  });

  // Each change of a role revokes all JWTs.
  test("is renewed again soon afterwards, at a limited rate", async (t) => {
    let valid = "first";
    const respond = ({ path, token }) =>
      path === LOGIN || token === valid ? json({ token: valid }) : rejectToken();
    const { client, prompts } = setUp(t, respond, loggedIn);
    const start = performance.now();
    await client.call("kv/range", {});
    valid = "second";
    await client.call("kv/range", {});
    assert.equal(prompts(), 0);
    assert.ok(performance.now() - start > 900);
  });

  test("is tried on the other members if the password is unknown", async (t) => {
    const respond = ({ member }) => (member === "m1" ? rejectToken() : json({}));
    const { client, receivers, prompts } = setUp(t, respond, { token: "old" });
    await client.call("kv/range", {});
    assert.deepEqual([receivers("kv/range"), receivers(LOGIN), prompts()], [["m1", "m2"], [], 0]);
  });

  test("needs the user if the password has changed, which is tried only once", async (t) => {
    const login = () => etcdError(3, "authentication failed, invalid user ID or password");
    const { client, receivers, prompts } = setUp(t, acceptNewToken(login), loggedIn);
    await assert.rejects(client.call("kv/range", {}), /invalid auth token/);
    assert.deepEqual([receivers(LOGIN), prompts()], [["m1"], 1]);
  });

  test("keeps the password while no member can serve a login", async (t) => {
    let login = () => etcdError(14, "no leader");
    const respond = acceptNewToken(() => login());
    const { client, prompts } = setUp(t, respond, loggedIn);
    await assert.rejects(client.callMember("http://m1", "kv/range", {}), { code: 14 });
    login = () => json({ token: "new" });
    await client.call("kv/range", {});
    assert.equal(prompts(), 0);
  });

  test("stays forgotten if the user logs out during its renewal", async (t) => {
    const response = deferred();
    const respond = acceptNewToken(() => response);
    const { client, receivers } = setUp(t, respond, loggedIn);
    const call = client.call("kv/range", {});
    await waitFor("the renewal", () => receivers(LOGIN).length > 0);
    client.credentials.clear();
    response.resolve(json({ token: "new" }));
    await assert.rejects(call, /invalid auth token/);
    assert.deepEqual(
      [client.credentials.token, sessionStorage.getItem("kvorum.login")],
      ["", null],
    );
  });

  test("does not prompt a user who has logged in while a slow member was tried", async (t) => {
    const response = deferred();
    const respond = ({ member }) => (member === "m3" ? response : rejectToken());
    const { client, receivers, prompts } = setUp(t, respond, { token: "old" });
    const call = client.call("kv/range", {});
    await waitFor("the last attempt", () => receivers("kv/range").includes("m3"));
    client.credentials.set("bob", "secret", "new");
    response.resolve(etcdError(14, "no leader"));
    await assert.rejects(call);
    assert.equal(prompts(), 0);
  });
});

test("a discovered endpoint that leads to another cluster is skipped", async (t) => {
  fakeBrowser(t, ({ member }) =>
    member === "m1"
      ? refuseConnection()
      : json({ header: { cluster_id: member === "m2" ? "9" : "7" } }),
  );
  const discovered = { endpoints: ["http://m2", "http://m3"], cluster: "7" };
  const client = new Client({ ...PROXY_HOST, endpoints: ["http://m1"], discovered });
  await client.call("maintenance/status", {});
  assert.equal(client.endpoint, "http://m3");
});
