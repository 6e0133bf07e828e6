package io.pbft.replica.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Bundle;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * A layer that executes several operations as one: all of them, or none. Questions that are asked together are answered from one
 * state. What is no {@link Bundle} goes through as it is.
 *
 * <pre>{@code
 *   StateMachine machine = Bundles.over(Services.of(new KvStateMachine()).with("bank", new BankLedger()));
 * }</pre>
 */
public final class Bundles implements StateMachine {
    private final StateMachine inner;

    private Bundles(StateMachine inner) {
        this.inner = inner;
    }

    /** @param inner gets one operation after the other */
    public static Bundles over(StateMachine inner) {
        return new Bundles(inner);
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return each(operation, one -> inner.apply(one, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return each(operation, one -> inner.query(one, state));
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices();
    }

    private static Bytes each(Operation operation, Function<Operation, Bytes> run) {
        if (!Bundle.is(operation.payloadView())) {
            return run.apply(operation);
        }
        List<Bytes> results = new ArrayList<>();
        // Counted as they come: all of them would be in memory before the whole is found too long.
        long left = Limits.RESULT_BYTES_MAX;
        for (Bytes part : Bundle.operations(operation.payloadView())) {
            Bytes result = run.apply(operation.withPayload(part));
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
