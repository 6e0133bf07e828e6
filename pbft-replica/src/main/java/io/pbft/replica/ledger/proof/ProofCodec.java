package io.pbft.replica.ledger.proof;

import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.proof.LedgerProof.Consistency;
import io.pbft.replica.ledger.proof.LedgerProof.EntryPath;
import io.pbft.replica.ledger.proof.LedgerProof.Fork;
import io.pbft.replica.ledger.proof.LedgerProof.Inclusion;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Encodes the content of a {@link ProofFile}, as specified in docs/reference/ledger.md. */
final class ProofCodec {
    private static final int INCLUSION = 1;
    private static final int CONSISTENCY = 2;
    private static final int KEY = 3;
    private static final int FORK = 4;
    private static final int ENCODED_KEY = 5;

    private static final int RELATED_KEYS_MAX = 16;

    private ProofCodec() {}

    static Bytes encode(LedgerProof proof) {
        WireWriter out = new WireWriter();
        out.bytes(HeadFrames.encode(proof.head()));
        switch (proof) {
            case Inclusion inclusion -> {
                out.u8(INCLUSION);
                out.raw(Codec.encodeLeaf(inclusion.leaf()));
                out.bytes(inclusion.operation());
                out.bytes(inclusion.result());
                out.u32(inclusion.leafIndex());
                out.list(inclusion.leafPath(), out::digest);
                putEntryPath(out, inclusion.entryPath());
            }
            case Consistency consistency -> {
                out.u8(CONSISTENCY);
                out.bytes(HeadFrames.encode(consistency.older()));
                putNextEntry(out, consistency.next());
            }
            case LedgerProof.Key key -> {
                out.u8(key.related().isEmpty() ? KEY : ENCODED_KEY);
                key.path().put(out);
                key.related().forEach(path -> path.put(out));
            }
            case Fork fork -> {
                out.u8(FORK);
                out.bytes(HeadFrames.encode(fork.shorter()));
                putNextEntry(out, fork.next());
            }
        }
        return out.toBytes();
    }

    private static void putNextEntry(WireWriter out, Optional<EntryPath> next) {
        out.bool(next.isPresent());
        next.ifPresent(path -> putEntryPath(out, path));
    }

    private static void putEntryPath(WireWriter out, EntryPath path) {
        path.entry().put(out);
        out.i64(path.index());
        out.list(path.hashes(), out::digest);
    }

    static LedgerProof decode(Bytes content) {
        WireReader in = new WireReader(content);
        CheckpointCertificate head = readHead(in);
        int kind = in.u8("kind", 0xff);
        LedgerProof proof = switch (kind) {
            case INCLUSION ->
                new Inclusion(
                        head,
                        Codec.readLeaf(in),
                        in.bytes("operation", Limits.OPERATION_BYTES_MAX),
                        in.bytes("result", Limits.RESULT_BYTES_MAX),
                        in.u32("leaf index", Limits.REPLY_LEAVES_MAX),
                        readHashes(in),
                        readEntryPath(in));
            case CONSISTENCY -> new Consistency(head, readHead(in), readNextEntry(in));
            case KEY -> new LedgerProof.Key(head, KeyPath.read(in));
            case FORK -> new Fork(head, readHead(in), readNextEntry(in));
            case ENCODED_KEY -> new LedgerProof.Key(head, KeyPath.read(in), readRelatedKeys(in));
            default -> throw in.malformed(Reason.UNKNOWN_CODE, "kind", INCLUSION + " to " + ENCODED_KEY, kind);
        };
        in.requireEnd();
        return proof;
    }

    private static List<KeyPath> readRelatedKeys(WireReader in) {
        List<KeyPath> related = new ArrayList<>();
        do {
            related.add(KeyPath.read(in));
        } while (in.remaining() > 0 && related.size() < RELATED_KEYS_MAX);
        return related;
    }

    private static CheckpointCertificate readHead(WireReader in) {
        return HeadFrames.decode(in.bytes("head", HeadFrames.BYTES_MAX))
                .orElseThrow(() -> new ProofException("a head is malformed"));
    }

    private static Optional<EntryPath> readNextEntry(WireReader in) {
        return in.bool("has entry") ? Optional.of(readEntryPath(in)) : Optional.empty();
    }

    private static EntryPath readEntryPath(WireReader in) {
        return new EntryPath(LedgerEntry.read(in), in.i64("entry index"), readHashes(in));
    }

    private static List<Digest> readHashes(WireReader in) {
        return in.list("hashes", Long.SIZE, Digest.SIZE, () -> in.digest("hash"));
    }
}
