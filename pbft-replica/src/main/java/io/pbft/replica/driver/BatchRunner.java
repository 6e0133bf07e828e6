package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.outcome.BatchOutcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Executes a batch, or applies its recorded outcome if that is already known. Not thread-safe.
 *
 * <p>A batch is <em>chained</em> if the replicas compare its outcome before they reveal it to clients. The outcome is
 * then recorded, and its digest covers that of the previous chained batch. If the replica reaches the batch again, for
 * example after a restart, it applies the record and does not call the service, which might compute something different
 * the second time. See spec/outcomes.md.
 */
record BatchRunner(OperationRunner operations, StateStore store, ActiveSettings settings) {
    /** @param outcome empty unless the batch is chained */
    record Finished(Input.Executed executed, Optional<OutcomeRecord> outcome) {}

    Finished run(Effect.Execute batch) {
        if (batch.knownOutcome().isPresent()) {
            return new Finished(apply(BatchOutcome.decode(batch.knownOutcome().get())), batch.knownOutcome());
        }
        // A batch that tries to change a jar is chained even if the change fails. The jar's migration may succeed on
        // some replicas and fail on others. If only a success were chained, the replicas on which it failed would reply
        // without comparing their outcome.
        if (batch.isNull() || !(settings.confirmsOutcomes() || mayStartChain(batch))) {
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

    private boolean mayStartChain(Effect.Execute batch) {
        for (Effect.OperationCall call : batch.calls()) {
            if (call.admin() != null
                    && Registry.confirmationChange(call.admin())
                            .filter(settings.stored()::mayStartChain)
                            .isPresent()) {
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
