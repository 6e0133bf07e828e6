package io.pbft.etcd.store;

import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Position;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The ranges that a transaction has deleted, but whose keys were too many to change in one operation. The ranges are
 * empty from the transaction's revision on. Heartbeats write the delete of each key afterwards, at positions that the
 * transaction has reserved. Until they have finished, puts into the remaining ranges and the next large delete are
 * {@link Postponed}, the changes of the revision cannot be read, and no history is removed.
 *
 * <p>All ranges share one reservation, so their events are adjacent, even if the transaction has writes between them.
 *
 * <p>A revision has fewer positions than a range can have keys, so consecutive keys share a position. A page of changes
 * ends at a position, so the changes of one position must fit into a page. Not thread-safe.
 */
final class LargeDelete {
    static final int RANGES_MAX = 16;

    /** The size of the keys and values for which {@link #POSITIONS} suffice. */
    static final long BYTES_MAX = 2L << 30;

    /**
     * The reserved positions. A position that is full by size has more than 120 KiB, so there are at most 17,500 of
     * these. At most {@link #POSITIONS_BY_COUNT} are full by count, and one ends each range.
     */
    static final int POSITIONS = 24_000;

    private static final int POSITIONS_BY_COUNT = 6_000;
    private static final int POSITION_BYTES_MAX = 224 << 10;

    /** The ranges whose deletes have not been written. */
    final List<KeyRange> ranges = new ArrayList<>();

    /** The position of the next delete. */
    private long position;

    /** The number of keys in all ranges when they were deleted. */
    private int keys;

    boolean isPending() {
        return !ranges.isEmpty();
    }

    long revision() {
        return Position.revision(position);
    }

    /** Returns the ranges that are empty in a view, regardless of their heads. */
    List<KeyRange> deletedRangesAt(long view) {
        return view > position ? ranges : List.of();
    }

    /** Deletes a range that contains {@code rangeKeys} keys, as part of a revision. */
    void add(KeyRange range, int rangeKeys, RevisionWriter revision) {
        if (!isPending()) {
            position = revision.reserve(POSITIONS);
            keys = 0;
        }
        ranges.add(range);
        keys += rangeKeys;
    }

    /** Writes deletes while the budget lasts. */
    void writeDeletes(History history, RevisionWriter writer, StoreMetadata meta, CommandBudget budget) {
        while (isPending() && !budget.isExhausted() && meta.writeDebtBytes <= CommandExecution.WRITE_DEBT_MAX) {
            HeadIterator heads = history.storedHeads(ranges.get(0));
            Item head = nextLive(heads);
            while (head != null && !budget.isExhausted()) {
                head = fillPosition(head, heads, writer);
            }
            if (head == null) {
                ranges.remove(0);
            } else {
                ranges.set(0, ranges.get(0).startingAt(head.key()));
            }
        }
    }

    /** Deletes the keys of one position, and returns the first key that remains. */
    private @Nullable Item fillPosition(Item first, HeadIterator heads, RevisionWriter writer) {
        Item head = first;
        int bytes = 0;
        for (int left = keys / POSITIONS_BY_COUNT + 1; head != null && left > 0; left--) {
            bytes += PageReader.changeBytes(Item.delete(head.key(), position), head);
            if (bytes > POSITION_BYTES_MAX) {
                break;
            }
            writer.deleteAt(position, head);
            head = nextLive(heads);
        }
        position++;
        return head;
    }

    private static @Nullable Item nextLive(HeadIterator heads) {
        Item head = heads.next();
        while (head != null && head.isDelete()) {
            head = heads.next();
        }
        return head;
    }

    void read(WireReader in) {
        position = in.i64("position");
        keys = in.u32("keys", Integer.MAX_VALUE);
        for (int left = in.u8("ranges", RANGES_MAX); left > 0; left--) {
            ranges.add(
                    new KeyRange(in.bytes("from", KeyRange.BOUND_BYTES_MAX), in.bytes("to", KeyRange.BOUND_BYTES_MAX)));
        }
    }

    void write(WireWriter out) {
        out.i64(position);
        out.u32(keys);
        out.u8(ranges.size());
        for (KeyRange range : ranges) {
            out.bytes(range.from());
            out.bytes(range.to());
        }
    }
}
