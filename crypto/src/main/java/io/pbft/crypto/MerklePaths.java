package io.pbft.crypto;

import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Follows inclusion paths of a {@link MerkleTree}, one after the other. Those of neighbouring leaves soon meet, so it remembers
 * the node that it hashed last at each step: k leaves in a row cost about k hashes instead of k log2(k).
 *
 * <p>A node is taken again only for the same two children. So no answer depends on what was asked before, true or false. NOT
 * thread-safe.
 */
public final class MerklePaths {
    private record Node(Digest left, Digest right, Digest digest) {}

    /** By step. Each step halves a size, which is an int. */
    private final @Nullable Node[] hashed = new Node[Integer.SIZE];

    private int hashes;

    /** One that remembers nothing yet. */
    public MerklePaths() {}

    /** See {@link MerkleTree#rootOf}. */
    public Optional<Digest> rootOf(Digest leafHash, int index, int size, List<Digest> path) {
        if (index < 0 || index >= size) {
            return Optional.empty();
        }
        // node and last are the place of our node, and of the last node, on the level that the loop has reached.
        int node = index;
        int last = size - 1;
        Digest hash = leafHash;
        for (int step = 0; step < path.size(); step++) {
            Digest neighbour = path.get(step);
            if (last == 0) {
                return Optional.empty();
            }
            if ((node & 1) == 1 || node == last) {
                hash = parent(step, neighbour, hash);
                // A last node without a neighbour was lifted: go up to where it has one on its left.
                while ((node & 1) == 0 && node != 0) {
                    node >>= 1;
                    last >>= 1;
                }
            } else {
                hash = parent(step, hash, neighbour);
            }
            node >>= 1;
            last >>= 1;
        }
        return last == 0 ? Optional.of(hash) : Optional.empty();
    }

    private Digest parent(int step, Digest left, Digest right) {
        Node node = hashed[step];
        if (node == null || !node.left().equals(left) || !node.right().equals(right)) {
            node = new Node(left, right, Digest.ofNode(MerkleTree.NODE_TAG, left, right));
            hashed[step] = node;
            hashes++;
        }
        return node.digest();
    }

    /** How many nodes it has hashed. */
    int hashes() {
        return hashes;
    }
}
