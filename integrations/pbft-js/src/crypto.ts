import { Point, verifyAsync } from '@noble/ed25519';
import { type Bytes, concat } from './bytes.ts';

export async function sha256(...parts: Parameters<typeof concat>): Promise<Bytes> {
  return new Uint8Array(await crypto.subtle.digest('SHA-256', concat(...parts)));
}

/** Returns whether a key is the canonical encoding of a point in the prime-order subgroup, other than the identity. */
function isValidKey(key: Bytes): boolean {
  try {
    const point = Point.fromBytes(key, false);
    return !point.isSmallOrder() && point.isTorsionFree();
  } catch {
    return false;
  }
}

/**
 * Verifies a replica's signature with the cofactored equation, as the replicas do. WebCrypto omits the cofactor, so it
 * would reject some signatures of a faulty replica that a gateway has accepted.
 *
 * @param scope the ID of the cluster or era in which the signature is valid
 */
export async function isSigned(key: Bytes, type: number, scope: Bytes, statement: Bytes, signature: Bytes) {
  const message = concat('pbft.v1', [type], scope, await sha256(statement));
  // ZIP 215 would also accept encodings that are not canonical.
  return isValidKey(key) && (await verifyAsync(signature, message, key, { zip215: false }));
}

/** Computes a Merkle root (RFC 9162, section 2.1.3.2), or returns undefined if the path does not fit the tree. */
export async function merkleRoot(leaf: Bytes, index: number, leaves: number, path: Bytes[]) {
  let digest = await sha256([0], leaf);
  let rest = path;
  for (let node = index, last = leaves - 1; last > 0; node >>= 1, last >>= 1) {
    // The last node of a level has no sibling if it is a left child.
    if (node % 2 === 1 || node < last) {
      const [sibling] = rest;
      if (!sibling) {
        return undefined;
      }
      digest = await (node % 2 === 1 ? sha256([1], sibling, digest) : sha256([1], digest, sibling));
      rest = rest.slice(1);
    }
  }
  return index < leaves && rest.length === 0 ? digest : undefined;
}
