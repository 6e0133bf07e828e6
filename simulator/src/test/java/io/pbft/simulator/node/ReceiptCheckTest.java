package io.pbft.simulator.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.core.AgreedReply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.workload.Call;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Verifies that each kind of invalid receipt is detected. */
class ReceiptCheckTest {
    private static final Call CALL = new Call(1, "put", "k", "v", "");
    private static final Bytes RESULT = Bytes.utf8("-");

    private final World world = new World(SimOptions.defaults(), false);
    private final Verifier verifier = world.clientVerifier(NodeId.client(0));
    private final Sealer first = world.takeSealer(NodeId.replica(0));
    private final Sealer second = world.takeSealer(NodeId.replica(1));

    private static ReplyLeaf leaf(Bytes operation, Bytes result) {
        return new ReplyLeaf(
                0, 7, 1, 3, World.START_WALL_MILLIS, Digest.of(operation), Outcome.EXECUTED, Digest.of(result));
    }

    /** Returns a replica's attestation of a tree with a single leaf. */
    private static AgreedReply.Attestation word(Sealer sealer, int claimed, ReplyLeaf leaf) {
        Digest root = MerkleTree.leafHash(Codec.encodeLeaf(leaf));
        return new AgreedReply.Attestation(
                sealer.seal(new ReplyRoot(0, root, 1, claimed)).message(), 0, List.of());
    }

    private List<String> faults(AgreedReply answer) {
        return ReceiptCheck.problems(CALL, answer, verifier, world.options().quorum());
    }

    @Test
    void acceptsTwoAttestations() {
        ReplyLeaf leaf = leaf(CALL.encode(), RESULT);
        assertThat(faults(new AgreedReply(leaf, RESULT, List.of(word(first, 0, leaf), word(second, 1, leaf)))))
                .isEmpty();
    }

    @Test
    void rejectsSingleAttestation() {
        ReplyLeaf leaf = leaf(CALL.encode(), RESULT);
        assertThat(faults(new AgreedReply(leaf, RESULT, List.of(word(first, 0, leaf), word(first, 0, leaf)))))
                .hasSize(1)
                .first()
                .asString()
                .startsWith("only replicas [0] signed");
    }

    @Test
    void rejectsMismatchedResultOrOperation() {
        ReplyLeaf leaf = leaf(CALL.encode(), RESULT);
        List<AgreedReply.Attestation> words = List.of(word(first, 0, leaf), word(second, 1, leaf));
        assertThat(faults(new AgreedReply(leaf, Bytes.utf8("forged"), words)))
                .hasSize(1)
                .first()
                .asString()
                .startsWith("it is for a different result");
        ReplyLeaf other = leaf(Bytes.utf8("other"), RESULT);
        List<AgreedReply.Attestation> wordsForOther = List.of(word(first, 0, other), word(second, 1, other));
        assertThat(faults(new AgreedReply(other, RESULT, wordsForOther)))
                .hasSize(1)
                .first()
                .asString()
                .startsWith("it is for a different operation than `put k=v`");
    }

    @Test
    void rejectsAttestationOfDifferentTree() {
        ReplyLeaf leaf = leaf(CALL.encode(), RESULT);
        ReplyLeaf other = leaf(CALL.encode(), Bytes.utf8("other"));
        assertThat(faults(new AgreedReply(leaf, RESULT, List.of(word(first, 0, leaf), word(second, 1, other)))))
                .hasSize(1)
                .first()
                .asString()
                .startsWith("replica 1's signature");
    }
}
