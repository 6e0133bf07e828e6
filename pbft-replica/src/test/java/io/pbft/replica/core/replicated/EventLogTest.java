package io.pbft.replica.core.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.replica.core.Input;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class EventLogTest {
    /** The distance between regular checkpoints. */
    private static final int INTERVAL = 4;

    private static final int BLOCK = 4;

    private final TreeMap<Bytes, Bytes> state = new TreeMap<>();
    private EventLog log = kept(10_000);

    private static EventLog kept(int bytesMax) {
        EventLog log = new EventLog(BLOCK);
        log.setRetention(bytesMax, 1);
        return log;
    }

    private static void add(EventLog log, long seq, String... bodies) {
        for (String body : bodies) {
            log.add(seq, 1_000 + seq, 7, List.of(new Input.Event(Bytes.utf8("k"), Bytes.utf8(body))));
        }
    }

    private static void checkpoint(EventLog log, long seq, TreeMap<Bytes, Bytes> into) {
        Map<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        if (seq % INTERVAL == 0) {
            log.trim();
        }
        log.drainChanges(changes);
        changes.forEach((key, value) -> value.ifPresentOrElse(v -> into.put(key, v), () -> into.remove(key)));
    }

    private static EventLog loaded(TreeMap<Bytes, Bytes> from, int bytesMax, long next) {
        return load(new EventLog(BLOCK), from, bytesMax, next);
    }

    private static EventLog load(EventLog log, TreeMap<Bytes, Bytes> from, int bytesMax, long next) {
        log.load(from.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList());
        log.setRetention(bytesMax, next);
        return log;
    }

    private static List<Emitted> all(EventLog log) {
        List<Emitted> all = new ArrayList<>();
        for (List<Emitted> batch = log.firstBatchFrom(0);
                !batch.isEmpty();
                batch = log.firstBatchFrom(batch.get(0).place().seq() + 1)) {
            all.addAll(batch);
        }
        return all;
    }

    @Test
    void eventsAreNumberedWithinTheirBatch() {
        add(log, 2, "a", "b");
        add(log, 5, "c");
        assertThat(all(log))
                .extracting(Emitted::place)
                .containsExactly(new Place(2, 0), new Place(2, 1), new Place(5, 0));
        assertThat(log.firstBatchFrom(3)).extracting(Emitted::place).containsExactly(new Place(5, 0));
    }

    @Test
    void zeroLimitStoresNothing() {
        EventLog none = kept(0);
        add(none, 1, "a");
        checkpoint(none, 4, state);
        assertThat(all(none)).isEmpty();
        assertThat(state).isEmpty();
    }

    @Test
    void oldestBlocksAreEvictedAtLimit() {
        log = kept(3 * (EventLog.BLOCK_OVERHEAD_BYTES + 140));
        for (long seq = 1; seq <= 5 * INTERVAL; seq++) {
            if (seq % INTERVAL == 1) {
                add(log, seq, "x".repeat(100));
            }
            if (seq % INTERVAL == 0) {
                checkpoint(log, seq, state);
            }
        }
        assertThat(log.lastEvictedSeq()).isEqualTo(2 * INTERVAL);
        assertThat(all(log)).extracting(event -> event.place().seq()).containsExactly(9L, 13L, 17L);
        assertThat(all(loaded(state, 1_000, 21))).isEqualTo(all(log));
    }

    /** A service that emits large events must not exhaust memory before the next checkpoint. */
    @Test
    void oldestBlocksAreAlsoEvictedBetweenCheckpoints() {
        log = kept(10_000);
        for (long seq = 1; seq <= 40; seq++) {
            add(log, seq, "x".repeat(4_000));
        }
        assertThat(all(log)).hasSizeLessThanOrEqualTo(3 * BLOCK);
        checkpoint(log, 40, state);
        assertThat(all(loaded(state, 10_000, 41))).isEqualTo(all(log));
    }

    @Test
    void newestBlockIsRetainedRegardlessOfSize() {
        log = kept(100);
        add(log, 1, "a");
        add(log, 5, "x".repeat(100_000), "y".repeat(200_000));
        checkpoint(log, 8, state);
        assertThat(all(log)).hasSize(2);
        assertThat(log.lastEvictedSeq()).isEqualTo(4);
        assertThat(all(loaded(state, 100, 9))).as("in several parts").isEqualTo(all(log));
    }

    @Test
    void retentionFollowsExecutionParameters() {
        log = new EventLog(BLOCK);
        add(log, 1, "before");
        log.setRetention(10_000, 3);
        add(log, 3, "kept");
        checkpoint(log, 4, state);
        assertThat(log.lastEvictedSeq()).isEqualTo(2);
        assertThat(all(log)).hasSize(1);
        log.setRetention(0, 5);
        add(log, 5, "after");
        checkpoint(log, 8, state);
        assertThat(state).isEmpty();
        assertThat(log.isEnabled()).isFalse();
    }

    /** A lagging replica installs its peers' state, regardless of its own events. */
    @Test
    void loadReplacesAllEvents() {
        add(log, 1, "a", "b");
        add(log, 6, "c");
        checkpoint(log, 8, state);
        EventLog behind = kept(10_000);
        add(behind, 1, "a", "b");
        checkpoint(behind, 4, new TreeMap<>());
        add(behind, 5, "not ordered by the others");
        load(behind, state, 10_000, 9);
        assertThat(all(behind)).isEqualTo(all(log));
        add(log, 9, "d");
        add(behind, 9, "d");
        TreeMap<Bytes, Bytes> after = new TreeMap<>(state);
        checkpoint(log, 12, state);
        checkpoint(behind, 12, after);
        assertThat(after).isEqualTo(state);
    }

    /** Restarts and extra checkpoints must not change a single stored byte. */
    @Test
    void storedEntriesDependOnlyOnOperationOrder() {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            int bytesMax = 500 + random.nextInt(4_000);
            EventLog lived = kept(bytesMax);
            EventLog other = kept(bytesMax);
            TreeMap<Bytes, Bytes> livedState = new TreeMap<>();
            TreeMap<Bytes, Bytes> otherState = new TreeMap<>();
            for (long seq = 1; seq <= 60; seq++) {
                String[] bodies = random.ints(random.nextInt(3), 0, 200)
                        .mapToObj("z"::repeat)
                        .toArray(String[]::new);
                add(lived, seq, bodies);
                add(other, seq, bodies);
                if (seq % INTERVAL == 0) {
                    checkpoint(lived, seq, livedState);
                    checkpoint(other, seq, otherState);
                    assertThat(otherState).as("seed %s at %s", seed, seq).isEqualTo(livedState);
                    assertThat(other.lastEvictedSeq()).isEqualTo(lived.lastEvictedSeq());
                } else if (random.nextInt(4) == 0) {
                    checkpoint(other, seq, otherState);
                } else {
                    continue;
                }
                if (random.nextBoolean()) {
                    other = loaded(otherState, bytesMax, seq + 1);
                    assertThat(all(other)).isEqualTo(all(lived));
                }
            }
        }
    }
}
