import { NotSentError, OutcomeUnknownError, RejectedError } from './errors.ts';
import { type EventOptions, followEvents, type ServiceEvent } from './events.ts';
import { type Abortable, Endpoint, type Reply } from './http.ts';
import { decode, encode, type Payload, servicePath } from './payload.ts';
import { fetchEras } from './public-gateway.ts';
import type { Verifier } from './verifier.ts';

export interface GatewayOptions {
  /** The address of one gateway. Gateways do not share idempotency keys, so it must not be a load balancer. */
  url: string | URL;
  token: string;
  /** How long a request is retried. The default is a minute. Keep it far below the gateway's key retention. */
  timeoutMillis?: number | undefined;
}

export interface QueryOptions extends Abortable {
  /** Requests a receipt, with the transitions since the era of this verifier. */
  receiptFor?: Verifier | { era: number } | undefined;
}

export interface CallOptions extends QueryOptions {
  /** The default is a random key. Use your own, such as an order's ID, to retry safely after your program restarts. */
  idempotencyKey?: string | undefined;
}

/** An answer as the gateway reports it. It is not verified. */
export interface Answer<T> {
  /** The JSON value of `bytes`, or `bytes` itself if that is not JSON. */
  result: T;
  bytes: Uint8Array;
  timeMillis: number;
  seq: number;
  /** The whole answer. If it has a receipt, `Verifier.verify` and `pbft verify` accept it. */
  text: string;
}

/** Calls services through your own organization's gateway. It is for servers, because the gateway refuses web pages. */
export class Gateway {
  readonly #endpoint: Endpoint;

  constructor({ url, token, timeoutMillis }: GatewayOptions) {
    if (typeof token !== 'string' || !/^[!-~]+$/.test(token.trim())) {
      throw new TypeError("Set token to the gateway's token, which is in its file client-J/gateway/token by default.");
    }
    this.#endpoint = new Endpoint(url, timeoutMillis, { Authorization: `Bearer ${token.trim()}` });
    const { protocol, hostname } = this.#endpoint.url;
    if (protocol === 'http:' && !/^(localhost|127(\.\d+){3}|\[::1])$/.test(hostname)) {
      throw new TypeError(`Cannot send the token to ${hostname} without TLS. Use an https address.`);
    }
  }

  /**
   * Executes an operation at most once, and retries until the gateway reports its outcome. If the signal aborts, the
   * error still states whether the operation was sent, and has the signal's reason as its cause.
   *
   * @throws {RejectedError} if the service rejects the operation
   * @throws {NotSentError} if the operation has changed nothing and never will
   * @throws {OutcomeUnknownError} in all other cases
   */
  async call<T = unknown>(service: string, request: Payload, options: CallOptions = {}): Promise<Answer<T>> {
    const { idempotencyKey, receiptFor, signal } = options;
    const key = idempotencyKey ?? crypto.randomUUID();
    if (typeof key !== 'string' || !/^[!-~]([ -~]{0,253}[!-~])?$/.test(key)) {
      throw new TypeError('idempotencyKey must have 1 to 255 printable ASCII characters, and no space at either end.');
    }
    const route = `${servicePath(service)}/operations?${parameters(receiptFor)}`;
    const post = { body: encode(request), headers: { 'Idempotency-Key': key } };
    const reply = await this.#endpoint.exchange(route, this.#endpoint.deadline(signal), post);
    const answer = readAnswer<T>(reply);
    if (answer) {
      return answer;
    }
    const failure = signal?.aborted ? { ...reply, cause: signal.reason } : reply;
    const subject = `the call of '${service}' at ${this.#endpoint.url}`;
    // An earlier call may have sent the caller's own key, unless that key belongs to a different request.
    if ((reply.status === 409 && reply.fields.outcome === 'rejected') || !(reply.mayHaveExecuted || idempotencyKey)) {
      throw new NotSentError(`Cannot complete ${subject}: ${reply.problem}. The call changed nothing.`, failure);
    }
    const remedy =
      reply.status === 502 && !reply.retryable
        ? 'Read the state to learn whether it was executed.'
        : `Call again with the same request and the idempotencyKey ${key}.`;
    throw new OutcomeUnknownError(`The outcome of ${subject} is unknown: ${reply.problem}. ${remedy}`, key, failure);
  }

  /**
   * Runs a query. Its result reflects every operation that has completed. With a receipt, it is ordered like a command.
   *
   * @throws {RejectedError} if the service rejects the query
   * @throws {GatewayError} if the gateway refuses it or does not answer in time
   */
  async query<T = unknown>(service: string, request: Payload, options: QueryOptions = {}): Promise<Answer<T>> {
    const { receiptFor, signal } = options;
    const route = `${servicePath(service)}/queries?${parameters(receiptFor)}`;
    // Without a key, each retry would order the query again.
    const post = { body: encode(request), headers: receiptFor ? { 'Idempotency-Key': crypto.randomUUID() } : {} };
    const reply = await this.#endpoint.exchange(route, this.#endpoint.deadline(signal), post);
    return readAnswer<T>(reply) ?? Promise.reject(this.#endpoint.failure(`query '${service}'`, reply, signal));
  }

  /**
   * Yields each event once and in order. Once it has connected, it resumes after any break, without a time limit.
   *
   * @throws {GapError} if the cluster no longer retains the next event, or a migration has changed the data
   * @throws {GatewayError} if the gateway refuses the stream, or the first connection fails until the timeout
   */
  events<T = unknown>(service: string, options: EventOptions): AsyncGenerator<ServiceEvent<T>, void> {
    return followEvents<T>(this.#endpoint, service, options);
  }

  /** Moves a verifier to the newest era that the gateway can prove. An answer itself covers at most 256 eras. */
  catchUp(verifier: Verifier, { signal }: Abortable = {}): Promise<void> {
    return fetchEras(this.#endpoint, verifier, signal);
  }
}

function parameters(receiptFor: QueryOptions['receiptFor']): string {
  return receiptFor ? `encoding=hex&receipt=true&fromEra=${receiptFor.era}` : 'encoding=hex';
}

/** Returns the result or throws the rejection, if the reply has one. */
function readAnswer<T>({ status, fields, text, retryable }: Reply): Answer<T> | undefined {
  const { outcome, error, resultHex, timeMillis, seq } = fields;
  if (status === 422 && outcome === 'failed' && !retryable) {
    throw new RejectedError(`${error}`, text);
  }
  if (status !== 200 || outcome !== 'executed' || typeof resultHex !== 'string') {
    return undefined;
  }
  const bytes = Uint8Array.fromHex(resultHex);
  return { result: decode(bytes), bytes, timeMillis: Number(timeMillis), seq: Number(seq), text };
}
