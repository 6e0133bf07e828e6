package io.pbft.replica.ledger;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** The complete subtree over the entries from {@code index << level} to {@link #end}. Level 0 is a leaf. */
public record Subtree(int level, long index) {
    private static final byte NODE_TAG = 0x01;

    /** Returns the first entry after this subtree. */
    public long end() {
        return (index + 1) << level;
    }

    /** Returns the fewest subtrees that cover the entries from {@code from} to {@code to}, exclusive, in order. */
    public static List<Subtree> covering(long from, long to) {
        List<Subtree> subtrees = new ArrayList<>();
        for (long next = from; next < to; ) {
            int level = Math.min(Long.numberOfTrailingZeros(next), 63 - Long.numberOfLeadingZeros(to - next));
            subtrees.add(new Subtree(level, next >> level));
            next += 1L << level;
        }
        return subtrees;
    }

    /**
     * Appends this subtree, which must start at the frontier's size.
     *
     * @param completed receives {@code hash}, and then the hash of each larger subtree that ends with this one
     */
    LedgerFrontier appendTo(LedgerFrontier frontier, Digest hash, Consumer<Digest> completed) {
        List<Digest> subtrees = new ArrayList<>(frontier.subtrees());
        Digest merged = hash;
        completed.accept(merged);
        for (long carry = index; (carry & 1) == 1; carry >>= 1) {
            merged = Digest.ofNode(NODE_TAG, subtrees.remove(subtrees.size() - 1), merged);
            completed.accept(merged);
        }
        subtrees.add(merged);
        return new LedgerFrontier(end(), subtrees);
    }

    /** Returns the head of the tree that consists of {@code frontier} and the subtrees that cover the rest. */
    static LedgerHead extend(LedgerFrontier frontier, long size, List<Digest> hashes) {
        List<Subtree> rest = covering(frontier.size(), size);
        LedgerFrontier extended = frontier;
        for (int i = 0; i < rest.size(); i++) {
            extended = rest.get(i).appendTo(extended, hashes.get(i), hash -> {});
        }
        return extended.head();
    }
}
