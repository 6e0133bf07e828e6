package io.pbft.crypto;

import io.pbft.crypto.internal.MerklePathCache;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * The Merkle tree of RFC 9162, section 2.1. A leaf is hashed as SHA-256(0x00, content) and an inner node as
 * SHA-256(0x01, left, right), so that the two cannot be confused. Immutable and thread-safe.
 *
 * <p>The RFC splits n leaves at the largest power of two below n. This class builds the same tree level by level, by
 * pairing nodes from the left and promoting an unpaired last node unchanged. A tree of k leaves needs about 2k digests
 * and k - 1 hashes, and extracting a path takes log2(k) steps. A promoted node has no sibling on its level, so its path
 * is shorter:
 *
 * <pre>
 * level 2             r              path(2) = [p]
 *                   /   \
 * level 1          p     2           2 is promoted
 *                 / \     \
 * level 0        0   1     2
 * </pre>
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class MerkleTree {
    private static final byte LEAF_TAG = 0x00;

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static final byte NODE_TAG = 0x01;

    /** The root of an empty tree, which is the SHA-256 of the empty string (RFC 9162, section 2.1.1). */
    public static final Digest EMPTY_ROOT = Digest.of(Bytes.EMPTY);

    /** The levels from the leaves to the root. The list is empty for an empty tree. */
    private final List<Digest[]> levels;

    private MerkleTree(List<Digest[]> levels) {
        this.levels = levels;
    }

    /** Builds a tree from leaves that were hashed with {@link #leafHash}. */
    public static MerkleTree of(List<Digest> leafHashes) {
        List<Digest[]> levels = new ArrayList<>();
        Digest[] level = leafHashes.toArray(new Digest[0]);
        while (level.length > 1) {
            levels.add(level);
            level = parentLevel(level);
        }
        if (level.length == 1) {
            levels.add(level);
        }
        return new MerkleTree(levels);
    }

    private static Digest[] parentLevel(Digest[] level) {
        Digest[] parents = new Digest[(level.length + 1) / 2];
        for (int i = 0; i < level.length / 2; i++) {
            parents[i] = Digest.ofNode(NODE_TAG, level[2 * i], level[2 * i + 1]);
        }
        if (level.length % 2 == 1) {
            parents[parents.length - 1] = level[level.length - 1];
        }
        return parents;
    }

    public static Digest leafHash(byte[] content) {
        return Digest.ofTagged(LEAF_TAG, content);
    }

    public static Digest leafHash(Bytes content) {
        return Digest.ofTagged(LEAF_TAG, content);
    }

    /** Returns the number of leaves. */
    public int size() {
        return levels.isEmpty() ? 0 : levels.get(0).length;
    }

    public Digest root() {
        return levels.isEmpty() ? EMPTY_ROOT : levels.get(levels.size() - 1)[0];
    }

    /**
     * Returns the inclusion path of a leaf, from its sibling up to a child of the root (RFC 9162, section 2.1.3.1). The
     * path has at most ceil(log2(size)) digests.
     *
     * @throws IndexOutOfBoundsException if there is no leaf at {@code index}
     */
    public List<Digest> path(int index) {
        if (index < 0 || index >= size()) {
            throw new IndexOutOfBoundsException("no leaf " + index + " in a tree of " + size());
        }
        Digest[] path = new Digest[levels.size() - 1];
        int steps = 0;
        int node = index;
        for (Digest[] level : levels) {
            int neighbour = node ^ 1;
            if (neighbour < level.length) {
                path[steps++] = level[neighbour];
            }
            node >>= 1;
        }
        return List.of(steps == path.length ? path : Arrays.copyOf(path, steps));
    }

    /**
     * Computes the root from a leaf and its path (RFC 9162, section 2.1.3.2). Returns empty if a tree of {@code size}
     * leaves has no path of this length at {@code index}. Untrusted input never causes an exception. The caller must
     * compare the result with a trusted root.
     */
    public static Optional<Digest> rootOf(Digest leafHash, int index, int size, List<Digest> path) {
        return new MerklePathCache().rootOf(leafHash, index, size, path);
    }

    /** Returns whether {@code path} proves that the tree with this root and size contains the leaf at {@code index}. */
    public static boolean verify(Digest root, Digest leafHash, int index, int size, List<Digest> path) {
        return rootOf(leafHash, index, size, path).equals(Optional.of(root));
    }
}
