package io.pbft.client.core.events;

import static io.pbft.client.core.events.UnconsumedEvents.ITEM_OVERHEAD_BYTES;

import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Ignored;
import io.pbft.client.core.Input;
import io.pbft.client.core.ReplicaTracker;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.proof.EventChain.BatchEvents;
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

    final long ticket;
    final long id;
    private final Bytes prefix;
    private final Bytes upperBound;
    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final UnconsumedEvents.Backlog backlog;

    /** The position up to which events were delivered, or {@link Place#NOW} until that position is resolved. */
    private Place deliveredUpTo;

    /** The requested start position, and the first horizon query that was sent after the subscription started. */
    private final Place startPosition;

    private long firstHorizonQuery = Long.MAX_VALUE;

    private long nonce;
    private boolean queryInFlight;
    private long replyAtSeq;
    private long querySentTick;

    /** When the stream last advanced or started. Repeating a query does not change it. */
    private long advancedTick;

    private int sourceReplica;
    private @Nullable Events[] replies;
    private List<BatchEvents> sourceBatches = List.of();
    private List<ChainMark> sourceMarks = List.of();

    /** The replica that sent {@link #sourceBatches}, and their memory. */
    private int batchesSender;

    private long batchesBytes;

    /** The tick since which f + 1 replicas have reported events that the source has not sent, or -1. */
    private long sourceLagsSinceTick = -1;

    /** The number of source changes during the current query. */
    private int sourceSwitchCount;

    private boolean ended;

    /** The target sequence numbers of the {@link CommitHorizon} queries that the stream has not reached, by query number. */
    private final TreeMap<Long, Long> horizonSeqByQuery = new TreeMap<>();

    /** The latest horizon query that the stream has reached. */
    private long lastReachedQuery;

    /** The horizon query that each pending sync waits for, by sync ticket. */
    private final TreeMap<Long, Long> queryBySyncTicket = new TreeMap<>();

    EventStream(
            Input.Subscribe follow,
            long id,
            int sourceReplica,
            Supplier<ClientCoreConfig> config,
            ReplicaTracker replicas,
            UnconsumedEvents.Backlog backlog) {
        this.backlog = backlog;
        this.ticket = follow.ticket();
        this.prefix = follow.prefix();
        this.upperBound = follow.upperBound();
        this.deliveredUpTo = follow.after();
        this.startPosition = follow.after();
        this.id = id;
        this.sourceReplica = sourceReplica;
        this.config = config;
        this.replicas = replicas;
        this.replies = new Events[replicas.idLimit()];
    }

    // Queries

    void begin(long tick, Effects out) {
        advancedTick = tick;
        if (!deliveredUpTo.equals(Place.NOW)) {
            sendQuery(Long.MAX_VALUE, tick, out);
        }
    }

    /** Checks the start position against the answers to this horizon question and all later ones. */
    void setFirstHorizonQuery(long queryNumber) {
        firstHorizonQuery = queryNumber;
    }

    Place position() {
        return deliveredUpTo;
    }

    /** @param number the sequence number at which the replicas reply even if there are no events */
    private void sendQuery(long number, long tick, Effects out) {
        Arrays.fill(replies, null);
        setSourceBatches(List.of());
        queryInFlight = backlog.wantsEvents();
        if (!queryInFlight) {
            return;
        }
        nonce++;
        replyAtSeq = number;
        querySentTick = tick;
        sourceLagsSinceTick = -1;
        sourceSwitchCount = 0;
        if (!replicas.isConnected(sourceReplica)) {
            sourceReplica = nextSource();
        }
        for (int replica : replicas.connectedIds()) {
            send(replica, out);
        }
    }

    private void send(int replica, Effects out) {
        out.add(new Effect.SendUnsigned(
                replica,
                new FollowRequest(
                        id, nonce, prefix, upperBound, deliveredUpTo, replyAtSeq, false, replica == sourceReplica)));
    }

    private void setSourceBatches(List<BatchEvents> received) {
        sourceBatches = received;
        sourceMarks = received.stream()
                .map(link -> new ChainMark(link.lastPosition(), link.digest()))
                .toList();
        batchesBytes = received.stream()
                .mapToLong(link ->
                        EventChain.encodedSize(link.events()) + (link.events().size() + 1L) * ITEM_OVERHEAD_BYTES)
                .sum();
    }

    long advancedTick() {
        return advancedTick;
    }

    /** Returns the memory that a replica's unconfirmed reply occupies. */
    long bufferedBytes(int replica) {
        Events reply = replies[replica];
        long replyBytes = reply == null
                ? 0
                : reply.content().map(Bytes::size).orElse(0)
                        + (long) reply.marks().size() * ITEM_OVERHEAD_BYTES;
        return replyBytes + (batchesSender == replica ? batchesBytes : 0);
    }

    /** Treats a replica's reply as lost, so that the query is repeated later. */
    void discardReply(int replica) {
        replies[replica] = null;
        if (batchesSender == replica) {
            setSourceBatches(List.of());
        }
    }

    void onReplicaConnected(int replica, Effects out) {
        if (queryInFlight && replies[replica] == null) {
            send(replica, out);
        }
    }

    /** Repeats the current query for a new membership. */
    void switchMembership(long tick, Effects out) {
        replies = new Events[replicas.idLimit()];
        sourceReplica %= replicas.idLimit();
        if (queryInFlight) {
            sendQuery(replyAtSeq, tick, out);
        }
    }

    /** Records that the application has consumed events, and resumes querying if backpressure has ended. */
    void onEventsConsumed(long bytes, long tick, Effects out) {
        backlog.release(bytes);
        resume(tick, out);
    }

    private void resume(long tick, Effects out) {
        if (!queryInFlight && !deliveredUpTo.equals(Place.NOW) && backlog.wantsEvents()) {
            sendQuery(lowestHorizonSeq(), tick, out);
        }
    }

    void onRemoved() {
        backlog.close();
    }

    void tick(long tick, Effects out) {
        if (!queryInFlight) {
            resume(tick, out);
            return;
        }
        // Back off after each full rotation, because the network is then the likely cause of the delay.
        long timeoutTicks = (long) config.get().fetchDelayTicks()
                << Math.min(sourceSwitchCount / replicas.members().ids().size(), 20);
        if (sourceLagsSinceTick >= 0 && tick - sourceLagsSinceTick >= timeoutTicks) {
            switchSource(tick, out);
        }
        if (tick - querySentTick >= 2L * config.get().retransmitTicks()) {
            // The query may have been lost, and replicas discard queries that are not repeated.
            querySentTick = tick;
            for (int replica : replicas.connectedIds()) {
                onReplicaConnected(replica, out);
            }
        }
    }

    /** Makes the next replica the source. */
    private void switchSource(long tick, Effects out) {
        sourceReplica = nextSource();
        sourceSwitchCount++;
        sourceLagsSinceTick = tick;
        // The new source may already have replied with digests only.
        replies[sourceReplica] = null;
        setSourceBatches(List.of());
        send(sourceReplica, out);
    }

    private int nextSource() {
        int next = sourceReplica;
        do {
            next = (next + 1) % replicas.idLimit();
        } while (next != sourceReplica && !replicas.isConnected(next));
        return next;
    }

    // Replies

    Optional<Ignored> onReply(int from, Events reply, long tick, Effects out) {
        if (!queryInFlight || reply.nonce() != nonce) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        replies[from] = reply;
        // Events from a previous source are usable too, because it may only have been slow.
        if (reply.content().isPresent() && (from == sourceReplica || sourceBatches.isEmpty())) {
            batchesSender = from;
            try {
                setSourceBatches(EventChain.decodeLinks(reply.content().get()));
            } catch (MalformedMessage e) {
                setSourceBatches(List.of());
            }
        }
        if (!endIfUnavailable(out)) {
            Optional<Place> confirmed = confirmedPosition();
            if (confirmed.isPresent()) {
                deliverUpTo(confirmed.get(), tick, out);
            } else {
                detectFaultySource(tick, out);
            }
        }
        return Optional.empty();
    }

    /** Ends the subscription and returns true if f + 1 replicas report that it cannot be served. */
    private boolean endIfUnavailable(Effects out) {
        for (Availability availability : List.of(Availability.GONE, Availability.NONE, Availability.REFUSED)) {
            Optional<Place> place = receivedReplies()
                    .filter(reply -> reply.availability() == availability)
                    // A faulty replica must not send the subscriber back to a position that is gone as well.
                    .filter(reply ->
                            availability != Availability.GONE || reply.upTo().compareTo(deliveredUpTo) > 0)
                    .map(Events::upTo)
                    .sorted(Comparator.reverseOrder())
                    .skip(replicas.quorum().weak() - 1L)
                    .findFirst();
            if (place.isPresent()) {
                queryInFlight = false;
                ended = true;
                out.add(new Effect.EndSubscription(ticket, availability, place.get()));
                return true;
            }
        }
        return false;
    }

    boolean hasEnded() {
        return ended;
    }

    private Stream<Events> receivedReplies() {
        return Arrays.stream(replies).filter(Objects::nonNull).map(Objects::requireNonNull);
    }

    /** Returns the furthest new position up to which f + 1 replicas confirm the source's events. */
    private Optional<Place> confirmedPosition() {
        return Stream.concat(
                        receivedReplies().map(Events::upTo),
                        sourceMarks.stream().map(ChainMark::position))
                .filter(place -> place.compareTo(deliveredUpTo) > 0)
                .sorted(Comparator.reverseOrder())
                .filter(place -> countConfirming(place, digestAt(sourceMarks, place))
                        >= replicas.quorum().weak())
                .findFirst();
    }

    private long countConfirming(Place place, Optional<Digest> digest) {
        return digest.isEmpty()
                ? 0
                : receivedReplies()
                        .filter(reply -> digestAt(reply, place).equals(digest))
                        .count();
    }

    /**
     * Returns a replica's digest of all events up to {@code place}, or empty if its reply does not cover that position.
     */
    private static Optional<Digest> digestAt(Events reply, Place place) {
        boolean coversPosition =
                reply.availability() == Availability.KEPT && reply.upTo().compareTo(place) >= 0;
        return coversPosition ? digestAt(reply.marks(), place) : Optional.empty();
    }

    /** Returns empty for a position inside a link, because that link has events on both sides of the position. */
    private static Optional<Digest> digestAt(List<ChainMark> marks, Place place) {
        int low = 0;
        int high = marks.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (marks.get(middle).position().compareTo(place) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        if (low < marks.size() && marks.get(low).position().seq() == place.seq()) {
            return Optional.empty();
        }
        return Optional.of(low == 0 ? Digest.ZERO : marks.get(low - 1).digest());
    }

    /** Delivers the confirmed events and queries for the following ones. */
    private void deliverUpTo(Place confirmed, long tick, Effects out) {
        Place place = confirmed;
        for (int i = 0;
                i < sourceBatches.size() && sourceMarks.get(i).position().compareTo(place) <= 0;
                i++) {
            List<Emitted> events = backlog.admit(sourceBatches.get(i).events());
            if (events.isEmpty()) {
                // The next query fetches the remaining batches again.
                place = i == 0 ? deliveredUpTo : sourceMarks.get(i - 1).position();
                break;
            }
            out.add(new Effect.DeliverEvents(ticket, events));
        }
        advancedTick = tick;
        deliveredUpTo = place;
        reportReachedHorizon(out);
        sendQuery(lowestHorizonSeq(), tick, out);
    }

    /** Checks whether f + 1 replicas agree on events that the source has altered or not yet sent. */
    private void detectFaultySource(long tick, Effects out) {
        Optional<Place> firstMissing = receivedReplies()
                .flatMap(reply -> Stream.concat(
                        Stream.of(reply.upTo()), reply.marks().stream().limit(1).map(ChainMark::position)))
                .filter(place -> place.compareTo(deliveredUpTo) > 0)
                .filter(place -> receivedReplies()
                        .anyMatch(reply -> countConfirming(place, digestAt(reply, place))
                                >= replicas.quorum().weak()))
                .min(Comparator.naturalOrder());
        if (firstMissing.isEmpty()) {
            return;
        }
        Events sourceReply = replies[sourceReplica];
        if (sourceReply != null && sourceReply.availability() != Availability.KEPT) {
            // The source may be correct: it may have reached a checkpoint first and discarded the oldest events.
            switchSource(tick, out);
        } else if (sourceReply != null
                && sourceReply.content().isPresent()
                && sourceReply.upTo().compareTo(firstMissing.get()) >= 0) {
            // A reply without events would predate its selection as the source, and would prove no fault. Neither would
            // events that a different replica has sent.
            if (batchesSender == sourceReplica) {
                out.add(new Effect.ReportForgedEvents(sourceReplica));
            }
            switchSource(tick, out);
        } else if (sourceLagsSinceTick < 0) {
            sourceLagsSinceTick = tick;
        }
    }

    // Distinguishing an idle cluster from withheld events

    /** Handles the first or a refined result of a horizon query. */
    void onCommitHorizon(CommitHorizon.Query query, long tick, Effects out) {
        if (!query.isHeartbeat && lastReachedQuery >= firstHorizonQuery && queryBySyncTicket.isEmpty()) {
            // The query serves a different subscription. Reaching its horizon would cost this one a round of messages.
            return;
        }
        if (!startPosition.equals(Place.NOW)
                && query.number >= firstHorizonQuery
                && startPosition.seq() > query.horizonSeq()) {
            // The horizon covers every position that this cluster has reported to any client. Waiting for the start
            // position would silently skip all events up to it.
            queryInFlight = false;
            ended = true;
            out.add(new Effect.StartAheadOfCluster(ticket, Place.endOf(query.attestedExecutedSeq())));
            return;
        }
        boolean begins = deliveredUpTo.equals(Place.NOW);
        if (begins) {
            deliveredUpTo = Place.endOf(query.attestedExecutedSeq());
        }
        if (query.number > lastReachedQuery) {
            trackHorizon(query.number, query.horizonSeq());
        }
        reportReachedHorizon(out);
        if (begins || (queryInFlight && lowestHorizonSeq() < replyAtSeq)) {
            sendQuery(lowestHorizonSeq(), tick, out);
        }
    }

    /** Tracks a query, unless a later query has the same or a lower target and therefore subsumes it. */
    private void trackHorizon(long queryNumber, long seq) {
        horizonSeqByQuery.remove(queryNumber);
        if (horizonSeqByQuery.tailMap(queryNumber).values().stream().anyMatch(later -> later <= seq)) {
            return;
        }
        horizonSeqByQuery.headMap(queryNumber).values().removeIf(earlier -> earlier >= seq);
        horizonSeqByQuery.put(queryNumber, seq);
        if (horizonSeqByQuery.size() > HORIZONS_MAX) {
            horizonSeqByQuery.remove(horizonSeqByQuery.lowerKey(horizonSeqByQuery.lastKey()));
        }
    }

    private long lowestHorizonSeq() {
        return horizonSeqByQuery.values().stream().mapToLong(seq -> seq).min().orElse(Long.MAX_VALUE);
    }

    /** Reports the latest horizon query that the stream has reached, which also satisfies all earlier ones. */
    private void reportReachedHorizon(Effects out) {
        Optional<Long> reached = horizonSeqByQuery.descendingMap().entrySet().stream()
                .filter(horizon -> deliveredUpTo.compareTo(Place.endOf(horizon.getValue())) >= 0)
                .map(Map.Entry::getKey)
                .findFirst();
        if (reached.isEmpty()) {
            return;
        }
        lastReachedQuery = reached.get();
        horizonSeqByQuery.headMap(lastReachedQuery, true).clear();
        out.add(new Effect.ReportEventProgress(ticket, deliveredUpTo, lastReachedQuery));
        for (Iterator<Map.Entry<Long, Long>> all = queryBySyncTicket.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<Long, Long> sync = all.next();
            if (sync.getValue() <= lastReachedQuery) {
                out.add(new Effect.CompleteSync(ticket, sync.getKey(), deliveredUpTo));
                all.remove();
            }
        }
    }

    /** Emits {@link Effect.CompleteSync} once the stream reaches the given horizon query or a later one. */
    void registerSync(long syncTicket, long queryNumber) {
        queryBySyncTicket.put(syncTicket, queryNumber);
    }
}
