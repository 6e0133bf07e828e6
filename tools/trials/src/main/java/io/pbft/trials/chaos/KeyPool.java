package io.pbft.trials.chaos;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;

/**
 * A few keys for which the workers compete. Memory is bounded, because each key serves a limited number of operations. It
 * then rests, so that its last value must survive further faults, and is finally read, deleted and checked. Thread-safe.
 */
final class KeyPool {
    static final int ACTIVE = 3;
    static final int RESTING = 6;
    static final int OPERATIONS_PER_KEY = 60;

    private final String prefix;
    private final List<KeyHistory> active = new ArrayList<>();
    private final Deque<KeyHistory> resting = new ArrayDeque<>();
    private long created;

    KeyPool(String prefix) {
        this.prefix = prefix;
        while (active.size() < ACTIVE) {
            active.add(newKey());
        }
    }

    private KeyHistory newKey() {
        return new KeyHistory(prefix + created++);
    }

    synchronized KeyHistory pick(Random random) {
        int slot = random.nextInt(ACTIVE);
        if (active.get(slot).size() >= OPERATIONS_PER_KEY) {
            resting.add(active.set(slot, newKey()));
        }
        return active.get(slot);
    }

    /** Removes and returns a key that has rested long enough, if there is one. */
    synchronized Optional<KeyHistory> takeRested() {
        return resting.size() > RESTING ? Optional.of(resting.remove()) : Optional.empty();
    }

    synchronized List<KeyHistory> remaining() {
        return Stream.concat(resting.stream(), active.stream()).toList();
    }
}
