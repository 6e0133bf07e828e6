package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;
import org.jspecify.annotations.Nullable;

/** Writes the changes of the next revision. The caller has already checked all limits. Not thread-safe. */
final class RevisionWriter {
    /** The bytes that a change counts against the quota besides its key and value. */
    private static final int CHANGE_OVERHEAD_BYTES = 96;

    private final State state;
    private final StoreMetadata meta;
    private final Leases leases;
    private final KeyCountIndex index;
    private int changeCount;

    RevisionWriter(State state, StoreMetadata meta, Leases leases, KeyCountIndex index) {
        this.state = state;
        this.meta = meta;
        this.leases = leases;
        this.index = index;
    }

    /** Returns the bytes that a change counts against the quota until a compaction removes it. */
    static long quotaBytes(Bytes key, int valueBytes) {
        return CHANGE_OVERHEAD_BYTES + 2L * key.size() + valueBytes;
    }

    /** Returns how many times a key counts against the limits on keys, which thereby also bound their total size. */
    static int keyWeight(Bytes key) {
        return CommandBudget.unitsForEntry(key.size());
    }

    /** Returns the position of the next change, which is also the view that contains all changes so far. */
    long nextPosition() {
        return HistoryPosition.of(meta.revision + 1, changeCount);
    }

    /** Writes a value. {@code head} is the key's latest change, if it has one. */
    void put(Bytes key, @Nullable KeyChange head, Bytes value, long lease) {
        long created = head == null || head.isDelete() ? meta.revision + 1 : head.createRevision();
        long version = head == null ? 1 : head.version() + 1;
        Bytes inline = value.size() <= EtcdLimits.INLINE_BYTES_MAX ? value : Bytes.EMPTY;
        KeyChange item = new KeyChange(key, nextPosition(), created, version, lease, value.size(), inline);
        for (int part = 0; part < item.partCount(); part++) {
            int from = part * EtcdLimits.VALUE_PART_BYTES;
            int to = Math.min(value.size(), from + EtcdLimits.VALUE_PART_BYTES);
            state.put(Keys.valuePart(item.position(), part), value.slice(from, to));
        }
        append(item, head);
    }

    void delete(KeyChange head) {
        append(KeyChange.tombstone(head.key(), nextPosition()), head);
    }

    /** Reserves positions for a {@link LargeDelete}, and returns the first. */
    long reservePositions(int positions) {
        long first = nextPosition();
        changeCount += positions;
        return first;
    }

    /** Writes a delete at a position that an earlier revision has reserved. */
    void deleteAt(long position, KeyChange head) {
        write(Keys.largeDeleteChange(position, head.key()), KeyChange.tombstone(head.key(), position), head);
    }

    private void append(KeyChange item, @Nullable KeyChange head) {
        write(Keys.change(item.position()), item, head);
        changeCount++;
    }

    private void write(Bytes changeKey, KeyChange item, @Nullable KeyChange head) {
        state.put(changeKey, new HistoryEntry(item, head == null ? 0 : head.position()).encode());
        state.put(Keys.head(item.key()), HistoryEntry.encodeHead(item));
        index.onHeadWritten(head, item);
        leases.moveKey(state, item.key(), head == null ? 0 : head.lease(), item.lease());
        meta.usedBytes += quotaBytes(item.key(), item.valueSize());
        meta.writeDebtBytes += quotaBytes(item.key(), item.valueSize());
    }

    /** Advances the store's revision if a key has changed. */
    void commit() {
        if (changeCount > 0) {
            meta.revision++;
        }
    }
}
