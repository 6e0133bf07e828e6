package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Limits the accepted connections that have not authenticated, in total and per remote address. An unauthenticated peer
 * can hold only these slots, and only until the handshake timeout.
 *
 * <p>Attackers with a few addresses could occupy every slot. The total limit is therefore doubled for addresses that
 * have authenticated before, and replica addresses are subject only to the per-address limit. Thread-safe.
 */
final class Handshakes {
    /** The maximum number of known addresses. The least recently authenticated address is evicted first. */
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

    /** Acquires a slot and returns null, or returns the reason why none is available. */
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

    /** Releases a slot. Call this once for each successful {@link #enter}. */
    void leave(InetAddress address) {
        synchronized (lock) {
            total--;
            byAddress.computeIfPresent(address, (key, present) -> present == 1 ? null : present - 1);
        }
    }

    /** Records that a peer at {@code address} has authenticated. */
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

    /** Returns the number of connections that were rejected for lack of a slot. */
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
