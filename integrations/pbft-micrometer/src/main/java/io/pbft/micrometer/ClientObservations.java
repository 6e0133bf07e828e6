package io.pbft.micrometer;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.SenderContext;
import io.pbft.client.CallListener;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Traced;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Records each operation and read of a client as a Micrometer observation named {@value #NAME}, from the call to the
 * reply. Depending on the registry's handlers, it produces a timer, a trace span or both.
 *
 * <pre>{@code
 * ClientConfig config = ClientConfig.fromDirectory(dir, 0).withListener(new ClientObservations(registry));
 * }</pre>
 *
 * <p>The parent is the current observation of the calling thread. Thread-safe.
 */
public final class ClientObservations implements CallListener {
    /** The name of the observation and its timer. */
    public static final String NAME = "pbft.request";

    private final ObservationRegistry registry;
    private final boolean propagatesTrace;

    public ClientObservations(ObservationRegistry registry) {
        this(registry, false);
    }

    private ClientObservations(ObservationRegistry registry, boolean propagatesTrace) {
        this.registry = registry;
        this.propagatesTrace = propagatesTrace;
    }

    /**
     * Returns a listener that also propagates the trace context to the replicas, which adds about 90 bytes to each
     * operation. Wrap every replica's state machine in {@link ReplicaObservations} before enabling this.
     */
    public ClientObservations withReplicas() {
        return new ClientObservations(registry, true);
    }

    @Override
    public Ongoing begins(Asked asked) {
        String mode = asked.mode().name().toLowerCase(Locale.ROOT);
        Map<String, String> headers = new TreeMap<>();
        SenderContext<Map<String, String>> context =
                new SenderContext<>((carrier, key, value) -> headers.put(key, value), Kind.CLIENT);
        context.setCarrier(headers);
        context.setRemoteServiceName("pbft");
        Observation observation = Observation.createNotStarted(NAME, () -> context, registry)
                .contextualName("pbft " + mode)
                .lowCardinalityKeyValue("mode", mode)
                .highCardinalityKeyValue("pbft.client", Integer.toString(asked.client()))
                .highCardinalityKeyValue("pbft.operation.bytes", Integer.toString(asked.operationBytes()))
                .start();
        return new Ongoing() {
            @Override
            public Bytes sent(Bytes operation) {
                return propagatesTrace && !headers.isEmpty() ? new Traced(headers, operation).encode() : operation;
            }

            @Override
            public void answered(Reply reply) {
                observation.highCardinalityKeyValue("pbft.seq", Long.toString(reply.seq()));
                observation.stop();
            }

            @Override
            public void failed(Throwable why) {
                observation.error(why);
                observation.stop();
            }
        };
    }
}
