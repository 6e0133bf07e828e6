package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.timer.TimerTable;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that a revocation under a charter disables timers without any further request. */
class RevokedTimersTest {
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final OperationRunner runner = new OperationRunner(Timers.over(Services.of(new KvStateMachine())), store);

    private void run(long timeMillis, int client, Bytes payload, Set<Integer> revoked) {
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload));
        runner.run(new Effect.Execute(
                timeMillis,
                timeMillis,
                Digest.ZERO,
                calls,
                ResultBudget.UNBOUNDED,
                revoked,
                Ownership.NONE,
                Digest.ZERO));
    }

    @Test
    void timerOfARevokedClientIsDiscardedWithoutFiring() {
        for (int client = 0; client < 2; client++) {
            Bytes put = new KvOperation.Put(Bytes.utf8("of " + client), Bytes.EMPTY).encode();
            run(1 + client, client, Timer.SERVICE.encode(new Timer.Set("t", Duration.ofSeconds(1), put)), Set.of());
        }

        run(5_000, 1, new KvOperation.Delete(Bytes.utf8("absent")).encode(), Set.of(0));

        assertThat(store.state().scan(Bytes.utf8("of "), Bytes.EMPTY, 10))
                .extracting(entry -> entry.key().toUtf8())
                .containsExactly("of 1");
        assertThat(new TimerTable(store.state()).dueTimers(Long.MAX_VALUE, 10)).isEmpty();
    }
}
