package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;

/** The sequence number and root of a checkpoint. */
public record CheckpointId(long seq, Digest root) {
    public static final int BYTES = Long.BYTES + Digest.SIZE;

    public static CheckpointId read(Bytes content, int offset) {
        return new CheckpointId(content.getLong(offset), Digest.copyOf(content, offset + Long.BYTES));
    }

    public void write(ByteBuffer out) {
        out.putLong(seq).put(root.toBytes().asReadOnlyBuffer());
    }
}
