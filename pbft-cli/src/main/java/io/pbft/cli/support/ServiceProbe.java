package io.pbft.cli.support;

import io.pbft.client.PbftClient;
import io.pbft.protocol.service.Service;
import java.time.Duration;

/** Detects an unknown service before a subscription to it, which the replicas would accept and never answer with an event. */
public final class ServiceProbe {
    /** This failure is a replicated result, so its text never changes. */
    private static final String NO_SUCH_SERVICE = "this cluster has no service of that name";

    public static final String MISSING = NO_SUCH_SERVICE + ". Check the name, or activate the service";

    private ServiceProbe() {}

    /** Sends an empty query, because no list includes the services that have no version. Returns false if in doubt. */
    public static boolean isMissing(PbftClient client, String service, Duration timeout) {
        return !service.isEmpty()
                && client.readWithoutOrdering(
                                Service.prefix(service), timeout.dividedBy(2).plusMillis(1))
                        .handle((reply, failure) -> failure != null && NO_SUCH_SERVICE.equals(failure.getMessage()))
                        .join();
    }
}
