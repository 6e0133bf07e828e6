package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.Optional;
import java.util.function.BiPredicate;
import org.junit.jupiter.api.Test;

/** Tests the overlay's memory use. {@link io.pbft.checkpoint.store.StateStoreContract} covers its reads. */
class OverlayTest {
    private static final Bytes KEY = Bytes.utf8("k");
    private static final Bytes VALUE = Bytes.utf8("v");

    private final Overlay state = new Overlay(new Overlay.Durable() {
        @Override
        public Optional<Bytes> get(Bytes place) {
            return Optional.empty();
        }

        @Override
        public void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Bytes> sink) {
            // Nothing is durable.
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
        assertThat(state.take().changes())
                .containsExactly(new Overlay.Change(StateTree.key(StateTree.APPLICATION, KEY), Optional.of(VALUE)));
        fail();
        assertThat(state.take().changes()).isEmpty();
    }

    /** The log releases a batch once it is executed, but a checkpoint can take much longer. */
    @Test
    void aValueKeepsNothingElseOfItsBatchInMemory() {
        Bytes batch = Bytes.wrap(new byte[1_000]);
        state.put(KEY, batch.view(10, 20));
        Bytes kept = state.get(KEY).orElseThrow();
        assertThat(kept).isEqualTo(batch.view(10, 20));
        // compact() returns the same instance only if the value is already a copy.
        assertThat(kept.compact()).isSameAs(kept);
    }
}
