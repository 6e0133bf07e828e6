package io.pbft.simulator.model;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The messages that correct replicas have sent. The set only grows. Messages of Byzantine replicas are not recorded,
 * because these replicas may send anything and therefore count toward every quorum. Not thread-safe.
 */
final class Said {
    /** A sequence number in a view. */
    record Place(long view, long seq) {}

    /** The PREPAREs or COMMITs, as the batch that each replica voted for in each view and sequence number. */
    static final class Votes {
        private final Map<Place, Map<Integer, String>> byPlace;

        Votes() {
            this(new HashMap<>());
        }

        private Votes(Map<Place, Map<Integer, String>> byPlace) {
            this.byPlace = byPlace;
        }

        @Nullable
        String of(int replica, Place place) {
            return byPlace.getOrDefault(place, Map.of()).get(replica);
        }

        void add(int replica, Place place, String batch) {
            byPlace.computeIfAbsent(place, none -> new HashMap<>()).put(replica, batch);
        }

        Votes copy() {
            Map<Place, Map<Integer, String>> copy = new HashMap<>();
            byPlace.forEach((place, votes) -> copy.put(place, new HashMap<>(votes)));
            return new Votes(copy);
        }
    }

    private final Members members;
    private final Quorum quorum;

    /** The initial checkpoint. */
    private final long base;

    final Set<Integer> liars;
    final Map<Place, String> proposals = new HashMap<>();
    Votes prepares = new Votes();
    Votes commits = new Votes();

    /** Each replica's highest-view COMMIT per sequence number, which its VIEW-CHANGE must include. */
    private final Map<Integer, TreeMap<Long, Step.Certificate>> prepared = new TreeMap<>();

    final Map<Long, Set<Integer>> checkpoints = new HashMap<>();
    final Map<Integer, TreeMap<Long, Step.Change>> changes = new TreeMap<>();
    final TreeMap<Long, Step.Plan> newViews = new TreeMap<>();

    Said(Members members, long base, Set<Integer> liars) {
        this.members = members;
        this.quorum = members.quorum();
        this.base = base;
        this.liars = new HashSet<>(liars);
        this.liars.retainAll(members.ids());
    }

    Said copy() {
        Said copy = new Said(members, base, liars);
        copy.proposals.putAll(proposals);
        copy.prepares = prepares.copy();
        copy.commits = commits.copy();
        prepared.forEach((by, shown) -> copy.prepared.put(by, new TreeMap<>(shown)));
        checkpoints.forEach((seq, by) -> copy.checkpoints.put(seq, new HashSet<>(by)));
        changes.forEach((by, sent) -> copy.changes.put(by, new TreeMap<>(sent)));
        copy.newViews.putAll(newViews);
        return copy;
    }

    /** Returns a value that is equal for equal states. */
    List<Object> content() {
        return List.of(proposals, prepares.byPlace, commits.byPlace, checkpoints, changes, newViews, liars);
    }

    private int voters(Votes votes, Place place, String batch, int without) {
        int count = 0;
        Map<Integer, String> here = votes.byPlace.getOrDefault(place, Map.of());
        for (int replica : members.ids()) {
            if (replica != without && (liars.contains(replica) || batch.equals(here.get(replica)))) {
                count++;
            }
        }
        return count;
    }

    boolean proposed(Place place, String batch) {
        return liars.contains(members.primary(place.view())) || batch.equals(proposals.get(place));
    }

    boolean prepared(Place place, String batch) {
        return proposed(place, batch)
                && voters(prepares, place, batch, members.primary(place.view())) >= quorum.prepares();
    }

    boolean committed(Place place, String batch) {
        return voters(commits, place, batch, -1) >= quorum.quorum();
    }

    void commit(int by, Place place, String batch) {
        commits.add(by, place, batch);
        Step.Certificate certificate = new Step.Certificate(place.seq(), place.view(), batch);
        prepared(by).merge(place.seq(), certificate, (known, other) -> known.view() > other.view() ? known : other);
    }

    /** Returns the highest-view COMMIT of {@code replica} for each sequence number. */
    TreeMap<Long, Step.Certificate> prepared(int replica) {
        return prepared.computeIfAbsent(replica, none -> new TreeMap<>());
    }

    /** Returns every combination of sequence number, view and batch that has a COMMIT. */
    Set<Step.Certificate> committedTo() {
        Set<Step.Certificate> all = new HashSet<>();
        commits.byPlace.forEach((place, votes) ->
                votes.values().forEach(batch -> all.add(new Step.Certificate(place.seq(), place.view(), batch))));
        return all;
    }

    /** Returns the position of any correct replica's vote above {@code seq}, or null. */
    @Nullable
    Place votedBeyond(long seq) {
        return Stream.of(proposals.keySet(), prepares.byPlace.keySet(), commits.byPlace.keySet())
                .flatMap(Set::stream)
                .filter(place -> place.seq() > seq)
                .findAny()
                .orElse(null);
    }

    boolean certified(long seq, int enough) {
        Set<Integer> by = new HashSet<>(checkpoints.getOrDefault(seq, Set.of()));
        by.addAll(liars);
        return seq == base || by.size() >= enough;
    }

    /** Returns the VIEW-CHANGE of a correct replica for {@code view}, or null. */
    Step.@Nullable Change change(int by, long view) {
        TreeMap<Long, Step.Change> sent = changes.get(by);
        return sent == null ? null : sent.get(view);
    }
}
