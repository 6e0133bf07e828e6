package io.pbft.client.core;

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
 * The events of one follower: each once, in order, and none that f + 1 replicas do not have.
 *
 * <p>All replicas are asked the same question: what is there behind this place? One of them, the source, answers with
 * the events, the others with the digests of their {@link EventChain}s. What comes is believed up to the last place at
 * which f + 1 replicas have the digest that the events have: one of them is correct, so nothing is missing up to there,
 * and nothing was added. Then the next question begins at that place. A source that sends nothing, or something else
 * than f + 1 others have, loses its office.
 *
 * <p>Between events the question waits at the replicas. It names a number at which they answer in any case, so that the place
 * moves on where nothing happens, and the application learns that nothing did.
 *
 * <p>NOT thread-safe.
 */
final class EventStream {
    /** Questions to the horizon that are kept: the oldest, which are reached first, and the newest. */
    private static final int HORIZONS_MAX = 16;

    /** Bytes of events that the application has not taken yet, from which on no more are asked for. */
    static final long UNTAKEN_BYTES_MAX = 1 << 20;

    final long ticket;
    final long id;
    private final Bytes prefix;
    private final Bytes below;
    private final Supplier<Config> config;
    private final Replicas replicas;

    /** Everything up to here was handed out. {@link Place#NOW} until it is known where that is. */
    private Place after;

    /** The position that the subscriber asked for, and the first horizon question that was asked after it did. */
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

    /** Since when f + 1 replicas have something that the source has not sent; -1: they do not. */
    private long lacksSince = -1;

    /** How often another source was asked the same question. */
    private int changes;

    private long untakenBytes;
    private boolean ended;

    /** Questions to the {@link Horizon} that are not reached yet, and where they lie. */
    private final TreeMap<Long, Long> horizons = new TreeMap<>();

    /** The last one that was. */
    private long horizonReached;

    /** Who waits for a question to the horizon, or a later one, to be reached; by their tickets. */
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

    // Asking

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

    /** @param number at which the replicas answer whether or not there are events */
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
        if (!replicas.up[source]) {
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

    /** Others are members now, and are asked anew. */
    void regroup(long tick, Effects out) {
        answers = new Events[replicas.end()];
        source %= replicas.end();
        if (asks) {
            ask(until, tick, out);
        }
    }

    /** The application has taken so many bytes of events. */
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
        // Once all were asked it is the network that is slow, and not they.
        long patience = (long) config.get().fetchTicks()
                << Math.min(changes / replicas.members().ids().size(), 20);
        if (lacksSince >= 0 && tick - lacksSince >= patience) {
            askAnother(tick, out);
        }
        if (tick - askedTick >= 2L * config.get().retransmitTicks()) {
            // It may have been lost, and replicas forget what nobody repeats.
            askedTick = tick;
            for (int replica : replicas.allUp()) {
                onUp(replica, out);
            }
        }
    }

    /** The next replica is the source. */
    private void askAnother(long tick, Effects out) {
        source = another();
        changes++;
        lacksSince = tick;
        // It may have answered already, without the events.
        answers[source] = null;
        sent(List.of());
        send(source, out);
    }

    private int another() {
        int next = source;
        do {
            next = (next + 1) % replicas.end();
        } while (next != source && !replicas.up[next]);
        return next;
    }

    // Answers

    Optional<Ignored> onAnswer(int from, Events answer, long tick, Effects out) {
        if (!asks || answer.nonce() != nonce) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        answers[from] = answer;
        // An earlier source may have been slow, and no liar.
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

    /** Whether f + 1 replicas say that there is nothing to follow here (any more). */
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

    /** The last place up to which f + 1 replicas have what came from the source, where that is further than before. */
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

    /** What a replica says of everything up to {@code place}; nothing where it does not say. */
    private static Optional<Digest> digestAt(Events answer, Place place) {
        boolean says = answer.standing() == Standing.KEPT && answer.upTo().compareTo(place) >= 0;
        return says ? digestAt(answer.marks(), place) : Optional.empty();
    }

    /** Nothing for a place in the midst of a link: some of its events lie before it, and some behind. */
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

    /** Hands out what is believed, and asks what comes then. */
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

    /** Whether f + 1 replicas agree on something else than what the source has sent. */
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
            // It may have taken a checkpoint earlier than the others, at which the oldest events go.
            askAnother(tick, out);
        } else if (told != null && told.content().isPresent() && told.upTo().compareTo(lacking.get()) >= 0) {
            // Without events it is an answer from before it was the source.
            out.add(new Effect.Distrust(source));
            askAnother(tick, out);
        } else if (lacksSince < 0) {
            lacksSince = tick;
        }
    }

    // Quiet or withheld

    /** The question to the horizon was answered, or its answer is better known. */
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

    /** Keeps a question only where no later one lies before it, since that one answers it too. */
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

    /** Says which questions are reached. A later one that is reached answers those before. */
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

    /** Tells {@link Effect.Synced} once this question, or a later one, is reached. */
    void sync(long syncTicket, long question) {
        syncs.put(syncTicket, question);
    }
}
