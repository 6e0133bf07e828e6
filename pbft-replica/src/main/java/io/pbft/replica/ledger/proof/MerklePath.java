package io.pbft.replica.ledger.proof;

import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import java.util.ArrayList;
import java.util.List;

/**
 * The position of a leaf in a Merkle tree of RFC 9162, and of the siblings that lead from it to the root. The positions
 * depend only on the index and the tree's size, so the prover and the verifier derive the same ones. Unlike {@link
 * MerkleTree}, this class needs no tree in memory and supports more than 2^31 leaves.
 *
 * @param siblings the siblings from the leaf upwards
 */
record MerklePath(long index, List<Range> siblings) {
    private static final byte NODE_TAG = 0x01;

    /** The subtree over the leaves from {@code from}, inclusive, to {@code to}, exclusive. */
    record Range(long from, long to) {}

    /** Returns the path of a leaf (RFC 9162, section 2.1.3.1). */
    static MerklePath ofLeaf(long index, long size) {
        ProofException.require(index >= 0 && index < size, "a tree of " + size + " leaves has no leaf " + index);
        List<Range> siblings = new ArrayList<>();
        long from = 0;
        long to = size;
        while (to - from > 1) {
            long split = from + Long.highestOneBit(to - from - 1);
            if (index < split) {
                siblings.add(0, new Range(split, to));
                to = split;
            } else {
                siblings.add(0, new Range(from, split));
                from = split;
            }
        }
        return new MerklePath(index, siblings);
    }

    /** Computes the tree's root from the hashes of the leaf and its siblings. */
    Digest root(Digest leafHash, List<Digest> hashes) {
        requireOneHashPerSibling(hashes);
        Digest root = leafHash;
        for (int i = 0; i < hashes.size(); i++) {
            root = isLeft(i)
                    ? Digest.ofNode(NODE_TAG, hashes.get(i), root)
                    : Digest.ofNode(NODE_TAG, root, hashes.get(i));
        }
        return root;
    }

    /** Computes the root of the leaves that precede this path's leaf. */
    Digest prefixRoot(List<Digest> hashes) {
        requireOneHashPerSibling(hashes);
        Digest root = null;
        for (int i = 0; i < hashes.size(); i++) {
            if (isLeft(i)) {
                root = root == null ? hashes.get(i) : Digest.ofNode(NODE_TAG, hashes.get(i), root);
            }
        }
        return root == null ? MerkleTree.EMPTY_ROOT : root;
    }

    private boolean isLeft(int sibling) {
        return siblings.get(sibling).from() < index;
    }

    private void requireOneHashPerSibling(List<Digest> hashes) {
        ProofException.require(
                hashes.size() == siblings.size(),
                "a path has " + hashes.size() + " hashes instead of " + siblings.size());
    }
}
