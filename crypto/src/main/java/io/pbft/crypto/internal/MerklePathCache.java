package io.pbft.crypto.internal;

import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Computes roots from a series of {@link MerkleTree} inclusion paths. The paths of adjacent leaves converge quickly, so
 * caching the last node at each step reduces the cost of k consecutive leaves from k log2(k) to about k hashes.
 *
 * <p>A cached node is reused only for identical children, so earlier paths, valid or not, never affect a result. Not
 * thread-safe.
 */
public final class MerklePathCache {
    private record Node(Digest left, Digest right, Digest digest) {}

    /** Indexed by path step. Each step halves the tree size, which is an int. */
    private final @Nullable Node[] cachedNodes = new Node[Integer.SIZE];

    private int hashCount;

    /** Creates an instance with an empty cache. */
    public MerklePathCache() {}

    /** See {@link MerkleTree#rootOf}. */
    public Optional<Digest> rootOf(Digest leafHash, int index, int size, List<Digest> path) {
        if (index < 0 || index >= size) {
            return Optional.empty();
        }
        // node and last are the indexes of the current node and of the last node on the current level.
        int node = index;
        int last = size - 1;
        Digest hash = leafHash;
        for (int step = 0; step < path.size(); step++) {
            Digest neighbour = path.get(step);
            if (last == 0) {
                return Optional.empty();
            }
            if ((node & 1) == 1 || node == last) {
                hash = parentHash(step, neighbour, hash);
                // A last node without a sibling was promoted. Ascend to the level on which it has a left sibling.
                while ((node & 1) == 0 && node != 0) {
                    node >>= 1;
                    last >>= 1;
                }
            } else {
                hash = parentHash(step, hash, neighbour);
            }
            node >>= 1;
            last >>= 1;
        }
        return last == 0 ? Optional.of(hash) : Optional.empty();
    }

    private Digest parentHash(int step, Digest left, Digest right) {
        Node node = cachedNodes[step];
        if (node == null || !node.left().equals(left) || !node.right().equals(right)) {
            node = new Node(left, right, Digest.ofNode(MerkleTree.NODE_TAG, left, right));
            cachedNodes[step] = node;
            hashCount++;
        }
        return node.digest();
    }

    /** Returns the number of nodes hashed so far. */
    int hashCount() {
        return hashCount;
    }
}
