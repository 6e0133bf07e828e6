package io.pbft.client;

import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events.Standing;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The followers of one client, on its thread: between {@link Following} and the client's core. NOT thread-safe. */
final class Followings {
    /** Moments that are remembered until the followers have come that far. */
    private static final int MOMENTS_MAX = 64;

    private static final Logger LOG = LoggerFactory.getLogger(Followings.class);

    private final Consumer<Input> core;
    private final Map<Long, Following> byTicket = new HashMap<>();
    private final Map<Following, Long> tickets = new HashMap<>();
    private final Map<Long, Sync> syncs = new HashMap<>();
    private final TreeMap<Long, Instant> moments = new TreeMap<>();
    private long distrusted;

    private record Sync(Following following, CompletableFuture<Place> seen) {}

    Followings(Consumer<Input> core) {
        this.core = core;
    }

    void begin(Following following, long ticket) {
        byTicket.put(ticket, following);
        tickets.put(following, ticket);
        Following.Wanted wanted = following.wanted;
        core.accept(new Input.Follow(ticket, wanted.prefix(), wanted.below(), wanted.after()));
    }

    void taken(Following following, long bytes) {
        Long ticket = tickets.get(following);
        if (ticket != null) {
            core.accept(new Input.Taken(ticket, bytes));
        }
    }

    void sync(Following following, CompletableFuture<Place> seen, long syncTicket) {
        Long ticket = tickets.get(following);
        if (ticket == null) {
            seen.completeExceptionally(new ClosedException("nobody follows any longer"));
            return;
        }
        syncs.put(syncTicket, new Sync(following, seen));
        core.accept(new Input.Sync(ticket, syncTicket));
    }

    /** It was closed. */
    void end(Following following) {
        Long ticket = tickets.get(following);
        if (ticket != null) {
            core.accept(new Input.Unfollow(ticket));
            forget(ticket, new ClosedException("nobody follows any longer"));
        }
    }

    /** The client ends. */
    void endAll(PbftException why) {
        for (long ticket : List.copyOf(byTicket.keySet())) {
            fail(ticket, why);
        }
    }

    private void fail(long ticket, PbftException why) {
        of(ticket).end(why);
        forget(ticket, why);
    }

    private void forget(long ticket, PbftException why) {
        Following following = byTicket.remove(ticket);
        tickets.remove(following);
        syncs.values().removeIf(sync -> {
            boolean ends = sync.following() == following;
            if (ends) {
                sync.seen().completeExceptionally(why);
            }
            return ends;
        });
    }

    void carryOut(Effect effect) {
        if (effect instanceof Effect.Tell tell) {
            of(tell.ticket()).events(tell.events());
        } else if (effect instanceof Effect.AsksHorizon asks) {
            moments.put(asks.question(), Instant.now());
            forgetMoments();
        } else if (effect instanceof Effect.Quiet quiet) {
            // Where its own moment is forgotten, the one before is as true.
            Map.Entry<Long, Instant> asked = moments.floorEntry(quiet.question());
            if (asked != null) {
                of(quiet.ticket()).quiet(quiet.place(), asked.getValue());
            }
        } else if (effect instanceof Effect.Synced synced) {
            Sync sync = syncs.remove(synced.sync());
            if (sync != null) {
                sync.following().synced(sync.seen(), synced.place());
            }
        } else if (effect instanceof Effect.EndFollowing end) {
            fail(end.ticket(), ended(end.why(), end.place()));
        } else if (effect instanceof Effect.FollowingAhead ahead) {
            fail(ahead.ticket(), ahead(of(ahead.ticket()).wanted.after(), ahead.reached()));
        } else if (effect instanceof Effect.FollowingRejected rejected) {
            fail(
                    rejected.ticket(),
                    new EventsEndedException(
                            EventsEndedException.Reason.NOT_ALLOWED,
                            rejected.place(),
                            "Cannot follow events: " + Calls.KEY_REJECTED + "."));
        } else if (effect instanceof Effect.Distrust distrust) {
            distrusted++;
            if (Long.bitCount(distrusted) == 1) {
                LOG.warn(
                        "replica {} sent other events than f + 1 replicas have ({} such answers so far)",
                        distrust.replica(),
                        distrusted);
            }
        }
    }

    /** Every second one goes where they are too many: a replica, or a follower, may be slow, and speak of an old one. */
    private void forgetMoments() {
        if (moments.size() > MOMENTS_MAX) {
            boolean stays = false;
            for (long question : List.copyOf(moments.keySet())) {
                stays = !stays;
                if (!stays) {
                    moments.remove(question);
                }
            }
        }
    }

    private Following of(long ticket) {
        Following following = byTicket.get(ticket);
        if (following == null) {
            throw new IllegalStateException("the core tells a follower that it was told is gone: " + ticket);
        }
        return following;
    }

    private static EventsEndedException ahead(Place wanted, Place reached) {
        return new EventsEndedException(
                EventsEndedException.Reason.GONE,
                reached,
                "Cannot follow events after " + wanted + ": the cluster has only reached " + reached
                        + ". The position belongs to a different cluster, or to this one before it was restored from a"
                        + " backup. Read the state again and follow from the position of that read.");
    }

    private static EventsEndedException ended(Standing why, Place place) {
        return switch (why) {
            case GONE ->
                new EventsEndedException(
                        EventsEndedException.Reason.GONE,
                        place,
                        "events behind the place asked for are not kept any more: read the state anew, and follow from"
                                + " where that was read; the log begins behind " + place);
            case NONE ->
                new EventsEndedException(
                        EventsEndedException.Reason.NOT_KEPT,
                        place,
                        "this cluster keeps no events: its parameter eventBytesMax is 0. To change that, stop all"
                                + " replicas, and then: pbft params set --dir D eventBytesMax=16777216");
            case REFUSED ->
                new EventsEndedException(
                        EventsEndedException.Reason.NOT_ALLOWED,
                        place,
                        "Cannot follow events: this client was revoked, or its permissions do not cover the prefix.");
            case KEPT -> throw new IllegalStateException("events that are kept can be followed");
        };
    }
}
