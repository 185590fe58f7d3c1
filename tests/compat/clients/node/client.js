// The package etcd3. Arguments: ADDRESS CERTIFICATES USER PASSWORD.
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const { Etcd3, EtcdLockFailedError, EtcdPermissionDeniedError } = require('etcd3');

const [address, certificates, username, password] = process.argv.slice(2);
const client = new Etcd3({
  // @grpc/grpc-js uses the host as the TLS server name, and Node.js rejects an IP address there.
  hosts: `https://${address.replace('127.0.0.1', 'localhost')}`,
  credentials: {
    rootCertificate: readFileSync(`${certificates}/ca.pem`),
    certChain: readFileSync(`${certificates}/client.pem`),
    privateKey: readFileSync(`${certificates}/client-key.pem`),
  },
  auth: { username, password },
});

const steps = {
  async put_and_get() {
    await client.put('app/greeting').value('hello');
    assert.equal(await client.get('app/greeting').string(), 'hello');
  },

  async txn() {
    const replace = () => client.if('app/greeting', 'Value', '==', 'hello')
      .then(client.put('app/greeting').value('goodbye'))
      .else(client.get('app/greeting'))
      .commit();
    assert.equal((await replace()).succeeded, true);
    const refused = await replace();
    assert.equal(refused.succeeded, false);
    assert.equal(refused.responses[0].response_range.kvs[0].value.toString(), 'goodbye');
  },

  async watch() {
    const watcher = await client.watch().prefix('app/watched/').create();
    const put = once(watcher, 'put');
    const removed = once(watcher, 'delete');
    await client.put('app/watched/key').value('seen');
    await client.delete().key('app/watched/key');
    const [written] = await put;
    assert.equal(`${written.key}=${written.value}`, 'app/watched/key=seen');
    assert.equal((await removed)[0].key.toString(), 'app/watched/key');
    await watcher.cancel();
  },

  async lease() {
    const lease = client.lease(60);
    await lease.put('app/leased').value('for a while');
    const { TTL } = await lease.keepaliveOnce();
    assert.equal(TTL, '60');
    await lease.revoke();
    assert.equal(await client.get('app/leased'), null);
  },

  async lock() {
    const first = await client.lock('app/job').acquire();
    await assert.rejects(client.lock('app/job').acquire(), EtcdLockFailedError);
    await first.release();
    const second = await client.lock('app/job').acquire();
    await second.release();
  },

  async refusal() {
    await assert.rejects(client.put('others/key').value('mine').exec(), EtcdPermissionDeniedError);
  },
};

async function main() {
  for (const [name, step] of Object.entries(steps)) {
    await step();
    console.log(name);
  }
  client.close();
}

main();
