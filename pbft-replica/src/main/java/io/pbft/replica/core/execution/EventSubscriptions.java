package io.pbft.replica.core.execution;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.Rights;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Mark;
import io.pbft.protocol.message.client.Events.Standing;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.state.AnswerQuota;
import io.pbft.replica.core.state.ReplicaState;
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
    static final int FORGOTTEN_MILLIS = 10_000;

    public static final int SCAN_BYTES_MAX = 1 << 20;

    /** All clients together may use this many times the quota of one client. */
    public static final int SHARED_QUOTAS = 4;

    /** The charge, in bytes, for checking a request and for matching one event against its prefix. */
    private static final int CHECK_COST = 128;

    private static final int MATCH_COST = 8;

    /** The only account of {@link #sharedQuota}. */
    private static final int ALL = 0;

    private static final class Waiting {
        Follow question;

        /** The request is not answered before this sequence number is executed. */
        long notBefore;

        long askedTick;

        /** The log has no matching event up to this sequence number. Valid until the log is loaded again. */
        long searched;

        long loads;

        /** Whether it is in {@link Client#unchecked}. */
        boolean queued;

        Waiting(Follow question) {
            this.question = question;
        }
    }

    private static final class Client {
        final int id;
        final TreeMap<Long, Waiting> byId = new TreeMap<>();

        /** Requests that were not checked since they arrived or since the last batch was executed. */
        final ArrayDeque<Waiting> unchecked = new ArrayDeque<>();

        /** Whether it is in {@link EventSubscriptions#turns} or {@link EventSubscriptions#throttled}. */
        boolean scheduled;

        Client(int id) {
            this.id = id;
        }
    }

    private final ReplicaState state;
    private final AnswerQuota quota;
    private final AnswerQuota sharedQuota;

    /** Clients with at least one waiting request. */
    private final TreeMap<Integer, Client> clients = new TreeMap<>();

    private final ArrayDeque<Client> turns = new ArrayDeque<>();

    /** Clients that have used up their quota. They get their next turn after a tick. */
    private final List<Client> throttled = new ArrayList<>();

    private int waitingCount;

    /** The last executed sequence number when all waiting requests were last queued. */
    private long queuedAt;

    public EventSubscriptions(ReplicaState state) {
        this.state = state;
        this.quota = new AnswerQuota(state);
        this.sharedQuota = new AnswerQuota(state, SHARED_QUOTAS);
    }

    public void onFollow(NodeId client, Follow question) {
        if (client.index() >= Administrators.FIRST_ID) {
            state.ignore(IgnoreReason.FOLLOW_FROM_ADMINISTRATOR);
            return;
        }
        if (question.upToDate() && state.isRejoining()) {
            // A rejoining replica does not know which COMMITs it promised.
            state.ignore(IgnoreReason.FOLLOW_WHILE_REJOINING);
            return;
        }
        if (question.upToDate()
                && (state.isAtEraBoundary() || !state.registry.plans().mayRead(question.era()))) {
            // As with reads, a quorum of the members that the client knows may have missed this era's decisions.
            state.ignore(IgnoreReason.FOLLOW_ACROSS_ERA_BOUNDARY);
            return;
        }
        int own = waits(client.index());
        Client known = clients.get(client.index());
        boolean isNew = known == null || !known.byId.containsKey(question.id());
        if (isNew && (own >= PER_CLIENT_MAX || (waitingCount >= WAITING_MAX && !makeRoom(own)))) {
            state.ignore(IgnoreReason.FOLLOW_QUEUE_FULL);
            return;
        }
        Client owner = clients.computeIfAbsent(client.index(), Client::new);
        Waiting asked = owner.byId.computeIfAbsent(question.id(), id -> new Waiting(question));
        waitingCount += isNew ? 1 : 0;
        // A repeated request still refers to the moment at which it first arrived.
        if (isNew || !asked.question.equals(question)) {
            CheckpointCertificate installing = state.transferTarget();
            asked.question = question;
            asked.searched = 0;
            asked.notBefore = question.upToDate()
                    ? Math.max(state.log.highestCommitSent(), installing == null ? 0 : installing.seq())
                    : 0;
        }
        asked.askedTick = state.tick();
        queue(owner, asked);
    }

    /** Returns the number of unanswered requests from a client. */
    int waits(int client) {
        Client known = clients.get(client);
        return known == null ? 0 : known.byId.size();
    }

    /** Evicts a request of the client that has the most, so that a few greedy clients cannot lock out the rest. */
    private boolean makeRoom(int own) {
        Client victim = Collections.max(clients.values(), Comparator.comparingInt(client -> client.byId.size()));
        if (victim.byId.size() <= own + 1) {
            return false;
        }
        remove(victim, victim.byId.firstEntry().getValue());
        return true;
    }

    private void queue(Client client, Waiting asked) {
        if (!asked.queued) {
            asked.queued = true;
            client.unchecked.add(asked);
        }
        if (!client.scheduled) {
            client.scheduled = true;
            turns.add(client);
        }
    }

    private void remove(Client client, Waiting asked) {
        client.byId.remove(asked.question.id());
        waitingCount--;
        if (asked.queued) {
            client.unchecked.remove(asked);
        }
        if (client.byId.isEmpty()) {
            clients.remove(client.id);
        }
    }

    public void tick() {
        if (clients.isEmpty() && turns.isEmpty() && throttled.isEmpty()) {
            return;
        }
        long patience = state.ticks(FORGOTTEN_MILLIS);
        for (Client client : List.copyOf(clients.values())) {
            for (Waiting asked : List.copyOf(client.byId.values())) {
                if (state.tick() - asked.askedTick >= patience) {
                    remove(client, asked);
                }
            }
        }
        turns.addAll(throttled);
        throttled.clear();
        turns.removeIf(client -> client.byId.isEmpty());
    }

    /** Answers the requests that the quotas allow. Answers none during a state transfer, as the old state may be wrong. */
    public void answer(Effects out) {
        if (state.isTransferringState()) {
            queuedAt = -1;
            return;
        }
        if (queuedAt != state.lastExecuted()) {
            queuedAt = state.lastExecuted();
            clients.values().forEach(client -> client.byId.values().forEach(asked -> queue(client, asked)));
        }
        while (!turns.isEmpty() && sharedQuota.isLeft(ALL)) {
            Client client = turns.remove();
            if (!quota.isLeft(client.id)) {
                throttled.add(client);
                continue;
            }
            Waiting asked = client.unchecked.poll();
            if (asked != null) {
                asked.queued = false;
                check(client, asked, out);
            }
            client.scheduled = !client.unchecked.isEmpty();
            if (client.scheduled) {
                turns.add(client);
            }
        }
    }

    private void check(Client client, Waiting asked, Effects out) {
        charge(client.id, CHECK_COST);
        Events answer;
        if (state.registry.serves(client.id)) {
            answer = answerTo(client.id, asked);
            if (answer == null) {
                return;
            }
        } else {
            // Only a revocation is final. A client that is unknown here may be registered by a later batch.
            answer = state.registry.isRevoked(client.id)
                    ? new Events(asked.question, Standing.REFUSED, Place.endOf(state.lastExecuted()))
                    : null;
        }
        remove(client, asked);
        if (answer != null) {
            out.add(new Effect.Send(NodeId.client(client.id), answer));
        }
    }

    private void charge(int client, long bytes) {
        quota.draw(client, bytes);
        sharedQuota.draw(ALL, bytes);
    }

    private @Nullable Events answerTo(int client, Waiting asked) {
        Follow question = asked.question;
        if (state.lastExecuted() < asked.notBefore) {
            return null;
        }
        boolean isDue = state.lastExecuted() >= question.until();
        Place executed = Place.endOf(state.lastExecuted());
        if (question.after().equals(Place.NOW)) {
            return isDue ? new Events(question, Standing.KEPT, executed) : null;
        }
        // Permissions apply to a service's own keys, but the events of a named service carry its prefix.
        Rights rights = state.registry.rights(client);
        if (!rights.cover(question.prefix()) && !rights.cover(Service.withoutPrefix(question.prefix()))) {
            return new Events(question, Standing.REFUSED, executed);
        }
        if (!state.events.isKept()) {
            return new Events(question, Standing.NONE, executed);
        }
        long gone = state.events.gone();
        if (gone > 0 && question.after().compareTo(Place.endOf(gone)) < 0) {
            return new Events(question, Standing.GONE, Place.endOf(gone));
        }
        Events found = search(client, asked);
        return isDue || !found.marks().isEmpty() || !found.upTo().equals(executed) ? found : null;
    }

    /** Finds the events after the requested position, as far as one response and one turn allow, and charges for it. */
    private Events search(int client, Waiting asked) {
        Follow question = asked.question;
        if (asked.loads != state.events.loads()) {
            asked.loads = state.events.loads();
            asked.searched = 0;
        }
        long after = question.after().seq();
        long first = question.after().equals(Place.endOf(after)) ? after + 1 : after;
        EventChain chain = new EventChain(question.full());
        int room = Limits.EVENTS_BYTES_MAX;
        Place upTo = Place.endOf(state.lastExecuted());
        long decodedBefore = state.events.decodedBytes();
        long scanned = 0;
        long matched = 0;
        for (List<Emitted> batch : state.events.from(Math.max(first, asked.searched + 1))) {
            matched += batch.size();
            List<Emitted> wanted = wanted(batch, question);
            List<Emitted> link = chain.marks().size() < Limits.EVENT_LINKS_MAX ? fitting(wanted, room) : List.of();
            if (!link.isEmpty()) {
                chain.add(link);
                room -= (int) EventChain.bytes(link);
            }
            if (link.size() < wanted.size()) {
                upTo = chain.marks().get(chain.marks().size() - 1).place();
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
        List<Mark> marks = chain.marks();
        if (marks.isEmpty()) {
            asked.searched = upTo.seq();
        }
        return new Events(
                question.id(),
                question.nonce(),
                Standing.KEPT,
                upTo,
                marks,
                question.full() ? Optional.of(chain.content()) : Optional.empty());
    }

    private static List<Emitted> wanted(List<Emitted> batch, Follow question) {
        return batch.stream()
                .filter(event -> question.wants(event.key()) && event.place().compareTo(question.after()) > 0)
                .toList();
    }

    /** Returns the longest prefix of {@code events} that fits into a link of {@code room} bytes. */
    private static List<Emitted> fitting(List<Emitted> events, int room) {
        int left = room - EventChain.LINK_BYTES;
        int count = 0;
        while (count < events.size() && left >= EventChain.bytes(events.get(count))) {
            left -= EventChain.bytes(events.get(count));
            count++;
        }
        return events.subList(0, count);
    }
}
