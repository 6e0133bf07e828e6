package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the heads of a range in key order. It may omit keys that do not exist in a given view, and uses the
 * {@link KeyIndex} to skip long runs of them. The caller may delete keys that it has already received. Not thread-safe.
 */
final class Heads {
    private static final int CHUNK = 256;

    /** With the index, a skip often discards the heads that were read ahead. */
    private static final int INDEXED_CHUNK = 32;

    private final StateView state;
    private final KeyIndex index;
    private final List<KeyRange> hidden;
    private final long view;

    /** The part of the range after {@link #reading}, or null if there is none. */
    private @Nullable KeyRange rest;

    /** The part of the range whose heads are being read. */
    private @Nullable KeyRange reading;

    private @Nullable Cursor cursor;
    private @Nullable Item ahead;
    private int counted;

    /** @param hidden ranges that are empty in the view, although their heads do not show it yet */
    Heads(StateView state, KeyIndex index, KeyRange range, long view, List<KeyRange> hidden) {
        this.state = state;
        this.index = index;
        this.hidden = hidden;
        this.view = view;
        this.rest = range;
    }

    /** Returns the next head, or null at the end. */
    @Nullable
    Item next() {
        return next(0);
    }

    /** Like {@link #next()}, but may first skip up to {@code countMax} existing keys, which are then {@link #counted}. */
    @Nullable
    Item next(int countMax) {
        counted = 0;
        Item head = read();
        while (head == null && rest != null) {
            KeyRange range = rest;
            KeyIndex.Span span = first(range, countMax - counted);
            Bytes end = span.range().to();
            rest = end.equals(range.to()) ? null : range.startingAt(end);
            if (span.keys() != KeyIndex.Span.UNKNOWN) {
                counted += span.keys();
                cursor = null;
                ahead = null;
            } else if (range.isSingleKey()) {
                return state.get(Keys.head(range.from()))
                        .map(stored -> Version.decodeHead(range.from(), stored))
                        .orElse(null);
            } else {
                reading = span.range();
                head = read();
            }
        }
        return head;
    }

    /** Returns the number of existing keys that the last call of {@link #next(int)} skipped. */
    int counted() {
        return counted;
    }

    private KeyIndex.Span first(KeyRange range, int countMax) {
        KeyRange visible = range;
        for (KeyRange deleted : hidden) {
            if (deleted.contains(range.from())) {
                return new KeyIndex.Span(range.endingBy(deleted.to()), 0);
            }
            if (deleted.from().compareTo(range.from()) > 0) {
                visible = visible.endingBy(deleted.from());
            }
        }
        return index.isComplete() && !range.isSingleKey()
                ? index.first(visible, view, countMax)
                : new KeyIndex.Span(range, KeyIndex.Span.UNKNOWN);
    }

    /** Returns the next head of {@link #reading}. A head beyond it is retained, because the next part may need it. */
    private @Nullable Item read() {
        if (reading == null) {
            return null;
        }
        if (cursor == null) {
            int chunk = index.isComplete() ? INDEXED_CHUNK : CHUNK;
            cursor = new Cursor(state, Keys.HEADS, Keys.head(reading.from()), chunk);
        }
        if (ahead == null) {
            StateView.Entry entry = cursor.next();
            ahead = entry == null ? null : Version.decodeHead(entry);
        }
        Item head = ahead;
        if (head == null || !reading.endsAfter(head.key())) {
            reading = null;
            return null;
        }
        ahead = null;
        return head;
    }
}
