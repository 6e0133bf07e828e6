// Reads and checks the transition proofs that docs/reference/receipts.md specifies.
import { type Bytes, concat, equal, Reader } from './bytes.ts';
import { isSigned, sha256 } from './crypto.ts';
import { type Era, quorum, REPLICAS_MAX, REPLICAS_MIN } from './era.ts';
import { check } from './errors.ts';

const CHECKPOINT = 5;
const LINK = 33;
const PAGE = 67;
const LINKS_MAX = 4096;
const APPROVALS_MAX = 64;
const APPROVAL_BYTES = 96;
const BOUNDARY_HEAD_BYTES = 44;
const VOTE_FORMS = [
  { flags: 0x80, size: 154 },
  { flags: 0xc0, size: 194 },
];

/** Yields the links of an `.eras` file, each with the number of the era to which it leads. */
export async function* readLinks(source: unknown, signal: AbortSignal | undefined) {
  const file = new Reader(source, 'the history of eras');
  for await (const page of file.peek() === PAGE ? [file] : readPages(file)) {
    signal?.throwIfAborted();
    check(page.u8() === PAGE, 'the history of eras has a page of an unknown type');
    for (const link of page.repeat(page.u32(LINKS_MAX), () => page.sized())) {
      const reader = new Reader(link, 'a transition');
      check(reader.u8() === LINK, 'the history of eras contains something other than a transition');
      yield { toEra: Number(reader.i64()), link };
    }
  }
}

async function* readPages(file: Reader): AsyncGenerator<Reader> {
  for (let page = file.sized(); page.length > 0; page = file.sized()) {
    check(equal(file.raw(32), await sha256(page)), 'the history of eras has a corrupt page');
    yield new Reader(page, 'a page of the history of eras');
  }
}

/** Returns the next era, if a quorum of this era has signed the link. Does not check the approvals. */
export async function followLink(era: Era, link: Bytes, signal: AbortSignal | undefined): Promise<Era> {
  const subject = `the transition to era ${era.number + 1}`;
  const boundary = VOTE_FORMS.map((form) => readBoundary(era, link, form)).find((found) => found);
  check(boundary, `${subject} does not end with matching votes from a quorum of era ${era.number}`);
  for (const { replica, statement, signature } of boundary.votes) {
    const key = era.keys.get(replica);
    const valid = key && (await isSigned(key, CHECKPOINT, era.id, statement, signature));
    check(valid, `${subject} has an invalid signature of replica ${replica}`);
  }
  const plan = await findPlan(link.subarray(1, boundary.start), boundary.planDigest, signal);
  check(plan, `${subject} has a plan that its votes do not name`);

  const reader = new Reader(plan.subarray(8), subject);
  const replicas = reader.repeat(reader.u32(REPLICAS_MAX), (): [number, Bytes] => {
    const [id, _host, _port, key] = [reader.u8(), reader.sized(), reader.u32(), reader.raw(32)];
    return [id, key.slice()];
  });
  const keys = new Map(replicas);
  check(keys.size === replicas.length && keys.size >= REPLICAS_MIN, `${subject} has an invalid list of replicas`);
  const id = await sha256('pbft.era.v1', era.id, boundary.checkpoint, boundary.planDigest);
  return { clusterId: era.clusterId, number: era.number + 1, id, base: boundary.seq, keys };
}

/** Reads the votes from the end of a link, or returns undefined unless a quorum has the same vote in this form. */
function readBoundary(era: Era, link: Bytes, { flags, size }: { flags: number; size: number }) {
  const start = link.length - BOUNDARY_HEAD_BYTES - quorum(era) * size;
  if (start < 0) {
    return undefined;
  }
  const reader = new Reader(link.subarray(start), 'a transition');
  const [seq, _state] = [reader.i64(), reader.raw(32)];
  const checkpoint = reader.since(0);
  const count = reader.raw(4);
  const votes = reader.repeat(quorum(era), () => {
    const from = reader.at;
    const [voted, replica] = [reader.raw(40), reader.u8() - flags];
    const [number, hasBoundary, end] = [reader.i64(), reader.u8(), reader.i64()];
    const fits = equal(voted, checkpoint) && number === BigInt(era.number) && hasBoundary === 1 && end === seq;
    // These are the plan's digest, and the ledger's head if the era has a ledger.
    const tail = reader.raw(size - 64 - (reader.at - from));
    return { fits, replica, tail, statement: reader.since(from), signature: reader.raw(64) };
  });
  const tail = votes[0]?.tail ?? concat();
  const match = votes.every(
    (vote, i) => vote.fits && equal(vote.tail, tail) && vote.replica > (votes[i - 1]?.replica ?? -1),
  );
  return match && equal(count, concat([0, 0, 0, votes.length])) && seq > era.base
    ? { start, checkpoint, seq: Number(seq), planDigest: tail.subarray(0, 32), votes }
    : undefined;
}

/** Finds a plan's end by its digest, so that this package need not know every action that a proposal can contain. */
async function findPlan(planAndApprovals: Bytes, digest: Bytes, signal: AbortSignal | undefined) {
  const lists = Array.from({ length: APPROVALS_MAX + 1 }, (_, approvals) => 4 + approvals * APPROVAL_BYTES);
  for (const suffix of [0, ...lists]) {
    signal?.throwIfAborted();
    const plan = planAndApprovals.subarray(0, planAndApprovals.length - suffix);
    if (equal(await sha256(plan), digest)) {
      return plan;
    }
  }
  return undefined;
}
