package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;

/** A built-in service that a cluster can disable. The key-value service is always enabled. */
public enum BuiltInService {
    ZOOKEEPER(1),
    ETCD(2),
    GUEST(4);

    /** The bit that represents the service in cluster IDs, in the state and on the wire. */
    private final int bit;

    @SuppressWarnings("ImmutableEnumChecker") // Bytes is immutable.
    private final Bytes prefix = Service.prefix(serviceName());

    BuiltInService(int bit) {
        this.bit = bit;
    }

    /** Returns the name with which clients and commands address the service. */
    public String serviceName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Internal. Returns the prefix of the service's operations and keys. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Bytes prefix() {
        return prefix;
    }

    /** Internal. Returns the failure of a request for this service while it is disabled. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public IllegalStateException disabledException() {
        // This message becomes a replicated result, so it must not change.
        return new IllegalStateException("the service " + serviceName() + " is disabled in this cluster."
                + " An administrator can enable it with: pbft service enable " + serviceName());
    }

    /** Internal. Encodes a set of services as one byte. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static int toMask(Set<BuiltInService> services) {
        return services.stream().mapToInt(service -> service.bit).sum();
    }

    /**
     * Internal. Decodes the result of {@link #toMask} as an unmodifiable set.
     *
     * @throws IllegalArgumentException if the mask names an unknown service
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Set<BuiltInService> fromMask(int mask) {
        Set<BuiltInService> services = EnumSet.allOf(BuiltInService.class);
        services.removeIf(service -> (mask & service.bit) == 0);
        if (toMask(services) != mask) {
            throw new IllegalArgumentException("the mask " + mask + " names a service that this release lacks");
        }
        return Collections.unmodifiableSet(services);
    }
}
