package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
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

    /** The number of failed handshakes that an address may cause after each authentication without holding their slots. */
    static final int TOLERATED_FAILURES = 1_024;

    private final TransportConfig.AdmissionLimits admissionLimits;
    private final Object lock = new Object();

    @GuardedBy("lock")
    private final Map<InetAddress, Integer> slotsByAddress = new HashMap<>();

    @GuardedBy("lock")
    private int slotsInUse;

    @GuardedBy("lock")
    private long rejectedCount;

    /** The remaining {@link #TOLERATED_FAILURES} of each known address. */
    @GuardedBy("lock")
    private final SequencedMap<InetAddress, Integer> authenticatedAddresses = new LinkedHashMap<>();

    private volatile Set<InetAddress> replicaAddresses = Set.of();

    HandshakeLimiter(TransportConfig.AdmissionLimits admissionLimits) {
        this.admissionLimits = admissionLimits;
    }

    /** Acquires a slot and returns null, or returns the reason why none is available. */
    @Nullable
    Incident acquire(InetAddress address) {
        synchronized (lock) {
            int present = slotsByAddress.getOrDefault(address, 0);
            long slotsMax = (authenticatedAddresses.containsKey(address) ? 2L : 1L) * admissionLimits.handshakesMax();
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
            authenticatedAddresses.putLast(address, TOLERATED_FAILURES);
            if (authenticatedAddresses.size() > AUTHENTICATED_ADDRESSES_MAX) {
                authenticatedAddresses.pollFirstEntry();
            }
        }
    }

    /**
     * Counts a failed handshake, and returns whether its slot may be released before the timeout. A client with an outdated
     * {@code cluster.json} aborts its handshakes until it has found the current era, and authenticates during that search. A peer
     * without a valid key cannot renew the allowance, and a peer with one can cause the same work with successful handshakes.
     */
    boolean tolerateFailure(InetAddress address) {
        synchronized (lock) {
            int remaining = authenticatedAddresses.getOrDefault(address, 0);
            return remaining > 0 && authenticatedAddresses.replace(address, remaining, remaining - 1);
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
