package io.pbft.micrometer;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Traced;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.service.Layer;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A state machine layer that records the execution of each traced operation as an observation named {@value #NAME}. Its
 * span is a child of the client's span. The time before it is spent on ordering, and the time after it on delivering
 * the reply.
 *
 * <pre>{@code
 * ReplicaServer.fromDirectory(dir, id, ReplicaObservations.over(new Ledger(), id, registry));
 * }</pre>
 *
 * <p>Every replica must have this as its outermost layer. The registries may differ between replicas, and may be {@link
 * ObservationRegistry#NOOP}.
 */
public final class ReplicaObservations implements Layer {
    public static final String NAME = "pbft.execute";

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaObservations.class);

    private static final String OBSERVATION_FAILED_MESSAGE = "an operation could not be observed";

    private final StateMachine inner;
    private final String replica;
    private final ObservationRegistry registry;

    private ReplicaObservations(StateMachine inner, int replica, ObservationRegistry registry) {
        this.inner = inner;
        this.replica = Integer.toString(replica);
        this.registry = registry;
    }

    /**
     * Wraps a state machine.
     *
     * @param replica the replica ID, which only tags the observations and does not affect results
     */
    public static ReplicaObservations over(StateMachine inner, int replica, ObservationRegistry registry) {
        return new ReplicaObservations(inner, replica, registry);
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return runObserved(operation, "ordered", unwrapped -> inner.apply(unwrapped, state));
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return runObserved(operation, "read", unwrapped -> inner.query(unwrapped, state));
    }

    @Override
    public StateMachine inner() {
        return inner;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return inner.versionedServices();
    }

    private Bytes runObserved(Operation operation, String mode, Function<Operation, Bytes> run) {
        if (!Traced.is(operation.payloadView()) || operation.isTimer()) {
            return run.apply(operation);
        }
        Traced traced = Traced.decode(operation.payloadView());
        Observation observation = startObservation(traced.headers(), mode, operation.seq());
        try {
            return run.apply(operation.withPayload(traced.operation()));
        } catch (RuntimeException e) {
            runIgnoringFailure(() -> observation.error(e));
            throw e;
        } finally {
            runIgnoringFailure(observation::stop);
        }
    }

    private Observation startObservation(Map<String, String> headers, String mode, long seq) {
        try {
            ReceiverContext<Map<String, String>> context =
                    new ReceiverContext<>((carrier, key) -> headers.get(key), Kind.SERVER);
            context.setCarrier(headers);
            return Observation.createNotStarted(NAME, () -> context, registry)
                    .contextualName("pbft execute")
                    .lowCardinalityKeyValue("mode", mode)
                    .lowCardinalityKeyValue("pbft.replica", replica)
                    .highCardinalityKeyValue("pbft.seq", Long.toString(seq))
                    .start();
        } catch (RuntimeException e) {
            LOG.warn(OBSERVATION_FAILED_MESSAGE, e);
            return Observation.NOOP;
        }
    }

    /** Logs and suppresses observation failures, because a local failure must not change a replicated result. */
    private static void runIgnoringFailure(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            LOG.warn(OBSERVATION_FAILED_MESSAGE, e);
        }
    }
}
