// Sends requests to a gateway, and repeats them as docs/how-to/call-from-any-language.md describes.
import { type Failure, GatewayError } from './errors.ts';

const TIMEOUT_MILLIS = 60_000;
const PAUSE_MILLIS_MIN = 100;
const PAUSE_MILLIS_MAX = 2_000;
export const BODY_BYTES_MAX = 64 << 20;

/** Node.js reports these codes only before it has sent a request. */
const NOT_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;

export interface Abortable {
  signal?: AbortSignal | undefined;
}

export type Fields = Record<string, unknown>;

/** The end of one attempt. It has no status if no complete response arrived. */
export interface Reply extends Failure {
  text: string;
  fields: Fields;
  /** Explains why the attempt failed, if it did. */
  problem: string;
  retryable: boolean;
  retryAfterMillis?: number;
  mayHaveExecuted: boolean;
}

/** Returns the fields of a JSON object, or no fields for any other text. */
export function parseFields(text: string): Fields {
  try {
    return { ...(text.trimStart().startsWith('{') ? JSON.parse(text) : {}) };
  } catch {
    return {};
  }
}

export async function readReply(response: Response): Promise<Reply> {
  let size = 0;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, stream) {
      size += chunk.length;
      size > BODY_BYTES_MAX ? stream.error(new RangeError('the response is too large')) : stream.enqueue(chunk);
    },
  });
  const text = await new Response(response.body?.pipeThrough(limit)).text();
  const fields = parseFields(text);
  const { status } = response;
  const { outcome, error } = fields;
  const code = typeof fields.code === 'string' ? fields.code : undefined;
  // Only the gateway sends an outcome. A proxy's 502 or 503 is a broken connection, but the gateway's 502 is final.
  const fromProxy = outcome === undefined;
  return {
    status,
    code,
    text,
    fields,
    problem: `${fromProxy ? 'the response is not an answer of a gateway' : error} (HTTP ${status})`,
    retryable: [429, 503, 504].includes(status) || code === 'INDEX_BUILDING' || (fromProxy && status >= 500),
    retryAfterMillis: 1000 * Math.max(0, Number(response.headers.get('Retry-After'))) || 0,
    // A proxy can send any status after it has forwarded the request.
    mayHaveExecuted: outcome !== 'rejected' && outcome !== 'failed',
  };
}

/** Describes an attempt that received no complete response. */
export function noReply(cause: unknown): Reply {
  const root = ((cause as Error | undefined)?.cause ?? cause) as { code?: string; message?: string } | undefined;
  const problem = `no response arrived (${root?.message || root?.code || cause})`;
  return {
    cause,
    text: '',
    fields: {},
    problem,
    retryable: true,
    mayHaveExecuted: !NOT_CONNECTED.test(`${root?.code}`),
  };
}

/** Waits longer after each failed attempt, and returns early if the signal aborts. */
export function pause(attempt: number, signal: AbortSignal | undefined, atLeastMillis = 0): Promise<void> {
  const backoff = Math.min(PAUSE_MILLIS_MAX, PAUSE_MILLIS_MIN * 2 ** attempt) * (1 - Math.random() / 2);
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal?.aborted ? 0 : Math.min(atLeastMillis, TIMEOUT_MILLIS) + backoff);
    signal?.addEventListener('abort', end);
  });
}

/** Encodes every byte, so that a value need not be UTF-8. */
export function encodeParameter(bytes: Uint8Array): string {
  return bytes.toHex().replace(/../g, (hex) => {
    const character = String.fromCharCode(Number.parseInt(hex, 16));
    return /[\w.-]/.test(character) ? character : `%${hex.toUpperCase()}`;
  });
}

/** The address of a gateway, with the headers of all requests to it. */
export class Endpoint {
  readonly url: URL;
  readonly timeoutMillis: number;
  readonly #headers: Record<string, string>;

  constructor(url: string | URL, timeoutMillis = TIMEOUT_MILLIS, headers: Record<string, string> = {}) {
    const parsed = URL.parse(url);
    if (!parsed || !/^https?:$/.test(parsed.protocol) || parsed.username || parsed.pathname.includes('/v1/')) {
      throw new TypeError("The url must be the gateway's address, such as http://127.0.0.1:8700, without a route.");
    }
    // A longer timer would overflow and expire immediately.
    if (!Number.isInteger(timeoutMillis) || timeoutMillis <= 0 || timeoutMillis >= 2 ** 31) {
      throw new TypeError(`timeoutMillis must be a whole number between 1 and 2^31 - 1, but is ${timeoutMillis}.`);
    }
    this.url = new URL(parsed.pathname.replace(/\/?$/, '/'), parsed);
    this.timeoutMillis = timeoutMillis;
    this.#headers = headers;
  }

  /** Returns a signal that aborts with the caller's, or at the timeout. */
  deadline(signal: AbortSignal | undefined): AbortSignal {
    return AbortSignal.any([AbortSignal.timeout(this.timeoutMillis), ...(signal ? [signal] : [])]);
  }

  /** Sends a GET, or a POST if there is a body. A redirect could lead a retry to a different gateway. */
  open(route: string, signal: AbortSignal, post?: Post): Promise<Response> {
    const headers = { ...this.#headers, ...(post && { 'Content-Type': 'application/octet-stream', ...post.headers }) };
    const method = post ? 'POST' : 'GET';
    return fetch(new URL(route, this.url), { method, headers, body: post?.body ?? null, signal, redirect: 'manual' });
  }

  /** Repeats a request until a reply is final or the deadline passes. `mayHaveExecuted` covers all attempts. */
  async exchange(route: string, deadline: AbortSignal, post?: Post): Promise<Reply> {
    let reply = noReply(deadline.reason);
    let mayHaveExecuted = false;
    for (let attempt = 0; reply.retryable && !deadline.aborted; attempt++) {
      const next = await this.open(route, deadline, post).then(readReply).catch(noReply);
      // The reason for an abort may be the error of a different connection.
      mayHaveExecuted ||= next.mayHaveExecuted || (deadline.aborted && next.cause === deadline.reason);
      // The previous attempt explains more than one that the deadline interrupted.
      reply = attempt > 0 && deadline.aborted && next.status === undefined ? reply : next;
      if (reply.retryable) {
        await pause(attempt, deadline, reply.retryAfterMillis);
      }
    }
    return { ...reply, mayHaveExecuted, cause: reply.cause ?? (reply.retryable ? deadline.reason : undefined) };
  }

  /** Returns the error of a request that changes nothing, or throws the reason why the caller has aborted it. */
  failure(action: string, reply: Reply, signal: AbortSignal | undefined): GatewayError {
    signal?.throwIfAborted();
    const remedy = reply.retryable ? ' Check the gateway and its cluster, and try again.' : '';
    return new GatewayError(`Cannot ${action} at ${this.url}: ${reply.problem}.${remedy}`, reply);
  }
}

export interface Post {
  body: Uint8Array<ArrayBuffer>;
  headers?: Record<string, string>;
}
