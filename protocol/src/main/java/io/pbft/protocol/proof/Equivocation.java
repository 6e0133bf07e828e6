package io.pbft.protocol.proof;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Proves that a replica is faulty, with two conflicting statements that it signed. The proof can be verified with only
 * the cluster configuration, and cannot be forged without the replica's private key.
 *
 * <p>The file format is the eight ASCII bytes {@code pbft-eqv}, the version byte 1, and the two frames, each with a u32
 * length prefix.
 */
public record Equivocation(Signed<?> first, Signed<?> second) {
    private static final Bytes MAGIC = Bytes.utf8("pbft-eqv");
    private static final int VERSION = 1;

    /**
     * Creates the proof.
     *
     * @throws IllegalArgumentException if the statements do not conflict
     */
    public Equivocation {
        if (!conflicts(first.statement(), second.statement())) {
            throw new IllegalArgumentException("no conflict between " + first.type() + " and " + second.type() + " of "
                    + first.statement().signer() + " and " + second.statement().signer());
        }
    }

    /**
     * Returns whether two statements have the same signer and conflict. Conflicts are two digests for one type, view
     * and sequence number, two states for one checkpoint, and two different VIEW-CHANGEs or NEW-VIEWs for one view.
     * Equal statements never conflict, even if their signatures differ.
     */
    public static boolean conflicts(Statement a, Statement b) {
        if (a.type() != b.type() || !a.signer().equals(b.signer())) {
            return false;
        }
        return switch (a) {
            case Vote vote -> b instanceof Vote other && conflicts(vote, other);
            case Checkpoint checkpoint -> b instanceof Checkpoint other && conflicts(checkpoint, other);
            case ViewChange change -> b instanceof ViewChange other && change.view() == other.view() && !a.equals(b);
            case NewView newView -> b instanceof NewView other && newView.view() == other.view() && !a.equals(b);
            // A correct replica votes for a second chain after it has fetched a state.
            case OutcomeVote _ -> false;
            case Request _, ReplyRoot _ -> false;
        };
    }

    private static boolean conflicts(Vote a, Vote b) {
        return a.view() == b.view() && a.seq() == b.seq() && !a.digest().equals(b.digest());
    }

    private static boolean conflicts(Checkpoint a, Checkpoint b) {
        return a.seq() == b.seq() && !a.matches(b);
    }

    /** Returns the signer of both statements. */
    public NodeId accused() {
        return first.statement().signer();
    }

    /** Verifies both signatures. The constructor has already checked the conflict. */
    public boolean verify(Verifier verifier) {
        return verifier.isValidlySigned(first) && verifier.isValidlySigned(second);
    }

    public Bytes encode() {
        Bytes firstFrame = Bytes.wrap(Codec.encode(first));
        Bytes secondFrame = Bytes.wrap(Codec.encode(second));
        WireWriter out = new WireWriter();
        for (int i = 0; i < MAGIC.size(); i++) {
            out.raw(MAGIC.get(i));
        }
        out.u8(VERSION);
        out.bytes(firstFrame);
        out.bytes(secondFrame);
        return out.toBytes();
    }

    /**
     * Decodes an evidence file.
     *
     * @throws io.pbft.protocol.MalformedMessage if {@code file} does not encode two conflicting statements
     */
    public static Equivocation decode(Bytes file) {
        WireReader in = new WireReader(file);
        for (int i = 0; i < MAGIC.size(); i++) {
            if (in.rawByte("magic") != MAGIC.get(i)) {
                throw in.malformed(
                        Reason.UNKNOWN_TYPE, "magic", "a file that begins with " + MAGIC.toUtf8(), "another");
            }
        }
        int version = in.u8("version", 255);
        if (version != VERSION) {
            throw in.malformed(Reason.UNKNOWN_CODE, "version", String.valueOf(VERSION), version);
        }
        Signed<?> first = readSigned(in, "first");
        Signed<?> second = readSigned(in, "second");
        in.requireEnd();
        if (!conflicts(first.statement(), second.statement())) {
            throw in.malformed(
                    Reason.OUT_OF_RANGE, "second", "a statement that conflicts with the first", second.type());
        }
        return new Equivocation(first, second);
    }

    private static Signed<?> readSigned(WireReader in, String field) {
        Message message = Codec.decode(in.bytes(field, Limits.FRAME_BYTES_MAX));
        if (message instanceof Signed<?> signed) {
            return signed;
        }
        throw in.malformed(Reason.UNKNOWN_TYPE, field, "a signed statement", message.type());
    }

    /** Returns whether {@code file} starts with the magic bytes of this format. */
    public static boolean hasMagic(Bytes file) {
        return file.startsWith(MAGIC);
    }
}
