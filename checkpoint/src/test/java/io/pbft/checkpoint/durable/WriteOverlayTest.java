package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the overlay's memory use. {@link io.pbft.checkpoint.store.StateStoreContract} covers its reads. */
class WriteOverlayTest {
    private static final Bytes KEY = Bytes.utf8("k");
    private static final Bytes VALUE = Bytes.utf8("v");

    private final TreeMap<Bytes, Bytes> durable = new TreeMap<>();
    private int durableReads;
    private final WriteOverlay state = new WriteOverlay(new WriteOverlay.DurableState() {
        @Override
        public Optional<Bytes> get(Bytes place) {
            durableReads++;
            return Optional.ofNullable(durable.get(place));
        }

        @Override
        public void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Supplier<Bytes>> sink) {
            for (Map.Entry<Bytes, Bytes> entry : durable.tailMap(first).entrySet()) {
                if (!entry.getKey().startsWith(prefix) || !sink.test(entry.getKey(), entry::getValue)) {
                    return;
                }
            }
        }
    });

    private void fail() {
        state.mark();
        state.put(KEY, VALUE);
        state.put(Bytes.utf8("other"), VALUE);
        state.undo();
    }

    /** A client can repeat a failing operation indefinitely, and a small request can write much more than its size. */
    @Test
    void rolledBackWritesRetainNoMemory() {
        for (int i = 0; i < 100; i++) {
            fail();
        }
        state.mark();
        state.put(KEY, VALUE);
        for (int i = 0; i < 100; i++) {
            fail();
        }
        assertThat(state.sealWriteSet().changes())
                .extracting(Change::keyWithoutKeyspace, Change::value)
                .containsExactly(tuple(KEY, VALUE));
        fail();
        assertThat(state.sealWriteSet().changes()).isEmpty();
    }

    @Test
    void rolledBackWritesDoNotAccumulateEmptyRanges() {
        for (int i = 0; i < 10; i++) {
            state.put(BulkLoad.key(1_000 * i), VALUE);
            state.delete(BulkLoad.key(1_000 * i));
        }
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
        assertThat(state.emptyRangeCount()).isOne();
        for (int i = 0; i < 1_000; i++) {
            state.mark();
            state.put(BulkLoad.key(i), VALUE);
            state.undo();
            assertThat(state.emptyRangeCount()).isLessThanOrEqualTo(20);
        }
    }

    /** The log releases a batch once it is executed, but a checkpoint can take much longer. */
    @Test
    void aValueKeepsNothingElseOfItsBatchInMemory() {
        byte[] batch = new byte[1_000];
        state.put(KEY, Bytes.wrap(batch).view(10, 20));
        batch[15] = 1;
        assertThat(state.get(KEY)).contains(Bytes.wrap(new byte[10]));
    }

    @Test
    void largeValueIsSharedUnlessItIsPartOfAMuchLargerArray() {
        Bytes value = Bytes.wrap(new byte[10_000]);
        state.put(KEY, value);
        assertThat(state.get(KEY)).containsSame(value);

        state.put(KEY, value.view(0, 1_000));
        Bytes kept = state.get(KEY).orElseThrow();
        // compact() returns the same instance only if the value is already a copy.
        assertThat(kept.compact()).isSameAs(kept);
    }

    @Test
    void durableKeyIsReadOnceUntilTheDurableStateChanges() {
        Bytes place = StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, KEY);
        assertThat(state.get(KEY)).isEmpty();
        assertThat(state.get(KEY)).isEmpty();
        assertThat(durableReads).isOne();

        state.put(KEY, VALUE);
        durable.put(place, VALUE);
        state.dropPersistedWriteSet(state.sealWriteSet());
        assertThat(state.get(KEY)).contains(VALUE);

        durable.clear();
        state.clear();
        assertThat(state.get(KEY)).isEmpty();
    }

    /** A scan uses the key index, which may have lost an entry. Only the tree can prove that a key is absent. */
    @Test
    void readFindsAKeyThatTheKeyIndexHasLost() {
        WriteOverlay overlay = new WriteOverlay(new WriteOverlay.DurableState() {
            @Override
            public Optional<Bytes> get(Bytes treeKey) {
                return StateTree.stripKeyspace(treeKey).equals(KEY) ? Optional.of(VALUE) : Optional.empty();
            }

            @Override
            public void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Supplier<Bytes>> sink) {
                // The index has lost its only entry.
            }
        });
        for (int i = 0; i < 1_000; i++) {
            assertThat(overlay.get(Bytes.utf8("a" + i))).isEmpty();
        }
        assertThat(overlay.get(KEY)).contains(VALUE);
    }

    /**
     * Covers several checkpoints in flight, tables that grow during an operation, and undo after such growth. A scan of
     * the empty prefix sorts all pending keys, so only the runs without it cover partly sorted sets.
     */
    @ParameterizedTest
    @CsvSource({"30, true, 4", "70, true, 4", "90, true, 4", "30, false, 12", "70, false, 12", "70, false, 60"})
    void randomOperationsMatchASortedMap(int deletePercent, boolean emptyPrefix, int prefixes) {
        Random random = new Random(1);
        TreeMap<Bytes, Bytes> model = new TreeMap<>();
        ArrayDeque<WriteSet> inFlight = new ArrayDeque<>();
        for (int operation = 0; operation < 3_000; operation++) {
            TreeMap<Bytes, Bytes> before = new TreeMap<>(model);
            state.mark();
            for (int i = random.nextInt(20); i > 0; i--) {
                Bytes key = randomKey(random);
                if (random.nextInt(100) < deletePercent) {
                    assertThat(state.delete(key)).isEqualTo(model.remove(key) != null);
                } else {
                    model.put(key, BulkLoad.value(random, random.nextInt(3)));
                    state.put(key, model.get(key));
                }
            }
            // A scan inside the operation records empty ranges that the undo must correct.
            assertScanMatches(model, randomPrefix(random, emptyPrefix, prefixes), randomKey(random), 5);
            if (random.nextInt(4) == 0) {
                state.undo();
                model = before;
            }
            if (random.nextInt(10) == 0) {
                inFlight.add(state.sealWriteSet());
            }
            if (!inFlight.isEmpty() && random.nextInt(9) == 0) {
                persist(inFlight.remove());
            }
            Bytes from = randomKey(random);
            assertThat(state.get(from)).isEqualTo(Optional.ofNullable(model.get(from)));
            assertScanMatches(model, randomPrefix(random, emptyPrefix, prefixes), from, random.nextInt(30));
        }
    }

    private void assertScanMatches(TreeMap<Bytes, Bytes> model, Bytes prefix, Bytes from, int limit) {
        assertThat(state.scan(prefix, from, limit))
                .isEqualTo(model.tailMap(from).entrySet().stream()
                        .filter(entry -> entry.getKey().startsWith(prefix))
                        .limit(limit)
                        .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                        .toList());
    }

    private static Bytes randomPrefix(Random random, boolean mayBeEmpty, int prefixes) {
        return Bytes.utf8(mayBeEmpty && random.nextInt(4) > 0 ? "" : Integer.toString(random.nextInt(prefixes)));
    }

    private static Bytes randomKey(Random random) {
        return Bytes.utf8(Integer.toString(random.nextInt(400)));
    }

    private void persist(WriteSet set) {
        for (Change change : set.changes()) {
            durable.compute(
                    StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, change.keyWithoutKeyspace()),
                    (key, old) -> change.value());
        }
        state.dropPersistedWriteSet(set);
    }
}
