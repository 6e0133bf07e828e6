package io.pbft.simulator.workload;

import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import java.util.List;
import java.util.Optional;

/** An unreplicated copy of an application, used to replay the agreed log. Not thread-safe. */
public interface Specification {
    /**
     * Executes the next operation. Returns empty if it was rolled back because its result did not fit in {@code meter}.
     */
    Optional<KeyModel.Response> apply(Effect.Execute batch, Effect.OperationCall call, ResultBudget.Meter meter);

    /** Starts the next batch, and fires as many of its due timers as the replicas did. */
    default void startBatch(Effect.Execute batch, int timerCount) {}

    /** Executes a read on the current state. */
    KeyModel.Response query(int client, Call call);

    /** Executes a read on the current state, which is the state after {@code seq}. */
    default KeyModel.Response query(int client, Call call, long seq) {
        return query(client, call);
    }

    /**
     * Returns a description if all operations of correct clients failed, or empty if any succeeded or there were none.
     */
    default Optional<String> describeIfAllFailed() {
        return Optional.empty();
    }

    /** Returns the other defects that the application detected during the run and the replay. */
    List<String> findings();
}
