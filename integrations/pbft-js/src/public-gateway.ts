import { check, VerificationError } from './errors.ts';
import { type Abortable, Endpoint, encodeParameter, noReply } from './http.ts';
import { encode, type Payload, servicePath } from './payload.ts';
import { checkMaxAge, type Verified, Verifier } from './verifier.ts';

/** A proxy and a browser may each keep an answer for ten seconds, and the clocks may differ by ten more. */
const CACHED_AGE_MILLIS = 30_000;
/** Proxies limit the length of a URL. */
const ROUTE_LENGTH_MAX = 4_000;

export interface PublicGatewayOptions {
  url: string | URL;
  verifier: Verifier;
  /** The ID of the client that the consortium has registered for public queries. A result can depend on its caller. */
  client: number;
  /** How long a request is retried. The default is a minute. */
  timeoutMillis?: number | undefined;
}

export interface PublicQueryOptions extends Abortable {
  /** The age of the oldest answer that you accept. A value below 30 seconds bypasses caches. */
  maxAgeMillis: number;
}

/** Queries a gateway that you need not trust, from a server or a web page. */
export class PublicGateway {
  readonly #endpoint: Endpoint;
  readonly #verifier: Verifier;
  readonly #client: number;

  constructor({ url, verifier, client, timeoutMillis }: PublicGatewayOptions) {
    if (!(verifier instanceof Verifier) || !Number.isInteger(client)) {
      throw new TypeError("A public gateway needs a Verifier, and the ID of the gateway's client as a number.");
    }
    this.#endpoint = new Endpoint(url, timeoutMillis);
    this.#verifier = verifier;
    this.#client = client;
  }

  /**
   * Returns the result that a quorum of the replicas has certified.
   *
   * @throws {RejectedError} if a quorum has certified that the service rejects the query
   * @throws {VerificationError} if the answer has no valid certificate for this query
   * @throws {GatewayError} if the gateway refuses the query or does not answer in time
   */
  async query<T = unknown>(service: string, request: Payload, options: PublicQueryOptions): Promise<Verified<T>> {
    checkMaxAge(options?.maxAgeMillis);
    const { maxAgeMillis, signal } = options;
    // The deadline also limits the verification, whose work the gateway chooses.
    const deadline = this.#endpoint.deadline(signal);
    const question = { service, request: encode(request), maxAgeMillis, client: this.#client, signal: deadline };
    for (;;) {
      const fromEra = this.#verifier.era;
      const route = `${servicePath(service)}/queries?fromEra=${fromEra}`;
      const cacheable = `${route}&request=${encodeParameter(question.request)}`;
      const reply = await (maxAgeMillis >= CACHED_AGE_MILLIS && cacheable.length <= ROUTE_LENGTH_MAX
        ? this.#endpoint.exchange(cacheable, deadline)
        : this.#endpoint.exchange(`${route}&certified=true`, deadline, { body: question.request }));
      if (reply.retryable || (reply.status !== 200 && reply.status !== 422)) {
        throw this.#endpoint.failure(`query '${service}'`, reply, signal);
      }
      check(reply.fields.certificate, 'it has no certificate. Check that the url belongs to a public gateway');
      try {
        if (reply.fields.erasError !== undefined) {
          await fetchEras(this.#endpoint, this.#verifier, deadline);
        }
        return await this.#verifier.verify<T>(reply.fields, { ...question, kind: 'certificate' });
      } catch (error) {
        if (deadline.aborted && error === deadline.reason) {
          throw this.#endpoint.failure(`query '${service}'`, noReply(error), signal);
        }
        // If the era has changed meanwhile, even a correct gateway's answer can be outdated.
        if (!(error instanceof VerificationError) || this.#verifier.era === fromEra) {
          throw error;
        }
      }
    }
  }
}

/** Fetches pages of transitions for as long as they prove a later era. */
export async function fetchEras(endpoint: Endpoint, verifier: Verifier, signal: AbortSignal | undefined) {
  for (let fromEra = -1; fromEra < verifier.era;) {
    fromEra = verifier.era;
    const reply = await endpoint.exchange(`v1/eras?fromEra=${fromEra}`, endpoint.deadline(signal));
    if (reply.status !== 200 || typeof reply.fields.eras !== 'string') {
      throw endpoint.failure(`fetch the transitions since era ${fromEra}`, reply, signal);
    }
    await verifier.follow(reply.fields.eras, { signal });
  }
}
