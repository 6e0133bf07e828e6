package io.pbft.simulator;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.util.function.BooleanSupplier;

/**
 * A service whose results, failures, writes, events, timers and migrations can differ in each execution. Each call extends a
 * history, and each response starts with that history, so a lost write is always visible.
 *
 * @param deviates decides whether one part of an outcome differs from its usual value
 */
record RandomService(BooleanSupplier deviates, Runnable onMigration) implements ServiceProvider, StateMachine {
    static final Bytes HISTORY_KEY = Bytes.utf8("history");
    static final String END_OF_HISTORY = "|";
    static final String FAILURE = "random failure";

    @Override
    public String name() {
        return RepairCluster.SERVICE;
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public void migrate(State state) {
        onMigration.run();
        extendHistory(state, "migrated");
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        String payload = operation.payload().toUtf8();
        String response = extendHistory(state, payload) + END_OF_HISTORY;
        state.emit(HISTORY_KEY, Bytes.utf8(response + noise()));
        if (payload.endsWith("3")) {
            long deadline = operation.timeMillis() + 40 + noise().length();
            state.timers().set(payload, deadline, Bytes.utf8("timer"));
        }
        return Bytes.utf8(response + noise());
    }

    /** The returned history lacks the last random part, so replicas can have equal results and different writes. */
    private String extendHistory(State state, String entry) {
        String history = state.get(HISTORY_KEY).orElse(Bytes.EMPTY).toUtf8() + entry + ":";
        state.put(HISTORY_KEY, Bytes.utf8(history + noise() + " "));
        if (deviates.getAsBoolean()) {
            throw new IllegalStateException(FAILURE);
        }
        return history;
    }

    private String noise() {
        return deviates.getAsBoolean() ? "x" : "";
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return state.get(HISTORY_KEY).orElse(Bytes.EMPTY).concat(Bytes.utf8(END_OF_HISTORY));
    }
}
