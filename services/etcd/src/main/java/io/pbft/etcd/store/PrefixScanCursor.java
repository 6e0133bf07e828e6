package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the state entries with a prefix. It reads in growing chunks, so that short scans stay cheap. The caller
 * may change entries that it has already received. Not thread-safe.
 */
final class PrefixScanCursor {
    private final StateView state;
    private final Bytes prefix;
    private final int chunkMax;
    private Bytes from;
    private List<StateView.Entry> chunk = List.of();
    private int index;
    private int chunkSize = 4;
    private boolean lastChunk;

    PrefixScanCursor(StateView state, Bytes prefix, Bytes from, int chunkMax) {
        this.state = state;
        this.prefix = prefix;
        this.from = from;
        this.chunkMax = chunkMax;
    }

    /** Returns the next entry, or null at the end. */
    StateView.@Nullable Entry next() {
        if (index == chunk.size() && !lastChunk) {
            chunk = state.scan(prefix, from, chunkSize);
            index = 0;
            lastChunk = chunk.size() < chunkSize;
            chunkSize = Math.min(chunkMax, chunkSize * 4);
            if (!lastChunk) {
                from = KeyRange.keyPlusZeroByte(chunk.get(chunk.size() - 1).key());
            }
        }
        return index < chunk.size() ? chunk.get(index++) : null;
    }
}
