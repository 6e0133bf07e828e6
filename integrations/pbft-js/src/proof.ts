// Reads and checks the receipts and certificates that docs/reference/receipts.md specifies.
import { concat, equal, Reader } from './bytes.ts';
import { isSigned, merkleRoot, sha256 } from './crypto.ts';
import { type Era, faults, quorum, REPLICAS_MAX } from './era.ts';
import { check } from './errors.ts';

const FORMATS = {
  receipt: { magic: 'PBFTRCPT', signedType: 8, signersMin: (era: Era) => faults(era) + 1 },
  certificate: { magic: 'PBFTCERT', signedType: 10, signersMin: quorum },
};
const OUTCOMES = [
  'EXECUTED',
  'SESSION_EXPIRED',
  'SESSION_IN_FUTURE',
  'OUT_OF_WINDOW',
  'FAILED',
  'RESULTS_FULL',
] as const;
const CLIENT_MAX = 65_535;
const PAYLOAD_BYTES_MAX = 256 << 10;
const LEAVES_MAX = 65_536;
const PATH_MAX = 32;
const VIEW_BITS = 40n;

export type Kind = keyof typeof FORMATS;
export type Proof = ReturnType<typeof readProof>;

/** Decodes a receipt or certificate, without verifying it. */
export function readProof(kind: Kind, source: unknown) {
  const reader = new Reader(source, `the ${kind}`);
  const { magic } = FORMATS[kind];
  check(equal(reader.raw(8), concat(magic)), `the ${kind} does not start with ${magic}`);
  check(reader.u8() === 1, `the ${kind} has an unknown version. Update this package`);
  const clusterId = reader.raw(32);

  const leafStart = reader.at;
  // A certificate has its nonce in place of the epoch and the number, and its era in place of the sequence number.
  const [client, epoch, number] = [reader.u32(CLIENT_MAX), reader.i64(), reader.i64()];
  const [seq, timeMillis] = [Number(reader.i64()), Number(reader.i64())];
  const [operationDigest, outcome, resultDigest] = [reader.raw(32), OUTCOMES[reader.u8() - 1], reader.raw(32)];
  check(outcome, `the ${kind} has an unknown outcome`);
  const leaf = { bytes: reader.since(leafStart), client, epoch, number, seq, timeMillis, outcome };

  const [operation, result] = [reader.sized(PAYLOAD_BYTES_MAX), reader.sized(PAYLOAD_BYTES_MAX)];
  const trees = reader.repeat(reader.u8(REPLICAS_MAX), () => readTree(reader));
  reader.end();
  const eras = trees.flatMap((tree) => tree.signers.map((signer) => signer.era));
  const era = kind === 'receipt' ? Math.max(0, ...eras) : seq;
  check(
    kind === 'receipt' || eras.every((other) => other === era),
    'the certificate has signatures of a different era',
  );
  return { kind, clusterId, era, leaf, operation, operationDigest, result, resultDigest, trees };
}

function readTree(reader: Reader) {
  const leaves = reader.u32(LEAVES_MAX);
  const encodedLeaves = reader.since(reader.at - 4);
  const index = reader.u32();
  const path = reader.repeat(reader.u8(PATH_MAX), () => reader.raw(32));
  const signers = reader.repeat(reader.u8(REPLICAS_MAX), () => ({
    replica: reader.u8(),
    era: Number(BigInt.asUintN(64, reader.i64()) >> VIEW_BITS),
    view: reader.since(reader.at - 8),
    signature: reader.raw(64),
  }));
  return { leaves, encodedLeaves, index, path, signers };
}

/** Checks that enough replicas have signed the operation and the result with their keys of this era. */
export async function checkSignatures(proof: Proof, era: Era): Promise<void> {
  const { kind, leaf } = proof;
  check(equal(await sha256(proof.operation), proof.operationDigest), `the ${kind} has a request that was not signed`);
  check(equal(await sha256(proof.result), proof.resultDigest), `the ${kind} has a result that was not signed`);
  const signed = new Set<number>();
  for (const tree of proof.trees) {
    const root = await merkleRoot(leaf.bytes, tree.index, tree.leaves, tree.path);
    check(root, `the ${kind} has an inclusion path that does not fit its tree`);
    for (const { replica, view, signature } of tree.signers) {
      check(!signed.has(replica), `the ${kind} lists replica ${replica} twice`);
      const key = era.keys.get(replica);
      const statement = concat(view, root, tree.encodedLeaves, [replica]);
      const valid = key && (await isSigned(key, FORMATS[kind].signedType, era.clusterId, statement, signature));
      check(valid, `the signature of replica ${replica} is invalid in era ${era.number}`);
      signed.add(replica);
    }
  }
  const needed = FORMATS[kind].signersMin(era);
  check(signed.size >= needed, `the ${kind} has ${signed.size} of the ${needed} signatures that it needs`);
}
