package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.Position;
import org.jspecify.annotations.Nullable;

/** Writes the changes of the next revision. The caller has already checked all limits. Not thread-safe. */
final class RevisionWriter {
    /** The bytes that a change counts against the quota besides its key and value. */
    private static final int CHANGE_BYTES = 96;

    private final State state;
    private final StoreMetadata meta;
    private final Leases leases;
    private final KeyIndex index;
    private int changes;

    RevisionWriter(State state, StoreMetadata meta, Leases leases, KeyIndex index) {
        this.state = state;
        this.meta = meta;
        this.leases = leases;
        this.index = index;
    }

    /** Returns the bytes that a change counts against the quota until a compaction removes it. */
    static long quotaBytes(Bytes key, int valueBytes) {
        return CHANGE_BYTES + 2L * key.size() + valueBytes;
    }

    /** Returns how many times a key counts against the limits on keys, which thereby also bound their total size. */
    static int keyWeight(Bytes key) {
        return CommandBudget.units(key.size());
    }

    /** Returns the position of the next change, which is also the view that contains all changes so far. */
    long position() {
        return Position.of(meta.revision + 1, changes);
    }

    /** Writes a value. {@code head} is the key's latest change, if it has one. */
    void put(Bytes key, @Nullable Item head, Bytes value, long lease) {
        long created = head == null || head.isDelete() ? meta.revision + 1 : head.createRevision();
        long version = head == null ? 1 : head.version() + 1;
        Bytes inline = value.size() <= EtcdLimits.INLINE_BYTES_MAX ? value : Bytes.EMPTY;
        Item item = new Item(key, position(), created, version, lease, value.size(), inline);
        for (int part = 0; part < item.partCount(); part++) {
            int from = part * EtcdLimits.VALUE_PART_BYTES;
            int to = Math.min(value.size(), from + EtcdLimits.VALUE_PART_BYTES);
            state.put(Keys.valuePart(item.position(), part), value.slice(from, to));
        }
        append(item, head);
    }

    void delete(Item head) {
        append(Item.delete(head.key(), position()), head);
    }

    /** Reserves positions for a {@link LargeDelete}, and returns the first. */
    long reserve(int positions) {
        long first = position();
        changes += positions;
        return first;
    }

    /** Writes a delete at a position that an earlier revision has reserved. */
    void deleteAt(long position, Item head) {
        write(Keys.sharedChange(position, head.key()), Item.delete(head.key(), position), head);
    }

    private void append(Item item, @Nullable Item head) {
        write(Keys.change(item.position()), item, head);
        changes++;
    }

    private void write(Bytes changeKey, Item item, @Nullable Item head) {
        state.put(changeKey, new HistoryEntry(item, head == null ? 0 : head.position()).encode());
        state.put(Keys.head(item.key()), HistoryEntry.encodeHead(item));
        index.replace(head, item);
        leases.moveKey(state, item.key(), head == null ? 0 : head.lease(), item.lease());
        meta.usedBytes += quotaBytes(item.key(), item.size());
        meta.writeDebtBytes += quotaBytes(item.key(), item.size());
    }

    /** Advances the store's revision if a key has changed. */
    void commit() {
        if (changes > 0) {
            meta.revision++;
        }
    }
}
