import type { Bytes } from './bytes.ts';

export const REPLICAS_MIN = 4;
export const REPLICAS_MAX = 31;

/** A period in which the replicas and their keys do not change. */
export interface Era {
  clusterId: Bytes;
  number: number;
  id: Bytes;
  /** The sequence number at which the era starts. */
  base: number;
  keys: Map<number, Bytes>;
}

/** Returns the number of faulty replicas that an era tolerates. */
export function faults(era: Era): number {
  return Math.floor((era.keys.size - 1) / 3);
}

export function quorum(era: Era): number {
  return Math.floor((era.keys.size + faults(era) + 2) / 2);
}

/** Reads a trust file, a genesis or a `cluster.json`. */
export function parseTrust(trust: string | object): Era {
  try {
    const { clusterId, era, replicas } = typeof trust === 'string' ? JSON.parse(trust.trim()) : trust;
    const { number, id, base } = era ?? { number: 0, id: clusterId, base: 0 };
    const cluster = digits('clusterId', clusterId);
    const keys = new Map<number, Bytes>();
    for (const replica of Array.isArray(replicas) ? replicas : []) {
      keys.set(count('the ID of a replica', replica.id), digits('publicKey', replica.publicKey));
    }
    if (keys.size < REPLICAS_MIN || keys.size > REPLICAS_MAX || keys.size !== replicas.length) {
      throw new TypeError(`it must list ${REPLICAS_MIN} to ${REPLICAS_MAX} replicas with different IDs`);
    }
    const start = { number: count('era.number', number), id: digits('era.id', id), base: count('era.base', base) };
    return { clusterId: cluster, ...start, keys };
  } catch (cause) {
    const remedy = "Pass the text or the parsed JSON of the cluster's genesis, cluster.json or trust file.";
    throw new TypeError(`Cannot read the trusted keys: ${(cause as Error).message}. ${remedy}`, { cause });
  }
}

function digits(field: string, value: unknown): Bytes {
  if (typeof value !== 'string' || !/^[0-9a-f]{64}$/i.test(value)) {
    throw new TypeError(`${field} must have 64 hexadecimal digits`);
  }
  return Uint8Array.fromHex(value);
}

function count(field: string, value: unknown): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw new TypeError(`${field} must be a whole number`);
  }
  return value;
}

export function formatTrust({ clusterId, number, id, base, keys }: Era): string {
  const replicas = [...keys].map(([replica, key]) => ({ id: replica, publicKey: key.toHex() }));
  return `${JSON.stringify({ clusterId: clusterId.toHex(), era: { number, id: id.toHex(), base }, replicas })}\n`;
}
