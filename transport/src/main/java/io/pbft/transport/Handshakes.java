package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Counts accepted connections that have not authenticated, together and by remote address: all that a stranger can hold
 * here is one of these places, until the time of a handshake is up. Strangers at a few addresses can hold all of them. So
 * addresses from which somebody has authenticated have as many again, and those of replicas only their own limit. Thread-safe.
 */
final class Handshakes {
    /** Of more addresses that have authenticated, those that did so longest ago are forgotten. */
    static final int KNOWN_MAX = 16_384;

    private final TransportConfig.Admission admission;
    private final Object lock = new Object();

    @GuardedBy("lock")
    private final Map<InetAddress, Integer> byAddress = new HashMap<>();

    @GuardedBy("lock")
    private int total;

    @GuardedBy("lock")
    private long refused;

    @GuardedBy("lock")
    private final Set<InetAddress> known = new LinkedHashSet<>();

    private volatile Set<InetAddress> ofReplicas = Set.of();

    Handshakes(TransportConfig.Admission admission) {
        this.admission = admission;
    }

    /** Takes a place; or says why there is none. */
    @Nullable
    Incident enter(InetAddress address) {
        synchronized (lock) {
            int present = byAddress.getOrDefault(address, 0);
            long places = (known.contains(address) ? 2L : 1L) * admission.handshakesMax();
            if (total >= places && !ofReplicas.contains(address)) {
                refused++;
                return Incident.REFUSED_HANDSHAKES_FULL;
            }
            if (present >= admission.handshakesPerAddressMax()) {
                refused++;
                return Incident.REFUSED_ADDRESS_FULL;
            }
            total++;
            byAddress.put(address, present + 1);
            return null;
        }
    }

    /** Gives a place back: once for each that was taken. */
    void leave(InetAddress address) {
        synchronized (lock) {
            total--;
            byAddress.computeIfPresent(address, (key, present) -> present == 1 ? null : present - 1);
        }
    }

    /** Somebody at {@code address} has shown a key of the cluster. */
    void authenticated(InetAddress address) {
        synchronized (lock) {
            known.remove(address);
            known.add(address);
            if (known.size() > KNOWN_MAX) {
                known.remove(known.iterator().next());
            }
        }
    }

    void replicasAreAt(Set<InetAddress> addresses) {
        ofReplicas = Set.copyOf(addresses);
    }

    /** How many have found no place. */
    long refused() {
        synchronized (lock) {
            return refused;
        }
    }

    int size() {
        synchronized (lock) {
            return total;
        }
    }
}
