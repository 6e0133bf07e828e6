// Tests PublicGateway against a scripted server, which may lie.
import assert from 'node:assert/strict';
import { mock, type TestContext, test } from 'node:test';
import { PublicGateway, Verifier } from '../src/index.ts';
import { json, type Step, script } from './server.ts';
import { nowMillis, trust, vector } from './vectors.ts';

mock.timers.enable({ apis: ['Date'], now: nowMillis });

const { service, request, maxAgeMillis } = vector('certificate-correct');
const answer = (name: string, status = 200) => json(status, vector(name).answer);
const page = (name: string) => json(200, { eras: vector(name).answer.eras });

async function connect(t: TestContext, ...steps: Step[]) {
  const { url, requests } = await script(t, ...steps);
  const verifier = new Verifier(trust('era-0'));
  const gateway = new PublicGateway({ url, verifier, client: 7 });
  const eras = () => requests.map((sent) => /(\w+)\?fromEra=(\d+)/.exec(sent.url)?.slice(1).join(' '));
  return { gateway, verifier, requests, eras, query: () => gateway.query(service, request, { maxAgeMillis }) };
}

const UNPROVEN = {
  'a result without a certificate': json(200, { outcome: 'executed', result: 1 }),
  'a rejection without a certificate': json(422, { outcome: 'failed', error: '[NOT_FOUND] no', code: 'NOT_FOUND' }),
  'a valid receipt': answer('receipt-correct'),
  'a receipt in the field of the certificate': answer('certificate-other-kind-in-this-field'),
  'an old certificate': answer('certificate-too-old'),
};
for (const [name, step] of Object.entries(UNPROVEN)) {
  test(`query refuses ${name}`, async (t) => {
    await assert.rejects((await connect(t, step)).query(), { name: 'VerificationError' });
  });
}

test('the signed outcome decides, not the status', async (t) => {
  const { query } = await connect(t, answer('certificate-failed'), answer('certificate-correct', 422));
  await assert.rejects(query(), { name: 'RejectedError' });
  assert.equal((await query()).client, 7);
});

test('query retries after 429, and names the newest era in the next URL', async (t) => {
  const later = answer('certificate-three-transitions');
  const { query, eras, requests } = await connect(t, json(429, { outcome: 'rejected' }), later, later);
  await query();
  await query();
  assert.deepEqual(eras(), ['queries 0', 'queries 0', 'queries 3']);
  assert.equal(new URLSearchParams(requests[0]?.url).get('request'), request);
});

test('query uses POST if a cached answer could be too old, or the URL too long', async (t) => {
  const { gateway, requests } = await connect(t);
  const long = 'x'.repeat(5_000);
  await assert.rejects(gateway.query('bank', 'short', { maxAgeMillis: 5_000 }), { name: 'GatewayError' });
  await assert.rejects(gateway.query('bank', long, { maxAgeMillis }), { name: 'GatewayError' });
  const url = '/v1/services/bank/queries?fromEra=0&certified=true';
  assert.deepEqual(
    requests,
    ['short', long].map((body) => ({ url, key: undefined, body })),
  );
});

test('query fetches pages if the answer lacks transitions, until a page proves nothing new', async (t) => {
  const { certificate } = vector('certificate-three-transitions').answer;
  const all = page('certificate-three-transitions');
  const incomplete = json(200, { certificate, erasError: 'too many' });
  const { query, eras } = await connect(t, incomplete, page('certificate-first-page-only'), all, all);
  assert.equal((await query()).era, 3);
  assert.deepEqual(eras(), ['queries 0', 'eras 0', 'eras 2', 'eras 3']);
});

test('the timeout of a query also covers its pages of transitions', async (t) => {
  const timeout = new AbortController();
  t.mock.method(AbortSignal, 'timeout', () => timeout.signal, { times: 1 });
  const late: Step = (response) => {
    timeout.abort();
    page('certificate-three-transitions')(response);
  };
  const { certificate } = vector('certificate-three-transitions').answer;
  const { query, eras } = await connect(t, json(200, { certificate, erasError: 'too many' }), late);
  await assert.rejects(query(), { name: 'GatewayError' });
  assert.deepEqual(eras(), ['queries 0', 'eras 0']);
});

test('a negative Retry-After does not shorten the pause', async (t) => {
  const timers = t.mock.method(globalThis, 'setTimeout');
  const hurry: Step = (response) => json(429, {})(response.setHeader('Retry-After', -1));
  await (await connect(t, hurry, answer('certificate-correct'))).query();
  assert(timers.mock.calls.every((call) => Number(call.arguments[1]) > 0));
});

test('query asks again if the verifier has left the era of the answer meanwhile', async (t) => {
  const overtaken: Step = async (response) => {
    await verifier.follow(`${vector('certificate-three-transitions').answer.eras}`);
    answer('certificate-correct')(response);
  };
  const { query, verifier, eras } = await connect(t, overtaken, answer('certificate-three-transitions'));
  assert.equal((await query()).era, 3);
  assert.deepEqual(eras(), ['queries 0', 'queries 3']);
});

test('a missing verifier, client or maximum age is a TypeError', async (t) => {
  const { gateway, verifier, requests } = await connect(t);
  const [url, missing] = ['http://127.0.0.1', undefined as never];
  assert.throws(() => new PublicGateway({ url, verifier, client: missing }), TypeError);
  assert.throws(() => new PublicGateway({ url, verifier: missing, client: 7 }), TypeError);
  await assert.rejects(gateway.query(service, request, missing), /Set maxAgeMillis/);
  assert.deepEqual(requests, []);
});
