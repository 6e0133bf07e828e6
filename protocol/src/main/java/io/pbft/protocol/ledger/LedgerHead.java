package io.pbft.protocol.ledger;

import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The size and root of the ledger's Merkle tree (RFC 9162). Every CHECKPOINT of a cluster with a ledger contains one,
 * so a checkpoint certificate certifies the whole history up to its sequence number.
 *
 * @param size the number of {@link LedgerEntry entries}
 */
public record LedgerHead(long size, Digest root) {
    public static final int BYTES = Long.BYTES + Digest.SIZE;

    public static final LedgerHead EMPTY = new LedgerHead(0, MerkleTree.EMPTY_ROOT);

    public void put(WireWriter out) {
        out.i64(size);
        out.digest(root);
    }

    public static LedgerHead read(WireReader in) {
        return new LedgerHead(in.i64("ledger size"), in.digest("ledger root"));
    }
}
