package io.pbft.etcd.store;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.driver.StateWrite;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Internal. Derives etcd's keys and values from entries of the state, for proofs and for audits of a ledger. */
public final class StoredKeys {
    private StoredKeys() {}

    /** Returns the key of the entry that points to the latest change of {@code key}. */
    public static Bytes storedKey(Bytes key) {
        return Keys.head(key);
    }

    /** Returns the current value of a key. It requests at least two entries, and only those that decide the value. */
    public static Optional<Bytes> value(Bytes key, Function<Bytes, Optional<Bytes>> state) {
        boolean isBeingDeleted = state.apply(Keys.META).stream()
                .flatMap(stored -> StoreMetadata.decode(stored, true).largeDelete.pendingRanges.stream())
                .anyMatch(range -> range.contains(key));
        return state.apply(Keys.head(key))
                .map(stored -> HistoryEntry.decodeHead(key, stored))
                .filter(head -> !head.isDelete() && !isBeingDeleted)
                .map(head -> completeValue(head, state));
    }

    /** Passes each put and delete among the writes of one operation to {@code visitor}, in the order of revisions. */
    @SuppressWarnings("exports")
    public static void forEachChange(SortedMap<Bytes, StateWrite> writes, BiConsumer<Bytes, Optional<Bytes>> visitor) {
        Function<Bytes, Optional<Bytes>> written =
                key -> Objects.requireNonNull(writes.get(key)).after();
        writes.forEach((key, write) -> {
            if (key.startsWith(Keys.CHANGES) && write.after().isPresent()) {
                KeyChange item = HistoryEntry.decode(
                                Keys.decodeNumber(key, 0), write.after().get())
                        .item();
                visitor.accept(
                        item.key(), item.isDelete() ? Optional.empty() : Optional.of(completeValue(item, written)));
            }
        });
    }

    private static Bytes completeValue(KeyChange item, Function<Bytes, Optional<Bytes>> state) {
        if (item.partCount() == 0) {
            Bytes change = state.apply(Keys.change(item.position())).orElseThrow();
            return HistoryEntry.decode(item.position(), change).item().value();
        }
        WireWriter value = new WireWriter();
        for (int part = 0; part < item.partCount(); part++) {
            value.raw(state.apply(Keys.valuePart(item.position(), part)).orElseThrow());
        }
        return value.toBytes();
    }
}
