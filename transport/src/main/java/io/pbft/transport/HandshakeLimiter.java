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
final class HandshakeLimiter {
    /** The maximum number of known addresses. The least recently authenticated address is evicted first. */
    static final int AUTHENTICATED_ADDRESSES_MAX = 16_384;

    private final TransportConfig.AdmissionLimits admissionLimits;
    private final Object lock = new Object();

    @GuardedBy("lock")
    private final Map<InetAddress, Integer> slotsByAddress = new HashMap<>();

    @GuardedBy("lock")
    private int slotsInUse;

    @GuardedBy("lock")
    private long rejectedCount;

    @GuardedBy("lock")
    private final Set<InetAddress> authenticatedAddresses = new LinkedHashSet<>();

    private volatile Set<InetAddress> replicaAddresses = Set.of();

    HandshakeLimiter(TransportConfig.AdmissionLimits admissionLimits) {
        this.admissionLimits = admissionLimits;
    }

    /** Acquires a slot and returns null, or returns the reason why none is available. */
    @Nullable
    Incident acquire(InetAddress address) {
        synchronized (lock) {
            int present = slotsByAddress.getOrDefault(address, 0);
            long slotsMax = (authenticatedAddresses.contains(address) ? 2L : 1L) * admissionLimits.handshakesMax();
            if (slotsInUse >= slotsMax && !replicaAddresses.contains(address)) {
                rejectedCount++;
                return Incident.REFUSED_HANDSHAKES_FULL;
            }
            if (present >= admissionLimits.handshakesPerAddressMax()) {
                rejectedCount++;
                return Incident.REFUSED_ADDRESS_FULL;
            }
            slotsInUse++;
            slotsByAddress.put(address, present + 1);
            return null;
        }
    }

    /** Releases a slot. Call this once for each successful {@link #acquire}. */
    void release(InetAddress address) {
        synchronized (lock) {
            slotsInUse--;
            slotsByAddress.computeIfPresent(address, (key, present) -> present == 1 ? null : present - 1);
        }
    }

    /** Records that a peer at {@code address} has authenticated. */
    void recordAuthenticated(InetAddress address) {
        synchronized (lock) {
            authenticatedAddresses.remove(address);
            authenticatedAddresses.add(address);
            if (authenticatedAddresses.size() > AUTHENTICATED_ADDRESSES_MAX) {
                authenticatedAddresses.remove(authenticatedAddresses.iterator().next());
            }
        }
    }

    void setReplicaAddresses(Set<InetAddress> addresses) {
        replicaAddresses = Set.copyOf(addresses);
    }

    /** Returns the number of connections that were rejected for lack of a slot. */
    long rejectedCount() {
        synchronized (lock) {
            return rejectedCount;
        }
    }

    int slotsInUse() {
        synchronized (lock) {
            return slotsInUse;
        }
    }
}
