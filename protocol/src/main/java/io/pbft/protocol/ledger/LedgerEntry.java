package io.pbft.protocol.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The record of one executed batch, which is a leaf of the ledger's Merkle tree. Every batch except the null request
 * has an entry, so a sequence number without an entry had a null request.
 *
 * @param timeMillis the agreed time at which the batch was executed, which may be later than the batch's own time
 * @param batch the digest of the batch
 * @param outcomeRoot the root of the Merkle tree over the batch's reply leaves, which replicas also sign in their first
 *     replies. It is needed because execution skips some ordered requests
 * @param outcomeCount the number of reply leaves, which may be 0
 */
public record LedgerEntry(long seq, long timeMillis, Digest batch, Digest outcomeRoot, int outcomeCount) {
    public static final int BYTES = 2 * Long.BYTES + 2 * Digest.SIZE + Integer.BYTES;

    public void put(WireWriter out) {
        out.i64(seq);
        out.i64(timeMillis);
        out.digest(batch);
        out.digest(outcomeRoot);
        out.u32(outcomeCount);
    }

    public static LedgerEntry read(WireReader in) {
        return new LedgerEntry(
                in.i64("seq"),
                in.i64("timeMillis"),
                in.digest("batch"),
                in.digest("outcomeRoot"),
                in.u32("outcomeCount", Limits.REPLY_LEAVES_MAX));
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        put(out);
        return out.toBytes();
    }

    /** Returns the hash of this entry as a leaf of the ledger's tree. */
    public Digest leafHash() {
        return MerkleTree.leafHash(encode());
    }
}
