package io.pbft.replica.core.execution;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.Rights;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.message.client.SubscribeRequest;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Answers FOLLOW requests. A request waits here until there is something to report and is discarded with its response, so
 * a replica stores no subscriber's position. NOT thread-safe.
 *
 * <p>Searching the event log runs on the core thread, so it is metered even if it finds nothing. Clients take turns, one
 * request each, within a quota per client and a quota for all clients. One turn searches at most {@link #SCAN_BYTES_MAX}
 * and one more batch. If the search stops there, the response reports how far it got, and the client continues from that
 * position.
 */
public final class EventSubscriptions {
    /** The maximum number of waiting requests per client, and in total. */
    static final int PER_CLIENT_MAX = 64;

    static final int WAITING_MAX = 4_096;

    /** A request expires after this long. A client that is still interested has resent it by then. */
    static final int EXPIRY_MILLIS = 10_000;

    public static final int SCAN_BYTES_MAX = 1 << 20;

    /** All clients together may use this many times the quota of one client. */
    public static final int SHARED_QUOTA_SCALE = 4;

    /** The charge, in bytes, for checking a request and for matching one event against its prefix. */
    private static final int CHECK_COST = 128;

    private static final int MATCH_COST = 8;

    /** The only account of {@link #sharedQuota}. */
    private static final int SHARED_ACCOUNT = 0;

    private static final class PendingRequest {
        SubscribeRequest request;

        /** The request is not answered before this sequence number is executed. */
        long notBeforeSeq;

        long receivedTick;

        /** The log has no matching event up to this sequence number. Valid until the log is loaded again. */
        long searchedUpToSeq;

        long logLoadCount;

        /** Whether it is in {@link Client#unchecked}. */
        boolean queued;

        PendingRequest(SubscribeRequest request) {
            this.request = request;
        }
    }

    private static final class Client {
        final int id;
        final TreeMap<Long, PendingRequest> byId = new TreeMap<>();

        /** Requests that were not checked since they arrived or since the last batch was executed. */
        final ArrayDeque<PendingRequest> unchecked = new ArrayDeque<>();

        /** Whether it is in {@link EventSubscriptions#roundRobin} or {@link EventSubscriptions#throttled}. */
        boolean scheduled;

        Client(int id) {
            this.id = id;
        }
    }

    private final ReplicaState state;
    private final ResponseQuota quota;
    private final ResponseQuota sharedQuota;

    /** Clients with at least one waiting request. */
    private final TreeMap<Integer, Client> clients = new TreeMap<>();

    private final ArrayDeque<Client> roundRobin = new ArrayDeque<>();

    /** Clients that have used up their quota. They get their next turn after a tick. */
    private final List<Client> throttled = new ArrayList<>();

    private int waitingCount;

    /** The last executed sequence number when all waiting requests were last queued. */
    private long lastQueuedSeq;

    public EventSubscriptions(ReplicaState state) {
        this.state = state;
        this.quota = new ResponseQuota(state);
        this.sharedQuota = new ResponseQuota(state, SHARED_QUOTA_SCALE);
    }

    public void onSubscribe(NodeId client, SubscribeRequest question) {
        if (client.index() >= Administrators.FIRST_ID) {
            state.countIgnored(IgnoreReason.FOLLOW_FROM_ADMINISTRATOR);
            return;
        }
        if (question.upToDate() && state.isRejoining()) {
            // A rejoining replica does not know which COMMITs it promised.
            state.countIgnored(IgnoreReason.FOLLOW_WHILE_REJOINING);
            return;
        }
        if (question.upToDate()
                && (state.isAtEraBoundary() || !state.registry.plans().mayRead(question.era()))) {
            // As with reads, a quorum of the members that the client knows may have missed this era's decisions.
            state.countIgnored(IgnoreReason.FOLLOW_ACROSS_ERA_BOUNDARY);
            return;
        }
        int own = pendingCount(client.index());
        Client known = clients.get(client.index());
        boolean isNew = known == null || !known.byId.containsKey(question.id());
        if (isNew && (own >= PER_CLIENT_MAX || (waitingCount >= WAITING_MAX && !evictFromLargestClient(own)))) {
            state.countIgnored(IgnoreReason.FOLLOW_QUEUE_FULL);
            return;
        }
        Client owner = clients.computeIfAbsent(client.index(), Client::new);
        PendingRequest asked = owner.byId.computeIfAbsent(question.id(), id -> new PendingRequest(question));
        waitingCount += isNew ? 1 : 0;
        // A repeated request still refers to the moment at which it first arrived.
        if (isNew || !asked.request.equals(question)) {
            CheckpointCertificate installing = state.transferTarget();
            asked.request = question;
            asked.searchedUpToSeq = 0;
            asked.notBeforeSeq = question.upToDate()
                    ? Math.max(state.log.highestCommitSent(), installing == null ? 0 : installing.seq())
                    : 0;
        }
        asked.receivedTick = state.tick();
        enqueue(owner, asked);
    }

    /** Returns the number of unanswered requests from a client. */
    int pendingCount(int client) {
        Client known = clients.get(client);
        return known == null ? 0 : known.byId.size();
    }

    /** Evicts a request of the client that has the most, so that a few greedy clients cannot lock out the rest. */
    private boolean evictFromLargestClient(int own) {
        Client victim = Collections.max(clients.values(), Comparator.comparingInt(client -> client.byId.size()));
        if (victim.byId.size() <= own + 1) {
            return false;
        }
        remove(victim, victim.byId.firstEntry().getValue());
        return true;
    }

    private void enqueue(Client client, PendingRequest asked) {
        if (!asked.queued) {
            asked.queued = true;
            client.unchecked.add(asked);
        }
        if (!client.scheduled) {
            client.scheduled = true;
            roundRobin.add(client);
        }
    }

    private void remove(Client client, PendingRequest asked) {
        client.byId.remove(asked.request.id());
        waitingCount--;
        if (asked.queued) {
            client.unchecked.remove(asked);
        }
        if (client.byId.isEmpty()) {
            clients.remove(client.id);
        }
    }

    public void tick() {
        if (clients.isEmpty() && roundRobin.isEmpty() && throttled.isEmpty()) {
            return;
        }
        long patience = state.ticks(EXPIRY_MILLIS);
        for (Client client : List.copyOf(clients.values())) {
            for (PendingRequest asked : List.copyOf(client.byId.values())) {
                if (state.tick() - asked.receivedTick >= patience) {
                    remove(client, asked);
                }
            }
        }
        roundRobin.addAll(throttled);
        throttled.clear();
        roundRobin.removeIf(client -> client.byId.isEmpty());
    }

    /** Answers the requests that the quotas allow. Answers none during a state transfer, as the old state may be wrong. */
    public void sendResponses(Effects out) {
        if (state.isTransferringState()) {
            lastQueuedSeq = -1;
            return;
        }
        if (lastQueuedSeq != state.lastExecuted()) {
            lastQueuedSeq = state.lastExecuted();
            clients.values().forEach(client -> client.byId.values().forEach(asked -> enqueue(client, asked)));
        }
        while (!roundRobin.isEmpty() && sharedQuota.hasCapacity(SHARED_ACCOUNT)) {
            Client client = roundRobin.remove();
            if (!quota.hasCapacity(client.id)) {
                throttled.add(client);
                continue;
            }
            PendingRequest asked = client.unchecked.poll();
            if (asked != null) {
                asked.queued = false;
                respondIfReady(client, asked, out);
            }
            client.scheduled = !client.unchecked.isEmpty();
            if (client.scheduled) {
                roundRobin.add(client);
            }
        }
    }

    private void respondIfReady(Client client, PendingRequest asked, Effects out) {
        charge(client.id, CHECK_COST);
        Events answer;
        if (state.registry.maySendRequests(client.id)) {
            answer = buildResponse(client.id, asked);
            if (answer == null) {
                return;
            }
        } else {
            // Only a revocation is final. A client that is unknown here may be registered by a later batch.
            answer = state.registry.isRevoked(client.id)
                    ? new Events(asked.request, Availability.REFUSED, Place.endOf(state.lastExecuted()))
                    : null;
        }
        remove(client, asked);
        if (answer != null) {
            out.add(new Effect.Send(NodeId.client(client.id), answer));
        }
    }

    private void charge(int client, long bytes) {
        quota.charge(client, bytes);
        sharedQuota.charge(SHARED_ACCOUNT, bytes);
    }

    private @Nullable Events buildResponse(int client, PendingRequest asked) {
        SubscribeRequest question = asked.request;
        if (state.lastExecuted() < asked.notBeforeSeq) {
            return null;
        }
        boolean isDue = state.lastExecuted() >= question.untilSeq();
        Place executed = Place.endOf(state.lastExecuted());
        if (question.after().equals(Place.NOW)) {
            return isDue ? new Events(question, Availability.KEPT, executed) : null;
        }
        // Permissions apply to a service's own keys, but the events of a named service carry its prefix.
        Rights rights = state.registry.permissions(client);
        if (!rights.cover(question.prefix()) && !rights.cover(Service.withoutPrefix(question.prefix()))) {
            return new Events(question, Availability.REFUSED, executed);
        }
        if (!state.events.isEnabled()) {
            return new Events(question, Availability.NONE, executed);
        }
        long gone = state.events.lastEvictedSeq();
        if (gone > 0 && question.after().compareTo(Place.endOf(gone)) < 0) {
            return new Events(question, Availability.GONE, Place.endOf(gone));
        }
        Events found = search(client, asked);
        return isDue || !found.marks().isEmpty() || !found.upTo().equals(executed) ? found : null;
    }

    /** Finds the events after the requested position, as far as one response and one turn allow, and charges for it. */
    private Events search(int client, PendingRequest asked) {
        SubscribeRequest question = asked.request;
        if (asked.logLoadCount != state.events.loadCount()) {
            asked.logLoadCount = state.events.loadCount();
            asked.searchedUpToSeq = 0;
        }
        long after = question.after().seq();
        long first = question.after().equals(Place.endOf(after)) ? after + 1 : after;
        EventChain chain = new EventChain(question.fullEvents());
        int room = Limits.EVENTS_BYTES_MAX;
        Place upTo = Place.endOf(state.lastExecuted());
        long decodedBefore = state.events.decodedBytes();
        long scanned = 0;
        long matched = 0;
        for (List<Emitted> batch : state.events.batchesFrom(Math.max(first, asked.searchedUpToSeq + 1))) {
            matched += batch.size();
            List<Emitted> wanted = matchingEvents(batch, question);
            List<Emitted> link =
                    chain.marks().size() < Limits.EVENT_LINKS_MAX ? prefixThatFits(wanted, room) : List.of();
            if (!link.isEmpty()) {
                chain.add(link);
                room -= (int) EventChain.bytes(link);
            }
            if (link.size() < wanted.size()) {
                upTo = chain.marks().get(chain.marks().size() - 1).position();
                break;
            }
            scanned += EventChain.bytes(batch);
            if (scanned >= SCAN_BYTES_MAX) {
                upTo = Place.endOf(batch.get(0).place().seq());
                break;
            }
        }
        long decoded = state.events.decodedBytes() - decodedBefore;
        charge(client, matched * MATCH_COST + Math.max(decoded, Limits.EVENTS_BYTES_MAX - room));
        List<ChainMark> marks = chain.marks();
        if (marks.isEmpty()) {
            asked.searchedUpToSeq = upTo.seq();
        }
        return new Events(
                question.id(),
                question.nonce(),
                Availability.KEPT,
                upTo,
                marks,
                question.fullEvents() ? Optional.of(chain.content()) : Optional.empty());
    }

    private static List<Emitted> matchingEvents(List<Emitted> batch, SubscribeRequest question) {
        return batch.stream()
                .filter(event -> question.matches(event.key()) && event.place().compareTo(question.after()) > 0)
                .toList();
    }

    /** Returns the longest prefix of {@code events} that fits into a link of {@code room} bytes. */
    private static List<Emitted> prefixThatFits(List<Emitted> events, int room) {
        int left = room - EventChain.LINK_HEADER_BYTES;
        int count = 0;
        while (count < events.size() && left >= EventChain.bytes(events.get(count))) {
            left -= EventChain.bytes(events.get(count));
            count++;
        }
        return events.subList(0, count);
    }
}
