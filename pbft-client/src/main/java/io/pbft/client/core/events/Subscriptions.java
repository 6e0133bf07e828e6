package io.pbft.client.core.events;

import io.pbft.client.core.ClientCoreConfig;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Ignored;
import io.pbft.client.core.Input;
import io.pbft.client.core.ReplicaTracker;
import io.pbft.protocol.message.client.Events;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/** The client's subscriptions, with one {@link EventStream} each and a shared {@link CommitHorizon}. Not thread-safe. */
public final class Subscriptions {
    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final CommitHorizon horizon;
    private final TreeMap<Long, EventStream> byTicket = new TreeMap<>();
    private final TreeMap<Long, EventStream> byId = new TreeMap<>();
    private final UnconsumedEvents unconsumed;

    /** For each replica, the bytes of its replies that were buffered since they were last trimmed. */
    private final TreeMap<Integer, Long> newReplyBytes = new TreeMap<>();

    private long lastId;
    private long tick;

    /** For how many consecutive ticks a quorum of replicas has rejected this client's key. */
    private long keyRejectedTicks;

    /** @param idBefore the value that precedes the first ID. Processes that share a key must use different IDs */
    public Subscriptions(Supplier<ClientCoreConfig> config, ReplicaTracker replicas, long idBefore) {
        this.config = config;
        this.replicas = replicas;
        this.unconsumed = new UnconsumedEvents(config.get().unconsumedBytesMax());
        this.lastId = idBefore + CommitHorizon.QUERY_ID_COUNT;
        this.horizon = new CommitHorizon(config, replicas, idBefore + 1);
    }

    public boolean isEmpty() {
        return byTicket.isEmpty();
    }

    public void apply(Input.SubscriptionInput input, Effects out) {
        // The subscription may have ended while this input was queued.
        Optional<EventStream> open = Optional.ofNullable(byTicket.get(input.ticket()));
        switch (input) {
            case Input.Subscribe follow -> {
                lastId++;
                int source = (int) Math.floorMod(lastId, (long) replicas.idLimit());
                EventStream stream =
                        new EventStream(follow, lastId, source, config, replicas, unconsumed.new Backlog());
                byTicket.put(stream.ticket, stream);
                byId.put(stream.id, stream);
                stream.begin(tick, out);
                stream.setFirstHorizonQuery(horizon.requestNewQuery(tick, out));
            }
            case Input.EventsConsumed taken ->
                open.ifPresent(stream -> stream.onEventsConsumed(taken.bytes(), tick, out));
            case Input.SyncSubscription sync ->
                open.ifPresent(stream -> stream.registerSync(sync.syncTicket(), horizon.requestNewQuery(tick, out)));
            case Input.Unsubscribe _ -> open.ifPresent(this::remove);
        }
    }

    private void remove(EventStream stream) {
        byTicket.remove(stream.ticket);
        byId.remove(stream.id);
        stream.onRemoved();
    }

    public Optional<Ignored> onEvents(int from, Events reply, Effects out) {
        if (horizon.ownsQueryId(reply.id())) {
            Optional<CommitHorizon.Query> query = horizon.onReply(from, reply);
            if (query.isEmpty()) {
                return Optional.of(Ignored.UNKNOWN_READ);
            }
            if (query.get().hasQuorum()) {
                for (EventStream stream : List.copyOf(byTicket.values())) {
                    stream.onCommitHorizon(query.get(), tick, out);
                    if (stream.hasEnded()) {
                        remove(stream);
                    }
                }
                horizon.startQueryIfNeeded(tick, out);
            }
            return Optional.empty();
        }
        EventStream stream = byId.get(reply.id());
        if (stream == null) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        Optional<Ignored> ignored = stream.onReply(from, reply, tick, out);
        if (stream.hasEnded()) {
            remove(stream);
        }
        if (ignored.isEmpty()) {
            limitBufferedReplies(from, stream.bufferedBytes(from));
        }
        return ignored;
    }

    /**
     * Limits the unconfirmed replies of one replica, which could otherwise send a megabyte for every subscription. All
     * replicas' replies are retained for the streams that have waited longest, so those always advance.
     */
    private void limitBufferedReplies(int replica, long addedBytes) {
        long half = config.get().bufferedBytesMax() / 2;
        if (newReplyBytes.merge(replica, addedBytes, Long::sum) <= half) {
            return;
        }
        newReplyBytes.remove(replica);
        List<EventStream> streams = new ArrayList<>(byTicket.values());
        streams.sort(Comparator.comparingLong(EventStream::advancedTick));
        long retained = 0;
        for (EventStream stream : streams) {
            if (retained > half && stream.bufferedBytes(replica) > 0) {
                stream.discardReply(replica);
            }
            retained += stream.bufferedBytes(replica);
        }
    }

    public void tick(long now, Effects out) {
        tick = now;
        // Replicas that lag behind a new client's registration also reject its key, but only briefly.
        keyRejectedTicks = replicas.quorumRejectsKey() ? keyRejectedTicks + 1 : 0;
        if (keyRejectedTicks >= config.get().retransmitTicksMax()) {
            for (EventStream stream : List.copyOf(byTicket.values())) {
                out.add(new Effect.SubscriptionRejected(stream.ticket, stream.position()));
                remove(stream);
            }
        }
        if (!isEmpty()) {
            horizon.tick(tick, out);
            byTicket.values().forEach(stream -> stream.tick(tick, out));
        }
    }

    public void switchMembership(Effects out) {
        horizon.switchMembership();
        byTicket.values().forEach(stream -> stream.switchMembership(tick, out));
    }

    public void onReplicaConnected(int replica, Effects out) {
        if (!isEmpty()) {
            horizon.onReplicaConnected(replica, out);
            byTicket.values().forEach(stream -> stream.onReplicaConnected(replica, out));
        }
    }
}
