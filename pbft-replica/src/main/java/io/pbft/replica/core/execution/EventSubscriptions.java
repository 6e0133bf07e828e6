package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Answers FOLLOW requests. A request waits here until there is something to report, and is answered once. The replica then
 * remembers only its prefix, so that the {@link PrefixIndex} also serves the subscriber's next request. NOT thread-safe.
 *
 * <p>Memory is limited per client and in total. A new request displaces the one that arrived first, which usually belongs to
 * a closed subscription. Otherwise its client resends it, so too many subscriptions degrade to polling instead of starving
 * (rule: no starved watches).
 *
 * <p>Searching the event log runs on the core thread, so it is metered even if it finds nothing. Clients take turns, one
 * request each, within a quota per client and a quota for all clients. One turn searches at most {@link #SCAN_BYTES_MAX}
 * and one more batch. If the search stops there, the response reports how far it got, and the client continues from that
 * position.
 */
public final class EventSubscriptions {
    /** The memory for the requests of one client. Processes that share a key count as one client. */
    static final int CLIENT_BYTES_MAX = 8 << 20;

    /** The memory that a request and its index entry occupy, apart from its prefix and key limit. */
    static final int REQUEST_OVERHEAD_BYTES = 1 << 10;

    /** A request expires after this long. A client that is still interested has resent it by then. */
    static final int EXPIRY_MILLIS = 10_000;

    public static final int SCAN_BYTES_MAX = 1 << 20;

    /** All clients together may use this many times the quota of one client. */
    public static final int SHARED_QUOTA_SCALE = 4;

    /** The charge, in bytes, for checking a request and for matching one event against its prefix. */
    private static final int CHECK_COST = 1 << 10;

    private static final int MATCH_COST = 8;

    /** The only account of {@link #sharedQuota}. */
    private static final int SHARED_ACCOUNT = 0;

    /** Starts the keys of all named services. */
    private static final Bytes NAMED_KEYS = Bytes.wrap(new byte[] {Service.NAMED});

    private static final class PendingRequest implements Comparable<PendingRequest> {
        final Client client;
        final PrefixIndex<PendingRequest>.Entry indexEntry;
        FollowRequest request;

        /** Whether {@link #request} still needs a response. */
        boolean open;

        /** The key in {@link Client#requestsByArrival}. */
        long arrival;

        /** The request is not answered before this sequence number is executed. */
        long notBeforeSeq;

        /** The sequence number at which a waiting request is checked even without events. */
        long wakeSeq;

        long receivedTick;

        /** The log has no matching event up to this sequence number. Valid until the log is loaded again. */
        long searchedUpToSeq;

        long logLoadCount;

        /** Whether it is in {@link Client#uncheckedRequests}. */
        boolean queued;

        PendingRequest(Client client, PrefixIndex<PendingRequest>.Entry indexEntry, FollowRequest request) {
            this.client = client;
            this.indexEntry = indexEntry;
            this.request = request;
        }

        @Override
        public int compareTo(PendingRequest other) {
            int byClient = Integer.compare(client.id, other.client.id);
            return byClient != 0 ? byClient : Long.compare(request.id(), other.request.id());
        }
    }

    private static final class Client {
        final int id;
        final TreeMap<Long, PendingRequest> requestsById = new TreeMap<>();
        final TreeMap<Long, PendingRequest> requestsByArrival = new TreeMap<>();
        long bytes;

        /** Requests that were not checked since they arrived, or since a batch that concerns them was executed. */
        final ArrayDeque<PendingRequest> uncheckedRequests = new ArrayDeque<>();

        /** Whether it is in {@link EventSubscriptions#scheduledClients} or {@link EventSubscriptions#throttledClients}. */
        boolean scheduled;

        Client(int id) {
            this.id = id;
        }

        PendingRequest oldestRequest() {
            return requestsByArrival.firstEntry().getValue();
        }
    }

    private final ReplicaState state;
    private final Registry registry;
    private final ResponseQuota clientQuota;
    private final ResponseQuota sharedQuota;

    /** Clients with at least one request. */
    private final TreeMap<Integer, Client> clients = new TreeMap<>();

    private final ArrayDeque<Client> scheduledClients = new ArrayDeque<>();

    /** Clients that have used up their quota. They get their next turn after a tick. */
    private final List<Client> throttledClients = new ArrayList<>();

    private final PrefixIndex<PendingRequest> index = new PrefixIndex<>();

    /** The open requests that are not queued, by the sequence number that they wait for. They also wait in the index. */
    private final TreeSet<PendingRequest> waitingBySeq =
            new TreeSet<>(Comparator.comparingLong((PendingRequest pending) -> pending.wakeSeq)
                    .thenComparing(Comparator.naturalOrder()));

    private long totalBytes;
    private long lastArrival;

    /** The state that the index reflects: the last executed sequence number, and the log's load count or -1. */
    private long indexedSeq;

    private long indexedLoadCount = -1;

    public EventSubscriptions(ReplicaState state, Registry registry) {
        this.state = state;
        this.registry = registry;
        this.clientQuota = new ResponseQuota(state);
        this.sharedQuota = new ResponseQuota(state, SHARED_QUOTA_SCALE);
    }

    public void onSubscribe(NodeId client, FollowRequest subscribe) {
        if (client.index() >= Administrators.FIRST_ID) {
            state.countIgnored(IgnoreReason.FOLLOW_FROM_ADMINISTRATOR);
            return;
        }
        if (subscribe.upToDate() && state.isRejoining()) {
            // An up-to-date response must cover every batch for which this replica has sent a COMMIT. A rejoining
            // replica has lost that record with its journal, so it could report a position before an acknowledged
            // write.
            state.countIgnored(IgnoreReason.FOLLOW_WHILE_REJOINING);
            return;
        }
        if (subscribe.upToDate()
                && (state.mayEraHaveEnded() || !registry.reconfiguration().mayReadFromEra(subscribe.era()))) {
            // The client treats responses from a quorum of its configured members as proof that it has missed no event.
            // That is false if those members are no longer current, because a later era can commit batches without
            // them.
            state.countIgnored(IgnoreReason.FOLLOW_ACROSS_ERA_BOUNDARY);
            return;
        }
        queueAffectedRequests();
        PendingRequest pending = findOrAdmit(client.index(), subscribe);
        if (pending == null) {
            state.countIgnored(IgnoreReason.FOLLOW_QUEUE_FULL);
            return;
        }
        enqueue(pending);
        // A repeated request keeps the notBeforeSeq of its first arrival. If every retransmission raised it, a slow
        // replica in a busy cluster might never catch up with it, and would never respond.
        if (!pending.open || !pending.request.equals(subscribe)) {
            CheckpointCertificate installing = state.transferTarget();
            if (subscribe.after().compareTo(pending.request.after()) < 0) {
                pending.searchedUpToSeq = 0;
            }
            pending.request = subscribe;
            pending.open = true;
            pending.notBeforeSeq = subscribe.upToDate()
                    ? Math.max(state.log.highestCommitSentSeq(), installing == null ? 0 : installing.seq())
                    : 0;
        }
        pending.receivedTick = state.currentTick();
        pending.client.requestsByArrival.remove(pending.arrival);
        pending.arrival = ++lastArrival;
        pending.client.requestsByArrival.put(pending.arrival, pending);
    }

    /** Returns the record of the request's subscription, or null if there is no memory for a new one. */
    private @Nullable PendingRequest findOrAdmit(int clientId, FollowRequest subscribe) {
        Client known = clients.get(clientId);
        PendingRequest pending = known == null ? null : known.requestsById.get(subscribe.id());
        if (pending != null) {
            if (pending.request.prefix().equals(subscribe.prefix())
                    && pending.request.keyLimit().equals(subscribe.keyLimit())) {
                return pending;
            }
            remove(pending);
        }
        Client owner = clients.getOrDefault(clientId, new Client(clientId));
        int bytes = memoryBytes(subscribe);
        while (owner.bytes + bytes > CLIENT_BYTES_MAX
                || totalBytes + bytes > state.config.heap().subscriptions()) {
            // The largest client pays, so that a few greedy clients cannot lock out the rest.
            Client victim = owner.bytes + bytes > CLIENT_BYTES_MAX
                    ? owner
                    : Collections.max(clients.values(), Comparator.comparingLong(client -> client.bytes));
            if (victim == owner && owner.oldestRequest().queued) {
                // A throttled client would otherwise displace its requests before their turn.
                return null;
            }
            remove(victim.oldestRequest());
        }
        pending = new PendingRequest(owner, index.acquire(subscribe.prefix()), subscribe);
        clients.put(clientId, owner);
        owner.requestsById.put(subscribe.id(), pending);
        owner.bytes += bytes;
        totalBytes += bytes;
        return pending;
    }

    /** The index may hold a second copy of the prefix. */
    private static int memoryBytes(FollowRequest request) {
        return REQUEST_OVERHEAD_BYTES
                + 2 * request.prefix().size()
                + request.keyLimit().size();
    }

    /** Returns the number of stored requests of a client. */
    int storedCount(int client) {
        Client known = clients.get(client);
        return known == null ? 0 : known.requestsById.size();
    }

    private void startWaiting(PendingRequest pending) {
        pending.wakeSeq =
                state.lastExecuted() < pending.notBeforeSeq ? pending.notBeforeSeq : pending.request.untilSeq();
        waitingBySeq.add(pending);
        pending.indexEntry.waiting.add(pending);
    }

    private void stopWaiting(PendingRequest pending) {
        waitingBySeq.remove(pending);
        pending.indexEntry.waiting.remove(pending);
    }

    private void enqueue(PendingRequest pending) {
        Client client = pending.client;
        if (!pending.queued) {
            stopWaiting(pending);
            pending.queued = true;
            client.uncheckedRequests.add(pending);
        }
        if (!client.scheduled) {
            client.scheduled = true;
            scheduledClients.add(client);
        }
    }

    private void remove(PendingRequest pending) {
        Client client = pending.client;
        client.requestsById.remove(pending.request.id());
        client.requestsByArrival.remove(pending.arrival);
        client.bytes -= memoryBytes(pending.request);
        totalBytes -= memoryBytes(pending.request);
        stopWaiting(pending);
        pending.indexEntry.release();
        if (pending.queued) {
            client.uncheckedRequests.remove(pending);
        }
        if (client.requestsById.isEmpty()) {
            clients.remove(client.id);
        }
    }

    public void tick() {
        if (clients.isEmpty() && scheduledClients.isEmpty() && throttledClients.isEmpty()) {
            return;
        }
        long expiryTicks = state.toTicks(EXPIRY_MILLIS);
        for (Client client : List.copyOf(clients.values())) {
            while (client.bytes > 0 && state.currentTick() - client.oldestRequest().receivedTick >= expiryTicks) {
                remove(client.oldestRequest());
            }
        }
        scheduledClients.addAll(throttledClients);
        throttledClients.clear();
        scheduledClients.removeIf(client -> client.requestsById.isEmpty());
    }

    /** Answers the requests that the quotas allow. Answers none during a state transfer, as the old state may be wrong. */
    public void sendResponses(Effects out) {
        queueAffectedRequests();
        if (state.isTransferringState()) {
            return;
        }
        while (!scheduledClients.isEmpty() && sharedQuota.hasCapacity(SHARED_ACCOUNT)) {
            Client client = scheduledClients.remove();
            if (!clientQuota.hasCapacity(client.id)) {
                throttledClients.add(client);
                continue;
            }
            PendingRequest pending = client.uncheckedRequests.poll();
            if (pending != null) {
                pending.queued = false;
                respondIfReady(client, pending, out);
            }
            client.scheduled = !client.uncheckedRequests.isEmpty();
            if (client.scheduled) {
                scheduledClients.add(client);
            }
        }
    }

    /** Queues the waiting requests that new batches concern. All other requests cost nothing until they are resent. */
    private void queueAffectedRequests() {
        if (state.isTransferringState()) {
            indexedLoadCount = -1;
            return;
        }
        boolean reloaded = indexedLoadCount != state.eventLog.loadCount() || state.lastExecuted() < indexedSeq;
        if (!reloaded && indexedSeq == state.lastExecuted()) {
            return;
        }
        indexedLoadCount = state.eventLog.loadCount();
        indexedSeq = state.lastExecuted();
        Set<PendingRequest> affected =
                reloaded ? index.restartAfter(indexedSeq) : index.advanceTo(indexedSeq, state.eventLog);
        while (!waitingBySeq.isEmpty() && waitingBySeq.first().wakeSeq <= indexedSeq) {
            affected.add(waitingBySeq.pollFirst());
        }
        for (Client client : clients.values()) {
            if (!client.scheduled && !registry.maySendRequests(client.id)) {
                client.requestsById.values().stream()
                        .filter(pending -> pending.open)
                        .forEach(affected::add);
            }
        }
        affected.forEach(this::enqueue);
    }

    private void respondIfReady(Client client, PendingRequest pending, Effects out) {
        charge(client.id, CHECK_COST);
        Events reply;
        if (registry.maySendRequests(client.id)) {
            reply = buildResponse(client.id, pending);
            if (reply == null) {
                startWaiting(pending);
                return;
            }
            pending.open = false;
        } else {
            // Only a revocation is final. A client that is unknown here may be registered by a later batch.
            reply = registry.isRevoked(client.id)
                    ? new Events(pending.request, Availability.REFUSED, Place.endOf(state.lastExecuted()))
                    : null;
            remove(pending);
        }
        if (reply != null) {
            out.add(new Effect.Send(NodeId.client(client.id), reply));
        }
    }

    private void charge(int client, long bytes) {
        clientQuota.charge(client, bytes);
        sharedQuota.charge(SHARED_ACCOUNT, bytes);
    }

    private @Nullable Events buildResponse(int client, PendingRequest pending) {
        FollowRequest subscribe = pending.request;
        if (state.lastExecuted() < pending.notBeforeSeq) {
            return null;
        }
        boolean isDue = state.lastExecuted() >= subscribe.untilSeq();
        Place executed = Place.endOf(state.lastExecuted());
        if (subscribe.after().equals(Place.NOW)) {
            return isDue ? new Events(subscribe, Availability.KEPT, executed) : null;
        }
        // Permissions apply to a service's own keys, but the events of a named service carry its prefix.
        Rights rights = registry.permissions(client);
        if (!rights.cover(subscribe.prefix()) && !rights.cover(Service.withoutPrefix(subscribe.prefix()))) {
            return new Events(subscribe, Availability.REFUSED, executed);
        }
        if (!rights.operations().isEmpty() || !isWithinGrant(client, subscribe)) {
            return new Events(subscribe, Availability.REFUSED, executed);
        }
        if (!state.eventLog.isEnabled()) {
            return new Events(subscribe, Availability.NONE, executed);
        }
        long gone = state.eventLog.lastEvictedSeq();
        if (gone > 0 && subscribe.after().compareTo(Place.endOf(gone)) < 0) {
            return new Events(subscribe, Availability.GONE, Place.endOf(gone));
        }
        Events found = searchEventLog(client, pending);
        return isDue || !found.marks().isEmpty() || !found.upTo().equals(executed) ? found : null;
    }

    /**
     * Returns whether the client's grant, if it has one, permits every service whose events the request can match. The
     * keys of all named services start with the byte {@link Service#NAMED}. A request that matches this byte by itself,
     * such as one with an empty prefix and no key limit, would receive the events of all of them. It is therefore
     * refused to every client under a grant.
     */
    private boolean isWithinGrant(int client, FollowRequest subscribe) {
        GrantedClients granted = registry.ownership().granted();
        return subscribe.matches(NAMED_KEYS) ? !granted.contains(client) : granted.mayUse(client, subscribe.prefix());
    }

    /**
     * Finds the events after the requested position, as far as one response and one turn allow, and charges for it. The search
     * stops at a gap, which it reports once the subscriber has all events before it (rule: migrations end watches).
     */
    private Events searchEventLog(int client, PendingRequest pending) {
        FollowRequest subscribe = pending.request;
        if (pending.logLoadCount != state.eventLog.loadCount()) {
            pending.logLoadCount = state.eventLog.loadCount();
            pending.searchedUpToSeq = 0;
        }
        long after = subscribe.after().seq();
        long first = subscribe.after().equals(Place.endOf(after)) ? after + 1 : after;
        EventChain chain = new EventChain(subscribe.fullEvents());
        int bytesLeft = Limits.EVENTS_BYTES_MAX;
        Place upTo = Place.endOf(state.lastExecuted());
        long decodedBefore = state.eventLog.decodedBytes();
        long scanned = 0;
        long matched = 0;
        boolean isAtGap = false;
        for (List<Emitted> batch = nextBatch(pending, Math.max(first, pending.searchedUpToSeq + 1));
                !batch.isEmpty();
                batch = nextBatch(pending, batch.get(0).place().seq() + 1)) {
            matched += batch.size();
            List<Emitted> wanted = matchingEvents(batch, subscribe);
            List<Emitted> chainEvents =
                    chain.marks().size() < Limits.EVENT_LINKS_MAX ? prefixThatFits(wanted, bytesLeft) : List.of();
            if (!chainEvents.isEmpty()) {
                chain.add(chainEvents);
                bytesLeft -= (int) EventChain.encodedSize(chainEvents);
            }
            if (chainEvents.size() < wanted.size()) {
                // Any single event fits into a response, so only a gap can leave the chain empty.
                isAtGap = chain.marks().isEmpty();
                upTo = isAtGap
                        ? wanted.getFirst().place()
                        : chain.marks().getLast().position();
                break;
            }
            scanned += EventChain.encodedSize(batch);
            if (scanned >= SCAN_BYTES_MAX) {
                upTo = Place.endOf(batch.get(0).place().seq());
                break;
            }
        }
        long decoded = state.eventLog.decodedBytes() - decodedBefore;
        charge(client, matched * MATCH_COST + Math.max(decoded, Limits.EVENTS_BYTES_MAX - bytesLeft));
        if (isAtGap) {
            return new Events(subscribe, Availability.GONE, upTo);
        }
        List<ChainMark> marks = chain.marks();
        if (marks.isEmpty()) {
            pending.searchedUpToSeq = upTo.seq();
        }
        return new Events(
                subscribe.id(),
                subscribe.nonce(),
                Availability.KEPT,
                upTo,
                marks,
                subscribe.fullEvents() ? Optional.of(chain.content()) : Optional.empty());
    }

    private List<Emitted> nextBatch(PendingRequest pending, long fromSeq) {
        return state.eventLog.firstBatchFrom(pending.indexEntry.firstCandidateFrom(fromSeq));
    }

    private static List<Emitted> matchingEvents(List<Emitted> batch, FollowRequest subscribe) {
        return batch.stream()
                .filter(event ->
                        isGap(event) ? followsService(subscribe, event.body()) : subscribe.matches(event.key()))
                .filter(event -> event.place().compareTo(subscribe.after()) > 0)
                .toList();
    }

    private static boolean isGap(Emitted event) {
        return Input.Event.isGap(event.client(), event.key());
    }

    /** Returns whether a request can match an event of the service with this prefix. */
    private static boolean followsService(FollowRequest subscribe, Bytes service) {
        return service.isEmpty()
                ? !subscribe.prefix().startsWith(NAMED_KEYS)
                : subscribe.prefix().startsWith(service) || subscribe.matches(service);
    }

    /** Returns the longest prefix of {@code events} that has no gap, and fits into a link of {@code bytesLeft} bytes. */
    private static List<Emitted> prefixThatFits(List<Emitted> events, int bytesLeft) {
        int left = bytesLeft - EventChain.LINK_HEADER_BYTES;
        int count = 0;
        while (count < events.size()
                && !isGap(events.get(count))
                && left >= EventChain.encodedSize(events.get(count))) {
            left -= EventChain.encodedSize(events.get(count));
            count++;
        }
        return events.subList(0, count);
    }
}
