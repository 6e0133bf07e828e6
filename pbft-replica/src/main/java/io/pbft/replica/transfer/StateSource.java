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
    static final int MEAN_WEIGHT = 8;

    /** The maximum number of timed-out requests whose responses are still accepted. */
    private static final int LATE_REQUESTS_MAX = 2 * StateSync.REQUESTS_PER_SOURCE_MAX;

    /**
     * A request to a source.
     *
     * @param again whether it repeats part of an unanswered request to the same source. The response is then ambiguous
     *     and yields no round-trip sample (P. Karn and C. Partridge, SIGCOMM'87)
     */
    record Asked(long seq, List<Bytes> paths, long tick, boolean again) {
        /** Returns the paths that the source lacks. Paths after the last returned node may simply not have fit. */
        List<Bytes> passedOver(StateNodes answer) {
            if (answer.nodes().isEmpty()) {
                return List.of();
            }
            Set<Bytes> came = new TreeSet<>();
            answer.nodes().forEach(node -> came.add(node.path()));
            int last = paths.lastIndexOf(
                    answer.nodes().get(answer.nodes().size() - 1).path());
            return paths.subList(0, Math.max(0, last)).stream()
                    .filter(path -> !came.contains(path))
                    .toList();
        }
    }

    final int replica;
    final List<Asked> asked = new ArrayList<>();

    /** Probes and requests that have timed out, oldest first. Their responses are still accepted. */
    final Deque<Asked> late = new ArrayDeque<>();

    boolean banned;

    /** The tick at which the source's backoff ends. */
    long restsUntil;

    boolean lacks;

    /** The last checkpoint for which the source supplied nodes. */
    long gave = -1;

    /** Whether the source still had that checkpoint at the last request. */
    boolean gives;

    /** The number of consecutive late or empty responses. */
    int misses;

    /** The position of the latest request to this source among the requests to all sources, or 0 for none. */
    long lastRequest;

    /** Whether the last response was late. */
    boolean answersLate;

    long bytes;

    /** The mean round trip in ticks, multiplied by {@link #MEAN_WEIGHT}. Negative until the first sample. */
    long roundTrip = -1;

    StateSource(int replica) {
        this.replica = replica;
    }

    void addLate(Asked request) {
        late.add(request);
        if (late.size() > LATE_REQUESTS_MAX) {
            late.removeFirst();
        }
    }

    void measured(long ticks) {
        roundTrip = roundTrip < 0 ? MEAN_WEIGHT * ticks : roundTrip - roundTrip / MEAN_WEIGHT + ticks;
    }

    String state(long tick) {
        if (banned) {
            return "BANNED";
        }
        if (restsUntil > tick) {
            return lacks ? "LACKS_IT" : "SLOW";
        }
        return "ASKED";
    }

    /** Removes and returns the request that matches {@code answer}, if there is one. */
    static @Nullable Asked removeAnswered(Iterable<Asked> requests, StateNodes answer) {
        for (Iterator<Asked> each = requests.iterator(); each.hasNext(); ) {
            Asked request = each.next();
            boolean matches = request.seq() == answer.seq()
                    && (answer.nodes().isEmpty()
                            || request.paths().contains(answer.nodes().get(0).path()));
            if (matches) {
                each.remove();
                return request;
            }
        }
        return null;
    }
}
