// The requests of a page that a member has served.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Client, connectToHost, Contacts, requestFrom } from "./api.ts";
import { etcdError, fakeBrowser, json, PROXY_HOST, refuseConnection } from "./fake_browser.js";

const relayError = (code, text) => json({ code, message: `kvorum: relay: ${text}` }, 404);

// Returns a server of the cluster that accepts only its own token, unless it has no authentication.
function serverOf(cluster_id, { hasAuth = true, hasConsole = true } = {}) {
  const header = { cluster_id };
  return ({ path, token }) => {
    if (path === "/ui/config") {
      return hasConsole ? json({ host: "member", cluster_id }) : new Response("", { status: 404 });
    }
    if (path === "auth/authenticate") return json({ header, token: `token of ${cluster_id}` });
    const isAccepted = !hasAuth || token === `token of ${cluster_id}`;
    return isAccepted ? json({ header }) : etcdError(16, "invalid auth token");
  };
}

// Returns a client that has logged in to cluster 10. `tunnel.server` responds to its requests.
async function setUp(t) {
  const tunnel = { server: serverOf("10") };
  const requests = fakeBrowser(t, (request) => tunnel.server(request));
  const client = new Client(await connectToHost());
  client.onLoginNeeded = () => assert.fail("the user was prompted");
  await client.logIn("bob", "secret");
  requests.length = 0;
  return { client, tunnel, requests };
}

test("the token leaves the Authorization header to a reverse proxy", async (t) => {
  const { client, requests } = await setUp(t);
  await client.call("kv/range", {});
  assert.equal(requests[0].headers.get("Grpc-Metadata-Token"), "token of 10");
  assert.equal(requests[0].headers.has("Authorization"), false);
});

describe("after a tunnel has changed", () => {
  for (const [what, server, message] of [
    ["another cluster", serverOf("11"), /another cluster, b\./],
    ["another cluster without authentication", serverOf("11", { hasAuth: false }), /another/],
    ["etcd", serverOf("11", { hasConsole: false }), /a server without this console/],
  ]) {
    test(`${what} receives no password and no write`, async (t) => {
      const { client, tunnel, requests } = await setUp(t);
      tunnel.server = server;
      await assert.rejects(client.write("kv/txn", {}), { message });
      await assert.rejects(client.call("kv/range", {}), { message });
      await assert.rejects(client.logIn("bob", "secret"), { message });
      const calls = requests.map(({ path }) => path).filter((path) => path !== "/ui/config");
      assert.deepEqual(calls, ["cluster/member/list"]);

      tunnel.server = serverOf("10");
      await client.write("kv/txn", {});
    });
  }

  test("the token is withheld if a connection has failed before", async (t) => {
    const { client, tunnel, requests } = await setUp(t);
    tunnel.server = refuseConnection;
    await assert.rejects(client.call("kv/range", {}), /cannot connect/);
    [tunnel.server, requests.length] = [serverOf("11"), 0];
    await assert.rejects(client.call("kv/range", {}), /another cluster/);
    assert.ok(requests.every(({ token }) => token === null));
  });

  test("a reload forgets the login of the other cluster", async (t) => {
    const { tunnel } = await setUp(t);
    assert.equal(new Client(await connectToHost()).credentials.token, "token of 10");
    tunnel.server = serverOf("11");
    assert.equal(new Client(await connectToHost()).credentials.token, "");
  });

  test("kvorumctl console sends no password either", async (t) => {
    let cluster_id = "10";
    const requests = fakeBrowser(t, () => json({ header: { cluster_id } }));
    const client = new Client(PROXY_HOST);
    await client.call("kv/range", {});
    cluster_id = "11";
    await assert.rejects(client.logIn("bob", "secret"), /another cluster/);
    assert.ok(requests.every(({ path }) => path !== "auth/authenticate"));
  });
});

describe("behind a load balancer", () => {
  const learner = () => etcdError(9, "rpc not supported for learner");

  // Makes the first `count` requests for the path fail. `sent` returns the number of all of them.
  async function failFirst(t, count, failingPath, fail) {
    const { client, tunnel, requests } = await setUp(t);
    const { server } = tunnel;
    const sent = () => requests.filter(({ path }) => path === failingPath).length;
    tunnel.server = (request) =>
      request.path === failingPath && sent() <= count ? fail() : server(request);
    return { client, requests, sent };
  }

  for (const [what, fail] of [
    ["a stopped member", refuseConnection],
    ["nginx's error page", () => new Response("<html>", { status: 502 })],
    ["a learner", learner],
  ]) {
    test(`a read is repeated after ${what}`, async (t) => {
      const { client } = await failFirst(t, 3, "kv/range", fail);
      await client.call("kv/range", {});
    });

    test(`a login is repeated after ${what}`, async (t) => {
      const { client } = await failFirst(t, 3, "auth/authenticate", fail);
      await client.logIn("bob", "secret");
    });

    test(`a read fails after four attempts with ${what}`, async (t) => {
      const { client, sent } = await failFirst(t, Infinity, "kv/range", fail);
      await assert.rejects(client.call("kv/range", {}));
      assert.equal(sent(), 4);
    });
  }

  test("the cluster's check before a login is repeated", async (t) => {
    const { client } = await failFirst(t, 1, "/ui/config", refuseConnection);
    await client.logIn("bob", "secret");
  });

  test("a write is not repeated after a lost connection", async (t) => {
    const { client, sent } = await failFirst(t, 1, "kv/txn", refuseConnection);
    await assert.rejects(client.write("kv/txn", {}), /cannot connect/);
    assert.equal(sent(), 1);
  });

  test("a write is repeated while another request occupies the learner's connection", async (t) => {
    const { client, requests } = await failFirst(t, 1, "kv/txn", learner);
    await client.write("kv/txn", {});
    const paths = requests.map(({ path }) => path);
    assert.deepEqual(paths, ["cluster/member/list", "kv/txn", "/ui/config", "kv/txn"]);
  });

  test("a repeated login sends no password to another cluster", async (t) => {
    const { client, tunnel, requests } = await setUp(t);
    const { server } = tunnel;
    tunnel.server = (request) => {
      if (request.path !== "auth/authenticate") return server(request);
      tunnel.server = serverOf("11");
      return refuseConnection();
    };
    await assert.rejects(client.logIn("bob", "secret"), /another cluster/);
    assert.equal(requests.filter(({ path }) => path === "auth/authenticate").length, 1);
  });
});

describe("the relay", () => {
  const statusOf = (member_id) => json({ status: { header: { member_id } } });
  const reach = async (t, respond) => {
    const { client, tunnel } = await setUp(t);
    client.credentials.password = undefined;
    const { server } = tunnel;
    tunnel.server = (request) => (request.path === "kvorum/relay" ? respond() : server(request));
    return (await new Contacts(client).reach([{ ID: "7" }], {}))[0];
  };

  for (const [what, respond, running] of [
    ["is down", () => relayError(14, "member 7 did not respond"), false],
    ["has been removed", () => relayError(5, "member 7 does not exist"), false],
    ["is not the one that responds", () => statusOf("8"), false],
    ["runs etcd", () => relayError(12, "member 7 has no relay"), true],
    ["cannot identify the user", () => relayError(9, "no verified certificate"), true],
    ["rejects the token", () => etcdError(16, "invalid auth token"), true],
  ]) {
    test(`tells whether a member is running if it ${what}`, async (t) => {
      const { reached, failures } = await reach(t, respond);
      assert.deepEqual([reached, failures[0].running], [undefined, running]);
    });
  }

  for (const [what, respond] of [
    ["loses its connection", refuseConnection],
    ["is overloaded", () => relayError(8, "too many requests are being relayed")],
    ["does not exist", () => json({ code: 5, message: "Not Found" }, 404)],
  ]) {
    test(`blames no member if it ${what}`, (t) => assert.rejects(reach(t, respond)));
  }

  test("replaces a direct request that a load balancer gives to another member", async (t) => {
    const requests = fakeBrowser(t, ({ path }) =>
      path === "kvorum/relay" ? statusOf("7") : json({ header: { member_id: "8" } }),
    );
    const target = { memberId: "7", endpoint: "http://m1", isRelayed: false };
    const options = { requireLeader: true };
    const { header } = await requestFrom(new Client(PROXY_HOST), target, "status", {}, options);
    assert.equal(header.member_id, "7");
    assert.deepEqual(requests[1].body, { member_id: "7", status: {}, require_leader: true });
  });
});
