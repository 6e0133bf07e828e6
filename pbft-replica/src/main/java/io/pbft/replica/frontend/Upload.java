package io.pbft.replica.frontend;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireWriter;

/**
 * Stores the parts of a large request in the state until all of them have arrived. The key of a part is the prefix,
 * followed by the upload's ID and the part's index as 64-bit numbers. Not thread-safe.
 */
public final class Upload {
    public static final int PARTS_MAX = 8;

    private final State state;
    private final Bytes prefix;
    private final long id;

    public Upload(State state, Bytes prefix, long id) {
        this.state = state;
        this.prefix = prefix;
        this.id = id;
    }

    /** Stores or replaces a part. The index must be less than {@link #PARTS_MAX}. */
    public void add(int part, Bytes content) {
        state.put(key(part), content);
    }

    /**
     * Returns the concatenation of the first {@code parts} parts, and deletes all parts.
     *
     * @throws IllegalArgumentException if a part is missing
     */
    public Bytes assemble(int parts) {
        WireWriter whole = new WireWriter();
        for (int part = 0; part < parts; part++) {
            whole.raw(state.get(key(part))
                    .orElseThrow(() -> new IllegalArgumentException("a part of this write has not come")));
        }
        discard();
        return whole.toBytes();
    }

    public void discard() {
        for (int part = 0; part < PARTS_MAX; part++) {
            if (state.get(key(part)).isPresent()) {
                state.delete(key(part));
            }
        }
    }

    private Bytes key(int part) {
        WireWriter out = new WireWriter();
        out.raw(prefix);
        out.i64(id);
        out.i64(part);
        return out.toBytes();
    }
}
