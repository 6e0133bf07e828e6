import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { concat } from './bytes.ts';
import { GapError } from './errors.ts';
import {
  type Abortable,
  BODY_BYTES_MAX,
  type Endpoint,
  encodeParameter,
  noReply,
  pause,
  type Reply,
  readReply,
} from './http.ts';
import { decode, servicePath } from './payload.ts';

/** A gateway writes to every open stream at least every 15 seconds. */
const SILENCE_MILLIS_MAX = 45_000;

export interface EventOptions extends Abortable {
  /** The `place` of the last processed event, the `seq` of a call or query, or 0 for all events. */
  after: string | number;
  /** Selects the events whose keys start with this prefix. */
  prefix?: string | Uint8Array | undefined;
}

export interface ServiceEvent<T> {
  /** The event's position. Store it, and pass it as `after` when your program restarts. */
  place: string;
  /** The key as text, or as bytes if it is not UTF-8. */
  key: string | Uint8Array;
  /** The JSON value of `bytes`, or `bytes` itself if that is not JSON. */
  body: T;
  bytes: Uint8Array;
  client: number;
  timeMillis: number;
  timer: boolean;
}

export async function* followEvents<T>(endpoint: Endpoint, service: string, options: EventOptions) {
  // The gateway's position "now" cannot be resumed if the connection breaks before the first message.
  if (!/^\d+(\.\d+)?$/.test(`${options?.after}`) || (typeof options.after === 'number' && options.after % 1)) {
    throw new TypeError(
      'Set after to the place of an event as a string, to the seq of a query for all later events, or to 0.',
    );
  }
  const { prefix = '', signal } = options;
  const route = `${servicePath(service)}/events?encoding=hex&prefix=${encodeParameter(concat(prefix))}&after=`;
  let after = `${options.after}`;
  // Only the first connection has a deadline, which reveals an incorrect address.
  let deadline: AbortSignal | undefined = endpoint.deadline(signal);
  for (let attempt = 0; ; attempt++) {
    for await (const message of connect(endpoint, route + encodeURIComponent(after), signal)) {
      signal?.throwIfAborted();
      if ('problem' in message) {
        if (message.status === 410 && message.fields.resumeAfter) {
          throw new GapError(after, `${message.fields.resumeAfter}`);
        }
        if (!message.retryable || deadline?.aborted) {
          throw endpoint.failure(`follow the events of '${service}'`, message, signal);
        }
      } else if (message.event === 'gap') {
        throw new GapError(after, JSON.parse(message.data).resumeAfter);
      } else if (message.id) {
        [after, attempt, deadline] = [message.id, 0, undefined];
        if (message.event === undefined) {
          yield readEvent<T>(message.data);
        }
      }
    }
    await pause(attempt, signal);
  }
}

function readEvent<T>(data: string): ServiceEvent<T> {
  const { place, key, keyHex, bodyHex, client, timeMillis, timer = false } = JSON.parse(data);
  const bytes = Uint8Array.fromHex(bodyHex);
  return { place, key: key ?? Uint8Array.fromHex(keyHex), body: decode(bytes), bytes, client, timeMillis, timer };
}

/** Yields the complete messages of one connection, and then the reason why it ended. */
async function* connect(endpoint: Endpoint, route: string, signal: AbortSignal | undefined) {
  const connection = new AbortController();
  const watch = () => setTimeout(() => connection.abort(new Error('the stream is silent')), SILENCE_MILLIS_MAX);
  let watchdog = watch();
  let end: Reply = noReply('the stream ended');
  try {
    const response = await endpoint.open(route, AbortSignal.any([connection.signal, ...(signal ? [signal] : [])]));
    if (response.ok && response.body && response.headers.get('Content-Type')?.startsWith('text/event-stream')) {
      const messages: EventSourceMessage[] = [];
      const parser = createParser({ onEvent: (message) => messages.push(message), maxBufferSize: BODY_BYTES_MAX });
      for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
        // The time that the application spends on an event is not silence.
        clearTimeout(watchdog);
        parser.feed(text);
        yield* messages.splice(0);
        watchdog = watch();
      }
    } else {
      end = await readReply(response);
    }
  } catch (cause) {
    end = noReply(cause);
  } finally {
    clearTimeout(watchdog);
    connection.abort();
  }
  yield end;
}
