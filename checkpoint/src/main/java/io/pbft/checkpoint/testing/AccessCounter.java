package io.pbft.checkpoint.testing;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/** Counts the accesses to the states that it wraps, so that a test can bound work without measuring time. */
public final class AccessCounter {
    /** The entries that were read, written or deleted. */
    public long entriesAccessed;

    /** The size of those entries' keys and values. */
    public long bytesAccessed;

    /** The size of the values that {@link State#get} returned. */
    public long bytesRead;

    public long scanCount;
    public long entriesScanned;

    /** The durable store visits a deleted entry until its checkpoint is on disk. */
    public long deletedEntriesScanned;

    public final TreeSet<Bytes> deletedKeys = new TreeSet<>();

    private void countAccess(Bytes key, Bytes value) {
        entriesAccessed++;
        bytesAccessed += key.size() + value.size();
    }

    public State wrap(State state) {
        return new ForwardingState(state) {
            @Override
            public Optional<Bytes> get(Bytes key) {
                Optional<Bytes> value = super.get(key);
                countAccess(key, value.orElse(Bytes.EMPTY));
                bytesRead += value.map(Bytes::size).orElse(0);
                return value;
            }

            @Override
            public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
                scanCount++;
                deletedEntriesScanned += deletedKeys.tailSet(from.compareTo(prefix) > 0 ? from : prefix).stream()
                        .takeWhile(key -> key.startsWith(prefix))
                        .count();
                List<Entry> found = super.scan(prefix, from, limit);
                entriesScanned += found.size();
                found.forEach(entry -> countAccess(entry.key(), entry.value()));
                return found;
            }

            @Override
            public void put(Bytes key, Bytes value) {
                countAccess(key, value);
                super.put(key, value);
            }

            @Override
            public boolean delete(Bytes key) {
                countAccess(key, Bytes.EMPTY);
                deletedKeys.add(key);
                return super.delete(key);
            }
        };
    }
}
