package io.pbft.replica.host.limits;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.util.stream.IntStream;

/** A service with several kinds of work. This package is not instrumented, so it calls the meter itself. */
public final class Worker implements ServiceProvider, StateMachine {
    @Override
    public String name() {
        return "work";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        switch (operation.payload().toUtf8()) {
            case "read" -> read(state, 1_000);
            case "endless" -> read(state, Integer.MAX_VALUE);
            case "callback" -> readInCallback(state);
            case "compute" -> MeteredFrame.exit(MeteredFrame.enter(50_000, 1, MeteredFrame.HANDLER));
            case "write" -> state.put(Bytes.utf8("large"), Bytes.wrap(new byte[100_000]));
            case "arm writes" ->
                IntStream.range(0, 100).forEach(i -> state.timers().set("t" + i, 0, Bytes.utf8("write")));
            default -> IntStream.range(0, 100).forEach(i -> state.timers().set("t" + i, 0, Bytes.utf8("read")));
        }
        return Bytes.EMPTY;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        read(state, 1_000);
        return Bytes.EMPTY;
    }

    private static void readInCallback(State state) {
        MeteredFrame callback = MeteredFrame.enter(1, 1, MeteredFrame.VARIABLE);
        read(state, 1_000);
        MeteredFrame.exit(callback);
    }

    private static void read(StateView state, int count) {
        Bytes key = Bytes.utf8("k");
        for (int i = 0; i < count; i++) {
            state.get(key);
        }
    }
}
