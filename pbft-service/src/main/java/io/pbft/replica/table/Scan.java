package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;

/** Reads entries in chunks of doubling size, so that the cost is proportional to the number that the caller consumes. */
final class Scan implements Iterator<Entry> {
    private static final int CHUNK_ENTRIES_MAX = 64;

    private final StateView view;
    private final Bytes prefix;
    private List<Entry> chunk;
    private int requested = 2;
    private int position;

    Scan(StateView view, Bytes prefix, Bytes from) {
        this.view = view;
        this.prefix = prefix;
        this.chunk = view.scan(prefix, from, requested);
    }

    static boolean any(StateView view, Bytes prefix) {
        return !view.scan(prefix, Bytes.EMPTY, 1).isEmpty();
    }

    /** Returns the lowest key that is greater than the given one. */
    static Bytes after(Bytes key) {
        return key.concat(Bytes.wrap(new byte[1]));
    }

    @Override
    public boolean hasNext() {
        if (position == requested) {
            requested = Math.min(2 * requested, CHUNK_ENTRIES_MAX);
            chunk = view.scan(prefix, after(chunk.get(position - 1).key()), requested);
            position = 0;
        }
        return position < chunk.size();
    }

    @Override
    public Entry next() {
        if (!hasNext()) {
            throw new NoSuchElementException();
        }
        return chunk.get(position++);
    }
}
