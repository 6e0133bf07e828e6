#!/usr/bin/env python3
"""Verifies pbft ledger proofs. An independent implementation of docs/reference/ledger.md that needs only Python 3
and verify_receipt.py.

    verify_ledger.py genesis.json [--head HEAD] PROOF...

Prints one line per proof: its verified contents as JSON, or the reason why it is invalid. Exits with 0 if all proofs
are valid, 1 if any is invalid, and 2 on a usage error. With --head, a proof must not be older than that head, and
must belong to the same chain of eras.

A transition between eras is accepted if a quorum of the earlier era signed it. Unlike `pbft verify`, this script does
not check the approvals of administrators, organizations or recovery agents.
"""

import json
import struct
import sys

from verify_receipt import BYTES_MAX, LEAVES_MAX, OUTCOMES, U32_MAX, Fields, NotValid, check_quorum, first_era, next_era
from verify_receipt import read_bytes, read_certificate, read_links, require, root_of, sha256

STABLE_PROOF = 28


# Heads.


def read_head(frame):
    fields = Fields(frame)
    require(fields.u8() == STABLE_PROOF, "expected a head")
    head, votes = read_certificate(fields)
    require(head.root is not None, "the checkpoint names no ledger")
    return head, votes


def check_heads(config, file, heads):
    """Follows the history, and checks that every head belongs to it. The first head is the newest."""
    era, newest = first_era(config), heads[0][0]
    eras = {era.number: era}
    for frame in read_links(file):
        if era.number < newest.era:
            era = next_era(era, frame)
            if any(era.number - head.era in (0, 1) for head, _ in heads):
                eras[era.number] = era
    for head, votes in heads:
        require(head.era in eras and head.era <= newest.era, "the history does not lead to era %d" % head.era)
        check_quorum(eras[head.era], head, votes)
        end = eras[head.era + 1].base if head.era + 1 in eras else newest.seq
        require(head.seq <= end and (head.boundary is None or end <= head.boundary), "an era passes its boundary")


def may_precede(older, newer):
    """Returns whether the fields of two heads allow them to be in one history, in this order."""
    if older.seq == newer.seq:
        return older == newer
    return older.seq < newer.seq and (older.size < newer.size or (older.size, older.root) == (newer.size, newer.root))


# The three proofs.


def read_inclusion(fields, head):
    leaf = fields.raw(101)
    client, epoch, number, seq, millis, operation_digest, outcome, result_digest = struct.unpack(">I4q32sB32s", leaf)
    operation, result = fields.bytes(BYTES_MAX), fields.bytes(BYTES_MAX)
    require((sha256(operation), sha256(result)) == (operation_digest, result_digest), "the leaf has different digests")
    leaf_index, leaf_path = fields.u32("leaf index", 0, LEAVES_MAX), fields.hashes()
    entry, index, path = fields.raw(84), fields.number(), fields.hashes()
    outcome_root, outcomes = struct.unpack(">48x32sI", entry)
    included = leaf_index < outcomes and root_of(sha256(b"\0", leaf), leaf_index, outcomes, leaf_path) == outcome_root
    require(included and outcome in OUTCOMES, "the outcome is not in the entry")
    included = index < head.size and root_of(sha256(b"\0", entry), index, head.size, path) == head.root
    require(included, "the entry is not in the ledger")
    return dict(kind="inclusion", entry=index, client=client, epoch=epoch, number=number, seq=seq, timeMillis=millis,
                outcome=OUTCOMES[outcome], operationHex=operation.hex(), resultHex=result.hex())


def is_continued(fields, older, newer):
    """Checks the entry that follows the older head. The left siblings on its path must form the older head's tree."""
    if not fields.count("entries", 1):
        return older.size == newer.size
    entry, index, path = fields.raw(84), fields.number(), fields.hashes()
    node, last, prefix = index, newer.size - 1, None
    for sibling in path:
        if node & 1 or node == last:
            prefix = sha256(b"\1", sibling, prefix) if prefix else sibling
            while node and not node & 1:
                node, last = node >> 1, last >> 1
        node, last = node >> 1, last >> 1
    included = index < newer.size and root_of(sha256(b"\0", entry), index, newer.size, path) == newer.root
    is_later = struct.unpack_from(">q", entry)[0] > older.seq
    return included and is_later and (index, prefix or sha256(b"")) == (older.size, older.root)


def read_count(fields):
    count = 0
    for shift in range(0, 49, 7):
        octet = fields.u8()
        count |= (octet & 0x7F) << shift
        if octet < 0x80:
            require(octet, "an entry count is not in its shortest form")
            return count
    raise NotValid("an entry count is too large")


def read_key(fields, head):
    key, leaf, large_value = fields.bytes(4096), Fields(fields.bytes()), fields.bytes()
    require(leaf.u8() == 0, "the path does not end at a leaf")
    count, value, is_large = leaf.count("entries", 16), None, False
    for _ in range(count):
        entry_key, size = leaf.raw(int.from_bytes(leaf.raw(2), "big")), leaf.u32("value size", 0, U32_MAX)
        stored = leaf.raw(32 if size > 256 else size)
        if entry_key == b"\1" + key:
            value, is_large = stored, size > 256
    leaf.end()
    require(sha256(b"\2", large_value) == value if is_large else not large_value, "the value does not match the leaf")
    digest, steps = sha256(leaf.content), sha256(b"\1", key).hex()
    below = (count, digest) if count else None
    for depth in reversed(range(fields.count("depth", 64))):
        step, bitmap = int(steps[depth], 16), int.from_bytes(fields.raw(2), "big")
        require(not bitmap >> step & 1, "the path does not follow the hash of the key")
        children = {i: (read_count(fields), fields.raw(32)) for i in range(16) if bitmap >> i & 1}
        if below:
            children[step], bitmap = below, bitmap | 1 << step
        digest = sha256(struct.pack(">BH", 1, bitmap), *(struct.pack(">q32s", *children[i]) for i in sorted(children)))
        below = (sum(child[0] for child in children.values()), digest)
    require(digest == head.state, "the path of the key does not lead to the certified state")
    if value is None:
        return dict(kind="key", keyHex=key.hex(), present=False)
    return dict(kind="key", keyHex=key.hex(), present=True, valueHex=(large_value if is_large else value).hex())


def verify(config, file, own_head=None):
    """Returns the verified contents of the proof in a binary file, or raises NotValid."""
    require(file.read(9) == b"PBFTPROF\1", "not a proof of version 1")
    fields = Fields(read_bytes(file, 1 << 20))
    heads, kind = [read_head(fields.bytes())], fields.u8()
    head = heads[0][0]
    if kind == 2:
        heads.append(read_head(fields.bytes()))
        older = heads[1][0]
        require(may_precede(older, head) and is_continued(fields, older, head), "the heads are not consistent")
        contents = dict(kind="consistency", older=describe(older))
    else:
        require(kind in (1, 3), "only proofs of inclusion, consistency and keys are supported")
        contents = read_inclusion(fields, head) if kind == 1 else read_key(fields, head)
    fields.end()
    if own_head is not None:
        own = read_head(own_head)
        require(may_precede(own[0], head), "its head is older than your head, or contradicts it")
        is_own = any(other.size == own[0].size and may_precede(own[0], other) for other, _ in heads)
        require(kind != 2 or is_own, "neither of its heads is your head")
        agree = all(may_precede(own[0], other) or may_precede(other, own[0]) for other, _ in heads)
        require(agree, "its older head contradicts your head")
        heads.append(own)
    check_heads(config, file, heads)
    require(not file.read(1), "bytes follow the end of the proof")
    return dict(contents, head=describe(head))


def describe(head):
    return dict(era=head.era, seq=head.seq, entries=head.size, root=head.root.hex())


def main(arguments):
    has_head = arguments[2:3] == ["--head"]
    names, own_head, exit_code = arguments[4 if has_head else 2 :], None, 0
    if not names:
        print(__doc__, file=sys.stderr)
        return 2
    with open(arguments[1], encoding="utf-8-sig") as file:
        config = json.load(file)
    if has_head:
        with open(arguments[3], "rb") as file:
            own_head = file.read(16 << 10)
    for name in names:
        with open(name, "rb") as file:
            try:
                print(json.dumps(verify(config, file, own_head)))
            except NotValid as why:
                print("not valid: %s" % why)
                exit_code = 1
    return exit_code


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv))
    except (OSError, json.JSONDecodeError) as error:
        print("cannot read a file: %s" % error, file=sys.stderr)
        sys.exit(2)
