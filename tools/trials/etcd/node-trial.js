// Uses the npm package etcd3 against the server at ETCD_URL. Run by `tools/trials/run etcd node`.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { after, test } = require('node:test');
const { Etcd3, EtcdLockFailedError } = require('etcd3');

const client = new Etcd3({ hosts: process.env.ETCD_URL });
const options = { timeout: 30_000 };
after(() => {
  client.close();
  // A failed test can leave a lease that keeps the process alive.
  setTimeout(() => process.exit(), 1_000).unref();
});

test('keys and ranges', options, async () => {
  await client.put('k/1').value('one');
  await client.put('k/2').value('x'.repeat(1_000_000));
  assert.equal((await client.get('k/2').string()).length, 1_000_000);
  assert.deepEqual(await client.getAll().prefix('k/').sort('Key', 'Descend').keys(), ['k/2', 'k/1']);
  assert.equal((await client.delete().prefix('k/')).deleted, '2');
});

test('concurrent software transactions lose no update', options, async () => {
  const increment = () =>
    client.stm({ retries: 100 }).transact(async tx => tx.put('counter').value((await tx.get('counter').number()) + 1));
  await client.put('counter').value(0);
  await Promise.all(Array.from({ length: 10 }, increment));
  assert.equal(await client.get('counter').number(), 10);
});

test('a watcher sees the deletion of a revoked key', options, async () => {
  const lease = client.lease(600);
  await lease.put('leased').value('v');
  assert.equal((await lease.keepaliveOnce()).TTL, '600');
  const watcher = await client.watch().key('leased').withPreviousKV().create();
  const deleted = once(watcher, 'delete');
  await lease.revoke();
  const [, previous] = await deleted;
  assert.equal(previous.value.toString(), 'v');
  await watcher.cancel();
});

test('a lock excludes a second holder', options, async () => {
  const lock = await client.lock('mutex').acquire();
  await assert.rejects(client.lock('mutex').acquire(), EtcdLockFailedError);
  await lock.release();
  assert.equal(await client.lock('mutex').do(() => 'inside'), 'inside');
});

test('a successor is elected when the leader resigns', options, async () => {
  const election = client.election('vote');
  const first = election.campaign('a');
  await first.wait();
  const second = election.campaign('b');
  const elected = second.wait();
  assert.equal(await election.leader(), 'a');
  await first.resign();
  await elected;
  assert.equal(await election.leader(), 'b');
  await second.resign();
});

test('errors keep their text', options, async () => {
  await assert.rejects(client.get('k').revision(1_000_000).string(), /required revision is a future revision/);
  await assert.rejects(client.put('k').value('x'.repeat(1_700_000)).exec(), /request is too large/);
});
