package io.pbft.replica.outcome;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.ReplicaHeap;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ConfirmedStateTest {
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final ConfirmedState confirmed = new ConfirmedState(store, ReplicaHeap.LARGEST.unconfirmed());
    private final Random random = new Random(1);

    private Bytes randomKey() {
        return Bytes.utf8(Integer.toString(random.nextInt(60), 3));
    }

    @Test
    void viewEqualsTheStateBeforeTheFirstHeldBatch() {
        List<List<StateView.Entry>> states = new ArrayList<>();
        int held = 1;
        for (int seq = 1; seq <= 500; seq++) {
            states.add(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE));
            confirmed.onBatchStarted(seq, 10L * seq, true, held);
            for (int left = random.nextInt(20); left > 0; left--) {
                Bytes key = randomKey();
                confirmed.beforeWrite(key);
                if (random.nextBoolean()) {
                    store.state().put(key, randomKey());
                } else {
                    store.state().delete(key);
                }
            }
            for (int read = 0; read < 2; read++) {
                held = Math.max(held, seq - random.nextInt(12));
                ConfirmedState.View view = confirmed.before(held).orElseThrow();
                assertThat(view.timeMillis()).isEqualTo(10L * (held - 1));
                assertContent(view.state(), states.get(held - 1));
            }
        }
    }

    private void assertContent(StateView state, List<StateView.Entry> expected) {
        Bytes prefix = randomKey().slice(0, random.nextInt(2));
        Bytes from = randomKey();
        int limit = random.nextInt(6);
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE)).isEqualTo(expected);
        assertThat(state.scan(prefix, from, limit))
                .isEqualTo(expected.stream()
                        .filter(entry ->
                                entry.key().startsWith(prefix) && entry.key().compareTo(from) >= 0)
                        .limit(limit)
                        .toList());
        assertThat(state.get(from))
                .isEqualTo(expected.stream()
                        .filter(entry -> entry.key().equals(from))
                        .map(StateView.Entry::value)
                        .findFirst());
    }

    @Test
    void batchWithTooManyOldValuesHasNoView() {
        Bytes value = Bytes.wrap(new byte[1 << 16]);
        confirmed.onBatchStarted(1, 0, true, 1);
        for (int i = 0; i <= ReplicaHeap.LARGEST.unconfirmed() / value.size(); i++) {
            store.state().put(Bytes.utf8("key " + i), value);
            confirmed.beforeWrite(Bytes.utf8("key " + i));
        }
        confirmed.onBatchStarted(2, 0, true, 1);

        assertThat(confirmed.before(1)).isEmpty();
        assertThat(confirmed.before(2)).isPresent();
        confirmed.onStateLoaded();
        assertThat(confirmed.before(2)).isEmpty();
    }
}
