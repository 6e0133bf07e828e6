package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.outcome.BatchOutcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Computes the outcome of a batch, or applies an outcome that is already known. See spec/outcomes.md. Not thread-safe. */
record BatchRunner(OperationRunner operations, StateStore store, ActiveSettings settings) {
    /** @param outcome empty unless the batch is chained */
    record Finished(Input.Executed executed, Optional<OutcomeRecord> outcome) {}

    Finished run(Effect.Execute batch) {
        if (batch.knownOutcome().isPresent()) {
            return new Finished(apply(BatchOutcome.decode(batch.knownOutcome().get())), batch.knownOutcome());
        }
        // A migration may fail on some replicas, so the attempt decides whether an activation is chained.
        if (batch.isNull() || !(settings.confirmsOutcomes() || changesJar(batch))) {
            return new Finished(operations.execute(batch), Optional.empty());
        }
        List<BatchOutcome.CallWrites> calls = new ArrayList<>();
        settings.quotas().startOutcome();
        Input.Executed executed = operations.execute(batch, calls);
        if (!settings.isActive(Feature.CONFIRMED_OUTCOMES)) {
            calls.forEach(call -> operations.checksum.addWrites(call.writes()));
            return new Finished(executed, Optional.empty());
        }
        return new Finished(
                executed, Optional.of(new BatchOutcome(executed, calls, settings.outcomeEntries()).encode(batch)));
    }

    private static boolean changesJar(Effect.Execute batch) {
        for (Effect.OperationCall call : batch.calls()) {
            if (call.client() >= Administrators.FIRST_ID
                    && AdminOperation.decode(call.operation()) instanceof AdminOperation.ChangeJar) {
                return true;
            }
        }
        return false;
    }

    private Input.Executed apply(BatchOutcome outcome) {
        for (BatchOutcome.CallWrites call : outcome.calls()) {
            store.setUndoMark();
            call.writes().keySet().forEach(operations.beforeWrite);
            OperationRunner.write(store.state(), call.writes());
        }
        settings.applyOutcomeEntries(outcome.settings());
        return outcome.executed();
    }
}
