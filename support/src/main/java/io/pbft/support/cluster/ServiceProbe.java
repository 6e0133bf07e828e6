package io.pbft.support.cluster;

import io.pbft.client.PbftClient;
import io.pbft.protocol.service.Service;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Detects an unknown service before a subscription to it, which the replicas would accept and never answer with an event. */
public final class ServiceProbe {
    /** This failure is a replicated result, so its text never changes. */
    private static final String NO_SUCH_SERVICE = "this cluster has no service of that name";

    public static final String MISSING = NO_SUCH_SERVICE + ". Check the name, or activate the service";

    private ServiceProbe() {}

    /** Sends an empty query, because no list includes the services that have no version. Returns false if in doubt. */
    public static CompletableFuture<Boolean> isMissing(PbftClient client, String service, Duration timeout) {
        Duration deadline = timeout.dividedBy(2).plusMillis(1);
        return service.isEmpty()
                ? CompletableFuture.completedFuture(false)
                : client.readWithoutOrdering(Service.prefix(service), deadline)
                        .handle((reply, failure) -> failure != null && NO_SUCH_SERVICE.equals(failure.getMessage()));
    }
}
