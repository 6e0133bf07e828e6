package io.pbft.protocol.membership;

import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Quorum;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The replicas that vote, by their numbers, in ascending order. A number belongs to one replica for as long as it is a
 * member, so there are gaps where others have left. What counts votes asks {@link #quorum}; what keeps something for each
 * member by its number needs {@link #end} places.
 */
public record Members(List<Integer> ids) {
    /** @throws IllegalArgumentException when they are not one or more different numbers in ascending order */
    public Members {
        ids = List.copyOf(ids);
        int previous = -1;
        for (int id : ids) {
            if (id <= previous || id >= Limits.REPLICAS_MAX) {
                throw new IllegalArgumentException("replicas: expected numbers from 0 to " + (Limits.REPLICAS_MAX - 1)
                        + " in ascending order, found " + ids);
            }
            previous = id;
        }
        if (ids.isEmpty()) {
            throw new IllegalArgumentException("replicas: expected at least one");
        }
    }

    /** Those that a cluster begins with: 0 to before {@code count}. */
    public static Members first(int count) {
        return new Members(IntStream.range(0, count).boxed().toList());
    }

    public Quorum quorum() {
        return new Quorum(ids.size());
    }

    public boolean has(int replica) {
        return rank(replica) >= 0;
    }

    /** The place of a member among all, from 0 on; negative: it is none. */
    public int rank(int replica) {
        // The numbers of a cluster that never changed are their places.
        if (replica >= 0 && replica < ids.size() && ids.get(replica) == replica) {
            return replica;
        }
        return ids.indexOf(replica);
    }

    /** The primary of {@code view}: they take turns (TOCS'02, section 2.3). */
    public int primary(long view) {
        return ids.get((int) (Era.within(view) % ids.size()));
    }

    /** One more than the highest number. */
    public int end() {
        return ids.get(ids.size() - 1) + 1;
    }
}
