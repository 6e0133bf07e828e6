package io.pbft.client.core.events;

import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Ignored;
import io.pbft.client.core.Input;
import io.pbft.client.core.Replicas;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Mark;
import io.pbft.protocol.message.client.Events.Standing;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.proof.EventChain.Link;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the events of one subscription once and in order, after f + 1 replicas have confirmed them.
 *
 * <p>The stream asks all replicas for the events after its position. One replica, the source, replies with the events,
 * and its peers reply with the digests of their {@link EventChain}s. The stream accepts events up to the last position
 * at which f + 1 replicas report the digest of the received events. One of those replicas is correct, so no event was
 * omitted or inserted. The next query starts at that position. The source is replaced if it does not reply or if its
 * events differ from those of f + 1 replicas.
 *
 * <p>If there are no events, the replicas hold the query, as in long polling. The query names a sequence number at
 * which they must reply anyway, so that the position advances and the application is notified during idle periods.
 *
 * <p>Not thread-safe.
 */
final class EventStream {
    /**
     * The maximum number of tracked horizon queries. The oldest, which are reached first, and the newest are retained.
     */
    private static final int HORIZONS_MAX = 16;

    /** Backpressure threshold: no events are requested while the application has this many unconsumed bytes. */
    static final long UNTAKEN_BYTES_MAX = 1 << 20;

    final long ticket;
    final long id;
    private final Bytes prefix;
    private final Bytes below;
    private final Supplier<Config> config;
    private final Replicas replicas;

    /** The position up to which events were delivered, or {@link Place#NOW} until that position is resolved. */
    private Place after;

    /** The requested start position, and the first horizon query that was sent after the subscription started. */
    private final Place start;

    private long firstQuestion = Long.MAX_VALUE;

    private long nonce;
    private boolean asks;
    private long until;
    private long askedTick;
    private int source;
    private @Nullable Events[] answers;
    private List<Link> links = List.of();
    private List<Mark> own = List.of();

    /** The tick since which f + 1 replicas have reported events that the source has not sent, or -1. */
    private long lacksSince = -1;

    /** The number of source changes during the current query. */
    private int changes;

    private long untakenBytes;
    private boolean ended;

    /** The target sequence numbers of the {@link Horizon} queries that the stream has not reached, by query number. */
    private final TreeMap<Long, Long> horizons = new TreeMap<>();

    /** The latest horizon query that the stream has reached. */
    private long horizonReached;

    /** The horizon query that each pending sync waits for, by sync ticket. */
    private final TreeMap<Long, Long> syncs = new TreeMap<>();

    EventStream(Input.Follow follow, long id, int source, Supplier<Config> config, Replicas replicas) {
        this.ticket = follow.ticket();
        this.prefix = follow.prefix();
        this.below = follow.below();
        this.after = follow.after();
        this.start = follow.after();
        this.id = id;
        this.source = source;
        this.config = config;
        this.replicas = replicas;
        this.answers = new Events[replicas.end()];
    }

    // Queries

    void begin(long tick, Effects out) {
        if (!after.equals(Place.NOW)) {
            ask(Long.MAX_VALUE, tick, out);
        }
    }

    /** Checks the start position against the answers to this horizon question and all later ones. */
    void checkStartFrom(long question) {
        firstQuestion = question;
    }

    Place position() {
        return after;
    }

    /** @param number the sequence number at which the replicas reply even if there are no events */
    private void ask(long number, long tick, Effects out) {
        asks = untakenBytes < UNTAKEN_BYTES_MAX;
        if (!asks) {
            return;
        }
        nonce++;
        until = number;
        askedTick = tick;
        lacksSince = -1;
        changes = 0;
        Arrays.fill(answers, null);
        sent(List.of());
        if (!replicas.isUp(source)) {
            source = another();
        }
        for (int replica : replicas.allUp()) {
            send(replica, out);
        }
    }

    private void send(int replica, Effects out) {
        out.add(new Effect.Send(replica, new Follow(id, nonce, prefix, below, after, until, false, replica == source)));
    }

    private void sent(List<Link> received) {
        links = received;
        own = received.stream()
                .map(link -> new Mark(link.place(), link.digest()))
                .toList();
    }

    void onUp(int replica, Effects out) {
        if (asks && answers[replica] == null) {
            send(replica, out);
        }
    }

    /** Repeats the current query for a new membership. */
    void regroup(long tick, Effects out) {
        answers = new Events[replicas.end()];
        source %= replicas.end();
        if (asks) {
            ask(until, tick, out);
        }
    }

    /** Records that the application has consumed events, and resumes querying if backpressure has ended. */
    void taken(long bytes, long tick, Effects out) {
        untakenBytes -= bytes;
        if (!asks && !after.equals(Place.NOW)) {
            ask(nextHorizon(), tick, out);
        }
    }

    void tick(long tick, Effects out) {
        if (!asks) {
            return;
        }
        // Back off after each full rotation, because the network is then the likely cause of the delay.
        long patience = (long) config.get().fetchTicks()
                << Math.min(changes / replicas.members().ids().size(), 20);
        if (lacksSince >= 0 && tick - lacksSince >= patience) {
            askAnother(tick, out);
        }
        if (tick - askedTick >= 2L * config.get().retransmitTicks()) {
            // The query may have been lost, and replicas discard queries that are not repeated.
            askedTick = tick;
            for (int replica : replicas.allUp()) {
                onUp(replica, out);
            }
        }
    }

    /** Makes the next replica the source. */
    private void askAnother(long tick, Effects out) {
        source = another();
        changes++;
        lacksSince = tick;
        // The new source may already have replied with digests only.
        answers[source] = null;
        sent(List.of());
        send(source, out);
    }

    private int another() {
        int next = source;
        do {
            next = (next + 1) % replicas.end();
        } while (next != source && !replicas.isUp(next));
        return next;
    }

    // Replies

    Optional<Ignored> onAnswer(int from, Events answer, long tick, Effects out) {
        if (!asks || answer.nonce() != nonce) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        answers[from] = answer;
        // Events from a previous source are usable too, because it may only have been slow.
        if (answer.content().isPresent() && (from == source || links.isEmpty())) {
            try {
                sent(EventChain.links(answer.content().get()));
            } catch (MalformedMessage e) {
                sent(List.of());
            }
        }
        if (!ends(out)) {
            Optional<Place> believed = believed();
            if (believed.isPresent()) {
                moveTo(believed.get(), tick, out);
            } else {
                lookForLies(tick, out);
            }
        }
        return Optional.empty();
    }

    /** Ends the subscription and returns true if f + 1 replicas report that it cannot be served. */
    private boolean ends(Effects out) {
        for (Standing why : List.of(Standing.GONE, Standing.NONE, Standing.REFUSED)) {
            Optional<Place> place = answered()
                    .filter(answer -> answer.standing() == why)
                    // A faulty replica must not send the subscriber back to a position that is gone as well.
                    .filter(answer -> why != Standing.GONE || answer.upTo().compareTo(after) > 0)
                    .map(Events::upTo)
                    .sorted(Comparator.reverseOrder())
                    .skip(replicas.quorum().weak() - 1L)
                    .findFirst();
            if (place.isPresent()) {
                asks = false;
                ended = true;
                out.add(new Effect.EndFollowing(ticket, why, place.get()));
                return true;
            }
        }
        return false;
    }

    boolean hasEnded() {
        return ended;
    }

    private Stream<Events> answered() {
        return Arrays.stream(answers).filter(Objects::nonNull).map(Objects::requireNonNull);
    }

    /** Returns the furthest new position up to which f + 1 replicas confirm the source's events. */
    private Optional<Place> believed() {
        return Stream.concat(answered().map(Events::upTo), own.stream().map(Mark::place))
                .filter(place -> place.compareTo(after) > 0)
                .sorted(Comparator.reverseOrder())
                .filter(place -> vouching(place, digestAt(own, place))
                        >= replicas.quorum().weak())
                .findFirst();
    }

    private long vouching(Place place, Optional<Digest> digest) {
        return digest.isEmpty()
                ? 0
                : answered()
                        .filter(answer -> digestAt(answer, place).equals(digest))
                        .count();
    }

    /**
     * Returns a replica's digest of all events up to {@code place}, or empty if its reply does not cover that position.
     */
    private static Optional<Digest> digestAt(Events answer, Place place) {
        boolean says = answer.standing() == Standing.KEPT && answer.upTo().compareTo(place) >= 0;
        return says ? digestAt(answer.marks(), place) : Optional.empty();
    }

    /** Returns empty for a position inside a link, because that link has events on both sides of the position. */
    private static Optional<Digest> digestAt(List<Mark> marks, Place place) {
        int low = 0;
        int high = marks.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (marks.get(middle).place().compareTo(place) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        if (low < marks.size() && marks.get(low).place().seq() == place.seq()) {
            return Optional.empty();
        }
        return Optional.of(low == 0 ? Digest.ZERO : marks.get(low - 1).digest());
    }

    /** Delivers the confirmed events and queries for the following ones. */
    private void moveTo(Place place, long tick, Effects out) {
        for (Link link : links) {
            if (link.place().compareTo(place) <= 0) {
                untakenBytes += EventChain.bytes(link.events());
                out.add(new Effect.Tell(ticket, link.events()));
            }
        }
        after = place;
        tellHorizon(out);
        ask(nextHorizon(), tick, out);
    }

    /** Checks whether f + 1 replicas agree on events that the source has altered or not yet sent. */
    private void lookForLies(long tick, Effects out) {
        Optional<Place> lacking = answered()
                .flatMap(answer -> Stream.concat(
                        Stream.of(answer.upTo()),
                        answer.marks().stream().limit(1).map(Mark::place)))
                .filter(place -> place.compareTo(after) > 0)
                .filter(place -> answered()
                        .anyMatch(answer -> vouching(place, digestAt(answer, place))
                                >= replicas.quorum().weak()))
                .min(Comparator.naturalOrder());
        if (lacking.isEmpty()) {
            return;
        }
        Events told = answers[source];
        if (told != null && told.standing() != Standing.KEPT) {
            // The source may be correct: it may have reached a checkpoint first and discarded the oldest events.
            askAnother(tick, out);
        } else if (told != null && told.content().isPresent() && told.upTo().compareTo(lacking.get()) >= 0) {
            // A reply without events would predate its selection as the source, and would prove no fault.
            out.add(new Effect.Distrust(source));
            askAnother(tick, out);
        } else if (lacksSince < 0) {
            lacksSince = tick;
        }
    }

    // Distinguishing an idle cluster from withheld events

    /** Handles the first or a refined result of a horizon query. */
    void onHorizon(Horizon.Question asked, long tick, Effects out) {
        if (!start.equals(Place.NOW) && asked.number >= firstQuestion && start.seq() > asked.seq()) {
            // The horizon covers every position that this cluster has reported to any client. Waiting for the start
            // position would silently skip all events up to it.
            asks = false;
            ended = true;
            out.add(new Effect.FollowingAhead(ticket, Place.endOf(asked.reached())));
            return;
        }
        boolean begins = after.equals(Place.NOW);
        if (begins) {
            after = Place.endOf(asked.reached());
        }
        if (asked.number > horizonReached) {
            remember(asked.number, asked.seq());
        }
        tellHorizon(out);
        if (begins || (asks && nextHorizon() < until)) {
            ask(nextHorizon(), tick, out);
        }
    }

    /** Tracks a query, unless a later query has the same or a lower target and therefore subsumes it. */
    private void remember(long question, long seq) {
        horizons.remove(question);
        if (horizons.tailMap(question).values().stream().anyMatch(later -> later <= seq)) {
            return;
        }
        horizons.headMap(question).values().removeIf(earlier -> earlier >= seq);
        horizons.put(question, seq);
        if (horizons.size() > HORIZONS_MAX) {
            horizons.remove(horizons.lowerKey(horizons.lastKey()));
        }
    }

    private long nextHorizon() {
        return horizons.values().stream().mapToLong(seq -> seq).min().orElse(Long.MAX_VALUE);
    }

    /** Reports the latest horizon query that the stream has reached, which also satisfies all earlier ones. */
    private void tellHorizon(Effects out) {
        Optional<Long> reached = horizons.descendingMap().entrySet().stream()
                .filter(horizon -> after.compareTo(Place.endOf(horizon.getValue())) >= 0)
                .map(Map.Entry::getKey)
                .findFirst();
        if (reached.isEmpty()) {
            return;
        }
        horizonReached = reached.get();
        horizons.headMap(horizonReached, true).clear();
        out.add(new Effect.Quiet(ticket, after, horizonReached));
        for (Iterator<Map.Entry<Long, Long>> all = syncs.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<Long, Long> sync = all.next();
            if (sync.getValue() <= horizonReached) {
                out.add(new Effect.Synced(ticket, sync.getKey(), after));
                all.remove();
            }
        }
    }

    /** Emits {@link Effect.Synced} once the stream reaches the given horizon query or a later one. */
    void sync(long syncTicket, long question) {
        syncs.put(syncTicket, question);
    }
}
