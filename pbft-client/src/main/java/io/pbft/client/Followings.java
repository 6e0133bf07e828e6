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

/** Connects a client's {@link Following} instances to its core. Confined to the client's thread. */
final class Followings {
    /** The maximum number of horizon query timestamps that are retained until subscribers catch up with them. */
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
            seen.completeExceptionally(new ClosedException("the subscription is closed"));
            return;
        }
        syncs.put(syncTicket, new Sync(following, seen));
        core.accept(new Input.Sync(ticket, syncTicket));
    }

    /** Removes a subscription that was closed. */
    void end(Following following) {
        Long ticket = tickets.get(following);
        if (ticket != null) {
            core.accept(new Input.Unfollow(ticket));
            forget(ticket, new ClosedException("the subscription is closed"));
        }
    }

    /** Fails all subscriptions when the client stops. */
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
            // If this query's timestamp was discarded, an earlier one is still a valid lower bound.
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
                        "replica {} sent events that differ from those of f + 1 replicas ({} such replies so far)",
                        distrust.replica(),
                        distrusted);
            }
        }
    }

    /**
     * Discards every second timestamp. Some old ones must remain, because a slow replica or subscriber may need them.
     */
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
            throw new IllegalStateException("the core produced an effect for a removed subscription: " + ticket);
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
                        "Cannot follow events: the requested position is no longer in the log, which starts after "
                                + place + ". Read the state again and follow from the position of that read.");
            case NONE ->
                new EventsEndedException(
                        EventsEndedException.Reason.NOT_KEPT,
                        place,
                        "this cluster stores no events, because eventBytesMax is 0. To enable events, stop all"
                                + " replicas and run: pbft params set --dir D eventBytesMax=16777216");
            case REFUSED ->
                new EventsEndedException(
                        EventsEndedException.Reason.NOT_ALLOWED,
                        place,
                        "Cannot follow events: this client was revoked, or its permissions do not cover the prefix.");
            case KEPT -> throw new IllegalStateException("KEPT is not a reason to end a subscription");
        };
    }
}
