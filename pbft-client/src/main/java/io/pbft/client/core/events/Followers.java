package io.pbft.client.core.events;

import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Ignored;
import io.pbft.client.core.Input;
import io.pbft.client.core.Replicas;
import io.pbft.protocol.message.client.Events;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/** The client's subscriptions, with one {@link EventStream} each and a shared {@link Horizon}. Not thread-safe. */
public final class Followers {
    private final Supplier<Config> config;
    private final Replicas replicas;
    private final Horizon horizon;
    private final TreeMap<Long, EventStream> byTicket = new TreeMap<>();
    private final TreeMap<Long, EventStream> byId = new TreeMap<>();
    private long lastId;
    private long tick;

    /** For how many consecutive ticks a quorum of replicas has rejected this client's key. */
    private long rejectedTicks;

    /** @param idBefore the value that precedes the first ID. Processes that share a key must use different IDs */
    public Followers(Supplier<Config> config, Replicas replicas, long idBefore) {
        this.config = config;
        this.replicas = replicas;
        this.lastId = idBefore + Horizon.IDS;
        this.horizon = new Horizon(config, replicas, idBefore + 1);
    }

    public boolean isEmpty() {
        return byTicket.isEmpty();
    }

    public void apply(Input.ForFollower input, Effects out) {
        if (input instanceof Input.Follow follow) {
            lastId++;
            int source = (int) Math.floorMod(lastId, (long) replicas.end());
            EventStream stream = new EventStream(follow, lastId, source, config, replicas);
            byTicket.put(stream.ticket, stream);
            byId.put(stream.id, stream);
            stream.begin(tick, out);
            stream.checkStartFrom(horizon.wantLater(tick, out));
            return;
        }
        EventStream stream = byTicket.get(input.ticket());
        if (stream == null) {
            // The subscription ended while this input was queued.
            return;
        }
        if (input instanceof Input.Taken taken) {
            stream.taken(taken.bytes(), tick, out);
        } else if (input instanceof Input.Sync sync) {
            stream.sync(sync.sync(), horizon.wantLater(tick, out));
        } else {
            forget(stream);
        }
    }

    private void forget(EventStream stream) {
        byTicket.remove(stream.ticket);
        byId.remove(stream.id);
    }

    public Optional<Ignored> onEvents(int from, Events answer, Effects out) {
        if (horizon.isAnswerTo(answer.id())) {
            Optional<Horizon.Question> asked = horizon.onAnswer(from, answer);
            if (asked.isEmpty()) {
                return Optional.of(Ignored.UNKNOWN_READ);
            }
            if (asked.get().isAnswered()) {
                for (EventStream stream : List.copyOf(byTicket.values())) {
                    stream.onHorizon(asked.get(), tick, out);
                    if (stream.hasEnded()) {
                        forget(stream);
                    }
                }
                horizon.askAgain(tick, out);
            }
            return Optional.empty();
        }
        EventStream stream = byId.get(answer.id());
        if (stream == null) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        Optional<Ignored> ignored = stream.onAnswer(from, answer, tick, out);
        if (stream.hasEnded()) {
            forget(stream);
        }
        return ignored;
    }

    public void tick(long now, Effects out) {
        tick = now;
        // Replicas that lag behind a new client's registration also reject its key, but only briefly.
        rejectedTicks = replicas.quorumRejectsKey() ? rejectedTicks + 1 : 0;
        if (rejectedTicks >= config.get().retransmitTicksMax()) {
            for (EventStream stream : List.copyOf(byTicket.values())) {
                out.add(new Effect.FollowingRejected(stream.ticket, stream.position()));
                forget(stream);
            }
        }
        if (!isEmpty()) {
            horizon.tick(tick, out);
            byTicket.values().forEach(stream -> stream.tick(tick, out));
        }
    }

    public void regroup(Effects out) {
        horizon.regroup();
        byTicket.values().forEach(stream -> stream.regroup(tick, out));
    }

    public void onUp(int replica, Effects out) {
        if (!isEmpty()) {
            horizon.onUp(replica, out);
            byTicket.values().forEach(stream -> stream.onUp(replica, out));
        }
    }
}
