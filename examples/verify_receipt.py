#!/usr/bin/env python3
"""Verifies pbft receipts. An independent implementation of docs/reference/receipts.md that needs only Python 3.

    verify_receipt.py [--service NAME] [--request TEXT | --request-file FILE] [--max-age AGE] [--outcome NAME]
                      cluster.json FILE...

FILE is a receipt, or an answer of the HTTP gateway that contains one. Prints one line per file: its verified contents
as JSON, or the reason why it is invalid. Exits with 0 if all are valid, 1 if any is invalid, and 2 on a usage error.

A signature does not show that a receipt answers your question, so the options state that question. The request must match
byte for byte, and is required for an answer of the gateway. AGE is a number with the unit s, m, h or d, such as 5m.
With a request, the operation must have been executed, unless --outcome names a different outcome, such as failed.

A receipt from a later era than cluster.json needs the transition proofs in FILE.eras or in the answer. A transition is
accepted if a quorum of the earlier era signed it. Unlike `pbft verify`, this script does not check the approvals of
administrators, organizations or recovery agents.
"""

import argparse
import base64
import functools
import hashlib
import io
import json
import os
import re
import struct
import sys
import time
from collections import namedtuple
from pathlib import Path

OUTCOMES = {1: "EXECUTED", 2: "SESSION_EXPIRED", 3: "SESSION_IN_FUTURE", 4: "OUT_OF_WINDOW", 5: "FAILED", 6: "RESULTS_FULL"}
CHECKPOINT, REPLY_ROOT, LINK, HISTORY = 5, 8, 33, 67
HAS_ERA, HAS_LEDGER = 0x80, 0x40
VIEW_BITS = 40
U32_MAX = 2**31 - 1
FRAME_BYTES_MAX = 32 << 20
CLIENTS_MAX = 65536
BYTES_MAX = 256 << 10
LEAVES_MAX = 65536
PATH_MAX = 32
REPLICAS_MAX = 31
SERVICE_NAME_MAX = 32

Era = namedtuple("Era", "number id base keys")
Head = namedtuple("Head", "seq state era boundary plan size root")


class NotValid(Exception):
    """The receipt is invalid. The message gives the reason."""


class UsageError(Exception):
    """The arguments do not suffice for a verdict."""


# Ed25519 (RFC 8032, section 5.1), in extended coordinates. Verification is the cofactored equation of section 5.1.7.

P = 2**255 - 19
L = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, P - 2, P) % P
ROOT_OF_MINUS_ONE = pow(2, (P - 1) // 4, P)
IDENTITY = (0, 1, 1, 0)


def add(a, b):
    e = (a[1] - a[0]) * (b[1] - b[0]) % P
    f = (a[1] + a[0]) * (b[1] + b[0]) % P
    g = 2 * a[3] * b[3] * D % P
    h = 2 * a[2] * b[2] % P
    return (f - e) * (h - g) % P, (h + g) * (f + e) % P, (h - g) * (h + g) % P, (f - e) * (f + e) % P


def times(scalar, point):
    product = IDENTITY
    while scalar:
        if scalar & 1:
            product = add(product, point)
        point = add(point, point)
        scalar >>= 1
    return product


def equal(a, b):
    return (a[0] * b[2] - b[0] * a[2]) % P == 0 and (a[1] * b[2] - b[1] * a[2]) % P == 0


def point_of(encoded):
    y = int.from_bytes(encoded, "little")
    sign, y = y >> 255, y & (1 << 255) - 1
    if y >= P:
        return None
    square = (y * y - 1) * pow(D * y * y + 1, P - 2, P) % P
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * ROOT_OF_MINUS_ONE % P
    if (x * x - square) % P or (x == 0 and sign):
        return None
    if x & 1 != sign:
        x = P - x
    return x, y, 1, x * y % P


BASE = point_of((4 * pow(5, P - 2, P) % P).to_bytes(32, "little"))


@functools.lru_cache(maxsize=4096)
def signature_holds(key, payload, signature):
    a, r, s = point_of(key), point_of(signature[:32]), int.from_bytes(signature[32:], "little")
    if a is None or r is None or s >= L:
        return False
    if equal(a, IDENTITY) or not equal(times(L, a), IDENTITY):
        return False  # outside the prime-order subgroup, verifiers could disagree about a signature
    k = int.from_bytes(hashlib.sha512(signature[:32] + key + payload).digest(), "little") % L
    return equal(times(8 * s, BASE), add(times(8, r), times(8 * k, a)))


# Digests and the Merkle tree of RFC 9162, section 2.1.


def sha256(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def root_of(leaf_hash, index, leaves, path):
    """Returns the root computed from the inclusion path (RFC 9162, section 2.1.3.2), or None."""
    node, last, digest = index, leaves - 1, leaf_hash
    for neighbour in path:
        if last == 0:
            return None
        if node & 1 or node == last:
            digest = sha256(b"\x01", neighbour, digest)
            while not node & 1 and node:
                node, last = node >> 1, last >> 1
        else:
            digest = sha256(b"\x01", digest, neighbour)
        node, last = node >> 1, last >> 1
    return digest if last == 0 else None


# The binary encoding.


class Reader:
    def __init__(self, content):
        self.content, self.at = content, 0

    def raw(self, size):
        if self.at + size > len(self.content):
            raise NotValid("the data ends early: it has only %d bytes" % len(self.content))
        self.at += size
        return self.content[self.at - size : self.at]

    def u8(self):
        return self.raw(1)[0]

    def u32(self, field, low, high):
        (number,) = struct.unpack(">I", self.raw(4))
        if not low <= number <= high:
            raise NotValid("%s: expected a number from %d to %d, found %d" % (field, low, high, number))
        return number

    def i64(self):
        return struct.unpack(">q", self.raw(8))[0]

    def count(self, field, high):
        count = self.u8()
        if count > high:
            raise NotValid("%s: at most %d are allowed, found %d" % (field, high, count))
        return count


def require(condition, reason):
    if not condition:
        raise NotValid(reason)


class Fields(Reader):
    """Reads the types of docs/reference/wire-format.md."""

    def number(self):
        number = self.i64()
        require(number >= 0, "a number is negative")
        return number

    def flag(self):
        return self.count("flag", 1) == 1

    def bytes(self, high=U32_MAX):
        return self.raw(self.u32("length", 0, high))

    def list(self, read, high):
        return [read() for _ in range(self.u32("count", 0, high))]

    def hashes(self):
        return self.list(lambda: self.raw(32), 64)

    def since(self, start):
        return self.content[start : self.at]

    def end(self):
        require(self.at == len(self.content), "bytes follow the last field")


# Transitions between eras (docs/reference/ledger.md).


def first_era(config):
    keys = {replica["id"]: bytes.fromhex(replica["publicKey"]) for replica in config["replicas"]}
    start = config.get("era", {"number": 0, "id": config["clusterId"], "base": 0})
    return Era(start["number"], bytes.fromhex(start["id"]), start["base"], keys)


def read_checkpoint(fields):
    """Returns the head that a CHECKPOINT names, its signer, its encoding and its signature."""
    start = fields.at
    seq, state, flags = fields.number(), fields.raw(32), fields.u8()
    era = fields.number() if flags & HAS_ERA else 0
    boundary, plan = (fields.number(), fields.raw(32)) if flags & HAS_ERA and fields.flag() else (None, None)
    size, root = (fields.number(), fields.raw(32)) if flags & HAS_LEDGER else (None, None)
    head = Head(seq, state, era, boundary, plan, size, root)
    return head, flags & ~(HAS_ERA | HAS_LEDGER), fields.since(start), fields.raw(64)


def read_certificate(fields):
    """Returns the head of a checkpoint certificate, and its votes."""
    seq, state = fields.number(), fields.raw(32)
    votes = fields.list(lambda: read_checkpoint(fields), REPLICAS_MAX)
    fields.end()
    require(len({vote[0] for vote in votes}) == 1, "the CHECKPOINTs of a head differ")
    head = votes[0][0]
    require((head.seq, head.state) == (seq, state), "a head differs from its CHECKPOINTs")
    return head, votes


def quorum(era):
    return (len(era.keys) + (len(era.keys) - 1) // 3 + 2) // 2


def check_quorum(era, head, votes):
    signers = [vote[1] for vote in votes]
    require(head.era == era.number and head.seq > era.base, "a head is outside its era")
    require(signers == sorted(set(signers)) and len(signers) == quorum(era), "a head has no quorum")
    for _, replica, statement, signature in votes:
        payload = b"pbft.v1" + bytes([CHECKPOINT]) + era.id + sha256(statement)
        valid = replica in era.keys and signature_holds(era.keys[replica], payload, signature)
        require(valid, "the signature of replica %d in era %d is not valid" % (replica, era.number))


def split_link(era, link):
    """Returns the plan, the head and the votes of a LINK, without parsing its charter, proposal or approvals."""
    for vote_bytes in (154, 194):  # a signed CHECKPOINT with a boundary, without and with a ledger
        start = len(link) - 44 - quorum(era) * vote_bytes
        try:
            head, votes = read_certificate(Fields(link[max(start, 0) :]))
        except NotValid:
            continue
        # The plan is followed by a list of up to 64 approvals, unless it contains a proposal.
        for end in [start] + [start - 4 - 96 * approvals for approvals in range(65)]:
            if sha256(link[:end]) == head.plan and head.boundary == head.seq:
                return link[:end], head, votes
    raise NotValid("the transition to era %d has no quorum at the boundary for its plan" % (era.number + 1))


def next_era(era, frame):
    """Returns the era to which a LINK leads, or the same era if the LINK does not start there."""
    if frame[:9] != struct.pack(">Bq", LINK, era.number + 1):
        return era
    plan, head, votes = split_link(era, frame[1:])
    check_quorum(era, head, votes)
    fields = Fields(plan[8:])
    replicas = fields.list(lambda: (fields.u8(), fields.bytes(255), fields.raw(4), fields.raw(32)), REPLICAS_MAX)
    era_id = sha256(b"pbft.era.v1", era.id, struct.pack(">q", head.seq), head.state, head.plan)
    return Era(era.number + 1, era_id, head.seq, {replica[0]: replica[3] for replica in replicas})


def read_bytes(file, high):
    size = Fields(file.read(4)).u32("length", 0, high)
    return Fields(file.read(size)).raw(size)


def read_links(file):
    """Yields the LINK frames of a paged history."""
    for page in iter(lambda: read_bytes(file, FRAME_BYTES_MAX), b""):
        fields = Fields(page)
        require(file.read(32) == sha256(page) and fields.u8() == HISTORY, "a page of the history is corrupt")
        yield from fields.list(fields.bytes, 4096)


def follow_eras(era, file, number):
    """Returns the era with this number, using the proofs of an .eras file, which has one page or a paged history."""
    if file.read(1) == bytes([HISTORY]):
        page = Fields(file.read(FRAME_BYTES_MAX))
        links = iter(page.list(page.bytes, 4096))
    else:
        file.seek(0)
        links = read_links(file)
    while era.number < number:
        frame = next(links, None)
        require(frame is not None, "the transition proofs do not lead from era %d to era %d" % (era.number, number))
        era = next_era(era, frame)
    return era


# The receipt.


def check_signatures(era, signatures, eras):
    """Checks that f + 1 replicas of the receipt's era have signed, and returns their IDs."""
    number = max((signature[1] for signature in signatures), default=era.number)
    if eras is not None and number > era.number:
        era = follow_eras(era, eras, number)
    hint = "" if number == era.number else "; the receipt is from era %d, but the keys from era %d" % (number, era.number)
    signed = []
    for replica, _, payload, signature in signatures:
        require(replica in era.keys, "the cluster has no replica %d%s" % (replica, hint))
        require(replica not in signed, "replica %d is listed twice" % replica)
        valid = signature_holds(era.keys[replica], payload, signature)
        require(valid, "the signature of replica %d is not valid%s" % (replica, hint))
        signed.append(replica)
    needed = (len(era.keys) - 1) // 3 + 1
    require(len(signed) >= needed, "it has %d signatures; %d are needed%s" % (len(signed), needed, hint))
    return signed


def verify(config, content, eras=None):
    """Returns the verified contents of the receipt, or raises NotValid. eras is a binary file of transition proofs."""
    receipt = Reader(content)
    if receipt.raw(8) != b"PBFTRCPT":
        raise NotValid("not a receipt: it does not begin with PBFTRCPT")
    if receipt.u8() != 1:
        raise NotValid("only version 1 is known")
    cluster_id = receipt.raw(32)
    if cluster_id != bytes.fromhex(config["clusterId"]):
        raise NotValid("it is of another cluster, " + cluster_id.hex())

    leaf_begins = receipt.at
    client = receipt.u32("client", 0, CLIENTS_MAX - 1)
    epoch, number, seq, time_millis = (receipt.i64() for _ in range(4))
    operation_digest = receipt.raw(32)
    outcome = receipt.u8()
    if outcome not in OUTCOMES:
        raise NotValid("outcome %d is not known" % outcome)
    result_digest = receipt.raw(32)
    leaf_hash = sha256(b"\x00", content[leaf_begins : receipt.at])

    operation = receipt.raw(receipt.u32("operation size", 0, BYTES_MAX))
    result = receipt.raw(receipt.u32("result size", 0, BYTES_MAX))
    if sha256(operation) != operation_digest:
        raise NotValid("the operation's bytes do not have the digest in the leaf")
    if sha256(result) != result_digest:
        raise NotValid("the result's bytes do not have the digest in the leaf")

    signatures = []
    for _ in range(receipt.count("trees", REPLICAS_MAX)):
        leaves = receipt.u32("leaves", 1, LEAVES_MAX)
        index = receipt.u32("index", 0, leaves - 1)
        path = [receipt.raw(32) for _ in range(receipt.count("path", PATH_MAX))]
        root = root_of(leaf_hash, index, leaves, path)
        if root is None:
            raise NotValid("no tree of %d leaves has a path of %d digests at leaf %d" % (leaves, len(path), index))
        for _ in range(receipt.count("signatures", REPLICAS_MAX)):
            replica, view = receipt.u8(), receipt.raw(8)
            signature = receipt.raw(64)
            statement = sha256(view, root, struct.pack(">I", leaves), bytes([replica]))
            payload = b"pbft.v1" + bytes([REPLY_ROOT]) + cluster_id + statement
            signatures.append((replica, int.from_bytes(view, "big") >> VIEW_BITS, payload, signature))
    if receipt.at != len(content):
        raise NotValid("%d bytes follow after the receipt's end" % (len(content) - receipt.at))
    signed = check_signatures(first_era(config), signatures, eras)
    return {
        "client": client,
        "epoch": epoch,
        "number": number,
        "seq": seq,
        "timeMillis": time_millis,
        "outcome": OUTCOMES[outcome],
        "operation": operation.hex(),
        "result": result.hex(),
        "replicas": sorted(signed),
    }


# An answer of the gateway.


def parse_exactly(content, quoted_numbers=False):
    """Parses JSON so that values are equal only if they have the same digits and the same fields in the same order."""

    def number(digits):
        return digits if quoted_numbers else digits.encode()

    return json.loads(content, parse_int=number, parse_float=number, object_pairs_hook=tuple)


def verify_answer(config, content):
    """Verifies the receipt in an answer, and that it proves every other field of the answer."""
    try:
        pairs = parse_exactly(content)
        answer = dict(pairs)
        require(len(answer) == len(pairs), "the answer repeats a field")
        require("receipt" in answer, "the answer has no receipt; request one with ?receipt=true")
        require("outcome" in answer, "the answer has no outcome")
        eras = io.BytesIO(base64.b64decode(answer["eras"])) if "eras" in answer else None
        contents = verify(config, base64.b64decode(answer["receipt"]), eras)
        result = bytes.fromhex(contents["result"])
        proven = {name: b"%d" % contents[name] for name in ("seq", "timeMillis")}
        proven["outcome"] = contents["outcome"].lower()
        if contents["outcome"] != "EXECUTED":
            proven["error"] = result.decode(errors="replace")
            code = re.match(r"\[([A-Z][A-Z0-9_]{0,63})] ", proven["error"])
            if code:
                proven["code"] = code[1]
        elif "result" in answer:
            proven["numbers"] = "string"
            # json.loads would also read bytes as UTF-16 or UTF-32.
            proven["result"] = parse_exactly(result.decode(), "numbers" in answer)
        elif "resultText" in answer:
            proven["resultText"] = result.decode()
        else:
            proven["resultHex"] = result.hex()
    except (ValueError, TypeError, RecursionError) as error:
        raise NotValid("the answer is malformed: %s" % error) from error
    for name in answer.keys() - {"receipt", "eras", "erasError"}:
        require(name in proven and answer[name] == proven[name], "the receipt does not prove the field %a" % name)
    return contents


# The verifier's question.


def describe_operation(operation):
    """Returns the service and the request of an operation. Only a named service has a prefix."""
    name = operation[2 : 2 + operation[1]] if len(operation) > 1 and operation[0] == 0xFF else b""
    if re.fullmatch(rb"[a-z0-9-]{1,%d}" % SERVICE_NAME_MAX, name) and len(name) == operation[1]:
        return name.decode(), operation[2 + len(name) :]
    return "", operation


def check_question(contents, question):
    """Returns the contents with their service and request, or raises NotValid if they answer a different question."""
    service, request = describe_operation(bytes.fromhex(contents["operation"]))
    text = request.decode(errors="backslashreplace")
    proven = "it proves the request %s (%d bytes) to the service %s" % (json.dumps(text), len(request), json.dumps(service))
    if question.service is not None or question.request is not None:
        require(service == (question.service or ""), "it is for a different service: " + proven)
    require(question.request in (None, request), "it is for a different request: " + proven)
    expected = question.outcome or (None if question.request is None else "EXECUTED")
    result = json.dumps(bytes.fromhex(contents["result"]).decode(errors="backslashreplace"))
    require(expected in (None, contents["outcome"]), "its outcome is %s, not %s: %s" % (contents["outcome"], expected, result))
    age = time.time() - contents["timeMillis"] / 1000
    if question.max_age is not None:
        require(abs(age) <= question.max_age, "its age of %d s is not within --max-age: %s" % (age, proven))
    return dict(contents, service=service, request=text)


def verify_file(config, name, question):
    content = Path(name).read_bytes()
    if json.detect_encoding(content) != "utf-8" or content.lstrip().startswith(b"{"):
        if question.request is None:
            raise UsageError(
                "cannot check %s, because a gateway could have returned the answer to a different request."
                " Pass the request that you sent with --service and --request or --request-file" % name
            )
        return verify_answer(config, content)
    if not os.path.exists(name + ".eras"):
        return verify(config, content)
    with open(name + ".eras", "rb") as eras:
        return verify(config, content, eras)


def seconds(age):
    match = re.fullmatch(r"([0-9]+)([smhd])", age)
    if not match:
        raise argparse.ArgumentTypeError("expected a number with the unit s, m, h or d, such as 5m")
    return int(match[1]) * {"s": 1, "m": 60, "h": 3600, "d": 86400}[match[2]]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("config", metavar="cluster.json")
    parser.add_argument("files", metavar="FILE", nargs="+")
    parser.add_argument("--service", metavar="NAME")
    request = parser.add_mutually_exclusive_group()
    request.add_argument("--request", metavar="TEXT", type=os.fsencode)
    request.add_argument("--request-file", metavar="FILE", dest="request", type=lambda name: Path(name).read_bytes())
    parser.add_argument("--max-age", metavar="AGE", type=seconds)
    parser.add_argument("--outcome", metavar="NAME", type=str.upper, choices=OUTCOMES.values())
    arguments = parser.parse_intermixed_args()
    config = json.loads(Path(arguments.config).read_bytes())
    exit_code = 0
    for name in arguments.files:
        try:
            print(json.dumps(check_question(verify_file(config, name, arguments), arguments)))
        except NotValid as why:
            print("not valid: %s" % why)
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    try:
        sys.exit(main())
    except UsageError as error:
        print(error, file=sys.stderr)
        sys.exit(2)
    except (OSError, json.JSONDecodeError) as error:
        print("cannot read a file: %s" % error, file=sys.stderr)
        sys.exit(2)
