package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Bundle;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.limits.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * A layer that executes the operations of a {@link Bundle} atomically. Bundled queries all see the same state. Other
 * operations pass through unchanged. Pinned jars do not need this layer; see {@link Services#withJars}.
 *
 * <pre>{@code
 * StateMachine machine = Bundles.over(Services.of(new KvStateMachine()).with("bank", new BankLedger()));
 * }</pre>
 */
public final class Bundles implements Layer {
    private final StateMachine inner;

    private Bundles(StateMachine inner) {
        this.inner = inner;
    }

    /** Wraps {@code inner}, which receives the operations of a bundle one at a time. */
    public static Bundles over(StateMachine inner) {
        return new Bundles(inner);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return runEach(operation, single -> Permissions.enforce(inner, single).apply(single, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return runEach(operation, single -> Permissions.enforce(inner, single).query(single, state));
    }

    @Override
    public StateMachine inner() {
        return inner;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices();
    }

    static Bytes runEach(Operation operation, Function<Operation, Bytes> run) {
        if (!Bundle.is(operation.payloadView()) || operation.client() == FiredTimer.CLIENT) {
            return run.apply(operation);
        }
        return CallContext.current().runTogether(() -> runParts(operation, run));
    }

    private static Bytes runParts(Operation operation, Function<Operation, Bytes> run) {
        List<Bytes> parts = Bundle.operations(operation.payloadView());
        List<Bytes> results = new ArrayList<>();
        // The encoded results also contain their count and the length of each.
        int space = operation.resultBytesMax() - Integer.BYTES * (1 + parts.size());
        // Check the size after each result, so that an oversized bundle fails before all results are in memory.
        long left = Limits.RESULT_BYTES_MAX;
        CallContext context = CallContext.current();
        for (Bytes part : parts) {
            Operation single =
                    operation.nested(results.size()).withPayload(part).withResultBytesMax(Math.max(0, space));
            Bytes result = context.runNested(operation, single, false, () -> run.apply(single));
            space -= result.size();
            left -= result.size();
            if (left < 0) {
                throw new IllegalStateException("the results of a bundle have at most " + Limits.RESULT_BYTES_MAX
                        + " bytes together: ask in several");
            }
            results.add(result);
        }
        return Bundle.ofResults(results);
    }
}
