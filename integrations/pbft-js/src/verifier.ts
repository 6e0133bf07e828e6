import { concat, equal } from './bytes.ts';
import { type Era, formatTrust, parseTrust } from './era.ts';
import { check, RejectedError, VerificationError } from './errors.ts';
import { type Abortable, parseFields } from './http.ts';
import { decode, encode, type Payload, servicePrefix } from './payload.ts';
import { checkSignatures, type Kind, type Proof, readProof } from './proof.ts';
import { followLink, readLinks } from './transitions.ts';

const CLOCK_SKEW_MILLIS = 10_000;

export interface VerifierOptions {
  /** Stores the text of a trust file after each new era. Start the next verifier from that text. */
  store?: ((trust: string) => unknown) | undefined;
}

/** The fields of a gateway's answer in Base64, or the contents of the files that `pbft` writes. */
export interface Evidence {
  receipt?: string | Uint8Array | undefined;
  certificate?: string | Uint8Array | undefined;
  eras?: string | Uint8Array | undefined;
}

/** The caller's own question. Never fill it from the answer, because any genuine answer would then pass. */
export interface Question extends Abortable {
  /** The service's name, or '' for the unnamed service. */
  service: string;
  /** Must match byte for byte, so an object needs its fields in the order in which they were sent. */
  request: Payload;
  /** `Infinity` accepts any age, and also a receipt of an earlier era, which retired keys could have forged. */
  maxAgeMillis: number;
  /** The ID of the client that must have asked. Set it if the result depends on the caller. */
  client?: number | undefined;
  /** The default is 'receipt'. Choose 'certificate' only for a query, because a certificate proves no execution. */
  kind?: Kind | undefined;
}

/** The signed contents of a receipt or certificate. */
export interface Verified<T> {
  /** The JSON value of `bytes`, or `bytes` itself if that is not JSON. */
  result: T;
  bytes: Uint8Array;
  client: number;
  timeMillis: number;
  era: number;
  /** Only a receipt has these. The client, the epoch and the number identify its operation. */
  operation?: { seq: number; epoch: bigint; number: bigint };
}

/** Verifies receipts and certificates offline, and moves forward through the eras. Calls may overlap. */
export class Verifier {
  readonly #first: Era;
  readonly #earlier = new Map<number, Era>();
  readonly #store: VerifierOptions['store'];
  #newest: Era;
  #stored: Era;
  #storing: Promise<unknown> = Promise.resolve();

  /** @param trust the text or parsed JSON of a genesis, `cluster.json` or trust file. Never get it from the gateway. */
  constructor(trust: string | object, { store }: VerifierOptions = {}) {
    if (!globalThis.crypto?.subtle || !JSON.rawJSON) {
      throw new TypeError('Cannot verify without crypto.subtle and JSON.rawJSON. Use HTTPS and a current browser.');
    }
    this.#first = this.#newest = this.#stored = parseTrust(trust);
    this.#store = store;
  }

  /** The number of the newest proven era. */
  get era(): number {
    return this.#newest.number;
  }

  /**
   * Returns the signed result, if the replicas executed exactly this request recently enough.
   *
   * @param answer a gateway's answer as text or as an object. All fields other than those of `Evidence` are ignored.
   * @throws {RejectedError} if the answer proves that the service rejected the request
   * @throws {VerificationError} if the answer proves neither
   */
  async verify<T = unknown>(answer: string | Evidence, question: Question): Promise<Verified<T>> {
    const { service, client, maxAgeMillis, kind = 'receipt', signal } = question;
    const operation = concat(servicePrefix(service), encode(question.request));
    checkMaxAge(maxAgeMillis);
    signal?.throwIfAborted();
    const fields = typeof answer === 'string' ? parseFields(answer) : answer;
    const obstacle = await this.#follow(fields.eras, signal);
    check(
      fields[kind],
      `it has no ${kind}. A command needs a receipt, and a certified query needs kind: 'certificate'`,
    );
    const proof = readProof(kind, fields[kind]);
    const { leaf, result } = proof;

    await this.#checkOrigin(proof, maxAgeMillis, obstacle);
    signal?.throwIfAborted();
    check(
      equal(proof.operation, operation),
      `the ${kind} is for a different service or request. Pass exactly the bytes that were sent`,
    );
    check(client === undefined || client === leaf.client, `it answers client ${leaf.client}, not client ${client}`);
    checkTime(proof, maxAgeMillis);
    if (leaf.outcome === 'FAILED') {
      throw new RejectedError(new TextDecoder().decode(result));
    }
    check(leaf.outcome === 'EXECUTED', `the ${kind} has the outcome ${leaf.outcome}, which proves no execution`);
    const { timeMillis, seq, epoch, number } = leaf;
    const verified = { result: decode<T>(result), bytes: result, client: leaf.client, timeMillis, era: proof.era };
    return kind === 'receipt' ? { ...verified, operation: { seq, epoch, number } } : verified;
  }

  /**
   * Moves to the newest era that an `.eras` file or the field `eras` of a gateway proves.
   *
   * @throws {VerificationError} at an invalid transition. The verifier keeps the eras before it.
   */
  async follow(eras: string | Uint8Array, { signal }: Abortable = {}): Promise<void> {
    const obstacle = await this.#follow(eras, signal);
    if (obstacle) {
      throw obstacle;
    }
  }

  /** Returns the reason why it stopped early. An answer from the era that it reached is valid nevertheless. */
  async #follow(eras: unknown, signal: AbortSignal | undefined): Promise<VerificationError | undefined> {
    try {
      for await (const { toEra, link } of eras === undefined ? [] : readLinks(eras, signal)) {
        signal?.throwIfAborted();
        const known = this.#newest;
        if (toEra > known.number) {
          check(toEra === known.number + 1, `the transition to era ${known.number + 1} is missing`);
          const next = await followLink(known, link, signal);
          // A concurrent call may have moved on, and retired keys must not replace the era that it has proven.
          if (this.#newest === known) {
            this.#earlier.set(known.number, known);
            this.#newest = next;
          }
        }
      }
      return undefined;
    } catch (error) {
      if (error instanceof VerificationError) {
        return error;
      }
      throw error;
    } finally {
      await this.#save();
    }
  }

  /** Stores one era at a time, so that a slow write cannot replace a later one. */
  #save(): Promise<void> {
    const turn = this.#storing.then(async () => {
      const era = this.#newest;
      if (era !== this.#stored) {
        await this.#store?.(formatTrust(era));
        this.#stored = era;
      }
    });
    this.#storing = turn.catch(() => {});
    return turn;
  }

  async #checkOrigin(proof: Proof, maxAgeMillis: number, obstacle: VerificationError | undefined): Promise<void> {
    const newest = this.#newest;
    const { kind, era } = proof;
    check(equal(proof.clusterId, newest.clusterId), `it is from a different cluster, ${proof.clusterId.toHex()}`);
    if (era < newest.number) {
      check(
        kind === 'receipt' && maxAgeMillis === Infinity && proof.leaf.seq <= newest.base,
        `the ${kind} is from era ${era}, whose keys may be retired in era ${newest.number}. Request a new answer`,
      );
      return checkSignatures(proof, this.#earlier.get(era) ?? this.#first);
    }
    if (era === newest.number) {
      return checkSignatures(proof, newest);
    }
    const remedy = obstacle?.reason ?? `it needs the transitions since era ${newest.number} in the field eras`;
    const unproven = new VerificationError(`the ${kind} is from era ${era}, and ${remedy}`);
    if (kind === 'certificate') {
      throw unproven;
    }
    // A receipt needs no transitions if its signers have kept their keys.
    await checkSignatures(proof, newest).catch(() => Promise.reject(unproven));
  }
}

export function checkMaxAge(maxAgeMillis: number): void {
  if (typeof maxAgeMillis !== 'number' || !(maxAgeMillis >= 0)) {
    throw new TypeError(`Set maxAgeMillis to the age of the oldest answer that you accept. It is ${maxAgeMillis}.`);
  }
}

function checkTime({ kind, leaf }: Proof, maxAgeMillis: number): void {
  const age = Date.now() - leaf.timeMillis;
  const remedy = "Check this machine's clock, and request a new answer";
  check(age <= maxAgeMillis, `the ${kind} is ${age} ms old, and the limit is ${maxAgeMillis} ms. ${remedy}`);
  const aheadMax = kind === 'certificate' ? CLOCK_SKEW_MILLIS : maxAgeMillis;
  check(-age <= aheadMax, `the time of the ${kind} is ${-age} ms in the future. ${remedy}`);
}
