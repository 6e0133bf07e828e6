package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Stores the votes of one type for one sequence number. It keeps each sender's first vote per view, and only for that
 * sender's highest views, so a Byzantine sender can evict only its own votes.
 */
public final class VoteTable<V extends Vote> {
    /** The maximum number of views for which one sender's votes are kept. */
    public static final int VIEWS_PER_SENDER_MAX = 3;

    private final TreeMap<Integer, TreeMap<Long, Signed<V>>> bySender = new TreeMap<>();

    /**
     * Adds a vote if it is the sender's first in its view. Returns the earlier vote if the two conflict, and otherwise
     * null.
     */
    @Nullable
    Signed<V> add(Signed<V> vote) {
        V statement = vote.statement();
        TreeMap<Long, Signed<V>> votes = bySender.computeIfAbsent(statement.replica(), sender -> new TreeMap<>());
        Signed<V> earlier = votes.putIfAbsent(statement.view(), vote);
        if (earlier != null) {
            return earlier.statement().digest().equals(statement.digest()) ? null : earlier;
        }
        if (votes.size() > VIEWS_PER_SENDER_MAX) {
            votes.pollFirstEntry();
        }
        return null;
    }

    public int count(long view, Digest digest) {
        int count = 0;
        for (TreeMap<Long, Signed<V>> votes : bySender.values()) {
            Signed<V> vote = votes.get(view);
            if (vote != null && vote.statement().digest().equals(digest)) {
                count++;
            }
        }
        return count;
    }

    /** Returns at most {@code max} matching votes, in ascending order of sender. */
    public List<Signed<V>> matching(long view, Digest digest, int max) {
        List<Signed<V>> matching = new ArrayList<>(max);
        for (TreeMap<Long, Signed<V>> votes : bySender.values()) {
            Signed<V> vote = votes.get(view);
            if (vote != null && vote.statement().digest().equals(digest) && matching.size() < max) {
                matching.add(vote);
            }
        }
        return matching;
    }

    /** Returns the votes of one view, in ascending order of sender. */
    List<Signed<V>> inView(long view) {
        List<Signed<V>> votes = new ArrayList<>();
        for (TreeMap<Long, Signed<V>> ofSender : bySender.values()) {
            Signed<V> vote = ofSender.get(view);
            if (vote != null) {
                votes.add(vote);
            }
        }
        return votes;
    }

    public @Nullable Signed<V> voteOf(int sender, long view) {
        TreeMap<Long, Signed<V>> votes = bySender.get(sender);
        return votes == null ? null : votes.get(view);
    }

    public int size() {
        int size = 0;
        for (TreeMap<Long, Signed<V>> votes : bySender.values()) {
            size += votes.size();
        }
        return size;
    }
}
