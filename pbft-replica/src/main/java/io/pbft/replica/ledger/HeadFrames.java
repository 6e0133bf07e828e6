package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.wire.WireReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Encodes and verifies heads, which are the checkpoint certificates of a cluster with a ledger. */
public final class HeadFrames {
    /** The limit for one head. The certificate of the largest cluster has less than 8 KiB. */
    public static final int BYTES_MAX = 16 << 10;

    private HeadFrames() {}

    /** A head in a file of heads, which occupies the bytes from {@code offset} to {@code end}. */
    public record StoredHead(CheckpointCertificate certificate, int offset, int end) {}

    /** Returns the size and root that a certificate names, or those of the empty ledger if it names none. */
    public static LedgerHead tree(CheckpointCertificate certificate) {
        return certificate.ledger().orElse(LedgerHead.EMPTY);
    }

    public static long era(CheckpointCertificate certificate) {
        return Era.of(new StableProof(certificate));
    }

    /** Returns whether two certificates name the same state and ledger at one sequence number, with any signers. */
    public static boolean certifySame(CheckpointCertificate a, CheckpointCertificate b) {
        return a.seq() == b.seq() && a.state().equals(b.state()) && a.ledger().equals(b.ledger());
    }

    public static Bytes encode(CheckpointCertificate certificate) {
        return Bytes.wrap(Codec.encode(new StableProof(certificate)));
    }

    /** Decodes a head without verifying it. Returns empty if the frame is anything else. */
    public static Optional<CheckpointCertificate> decode(Bytes frame) {
        try {
            return Codec.decode(frame) instanceof StableProof proof
                            && proof.certificate().ledger().isPresent()
                    ? Optional.of(proof.certificate())
                    : Optional.empty();
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    /** Decodes a file of heads up to the first malformed one. */
    static List<StoredHead> decodeAll(Bytes file) {
        List<StoredHead> heads = new ArrayList<>();
        WireReader in = new WireReader(file);
        try {
            while (in.remaining() > 0) {
                int offset = in.position();
                Optional<CheckpointCertificate> head = decode(in.bytes("head", BYTES_MAX));
                if (head.isEmpty()) {
                    break;
                }
                heads.add(new StoredHead(head.get(), offset, in.position()));
            }
        } catch (MalformedMessage e) {
            return heads;
        }
        return heads;
    }

    /**
     * Verifies that a quorum of this era has signed the head.
     *
     * @throws LedgerException with the given place if it has not
     */
    public static void verify(
            CheckpointCertificate head, ClusterConfig era, SignatureScheme scheme, String file, long offset) {
        new Verifier(era, scheme, 0).verify(head).ifPresent(rejected -> {
            throw new LedgerException(
                    file,
                    offset,
                    -1,
                    head.seq(),
                    "the head is not certified by this cluster's replicas of era "
                            + era.era().number() + " (" + rejected.detail() + ")");
        });
    }
}
