package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Timers;
import java.lang.reflect.InvocationTargetException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Checks that an exhausted stack or heap halts a replica, however the application has wrapped the error. */
class WrappedMachineErrorTest {
    private static final Bytes FAIL = Bytes.utf8("fail");

    private final Error error = new StackOverflowError();

    private record Failing(RuntimeException failure) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            if (operation.payload().equals(FAIL)) {
                throw failure;
            }
            return Bytes.EMPTY;
        }
    }

    private static OperationRunner runner(RuntimeException failure) {
        return new OperationRunner(
                Timers.over(Bundles.over(new Failing(failure))), new MemoryStateStore(new MemoryStateStore.Disk()));
    }

    private static String run(OperationRunner runner, long seq, Bytes operation) {
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(0, operation, Rights.ALL));
        return runner.run(new Effect.Execute(seq, 10 * seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED))
                .get(0)
                .content()
                .toUtf8();
    }

    @Test
    void wrappedErrorHaltsInOperationsBundlesQueriesAndTimers() {
        RuntimeException suppressing = new IllegalStateException("cannot close");
        suppressing.addSuppressed(new RuntimeException(error));
        RuntimeException longChain = new RuntimeException(error);
        for (int i = 0; i < 100; i++) {
            longChain = new RuntimeException("level " + i, longChain);
        }
        for (RuntimeException failure : List.of(
                new CompletionException(error),
                new IllegalArgumentException(new InvocationTargetException(new ExceptionInInitializerError(error))),
                suppressing,
                longChain)) {
            assertThatThrownBy(() -> run(runner(failure), 1, FAIL)).isSameAs(error);
            assertThatThrownBy(() -> run(runner(failure), 1, Bundle.of(List.of(FAIL))))
                    .isSameAs(error);
            assertThatThrownBy(() -> runner(failure).query(new Effect.RunQuery(0, 0, 0, 0, true, FAIL, Rights.ALL)))
                    .isSameAs(error);
            OperationRunner timed = runner(failure);
            run(timed, 1, Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(1), FAIL)));
            assertThatThrownBy(() -> run(timed, 2, Bytes.utf8("next"))).isSameAs(error);
        }
    }

    private static final class Broken {
        static final int VALUE = overflow();

        private static int overflow() {
            throw new StackOverflowError();
        }
    }

    @Test
    void laterUseOfAClassWhoseInitializerOverflowedHalts() {
        assertThatThrownBy(() -> assertThat(Broken.VALUE).isZero()).isInstanceOf(StackOverflowError.class);
        assertThatThrownBy(() -> assertThat(Broken.VALUE).isZero())
                .isInstanceOf(NoClassDefFoundError.class)
                .satisfies(later -> assertThatThrownBy(() -> run(runner(new RuntimeException(later)), 1, FAIL))
                        .isInstanceOf(VirtualMachineError.class));
    }

    @Test
    void cyclicOrBrokenCausesLeaveAnOrdinaryFailureUnchanged() {
        RuntimeException cyclic = new IllegalStateException("cyclic");
        cyclic.initCause(new RuntimeException(cyclic));
        assertThat(run(runner(cyclic), 1, FAIL)).isEqualTo("cyclic");
        RuntimeException broken = new RuntimeException("broken") {
            @Override
            public synchronized Throwable getCause() {
                throw new UnsupportedOperationException();
            }
        };
        assertThat(run(runner(broken), 1, FAIL)).isEqualTo("broken");

        cyclic.getCause().addSuppressed(error);
        assertThatThrownBy(() -> run(runner(cyclic), 1, FAIL)).isSameAs(error);
    }
}
