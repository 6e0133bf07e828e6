package io.pbft.protocol.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * The right edge of the ledger's Merkle tree, which is enough to append entries and to compute the root. It is part of
 * the replicated state, so a replica can continue the ledger after a state transfer without having its entries.
 *
 * @param subtrees the roots of the largest complete subtrees from left to right, one for each bit that is set in {@code
 *     size}
 */
public record LedgerFrontier(long size, List<Digest> subtrees) {
    public static final LedgerFrontier EMPTY = new LedgerFrontier(0, List.of());

    /** The prefix of an inner node (RFC 9162, section 2.1.1). */
    private static final byte NODE_TAG = 0x01;

    public LedgerFrontier {
        subtrees = List.copyOf(subtrees);
        if (size < 0 || subtrees.size() != Long.bitCount(size)) {
            throw new IllegalArgumentException(subtrees.size() + " subtrees for " + size + " entries");
        }
    }

    /** Returns the frontier after one more leaf; see {@link LedgerEntry#leafHash}. */
    public LedgerFrontier append(Digest leafHash) {
        List<Digest> next = new ArrayList<>(subtrees);
        Digest merged = leafHash;
        for (long carry = size; (carry & 1) == 1; carry >>= 1) {
            merged = Digest.ofNode(NODE_TAG, next.remove(next.size() - 1), merged);
        }
        next.add(merged);
        return new LedgerFrontier(size + 1, next);
    }

    public LedgerHead head() {
        if (size == 0) {
            return LedgerHead.EMPTY;
        }
        Digest root = subtrees.get(subtrees.size() - 1);
        for (int i = subtrees.size() - 2; i >= 0; i--) {
            root = Digest.ofNode(NODE_TAG, subtrees.get(i), root);
        }
        return new LedgerHead(size, root);
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(size);
        subtrees.forEach(out::digest);
        return out.toBytes();
    }

    public static LedgerFrontier decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        long size = in.i64("size");
        List<Digest> subtrees = new ArrayList<>();
        while (subtrees.size() < Long.bitCount(size)) {
            subtrees.add(in.digest("subtree"));
        }
        in.requireEnd();
        return new LedgerFrontier(size, subtrees);
    }
}
