package io.pbft.crypto.internal;

import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Converts between the inclusion paths of several leaves of a {@link MerkleTree} and one proof for all of them. The
 * proof consists of the nodes on those paths that cannot be computed from the leaves, level by level from the leaves
 * upward, and from left to right within a level. For any number of consecutive leaves, it has at most two nodes per
 * level. Stateless.
 */
public final class MerkleMultiProof {
    private MerkleMultiProof() {}

    /**
     * Returns the proof for the leaves at {@code indexes} in a tree of {@code size} leaves. Returns empty unless the
     * indexes ascend within the tree and each path has the length that its index requires.
     */
    public static Optional<List<Digest>> of(int size, int[] indexes, List<List<Digest>> paths) {
        if (!ascendWithin(size, indexes)) {
            return Optional.empty();
        }
        List<Digest> proof = new ArrayList<>();
        int[] steps = new int[indexes.length];
        for (int level = 0; (size - 1) >> level > 0; level++) {
            for (int from = 0, to; from < indexes.length; from = to) {
                to = endOfSubtree(indexes, from, level + 1);
                int first = indexes[from] >> level;
                if ((first | 1) > (size - 1) >> level) {
                    // The node has no sibling and is promoted.
                    continue;
                }
                if (steps[from] >= paths.get(from).size()) {
                    return Optional.empty();
                }
                if (first == indexes[to - 1] >> level) {
                    proof.add(paths.get(from).get(steps[from]));
                }
                for (int i = from; i < to; i++) {
                    steps[i]++;
                }
            }
        }
        for (int i = 0; i < indexes.length; i++) {
            if (steps[i] != paths.get(i).size()) {
                return Optional.empty();
            }
        }
        return Optional.of(proof);
    }

    /**
     * Computes the path of each leaf. The caller must still verify the paths against a trusted root.
     *
     * @param proof supplies the next node of the proof
     * @throws IllegalArgumentException if the indexes do not ascend within the tree
     */
    public static List<List<Digest>> paths(int size, int[] indexes, List<Digest> leafHashes, Supplier<Digest> proof) {
        if (!ascendWithin(size, indexes)) {
            throw new IllegalArgumentException("expected ascending indexes below " + size);
        }
        int height = Integer.SIZE - Integer.numberOfLeadingZeros(size - 1);
        Digest[][] paths = new Digest[indexes.length][height];
        int[] steps = new int[indexes.length];
        // The ancestor of each leaf on the current level.
        Digest[] nodes = leafHashes.toArray(new Digest[0]);
        for (int level = 0; level < height; level++) {
            for (int from = 0, to; from < indexes.length; from = to) {
                to = endOfSubtree(indexes, from, level + 1);
                int first = indexes[from] >> level;
                if ((first | 1) > (size - 1) >> level) {
                    continue;
                }
                Digest left = (first & 1) == 0 ? nodes[from] : proof.get();
                Digest right = (indexes[to - 1] >> level & 1) == 1 ? nodes[to - 1] : proof.get();
                Digest parent = Digest.ofNode(MerkleTree.NODE_TAG, left, right);
                for (int i = from; i < to; i++) {
                    paths[i][steps[i]++] = (indexes[i] >> level & 1) == 0 ? right : left;
                    nodes[i] = parent;
                }
            }
        }
        List<List<Digest>> all = new ArrayList<>(indexes.length);
        for (int i = 0; i < indexes.length; i++) {
            all.add(List.of(steps[i] == height ? paths[i] : Arrays.copyOf(paths[i], steps[i])));
        }
        return all;
    }

    /** Returns the position after the last leaf that has the same ancestor on {@code level} as the one at {@code from}. */
    private static int endOfSubtree(int[] indexes, int from, int level) {
        int to = from + 1;
        while (to < indexes.length && indexes[to] >> level == indexes[from] >> level) {
            to++;
        }
        return to;
    }

    private static boolean ascendWithin(int size, int[] indexes) {
        int previous = -1;
        for (int index : indexes) {
            if (index <= previous) {
                return false;
            }
            previous = index;
        }
        return previous >= 0 && previous < size;
    }
}
