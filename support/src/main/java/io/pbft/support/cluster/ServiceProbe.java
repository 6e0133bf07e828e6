package io.pbft.support.cluster;

import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Finds out with queries whether the replicas run a service or unpack bundles, because no report states either. */
public final class ServiceProbe {
    /** This failure is a replicated result, so its text never changes. */
    private static final String NO_SUCH_SERVICE = "this cluster has no service of that name";

    public static final String MISSING = NO_SUCH_SERVICE + ". Check the name, or activate the service";

    /** A query for {@link #provesBundles}. Its only part has an empty service name, which no cluster allows. */
    public static final Bytes BUNDLE = Bundle.of(List.of(Bytes.wrap(new byte[] {Service.NAMED, 0})));

    private ServiceProbe() {}

    /** Returns whether the failure of {@link #BUNDLE} concerns its part, for pinned jars or in a {@code Bundles} layer. */
    public static boolean provesBundles(String failure) {
        return failure.startsWith("the bundle has an operation for a service that does not exist")
                || failure.equals(NO_SUCH_SERVICE);
    }

    /** Detects an unknown service, whose subscription would be accepted and receive no event. Returns false if in doubt. */
    public static CompletableFuture<Boolean> isMissing(PbftClient client, String service, Duration timeout) {
        Duration deadline = timeout.dividedBy(2).plusMillis(1);
        return service.isEmpty()
                ? CompletableFuture.completedFuture(false)
                : client.readWithoutOrdering(Service.prefix(service), deadline)
                        .handle((reply, failure) -> failure != null && NO_SUCH_SERVICE.equals(failure.getMessage()));
    }
}
