import { check, VerificationError } from './errors.ts';

export type Bytes = Uint8Array<ArrayBuffer>;

/** Joins bytes, and texts in UTF-8. */
export function concat(...parts: (Uint8Array | string | number[])[]): Bytes {
  const arrays = parts.map((part) => (typeof part === 'string' ? utf8(part) : part));
  const joined = new Uint8Array(arrays.reduce((size, array) => size + array.length, 0));
  let at = 0;
  for (const array of arrays) {
    joined.set(array, at);
    at += array.length;
  }
  return joined;
}

function utf8(text: string): Bytes {
  if (!text.isWellFormed()) {
    throw new TypeError('Cannot encode a string with a lone surrogate in UTF-8. Pass a Uint8Array instead.');
  }
  return new TextEncoder().encode(text);
}

export function equal(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** Reads the big-endian types of the wire format from untrusted bytes. */
export class Reader {
  readonly #bytes: Bytes;
  readonly #subject: string;
  at = 0;

  /** @param source Base64, or bytes that the reader copies, so that they cannot change during a verification */
  constructor(source: unknown, subject: string) {
    this.#subject = subject;
    try {
      this.#bytes = source instanceof Uint8Array ? new Uint8Array(source) : Uint8Array.fromBase64(source as string);
    } catch {
      throw new VerificationError(`${subject} is not in Base64`);
    }
  }

  raw(size: number): Bytes {
    check(this.at + size <= this.#bytes.length, `${this.#subject} is truncated`);
    this.at += size;
    return this.since(this.at - size);
  }

  since(start: number): Bytes {
    return this.#bytes.subarray(start, this.at);
  }

  peek(): number | undefined {
    return this.#bytes[this.at];
  }

  u8(max = 0xff): number {
    return this.#atMost(max, this.#view(1).getUint8(0));
  }

  u32(max = 0x7fff_ffff): number {
    return this.#atMost(max, this.#view(4).getUint32(0));
  }

  i64(): bigint {
    return this.#view(8).getBigInt64(0);
  }

  /** Reads bytes that follow their length. */
  sized(max?: number): Bytes {
    return this.raw(this.u32(max));
  }

  repeat<T>(count: number, read: () => T): T[] {
    return Array.from({ length: count }, read);
  }

  end(): void {
    check(this.at === this.#bytes.length, `${this.#subject} has bytes after its end`);
  }

  #view(size: number): DataView {
    const bytes = this.raw(size);
    return new DataView(bytes.buffer, bytes.byteOffset, size);
  }

  #atMost(max: number, value: number): number {
    check(value <= max, `${this.#subject} has the number ${value} before offset ${this.at}, where the limit is ${max}`);
    return value;
  }
}
