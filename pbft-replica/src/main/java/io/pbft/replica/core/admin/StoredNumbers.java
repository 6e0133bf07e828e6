package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/** A small map from keys to numbers, which checkpoints store as system entries of one kind. Not thread-safe. */
final class StoredNumbers {
    private final SystemEntry kind;
    private final TreeMap<Bytes, Long> numbers = new TreeMap<>();

    /** The entries of the last checkpoint. */
    private Map<Bytes, Long> stored = new TreeMap<>();

    StoredNumbers(SystemEntry kind) {
        this.kind = kind;
    }

    Map<Bytes, Long> entries() {
        return Collections.unmodifiableMap(numbers);
    }

    void put(Bytes key, long number) {
        numbers.put(key, number);
    }

    void remove(Bytes key) {
        numbers.remove(key);
    }

    void removeIf(LongPredicate obsolete) {
        numbers.values().removeIf(obsolete::test);
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        if (numbers.equals(stored)) {
            return;
        }
        stored.keySet().forEach(key -> changes.put(kind.key(key), Optional.empty()));
        numbers.forEach((key, number) -> changes.put(kind.key(key), Optional.of(ClientTable.encodeLongs(number))));
        stored = new TreeMap<>(numbers);
    }

    void load(List<StateView.Entry> entries) {
        numbers.clear();
        for (StateView.Entry entry : entries) {
            if (kind.matches(entry.key())) {
                numbers.put(
                        kind.suffix(entry.key()),
                        entry.value().asReadOnlyBuffer().getLong());
            }
        }
        stored = new TreeMap<>(numbers);
    }
}
