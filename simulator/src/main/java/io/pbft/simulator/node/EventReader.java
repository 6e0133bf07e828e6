package io.pbft.simulator.node;

import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.proof.EventChain;
import io.pbft.simulator.check.FollowedEvents;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The event subscription of a client. After a restart it resumes from the last event received, like an application that
 * persists its position. Not thread-safe.
 */
final class EventReader {
    private final World world;
    private final int client;
    private final Bytes prefix;
    private final FollowedEvents checks;
    private final Consumer<Input> core;

    /** For each horizon query, the highest sequence number in any reply at the time of the query. */
    private final TreeMap<Long, Long> answered = new TreeMap<>();

    private long ticket = Long.MIN_VALUE;
    private Place last = Place.START;

    /** @param core passes inputs to the client's current process */
    EventReader(World world, int client, FollowedEvents checks, Consumer<Input> core) {
        this.world = world;
        this.client = client;
        // Some clients subscribe to all events, and the rest to a single key.
        this.prefix = client % 2 == 0 ? Bytes.EMPTY : Bytes.utf8("k" + client % 3);
        this.checks = checks;
        this.core = core;
    }

    /** Subscribes after a client process has started. */
    void begin() {
        ticket++;
        answered.clear();
        core.accept(new Input.Follow(ticket, prefix, Bytes.EMPTY, last));
    }

    /** Returns whether the client has received all matching events. */
    boolean isDone() {
        return !checks.hasMore(prefix, last);
    }

    /** @param highest the highest sequence number in any reply that a client has received */
    void take(Effect effect, long highest) {
        if (effect instanceof Effect.Tell tell) {
            checks.told(client, prefix, last, tell.events());
            last = tell.events().get(tell.events().size() - 1).place();
            world.trace().event("told", "c" + client, last.seq(), tell.events().size(), "");
            core.accept(new Input.Taken(ticket, EventChain.bytes(tell.events())));
        } else if (effect instanceof Effect.AsksHorizon asks) {
            answered.put(asks.question(), highest);
        } else if (effect instanceof Effect.Quiet quiet) {
            checks.quiet(client, prefix, last, quiet.place(), answered.getOrDefault(quiet.question(), 0L));
            answered.headMap(quiet.question()).clear();
        } else if (effect instanceof Effect.EndFollowing end) {
            world.probe("events " + end.why());
            if (end.why() == Events.Standing.GONE) {
                checks.gone(client, last);
                last = end.place();
            }
            begin();
        } else if (effect instanceof Effect.FollowingAhead) {
            checks.ahead(client, last);
        } else if (effect instanceof Effect.Distrust) {
            world.probe("wrong events");
        }
    }
}
