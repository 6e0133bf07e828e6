package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The only class of the jar from {@link TestJars#buggy}. Its operations loop, differ or exhaust the heap. */
public final class BuggyEcho implements ServiceProvider, StateMachine {
    /** The system property that ends the loop. */
    static final String RELEASED = "pbft.test.released";

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public void migrate(State state) {
        if (state.get(Bytes.utf8("released")).isPresent()) {
            state.put(Bytes.utf8("order"), Bytes.utf8(UUID.randomUUID().toString()));
        }
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (operation.payload().toUtf8().equals("differ")) {
            state.put(Bytes.utf8("order"), Bytes.utf8(UUID.randomUUID().toString()));
        }
        if (operation.payload().toUtf8().equals("store")) {
            state.put(Bytes.utf8("released"), Bytes.utf8(String.valueOf(Boolean.getBoolean(RELEASED))));
        }
        if (operation.payload().toUtf8().equals("exhaust")) {
            throw new OutOfMemoryError("simulated");
        }
        if (operation.payload().toUtf8().equals("allocate") && !Boolean.getBoolean(RELEASED)) {
            // The work limits miss a size within a text.
            return Bytes.utf8("%1000000000s".formatted("x"));
        }
        if (operation.payload().toUtf8().equals("released")) {
            return Bytes.utf8(String.valueOf(Boolean.getBoolean(RELEASED)));
        }
        return query(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        while (operation.payload().toUtf8().startsWith("loop") && !Boolean.getBoolean(RELEASED)) {
            var unused = state.scan(Bytes.EMPTY, Bytes.EMPTY, 1);
            // The work limits do not recognize this pause, so they would end the loop only after minutes.
            new CompletableFuture<>()
                    .completeOnTimeout("", 100, TimeUnit.MILLISECONDS)
                    .join();
        }
        return Bytes.utf8("ok");
    }
}
