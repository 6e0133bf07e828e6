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

/** One of those whom {@link StateSync} asks for a state: what it was asked for, and how it has answered. NOT thread-safe. */
final class StateSource {
    /** What a new round trip weighs in the mean of a source's: an eighth, as in RFC 6298. */
    static final int MEAN_WEIGHT = 8;

    /**
     * What a source was asked for, and when.
     *
     * @param again whether the same source was asked for some of it before, in vain so far: which of the two an answer is for
     *     cannot be told, and how long it took is not known (P. Karn and C. Partridge, SIGCOMM'87)
     */
    record Asked(long seq, List<Bytes> paths, long tick, boolean again) {
        /** What stands before a node that came was not there; what stands behind the last one may not have had room. */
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

    /** Requests that are not counted on any more; their answers are welcome. The oldest first. */
    final Deque<Asked> late = new ArrayDeque<>();

    boolean banned;

    /** Not asked before this tick, and why. */
    long restsUntil;

    boolean lacks;

    /** The last checkpoint that it gave something of. */
    long gave = -1;

    /** Whether it had something when it was last asked for that. */
    boolean gives;

    /** How often in a row it was late, or had nothing of what it was asked for. */
    int misses;

    /** Whether its last answer was late. */
    boolean answersLate;

    long bytes;

    /** The mean of its round trips, {@link #MEAN_WEIGHT} times; negative: none was measured. */
    long roundTrip = -1;

    StateSource(int replica) {
        this.replica = replica;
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

    /** The request that {@code answer} is for, which is one no more. */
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
