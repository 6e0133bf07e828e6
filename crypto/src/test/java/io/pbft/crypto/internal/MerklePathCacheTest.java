package io.pbft.crypto.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MerklePathCacheTest {
    private final MerklePathCache paths = new MerklePathCache();

    private static Digest leaf(int index) {
        return MerkleTree.leafHash(Bytes.utf8("leaf " + index));
    }

    private static MerkleTree tree(int size) {
        return MerkleTree.of(
                IntStream.range(0, size).mapToObj(MerklePathCacheTest::leaf).toList());
    }

    @Test
    void consecutiveLeavesHashEachInnerNodeOnce() {
        MerkleTree tree = tree(1_024);
        for (int i = 0; i < tree.size(); i++) {
            assertThat(paths.rootOf(leaf(i), i, tree.size(), tree.path(i))).contains(tree.root());
        }
        assertThat(paths.hashCount()).isEqualTo(1_023);
    }

    /** A receipt contains the whole path, so the part above an already proven node must be checked too. */
    @Test
    void cachedNodesDoNotAffectLaterResults() {
        for (int size = 1; size <= 21; size++) {
            MerkleTree tree = tree(size);
            for (int i = 0; i < size; i++) {
                for (int step = 0; step < tree.path(i).size(); step++) {
                    assertThat(paths.rootOf(leaf(i), i, size, tree.path(i))).contains(tree.root());
                    List<Digest> wrong = new ArrayList<>(tree.path(i));
                    wrong.set(step, Digest.ZERO);
                    assertThat(paths.rootOf(leaf(i), i, size, wrong)).get().isNotEqualTo(tree.root());
                }
                assertThat(paths.rootOf(leaf(i), i, size, tree.path(i))).contains(tree.root());
                assertThat(paths.rootOf(leaf(size), i, size, tree.path(i)))
                        .get()
                        .isNotEqualTo(tree.root());
            }
        }
    }

    @Test
    void overlongPathIsRejected() {
        assertThat(paths.rootOf(leaf(0), 0, Integer.MAX_VALUE, Collections.nCopies(31, Digest.ZERO)))
                .isPresent();
        assertThat(paths.rootOf(leaf(0), 0, Integer.MAX_VALUE, Collections.nCopies(99, Digest.ZERO)))
                .isEmpty();
    }
}
