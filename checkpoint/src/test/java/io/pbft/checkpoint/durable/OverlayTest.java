package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What it holds in memory; what is read from it {@link io.pbft.checkpoint.store.StateStoreContract} compares. */
class OverlayTest {
    private static final Bytes KEY = Bytes.utf8("k");
    private static final Bytes VALUE = Bytes.utf8("v");

    private final Overlay state = new Overlay(new Overlay.Durable() {
        @Override
        public Optional<Bytes> get(Bytes place) {
            return Optional.empty();
        }

        @Override
        public void scan(Bytes first, StateTables.EntrySink sink) {
            // Nothing is durable.
        }
    });

    private void fail() {
        state.mark();
        state.put(KEY, VALUE);
        state.put(Bytes.utf8("other"), VALUE);
        state.undo();
    }

    /** A client may repeat without end what fails, and an operation may write far more than its request has bytes. */
    @Test
    void whatFailsAgainAndAgainTakesNoMemory() {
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

    /** The log lets go of a batch as soon as it is executed, and a checkpoint may take long. */
    @Test
    void aValueKeepsNothingElseOfItsBatchInMemory() {
        Bytes batch = Bytes.wrap(new byte[1_000]);
        state.put(KEY, batch.view(10, 20));
        Bytes kept = state.get(KEY).orElseThrow();
        assertThat(kept).isEqualTo(batch.view(10, 20));
        // What would have to be copied for it is a copy already.
        assertThat(kept.compact()).isSameAs(kept);
    }
}
