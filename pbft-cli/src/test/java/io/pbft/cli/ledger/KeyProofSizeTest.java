package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.proof.LedgerProver;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Measures the files that prove keys of 16 bytes in a large state. {@code -Dvalue.bytes} sets the size of the values. */
@Tag("slow")
class KeyProofSizeTest {
    private static final int KEYS = 1_000_000;
    private static final int SAMPLES = 10_000;

    private final Bytes value = Bytes.wrap(new byte[Integer.getInteger("value.bytes", 100)]);
    private final StateTree tree = new StateTree(StateTree.IN_MEMORY_NODE_STORE);

    private static Bytes key(int number) {
        return Bytes.utf8("account-" + (10_000_000 + number));
    }

    @Test
    @Tag("long")
    void proofAmongAMillionKeysHasAtMostFiveKilobytes() throws IOException {
        TreeNode root = TreeNode.Leaf.EMPTY;
        TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        for (int i = 1; i <= KEYS; i++) {
            changes.put(StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, key(i)), Optional.of(value));
            if (i % (KEYS / 4) == 0) {
                root = tree.update(root, changes);
                changes.clear();
            }
        }

        assertThat(Math.max(largestProof(root, "present", 1), largestProof(root, "absent", KEYS + 1)))
                .isLessThanOrEqualTo(5_000);
    }

    private int largestProof(TreeNode root, String kind, int firstKey) throws IOException {
        ExampleLedger ledger = new ExampleLedger().checkpoint(1);
        // The signatures are for a different state, which does not affect their size.
        CheckpointCertificate head = new CheckpointCertificate(1, root.digest(), ledger.head.proof());
        int[] sizes = new int[SAMPLES];
        for (int i = 0; i < SAMPLES; i++) {
            ByteArrayOutputStream file = new ByteArrayOutputStream();
            ledger.prover
                    .export(LedgerProver.key(head, key(firstKey + i), path -> node(root, path)), 0, _ -> {})
                    .writeTo(file);
            sizes[i] = file.size();
        }
        Arrays.sort(sizes);
        System.out.printf(
                "%s, values of %d bytes: median %d, maximum %d%n",
                kind, value.size(), sizes[SAMPLES / 2], sizes[SAMPLES - 1]);
        return sizes[SAMPLES - 1];
    }

    private Optional<Bytes> node(TreeNode root, Bytes path) {
        return StateTree.isValuePath(path)
                ? Optional.of(value)
                : Optional.ofNullable(tree.find(root, path)).map(TreeNode::encode);
    }
}
