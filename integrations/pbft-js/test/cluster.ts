// One scenario on real replicas and gateways. JavaScriptPackageIT starts them and this file, and performs its steps.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { Gateway, PublicGateway, RejectedError, Verifier } from '../src/index.ts';
import { NO_CHROMIUM, runInChromium } from './chromium.ts';

const { steps, url, publicUrl, token, genesis } = JSON.parse(readFileSync(`${process.argv[2]}`, 'utf8'));
const gateway = new Gateway({ url, token, timeoutMillis: 200_000 });
const maxAgeMillis = 300_000;
const PUBLIC_CLIENT = 2;

async function perform(step: string): Promise<void> {
  assert.equal(await (await fetch(`${steps}/${step}`)).text(), '');
}

// One stream stays open throughout, so each test also shows that it neither loses nor repeats an event.
const stop = new AbortController();
const events = gateway.events('echo', { after: 0, signal: stop.signal });
const nextEvent = async () => (await events.next()).value?.body;
after(async () => {
  stop.abort();
  await events.return();
});

test('large numbers stay exact in a call, its receipt and its event', async () => {
  const request = { amount: 2n ** 64n + 1n, rate: JSON.rawJSON('0.10000000000000000001'), name: 'größe' };
  const verifier = new Verifier(genesis);
  const answer = await gateway.call('echo', request, { receiptFor: verifier });
  const verified = await verifier.verify(answer.text, { service: 'echo', request, maxAgeMillis });
  assert.deepEqual([answer.result, verified.result, await nextEvent()], [request, request, request]);
  assert.equal(verified.operation?.seq, answer.seq);
});

test('a rejection has its code, and its receipt proves no success', async () => {
  const verifier = new Verifier(genesis);
  const request = { type: 'Remove', title: 'nothing' };
  const rejection = await gateway.call('agenda', request, { receiptFor: verifier }).catch((error) => error);
  assert(rejection instanceof RejectedError && rejection.text);
  assert.equal(rejection.code, 'NO_ENTRY');
  await assert.rejects(verifier.verify(rejection.text, { service: 'agenda', request, maxAgeMillis }), {
    name: 'RejectedError',
    code: 'NO_ENTRY',
  });
});

test('a query has a receipt on request, and never executes a command', async () => {
  const verifier = new Verifier(genesis);
  const request = { type: 'Titles' };
  const answer = await gateway.query('agenda', request, { receiptFor: verifier });
  const verified = await verifier.verify(answer.text, { service: 'agenda', request, maxAgeMillis });
  assert.deepEqual([verified.result, verified.operation?.seq], [answer.result, answer.seq]);
  await assert.rejects(gateway.query('agenda', { type: 'Remove', title: 'nothing' }, { receiptFor: verifier }), {
    code: 'NOT_A_QUERY',
  });
});

test('a certificate does not prove that a command was rejected', async () => {
  const request = '{"type":"Remove","title":"nothing"}';
  const headers = { Authorization: `Bearer ${token}` };
  const answer = await fetch(`${url}/v1/services/agenda/queries?${new URLSearchParams({ request })}`, { headers });
  await assert.rejects(
    new Verifier(genesis).verify(await answer.text(), {
      service: 'agenda',
      request,
      maxAgeMillis,
    }),
    {
      name: 'VerificationError',
      message: /A command needs a receipt/,
    },
  );
});

test('refusals of the gateway are final', async () => {
  await assert.rejects(new Gateway({ url, token: 'incorrect' }).call('echo', {}), {
    name: 'NotSentError',
    status: 401,
  });
  await gateway.call('count', '"first"', { idempotencyKey: 'order-1' });
  await assert.rejects(gateway.call('count', '"second"', { idempotencyKey: 'order-1' }), { name: 'NotSentError' });
  await assert.rejects(gateway.events('missing', { after: 0 }).next(), { name: 'GatewayError', status: 404 });
});

test('a call waits for the end of INDEX_BUILDING', async (t) => {
  const real = fetch;
  const attempt = t.mock.method(globalThis, 'fetch', async (...parameters: Parameters<typeof fetch>) => {
    attempt.mock.restore();
    const response = await real(...parameters);
    assert.equal(response.status, 422);
    await gateway.call('count', 'end INDEX_BUILDING');
    return response;
  });
  assert.equal((await gateway.call('count', 'INDEX_BUILDING')).result, 1);
});

test('a call executes once if the gateway crashes after sending it', async () => {
  await perform('hold-operations');
  const [answer, missed] = await Promise.all([gateway.call('count', '7'), nextEvent(), perform('crash-gateway')]);
  assert.deepEqual([answer.result, (await gateway.query('count', [7])).result], [1, 1]);
  assert.deepEqual(missed, ['during the crash']);
});

test('calls execute once across a failover', async () => {
  let stopped = false;
  let calls = 0;
  const load = async () => {
    for (let last = false; !last;) {
      last = stopped;
      assert.equal((await gateway.call('count', '8')).result, ++calls);
    }
  };
  await Promise.all([load(), perform('stop-primary').finally(() => (stopped = true))]);
  await gateway.call('echo', ['after the failover']);
  assert.deepEqual(await nextEvent(), ['after the failover']);
});

test('a verifier follows the replacement of a member, and its stored era rejects the old keys', async () => {
  const stored: string[] = [];
  const verifier = new Verifier(genesis, { store: (trust) => stored.push(trust) });
  const question = { service: 'echo', request: ['replacement'], maxAgeMillis };
  const call = async () => (await gateway.call('echo', question.request, { receiptFor: verifier })).text;
  const old = await call();
  await perform('replace-stopped-replica');
  assert.equal((await verifier.verify(await call(), question)).era, 1);
  assert.deepEqual([await nextEvent(), await nextEvent()], [question.request, question.request]);

  assert.equal(stored.length, 1);
  const restarted = new Verifier(`${stored[0]}`);
  assert.equal((await restarted.verify(await call(), question)).era, 1);
  await assert.rejects(restarted.verify(old, question), { name: 'VerificationError', message: /from era 0/ });
  assert.equal((await verifier.verify(old, { ...question, maxAgeMillis: Infinity })).era, 0);

  const behind = new Verifier(genesis);
  await gateway.catchUp(behind);
  assert.equal(behind.era, 1);
});

const entry = { title: 'größe & +', due: '2030-01-01T00:00:00Z' };
const find = { type: 'Find', title: entry.title };

test('a public gateway gives certified answers, through a cache or past it', async () => {
  await gateway.call('agenda', { type: 'Add', ...entry });
  await perform('start-public-gateway');
  const connect = (client: number) => new PublicGateway({ url: publicUrl, verifier: new Verifier(genesis), client });
  const outsider = connect(PUBLIC_CLIENT);
  for (const age of [maxAgeMillis, 29_000]) {
    const { result, era, operation } = await outsider.query('agenda', find, { maxAgeMillis: age });
    assert.deepEqual([result, era, operation], [entry, 1, undefined]);
  }
  await assert.rejects(outsider.query('agenda', { type: 'Find', title: [] }, { maxAgeMillis }), {
    name: 'RejectedError',
    code: 'INVALID_OPERATION',
  });
  await assert.rejects(outsider.query('echo', {}, { maxAgeMillis }), { name: 'GatewayError', status: 403 });
  await assert.rejects(connect(1).query('agenda', find, { maxAgeMillis }), /answers client 2, not client 1/);
});

test('Chromium verifies an answer from a different origin, and stores the era', { skip: NO_CHROMIUM }, async (t) => {
  const report = await runInChromium(
    t,
    `const { PublicGateway, Verifier } = await import('@pbft/client');
    const verifier = new Verifier(${genesis}, { store: (trust) => localStorage.setItem('trust', trust) });
    const gateway = new PublicGateway({ url: '${publicUrl}', verifier, client: ${PUBLIC_CLIENT} });
    const query = async (maxAgeMillis) => (await gateway.query('agenda', ${JSON.stringify(find)}, { maxAgeMillis })).result;
    return [await query(${maxAgeMillis}), await query(29000), new Verifier(localStorage.getItem('trust')).era];`,
  );
  assert.deepEqual(report, [entry, entry, 1]);
});

test('events report a gap once the cluster has evicted them', async () => {
  for (let i = 0; i < 8; i++) {
    await gateway.call('echo', new Uint8Array(200_000));
  }
  // Replicas evict events only when a new block of 16 sequence numbers starts.
  for (let i = 0; i <= 32; i++) {
    await gateway.call('echo', [i]);
  }
  await assert.rejects(gateway.events('echo', { after: 0 }).next(), { name: 'GapError' });
});
