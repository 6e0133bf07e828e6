// Loads the answers that Java has signed and judged.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

interface Vector {
  name: string;
  trust: string;
  trustAfter: string;
  answer: { receipt?: string; certificate?: string; eras?: string };
  service: string;
  request: string;
  maxAgeMillis: number;
  client?: number;
  outcome?: 'failed';
  kind: 'receipt' | 'certificate';
  valid: boolean;
  resultHex?: string;
}

const file: { nowMillis: number; trusts: Record<string, object>; vectors: Vector[] } = JSON.parse(
  readFileSync(new URL('vectors.json', import.meta.url), 'utf8'),
);
export const { nowMillis } = file;
export const vectors = file.vectors.map(
  (found): Vector => ({ ...found, kind: found.name.startsWith('certificate') ? 'certificate' : 'receipt' }),
);

export function trust(name: string): object {
  return file.trusts[name] ?? assert.fail(`there is no trust file ${name}`);
}

export function vector(name: string): Vector {
  return vectors.find((found) => found.name === name) ?? assert.fail(`there is no vector ${name}`);
}
