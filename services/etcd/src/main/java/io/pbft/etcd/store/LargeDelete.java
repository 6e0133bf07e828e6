package io.pbft.etcd.store;

import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The ranges that a transaction has deleted, but whose keys were too many to change in one operation. The ranges are
 * empty from the transaction's revision on. Heartbeats write the delete of each key afterwards, at positions that the
 * transaction has reserved. Until they have finished, puts into the remaining ranges and the next large delete are
 * {@link CallPostponedException}, the changes of the revision cannot be read, and no history is removed.
 *
 * <p>All ranges share one reservation, so their events are adjacent, even if the transaction has writes between them.
 *
 * <p>A revision has fewer positions than a range can have keys, so consecutive keys share a position. A page of changes
 * ends at a position, so the changes of one position must fit into a page. Not thread-safe.
 */
final class LargeDelete {
    static final int RANGES_MAX = 16;

    /** The size of the keys and values for which {@link #RESERVED_POSITIONS} suffice. */
    static final long BYTES_MAX = 2L << 30;

    /**
     * The reserved positions. A position that is full by size has more than 120 KiB, so there are at most 17,500 of
     * these. At most {@link #POSITIONS_BY_COUNT} are full by count, and one ends each range.
     */
    static final int RESERVED_POSITIONS = 24_000;

    private static final int POSITIONS_BY_COUNT = 6_000;
    private static final int POSITION_BYTES_MAX = 224 << 10;

    /** The ranges whose deletes have not been written. */
    final List<KeyRange> pendingRanges = new ArrayList<>();

    /** The position of the next delete. */
    private long nextPosition;

    /** The number of keys in all ranges when they were deleted. */
    private int keyCount;

    boolean isPending() {
        return !pendingRanges.isEmpty();
    }

    long revision() {
        return HistoryPosition.revision(nextPosition);
    }

    /** Returns the ranges that are empty in a view, regardless of their heads. */
    List<KeyRange> deletedRangesAt(long view) {
        return view > nextPosition ? pendingRanges : List.of();
    }

    /** Deletes a range that contains {@code rangeKeys} keys, as part of a revision. */
    void add(KeyRange range, int rangeKeys, RevisionWriter revision) {
        if (!isPending()) {
            nextPosition = revision.reservePositions(RESERVED_POSITIONS);
            keyCount = 0;
        }
        pendingRanges.add(range);
        keyCount += rangeKeys;
    }

    /** Writes deletes while the budget lasts. */
    void writeDeletes(History history, RevisionWriter writer, StoreMetadata meta, CommandBudget budget) {
        while (isPending() && !budget.isExhausted() && meta.writeDebtBytes <= CommandExecution.WRITE_DEBT_MAX) {
            HeadIterator heads = history.storedHeads(pendingRanges.get(0));
            KeyChange head = nextLive(heads);
            while (head != null && !budget.isExhausted()) {
                head = writeDeletesAtPosition(head, heads, writer);
            }
            if (head == null) {
                pendingRanges.remove(0);
            } else {
                pendingRanges.set(0, pendingRanges.get(0).startingAt(head.key()));
            }
        }
    }

    /** Deletes the keys of one position, and returns the first key that remains. */
    private @Nullable KeyChange writeDeletesAtPosition(KeyChange first, HeadIterator heads, RevisionWriter writer) {
        KeyChange head = first;
        int bytes = 0;
        for (int left = keyCount / POSITIONS_BY_COUNT + 1; head != null && left > 0; left--) {
            bytes += PageReader.changeBytes(KeyChange.tombstone(head.key(), nextPosition), head);
            if (bytes > POSITION_BYTES_MAX) {
                break;
            }
            writer.deleteAt(nextPosition, head);
            head = nextLive(heads);
        }
        nextPosition++;
        return head;
    }

    private static @Nullable KeyChange nextLive(HeadIterator heads) {
        KeyChange head = heads.next();
        while (head != null && head.isDelete()) {
            head = heads.next();
        }
        return head;
    }

    void read(WireReader in) {
        nextPosition = in.i64("position");
        keyCount = in.u32("keys", Integer.MAX_VALUE);
        for (int left = in.u8("ranges", RANGES_MAX); left > 0; left--) {
            pendingRanges.add(
                    new KeyRange(in.bytes("from", KeyRange.BOUND_BYTES_MAX), in.bytes("to", KeyRange.BOUND_BYTES_MAX)));
        }
    }

    void write(WireWriter out) {
        out.i64(nextPosition);
        out.u32(keyCount);
        out.u8(pendingRanges.size());
        for (KeyRange range : pendingRanges) {
            out.bytes(range.from());
            out.bytes(range.to());
        }
    }
}
