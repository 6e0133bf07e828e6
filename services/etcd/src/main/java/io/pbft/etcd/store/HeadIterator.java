package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the heads of a range in key order. It may omit keys that do not exist in a given view, and uses the
 * {@link KeyCountIndex} to skip long runs of them. The caller may delete keys that it has already received. Not thread-safe.
 */
final class HeadIterator {
    private static final int SCAN_ENTRIES = 256;

    /** With the index, a skip often discards the heads that were read ahead. */
    private static final int INDEXED_SCAN_ENTRIES = 32;

    private final StateView state;
    private final KeyCountIndex index;
    private final List<KeyRange> deletedRanges;
    private final long viewPosition;

    /** The part of the range after {@link #currentRange}, or null if there is none. */
    private @Nullable KeyRange remainingRange;

    /** The part of the range whose heads are being read. */
    private @Nullable KeyRange currentRange;

    private @Nullable PrefixScanCursor cursor;
    private @Nullable KeyChange lookahead;
    private int skippedKeyCount;

    /** @param deletedRanges ranges that are empty in the view, although their heads do not show it yet */
    HeadIterator(
            StateView state, KeyCountIndex index, KeyRange range, long viewPosition, List<KeyRange> deletedRanges) {
        this.state = state;
        this.index = index;
        this.deletedRanges = deletedRanges;
        this.viewPosition = viewPosition;
        this.remainingRange = range;
    }

    /** Returns the next head, or null at the end. */
    @Nullable
    KeyChange next() {
        return next(0);
    }

    /** Like {@link #next()}, but may first skip up to {@code countMax} existing keys, which are then {@link #skippedKeyCount}. */
    @Nullable
    KeyChange next(int countMax) {
        skippedKeyCount = 0;
        KeyChange head = nextInCurrentRange();
        while (head == null && remainingRange != null) {
            KeyRange range = remainingRange;
            KeyCountIndex.Span span = firstSpan(range, countMax - skippedKeyCount);
            Bytes end = span.range().to();
            remainingRange = end.equals(range.to()) ? null : range.startingAt(end);
            if (span.liveKeyCount() != KeyCountIndex.Span.UNKNOWN_COUNT) {
                skippedKeyCount += span.liveKeyCount();
                cursor = null;
                lookahead = null;
            } else if (range.isSingleKey()) {
                return state.get(Keys.head(range.from()))
                        .map(stored -> HistoryEntry.decodeHead(range.from(), stored))
                        .orElse(null);
            } else {
                currentRange = span.range();
                head = nextInCurrentRange();
            }
        }
        return head;
    }

    /** Returns the number of existing keys that the last call of {@link #next(int)} skipped. */
    int skippedKeyCount() {
        return skippedKeyCount;
    }

    private KeyCountIndex.Span firstSpan(KeyRange range, int countMax) {
        KeyRange visible = range;
        for (KeyRange deleted : deletedRanges) {
            if (deleted.contains(range.from())) {
                return new KeyCountIndex.Span(range.endingBy(deleted.to()), 0);
            }
            if (deleted.from().compareTo(range.from()) > 0) {
                visible = visible.endingBy(deleted.from());
            }
        }
        return index.isComplete() && !range.isSingleKey()
                ? index.firstSpan(visible, viewPosition, countMax)
                : new KeyCountIndex.Span(range, KeyCountIndex.Span.UNKNOWN_COUNT);
    }

    /** Returns the next head of {@link #currentRange}. A head beyond it is retained, because the next part may need it. */
    private @Nullable KeyChange nextInCurrentRange() {
        if (currentRange == null) {
            return null;
        }
        if (cursor == null) {
            int chunk = index.isComplete() ? INDEXED_SCAN_ENTRIES : SCAN_ENTRIES;
            cursor = new PrefixScanCursor(state, Keys.HEADS, Keys.head(currentRange.from()), chunk);
        }
        if (lookahead == null) {
            StateView.Entry entry = cursor.next();
            lookahead = entry == null ? null : HistoryEntry.decodeHead(entry);
        }
        KeyChange head = lookahead;
        if (head == null || !currentRange.endsAfter(head.key())) {
            currentRange = null;
            return null;
        }
        lookahead = null;
        return head;
    }
}
