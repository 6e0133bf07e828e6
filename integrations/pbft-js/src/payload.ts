// Converts between JavaScript values and the bytes of a service, without rounding any number.
import { type Bytes, concat } from './bytes.ts';

/** A request. An object is encoded as JSON. A string is sent as it is, in UTF-8, and so are bytes. */
export type Payload = object | string | Uint8Array;

export function encode(request: Payload): Bytes {
  if (typeof request === 'string' || request instanceof Uint8Array) {
    return concat(request);
  }
  if (typeof request !== 'object' || request === null) {
    throw new TypeError(`The request must be an object, a string or a Uint8Array, but is ${request}.`);
  }
  return concat(JSON.stringify(request, encodeExactly));
}

function encodeExactly(this: Record<string, unknown>, field: string, value: unknown): unknown {
  if (typeof value === 'bigint') {
    return JSON.rawJSON(value.toString());
  }
  if (typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
    throw new TypeError(`Cannot send the field "${field}", because ${value} is not an exact number. Pass a bigint.`);
  }
  // The toJSON method of a Buffer has already replaced the value with a plain object.
  const isBinary = value instanceof ArrayBuffer || ArrayBuffer.isView(value) || ArrayBuffer.isView(this[field]);
  if (value instanceof Map || value instanceof Set || isBinary) {
    throw new TypeError(`Cannot send the field "${field}" as JSON. Pass a plain object, an array or Base64.`);
  }
  return value;
}

/** Returns the value of JSON, or the bytes themselves if they are not JSON. */
export function decode<T>(bytes: Bytes): T {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes), decodeExactly);
  } catch {
    return bytes as T;
  }
}

function decodeExactly(_field: string, value: unknown, { source = '' }: { source?: string }): unknown {
  if (typeof value !== 'number') {
    return value;
  }
  if (/^-?\d+$/.test(source)) {
    return Number.isSafeInteger(value) ? value : BigInt(source);
  }
  const exact = Math.abs(value) <= Number.MAX_SAFE_INTEGER && significand(String(value)) === significand(source);
  return exact ? value : JSON.rawJSON(source);
}

function significand(decimal: string): string | undefined {
  return /[1-9](\d*[1-9])?/.exec(decimal.replace(/e.*|\./gi, ''))?.[0];
}

/** Returns the bytes that precede the requests of a service in a receipt or certificate. */
export function servicePrefix(service: string): Bytes {
  return checkService(service) ? concat([0xff, service.length], service) : concat();
}

export function servicePath(service: string): string {
  return checkService(service) ? `v1/services/${service}` : 'v1';
}

function checkService(service: string): string {
  if (typeof service !== 'string' || !/^[a-z0-9-]{0,32}$/.test(service)) {
    throw new TypeError(`The service must be a name such as 'bank', or '' for the unnamed service, but is ${service}.`);
  }
  return service;
}
