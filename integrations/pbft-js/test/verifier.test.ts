import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mock, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { RejectedError, VerificationError, Verifier } from '../src/index.ts';
import { nowMillis, trust, vector, vectors } from './vectors.ts';

mock.timers.enable({ apis: ['Date'], now: nowMillis });

for (const { name, answer, valid, outcome = 'executed', resultHex, trustAfter, ...question } of vectors) {
  test(`vector ${name} is judged as in Java`, async () => {
    let stored = trust(question.trust);
    const verifier = new Verifier(stored, { store: (text) => (stored = JSON.parse(text)) });
    const proven = await verifier.verify(JSON.stringify(answer), question).then(
      ({ bytes }) => ({ outcome: 'executed', hex: bytes.toHex() }),
      (error) => {
        assert(error instanceof RejectedError || error instanceof VerificationError, error);
        return error instanceof RejectedError && { outcome: 'failed', hex: Buffer.from(error.message).toString('hex') };
      },
    );
    assert.equal(proven && proven.outcome === outcome && proven.hex, valid && resultHex);
    assert.deepEqual(stored, trust(trustAfter));
  });
}

test('the result comes from the signed bytes, whatever the other fields claim', async () => {
  const correct = vector('certificate-correct');
  const answer = { ...correct.answer, outcome: 'failed', result: 1, resultHex: '31', timeMillis: 0 };
  const { result } = await new Verifier(trust('era-0')).verify(answer, correct);
  assert.deepEqual(result, { balance: 9007199254740993n, rate: 1.1 });
});

test('by default, a certificate proves neither that a request was executed nor that it was rejected', async () => {
  for (const name of ['certificate-correct', 'certificate-failed']) {
    const { answer, service, request, maxAgeMillis } = vector(name);
    await assert.rejects(new Verifier(trust('era-0')).verify(answer, { service, request, maxAgeMillis }), {
      name: 'VerificationError',
      message: /it has no receipt/,
    });
  }
});

test('the files of a receipt and its eras verify as bytes', async () => {
  const later = vector('receipt-three-transitions');
  const [receipt, eras] = [later.answer.receipt, later.answer.eras].map((text) => Buffer.from(`${text}`, 'base64'));
  assert.equal((await new Verifier(trust('era-0')).verify({ receipt, eras }, later)).era, 3);
});

test('a certificate fails if any one byte changes', async () => {
  const correct = vector('certificate-correct');
  const verifier = new Verifier(trust('era-0'));
  const bytes = Uint8Array.fromBase64(`${correct.answer.certificate}`);
  for (const [at, byte] of bytes.entries()) {
    const certificate = bytes.with(at, byte ^ (1 << (at % 8)));
    await assert.rejects(verifier.verify({ certificate }, correct), VerificationError, `byte ${at}`);
  }
});

test('text without a proof in Base64 fails with a VerificationError', async () => {
  const correct = vector('certificate-correct');
  for (const text of ['', '<html>', 'null', '{}', '{"certificate":7}', '{"certificate":null}', '{"certificate":"?"}']) {
    await assert.rejects(new Verifier(trust('era-0')).verify(text, correct), VerificationError, text);
  }
});

test('an incomplete question or trust file is a TypeError', async () => {
  const correct = vector('receipt-correct');
  const verifier = new Verifier(trust('era-0'));
  for (const field of ['service', 'request', 'maxAgeMillis']) {
    for (const value of [undefined, null, Number.NaN]) {
      await assert.rejects(verifier.verify(correct.answer, { ...correct, [field]: value }), TypeError, field);
    }
  }
  for (const file of ['genesis.json', null as never, {}, { ...trust('era-0'), replicas: [] }]) {
    assert.throws(() => new Verifier(file), { name: 'TypeError', message: /Cannot read the trusted keys/ });
  }
});

test('without a maximum age, a receipt of an earlier era verifies but a certificate does not', async () => {
  const verifier = new Verifier(trust('era-0'));
  await verifier.follow(`${vector('receipt-three-transitions').answer.eras}`);
  const verify = (name: string) => verifier.verify(vector(name).answer, { ...vector(name), maxAgeMillis: Infinity });
  assert((await verify('receipt-earlier-era')).era < 3);
  await assert.rejects(verify('receipt-earlier-era-with-later-seq'), VerificationError);
  await assert.rejects(verify('certificate-earlier-era'), VerificationError);
});

test('overlapping calls store the eras in order, although the first write is slow', async () => {
  const stored: number[] = [];
  const [started, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const verifier = new Verifier(trust('era-0'), {
    async store(text) {
      const { number } = JSON.parse(text).era;
      started.resolve();
      await (number === 2 && release.promise);
      stored.push(number);
    },
  });
  const first = verifier.follow(`${vector('receipt-first-page-only').answer.eras}`);
  await started.promise;
  const later = vector('certificate-three-transitions');
  const calls = [1, 2, 3].map(() => verifier.verify(later.answer, later));
  while (verifier.era < 3) {
    await setImmediate();
  }
  release.resolve();
  await Promise.all([first, ...calls]);
  assert.deepEqual(stored, [2, 3]);
});

test('a failed store fails the call, and the next call stores again', async () => {
  const store = mock.fn((_trust: string) => {});
  store.mock.mockImplementationOnce(() => assert.fail('the disk is full'));
  const verifier = new Verifier(trust('era-0'), { store });
  const later = vector('certificate-three-transitions');
  await assert.rejects(verifier.verify(later.answer, later), /the disk is full/);
  await verifier.verify({ certificate: later.answer.certificate }, later);
  assert.equal(store.mock.callCount(), 2);
});

test('follow reports an invalid transition, and stops when its signal aborts', async () => {
  const verifier = new Verifier(trust('era-0'));
  const eras = `${vector('receipt-transition-with-bad-signature').answer.eras}`;
  await assert.rejects(verifier.follow(eras, { signal: AbortSignal.abort() }), { name: 'AbortError' });
  assert.equal(verifier.era, 0);
  await assert.rejects(verifier.follow(eras), /the transition to era 2 has an invalid signature/);
  assert.equal(verifier.era, 1);
});

test('follow stops hashing when its signal aborts, although no page has a transition', async (t) => {
  const page = Buffer.of(67, 0, 0, 0, 0);
  const framed = Buffer.concat([Buffer.of(0, 0, 0, page.length), page, hash('sha256', page, 'buffer')]);
  const eras = Buffer.concat([...Array(100).fill(framed), Buffer.alloc(4)]);
  const controller = new AbortController();
  const digest = t.mock.method(crypto.subtle, 'digest');
  const following = new Verifier(trust('era-0')).follow(eras, controller);
  controller.abort();
  await assert.rejects(following, { name: 'AbortError' });
  assert(digest.mock.callCount() <= 1);
});
