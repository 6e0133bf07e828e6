package io.pbft.replica.transfer;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Tracks the requests to one source of a {@link StateSync} and how the source has responded. Not thread-safe. */
final class StateSource {
    /** A new round-trip sample has a weight of one eighth in the moving average, as in RFC 6298. */
    static final int ROUND_TRIP_SCALE = 8;

    /** The maximum number of timed-out requests whose responses are still accepted. */
    private static final int TIMED_OUT_REQUESTS_MAX = 2 * StateSync.REQUESTS_PER_SOURCE_MAX;

    /**
     * A request to a source.
     *
     * @param retransmitted whether it repeats part of an unanswered request to the same source. The response is then ambiguous
     *     and yields no round-trip sample (P. Karn and C. Partridge, SIGCOMM'87)
     */
    record SentRequest(long seq, List<Bytes> paths, long tick, boolean retransmitted) {
        /** Returns the paths that the source lacks. Paths after the last returned node may simply not have fit. */
        List<Bytes> skippedPaths(StateNodes response) {
            if (response.nodes().isEmpty()) {
                return List.of();
            }
            Set<Bytes> receivedPaths = new TreeSet<>();
            response.nodes().forEach(node -> receivedPaths.add(node.path()));
            int last = paths.lastIndexOf(
                    response.nodes().get(response.nodes().size() - 1).path());
            return paths.subList(0, Math.max(0, last)).stream()
                    .filter(path -> !receivedPaths.contains(path))
                    .toList();
        }
    }

    private final SourceBans bans;
    final int replica;
    final List<SentRequest> requestsInFlight = new ArrayList<>();

    /** Probes and requests that have timed out, oldest first. Their responses are still accepted. */
    final Deque<SentRequest> timedOutRequests = new ArrayDeque<>();

    /** Whether the nodes of the requests in flight were offered to other sources. It then gets no further request. */
    boolean overtaken;

    /** The last tick in which the source sent only some of the requested nodes. The rest go to a different source. */
    long partialResponseTick = -1;

    /** The tick at which the source's backoff ends. */
    long backoffUntilTick;

    boolean lacksCheckpoint;

    /** The last checkpoint for which the source supplied nodes. */
    long lastSuppliedSeq = -1;

    /** Whether the source still had that checkpoint at the last request. */
    boolean stillHasCheckpoint;

    /** The number of consecutive late or empty responses. */
    int consecutiveMisses;

    /** The position of the latest request to this source among the requests to all sources, or 0 for none. */
    long lastRequestOrdinal;

    /** Whether the last response was late. */
    boolean lastResponseLate;

    long bytesReceived;

    /** The mean round trip in ticks, multiplied by {@link #ROUND_TRIP_SCALE}. Negative until the first sample. */
    long scaledRoundTripTicks = -1;

    StateSource(int replica, SourceBans bans) {
        this.replica = replica;
        this.bans = bans;
    }

    boolean isBanned() {
        return bans.contains(replica);
    }

    boolean isAvailable(long tick) {
        return !isBanned() && backoffUntilTick <= tick && partialResponseTick < tick;
    }

    boolean hasRequestSentBy(long tick) {
        return requestsInFlight.stream().anyMatch(request -> request.tick() <= tick);
    }

    void addTimedOut(SentRequest request) {
        timedOutRequests.add(request);
        if (timedOutRequests.size() > TIMED_OUT_REQUESTS_MAX) {
            timedOutRequests.removeFirst();
        }
    }

    void recordRoundTrip(long ticks) {
        scaledRoundTripTicks = scaledRoundTripTicks < 0
                ? ROUND_TRIP_SCALE * ticks
                : scaledRoundTripTicks - scaledRoundTripTicks / ROUND_TRIP_SCALE + ticks;
    }

    String statusLabel(long tick) {
        if (isBanned()) {
            return "BANNED";
        }
        if (backoffUntilTick > tick) {
            return lacksCheckpoint ? "LACKS_IT" : "SLOW";
        }
        return "ASKED";
    }

    /** Removes and returns the request that matches {@code response}, if there is one. */
    static @Nullable SentRequest removeMatching(Iterable<SentRequest> requests, StateNodes response) {
        for (Iterator<SentRequest> each = requests.iterator(); each.hasNext(); ) {
            SentRequest request = each.next();
            boolean matches = request.seq() == response.seq()
                    && (response.nodes().isEmpty()
                            || request.paths().contains(response.nodes().get(0).path()));
            if (matches) {
                each.remove();
                return request;
            }
        }
        return null;
    }
}
