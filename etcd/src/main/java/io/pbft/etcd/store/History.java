package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.protocol.wire.WireWriter;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys and their history. The <i>head</i> of a key is its latest change, which
 * may be a delete. Heads have no values, so counting and deleting keys is cheap. Not thread-safe.
 */
final class History {
    private static final int HEADS_CHUNK = 256;

    /** Changes contain values, so reading ahead costs more than for heads. */
    private static final int CHANGES_CHUNK = 16;

    /** Produces elements until it returns null. */
    interface Sequence<T> {
        @Nullable
        T next();
    }

    private final StateView state;

    History(StateView state) {
        this.state = state;
    }

    @Nullable
    Item head(Bytes key) {
        Bytes stored = get(Keys.head(key));
        return stored == null ? null : Version.decodeHead(key, stored);
    }

    /** Returns the head of a key that currently exists. */
    @Nullable
    Item live(Bytes key) {
        Item head = head(key);
        return head == null || head.isDelete() ? null : head;
    }

    /** Returns the heads in a range in key order, including deletes. */
    Sequence<Item> heads(KeyRange range) {
        if (range.isSingleKey()) {
            boolean[] done = {false};
            return () -> {
                Item head = done[0] ? null : head(range.from());
                done[0] = true;
                return head;
            };
        }
        Cursor cursor = new Cursor(state, Keys.HEADS, Keys.head(range.from()), HEADS_CHUNK);
        return () -> {
            StateView.Entry entry = cursor.next();
            if (entry == null) {
                return null;
            }
            Bytes key = entry.key().view(Keys.HEADS.size(), entry.key().size());
            return range.endsAfter(key) ? Version.decodeHead(key, entry.value()) : null;
        };
    }

    /** Returns the change at a position, or null if there is none or a compaction has removed it. */
    @Nullable
    Version at(long position) {
        Bytes stored = position == 0 ? null : get(Keys.change(position));
        return stored == null ? null : Version.decode(position, stored);
    }

    /** Returns the changes from a position onwards, in order. */
    Sequence<Version> changes(long from) {
        Cursor cursor = new Cursor(state, Keys.CHANGES, Keys.change(from), CHANGES_CHUNK);
        return () -> {
            StateView.Entry entry = cursor.next();
            return entry == null ? null : Version.decode(Keys.number(entry.key(), 0), entry.value());
        };
    }

    /** Adds the value to a head, unless the value is stored in parts. */
    Item withInlineValue(Item head) {
        if (!head.lacksValue() || head.parts() > 0) {
            return head;
        }
        Version stored = at(head.position());
        if (stored == null) {
            throw new IllegalStateException("the history lacks the change at position " + head.position());
        }
        return stored.item();
    }

    /** Returns the complete value of a head. */
    Bytes value(Item head) {
        if (head.parts() == 0) {
            return withInlineValue(head).value();
        }
        WireWriter value = new WireWriter();
        for (int part = 0; part < head.parts(); part++) {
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
