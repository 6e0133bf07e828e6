// Tests the retries and the event stream against a scripted server. cluster.ts uses a real gateway.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gateway, NotSentError, OutcomeUnknownError } from '../src/index.ts';
import { closedPort, json, type Step, script } from './server.ts';

const token = 'a-token-for-tests';
const executed = (result: string) =>
  json(200, { outcome: 'executed', resultHex: Buffer.from(result).toString('hex'), seq: 7, timeMillis: 9 });
const refused = (status: number, code?: string) => json(status, { outcome: 'rejected', error: 'refused', code });
const unknown = (status: number) => json(status, { outcome: 'unknown', error: 'no reply' });
const failed = (code: string) => json(422, { outcome: 'failed', error: `[${code}] because`, code });
const proxy =
  (status: number): Step =>
  (response) =>
    response.writeHead(status, { Location: '/elsewhere' }).end('<html>');
const broken: Step = (response) => response.destroy();
const truncated: Step = (response) =>
  response.writeHead(200, { 'Content-Length': 99 }).write('{"outcome"', () => response.destroy());

const RETRIED = {
  'a broken connection': broken,
  'a truncated answer': truncated,
  '429': refused(429),
  '503': refused(503),
  '504': unknown(504),
  SUSPENDED_BY_REPAIR: refused(503, 'SUSPENDED_BY_REPAIR'),
  INDEX_BUILDING: failed('INDEX_BUILDING'),
  "a proxy's 502": proxy(502),
};
for (const [name, step] of Object.entries(RETRIED)) {
  test(`call repeats the same key and bytes after ${name}`, async (t) => {
    const { url, requests } = await script(t, step, executed('1'), executed('2'));
    const gateway = new Gateway({ url, token });
    assert.equal((await gateway.call('bank', { a: 1 })).result, 1);
    await gateway.call('bank', { a: 1 });
    const [first, retry, next] = requests;
    assert.deepEqual(retry, first);
    assert.match(`${first?.key}`, /^[0-9a-f-]{36}$/);
    assert.notEqual(next?.key, first?.key);
  });
}

const FINAL: [string, Step[], object][] = [
  ['a rejection', [failed('NO_FUNDS')], { name: 'RejectedError', code: 'NO_FUNDS' }],
  ['a rejection after a broken connection', [broken, failed('NO_FUNDS')], { name: 'RejectedError' }],
  ['401', [refused(401)], { name: 'NotSentError', status: 401 }],
  ["a proxy's 403, which may replace an answer", [proxy(403)], { name: 'OutcomeUnknownError', status: 403 }],
  ["a proxy's 409 after a broken connection", [broken, proxy(409)], { name: 'OutcomeUnknownError', status: 409 }],
  ['401 after a broken connection', [broken, refused(401)], { name: 'OutcomeUnknownError', status: 401 }],
  ['401 after 504', [unknown(504), refused(401)], { name: 'OutcomeUnknownError' }],
  ["the gateway's 500", [unknown(500)], { name: 'OutcomeUnknownError', status: 500 }],
  ["the gateway's 502", [unknown(502)], { name: 'OutcomeUnknownError', message: /Read the state/ }],
  ['a web page', [proxy(200)], { name: 'OutcomeUnknownError', message: /not an answer of a gateway/ }],
  ['a redirect', [proxy(307)], { name: 'OutcomeUnknownError', status: 307 }],
];
for (const [name, steps, error] of FINAL) {
  test(`call stops at ${name}`, async (t) => {
    const { url, requests } = await script(t, ...steps);
    await assert.rejects(new Gateway({ url, token }).call('bank', {}), error);
    assert.equal(requests.length, steps.length);
  });
}

test("call with the caller's key stays unknown, unless the key belongs to a different request", async (t) => {
  const { url } = await script(t, refused(401), refused(409));
  const call = () => new Gateway({ url, token }).call('bank', {}, { idempotencyKey: 'order 17' });
  await assert.rejects(call(), { name: 'OutcomeUnknownError', idempotencyKey: 'order 17' });
  await assert.rejects(call(), { name: 'NotSentError', status: 409 });
});

test('aborted call reports whether it was sent', async (t) => {
  const controller = new AbortController();
  const { url, requests } = await script(t, () => controller.abort('enough'));
  const call = () => new Gateway({ url, token }).call('bank', {}, { signal: controller.signal });
  await assert.rejects(call(), (error) => {
    assert(error instanceof OutcomeUnknownError);
    assert.deepEqual([error.cause, error.idempotencyKey], ['enough', requests[0]?.key]);
    return true;
  });
  await assert.rejects(call(), { name: 'NotSentError', cause: 'enough' });
  assert.equal(requests.length, 1);
});

test('aborted call stays unknown if the reason is a different connection that was refused', async (t) => {
  const controller = new AbortController();
  const { url } = await script(t, () => controller.abort(Object.assign(new Error(), { code: 'ECONNREFUSED' })));
  await assert.rejects(new Gateway({ url, token }).call('bank', {}, controller), OutcomeUnknownError);
});

test('call that only met WRONG_LOG until its timeout is unknown, and reports the code', async (t) => {
  const wrongLog: Step = (response) =>
    json(504, { outcome: 'unknown', code: 'WRONG_LOG' })(response.setHeader('Retry-After', 60));
  const gateway = new Gateway({ url: (await script(t, wrongLog)).url, token, timeoutMillis: 2_000 });
  await assert.rejects(gateway.call('bank', {}), { name: 'OutcomeUnknownError', code: 'WRONG_LOG' });
});

test('call that only met temporary refusals until its timeout was not sent', async (t) => {
  const building: Step = (response) => failed('INDEX_BUILDING')(response.setHeader('Retry-After', 60));
  const gateway = new Gateway({ url: (await script(t, building)).url, token, timeoutMillis: 2_000 });
  await assert.rejects(gateway.call('bank', {}), { name: 'NotSentError', code: 'INDEX_BUILDING' });
});

test('call that never connects was not sent', async (t) => {
  const controller = new AbortController();
  const real = fetch;
  let attempts = 0;
  t.mock.method(globalThis, 'fetch', (...parameters: Parameters<typeof fetch>) =>
    real(...parameters).finally(() => ++attempts === 2 && controller.abort()),
  );
  const gateway = new Gateway({ url: await closedPort(), token });
  await assert.rejects(gateway.call('bank', {}, { signal: controller.signal }), (error) => {
    return error instanceof NotSentError && error.message.includes('ECONNREFUSED');
  });
});

test('query retries without a key, and throws the reason of an abort', async (t) => {
  const controller = new AbortController();
  const steps = [unknown(504), executed('"a"'), refused(404), () => controller.abort(new RangeError())];
  const { url, requests } = await script(t, ...steps);
  const gateway = new Gateway({ url: `${url}/behind/proxy`, token: `${token}\n` });
  assert.equal((await gateway.query('', '[ 1 ]')).result, 'a');
  assert.deepEqual(requests[1], { url: '/behind/proxy/v1/queries?encoding=hex', key: undefined, body: '[ 1 ]' });
  await assert.rejects(gateway.query('bank', {}), { name: 'GatewayError', status: 404 });
  await assert.rejects(gateway.query('bank', {}, { signal: controller.signal }), RangeError);
});

test('query requests a receipt, and repeats its key so that it is ordered once', async (t) => {
  const { url, requests } = await script(t, broken, executed('1'), executed('2'));
  const query = () => new Gateway({ url, token }).query('bank', {}, { receiptFor: { era: 3 } });
  assert.deepEqual([(await query()).result, (await query()).result], [1, 2]);
  const [first, retry, next] = requests;
  assert.equal(first?.url, '/v1/services/bank/queries?encoding=hex&receipt=true&fromEra=3');
  assert.deepEqual(retry, first);
  assert.notEqual(next?.key, first?.key);
});

test('numbers keep their digits in both directions', async (t) => {
  const numbers = '[9007199254740991,-9007199254740993,1.10,1.0E-7,0.10000000000000000001,1e400,1.0E21]';
  const { url, requests } = await script(t, executed(numbers), executed('not JSON'));
  const gateway = new Gateway({ url, token });
  const { result } = await gateway.call<unknown[]>('echo', {});
  assert.deepEqual(result.slice(0, 4), [9007199254740991, -9007199254740993n, 1.1, 1e-7]);
  assert.deepEqual((await gateway.call('echo', result)).result, new TextEncoder().encode('not JSON'));
  assert.equal(requests[1]?.body, '[9007199254740991,-9007199254740993,1.1,1e-7,0.10000000000000000001,1e400,1.0E21]');
});

test('a field __proto__ and an escaped lone surrogate survive in both directions', async (t) => {
  const text = '{"__proto__":{"a":9007199254740993},"b":"\\ud800","c":1e-400}';
  const { url, requests } = await script(t, executed(text), executed('1'));
  const gateway = new Gateway({ url, token });
  await gateway.call('echo', (await gateway.call<object>('echo', {})).result);
  assert.equal(requests[1]?.body, text);
});

test('invalid arguments fail before anything is sent', async (t) => {
  const { url, requests } = await script(t);
  const gateway = new Gateway({ url, token });
  const missing = undefined as never;
  for (const attempt of [
    async () => new Gateway({ url, token: missing }),
    async () => new Gateway({ url: 'localhost:8700', token }),
    async () => new Gateway({ url: `${url}/v1/services/bank`, token }),
    async () => new Gateway({ url: 'http://shop.invalid', token }),
    async () => new Gateway({ url, token, timeoutMillis: Infinity }),
    () => gateway.call('bank', { amount: 2 ** 53 }),
    () => gateway.call('bank', { amount: Number.NaN }),
    () => gateway.call('bank', { weeks: new Map([['a', 1]]) }),
    () => gateway.call('bank', { photo: Buffer.of(1) }),
    () => gateway.call('bank', new ArrayBuffer(1)),
    () => gateway.call('bank', missing),
    () => gateway.call('bank', '"\ud800"'),
    () => gateway.events('bank', { after: 0, prefix: '\ud800' }).next(),
    () => gateway.events('bank', { after: 'now' }).next(),
    () => gateway.call(missing, {}),
    () => gateway.call('../bank', {}),
    () => gateway.call('bank', {}, { idempotencyKey: '' }),
    () => gateway.events('bank', missing).next(),
    () => gateway.events('bank', { after: 17.1 }).next(),
  ]) {
    await assert.rejects(attempt, TypeError, `${attempt}`);
  }
  assert.deepEqual(requests, []);
});

const event = (place: string) =>
  `id: ${place}\ndata: {"place":"${place}","timeMillis":1,"client":2,"keyHex":"ff","bodyHex":"31"}\n\n`;
const open = (text: string) => (response: Parameters<Step>[0]) =>
  response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write(text);
const stream =
  (text: string): Step =>
  (response) => {
    open(text)(response);
    response.end();
  };

test('events resume after every kind of break, and end at a gap', async (t) => {
  const { url, requests } = await script(
    t,
    stream(`${event('3.0')}: comment\n\nevent: future\ndata: ?\n\n${event('3.1').slice(0, -1)}`),
    proxy(502),
    stream(`${event('3.1')}id: 8\nevent: position\ndata:\n\nevent: end\ndata: {}\n\n`),
    refused(503),
    broken,
    stream(`${event('9.0')}event: gap\ndata: {"resumeAfter":"20"}\n\n`),
  );
  const places: string[] = [];
  const follow = async () => {
    for await (const { place } of new Gateway({ url, token }).events('bank', { after: 2, prefix: 'ä&+' })) {
      places.push(place);
    }
  };
  await assert.rejects(follow, { name: 'GapError', resumeAfter: '20' });
  assert.deepEqual(places, ['3.0', '3.1', '9.0']);
  const parameters = requests.map((request) => new URL(request.url, url).searchParams);
  assert.equal(parameters.map((found) => found.get('after')).join(), '2,3.0,3.0,8,8,8');
  assert.equal(parameters[0]?.get('prefix'), 'ä&+');
});

test('events end at a permanent refusal, and if the first connection fails until the timeout', async (t) => {
  const gone = json(410, { outcome: 'rejected', error: 'gone', resumeAfter: '5' });
  const { url } = await script(t, gone, refused(403), refused(501), proxy(200));
  const next = (at = url) => new Gateway({ url: at, token, timeoutMillis: 1 }).events('bank', { after: 0 }).next();
  await assert.rejects(next(), { name: 'GapError', resumeAfter: '5' });
  for (const status of [403, 501, 200]) {
    await assert.rejects(next(), { name: 'GatewayError', status });
  }
  await assert.rejects(next(await closedPort()), { name: 'GatewayError', message: /ECONNREFUSED/ });
});

test('events reconnect if the stream falls silent', async (t) => {
  const { url } = await script(t, open(event('1.0')), open(event('2.0')));
  const real = setTimeout;
  const events = new Gateway({ url, token }).events('bank', { after: 0 });
  await events.next();
  const shortened = t.mock.method(globalThis, 'setTimeout', (action: () => void, millis: number) => {
    shortened.mock.restore();
    assert.equal(millis, 45_000);
    return real(action, 0);
  });
  assert.equal((await events.next()).value?.place, '2.0');
  await events.return();
});

test('events close the connection after a break of the loop or an abort', async (t) => {
  const closed: Promise<unknown>[] = [];
  const step: Step = (response) => {
    closed.push(new Promise((resolve) => response.on('close', resolve)));
    open(event('1.0') + event('1.1'))(response);
  };
  const gateway = new Gateway({ url: (await script(t, step, step)).url, token });
  for await (const first of gateway.events('bank', { after: 0 })) {
    const [key, bytes] = [Uint8Array.of(0xff), Uint8Array.of(0x31)];
    assert.deepEqual(first, { place: '1.0', key, body: 1, bytes, client: 2, timeMillis: 1, timer: false });
    break;
  }
  const controller = new AbortController();
  const events = gateway.events('bank', { after: 0, signal: controller.signal });
  await events.next();
  controller.abort(new RangeError());
  await assert.rejects(events.next(), RangeError);
  assert.equal((await Promise.all(closed)).length, 2);
});
