package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys and their history. The <i>head</i> of a key is its latest change, which
 * may be a delete. Heads have no values, so counting and deleting keys is cheap. Not thread-safe.
 */
final class History {
    /** The view that contains all changes so far. */
    static final long LATEST_VIEW = Long.MAX_VALUE;

    /** Changes contain values, so reading ahead costs more than for heads. */
    private static final int CHANGE_SCAN_ENTRIES = 16;

    /** Produces elements until it returns null. */
    interface Sequence<T> {
        @Nullable
        T next();
    }

    private final StateView state;
    private final StoreMetadata meta;
    private final KeyCountIndex index;

    History(StateView state, StoreMetadata meta, KeyCountIndex index) {
        this.state = state;
        this.meta = meta;
        this.index = index;
    }

    @Nullable
    KeyChange latestChange(Bytes key) {
        Bytes stored = get(Keys.head(key));
        return stored == null ? null : HistoryEntry.decodeHead(key, stored);
    }

    /** Returns the head of a key that currently exists. */
    @Nullable
    KeyChange liveHead(Bytes key) {
        KeyChange head = latestChange(key);
        return head == null || head.isDelete() || isBeingDeleted(key) ? null : head;
    }

    /** Returns whether a key is in the part of a {@link LargeDelete} that has not been written. */
    boolean isBeingDeleted(Bytes key) {
        return meta.largeDelete.isPending()
                && meta.largeDelete.pendingRanges.stream().anyMatch(range -> range.contains(key));
    }

    boolean isIndexed() {
        return index.isComplete();
    }

    /** Returns the heads of the keys that may exist in a view. */
    HeadIterator heads(KeyRange range, long view) {
        return new HeadIterator(state, index, range, view, meta.largeDelete.deletedRangesAt(view));
    }

    /** Returns the heads of the keys that may exist or that {@linkplain #isBeingDeleted are being deleted}. */
    HeadIterator storedHeads(KeyRange range) {
        return new HeadIterator(state, index, range, LATEST_VIEW, List.of());
    }

    /** Counts the keys that currently exist. The work is bounded only if the history {@link #isIndexed}. */
    int countLiveKeys(KeyRange range) {
        HeadIterator heads = heads(range, LATEST_VIEW);
        int count = 0;
        KeyChange head;
        do {
            head = heads.next(Integer.MAX_VALUE);
            count += heads.skippedKeyCount() + (head == null || head.isDelete() ? 0 : 1);
        } while (head != null);
        return count;
    }

    /** Returns a key's change at a position, or null if there is none or a compaction has removed it. */
    @Nullable
    HistoryEntry entryAt(long position, Bytes key) {
        if (position == 0) {
            return null;
        }
        Bytes stored = get(Keys.change(position));
        if (stored == null && meta.hasIndex) {
            stored = get(Keys.largeDeleteChange(position, key));
        }
        return stored == null ? null : HistoryEntry.decode(position, stored);
    }

    /** Returns the changes from a position onwards, in order. */
    Sequence<HistoryEntry> changesFrom(long from) {
        PrefixScanCursor cursor = new PrefixScanCursor(state, Keys.CHANGES, Keys.change(from), CHANGE_SCAN_ENTRIES);
        return () -> {
            StateView.Entry entry = cursor.next();
            return entry == null ? null : HistoryEntry.decode(Keys.decodeNumber(entry.key(), 0), entry.value());
        };
    }

    /** Adds the value to a head, unless the value is stored in parts. */
    KeyChange withInlineValue(KeyChange head) {
        if (!head.isValueOmitted() || head.partCount() > 0) {
            return head;
        }
        HistoryEntry stored = entryAt(head.position(), head.key());
        if (stored == null) {
            throw new IllegalStateException("the history lacks the change at position " + head.position());
        }
        return stored.item();
    }

    /** Returns the complete value of a head. */
    Bytes value(KeyChange head) {
        if (head.partCount() == 0) {
            return withInlineValue(head).value();
        }
        WireWriter value = new WireWriter();
        for (int part = 0; part < head.partCount(); part++) {
            value.raw(valuePart(head.position(), part));
        }
        return value.toBytes();
    }

    Bytes valuePart(long position, int part) {
        Bytes stored = get(Keys.valuePart(position, part));
        if (stored == null) {
            throw new IllegalArgumentException("the change at position " + position + " has no value part " + part);
        }
        return stored;
    }

    private @Nullable Bytes get(Bytes key) {
        return state.get(key).orElse(null);
    }
}
