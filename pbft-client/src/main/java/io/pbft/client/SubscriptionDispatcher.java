package io.pbft.client;

import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events.Availability;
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
final class SubscriptionDispatcher {
    /** The maximum number of horizon query timestamps that are retained until subscribers catch up with them. */
    private static final int QUERY_TIMES_MAX = 64;

    private static final Logger LOG = LoggerFactory.getLogger(SubscriptionDispatcher.class);

    private final Consumer<Input> core;
    private final Map<Long, Following> byTicket = new HashMap<>();
    private final Map<Following, Long> tickets = new HashMap<>();
    private final Map<Long, PendingSync> syncs = new HashMap<>();
    private final TreeMap<Long, Instant> horizonQueryTimes = new TreeMap<>();
    private long forgedEventReports;

    private record PendingSync(Following following, CompletableFuture<Place> future) {}

    SubscriptionDispatcher(Consumer<Input> core) {
        this.core = core;
    }

    void begin(Following following, long ticket) {
        byTicket.put(ticket, following);
        tickets.put(following, ticket);
        Following.SubscriptionRange wanted = following.range;
        core.accept(new Input.Subscribe(ticket, wanted.prefix(), wanted.upperBound(), wanted.after()));
    }

    void acknowledge(Following following, long bytes) {
        Long ticket = tickets.get(following);
        if (ticket != null) {
            core.accept(new Input.EventsConsumed(ticket, bytes));
        }
    }

    void sync(Following following, CompletableFuture<Place> seen, long syncTicket) {
        Long ticket = tickets.get(following);
        if (ticket == null) {
            seen.completeExceptionally(new ClosedException("the subscription is closed"));
            return;
        }
        syncs.put(syncTicket, new PendingSync(following, seen));
        core.accept(new Input.Sync(ticket, syncTicket));
    }

    /** Removes a subscription that was closed. */
    void end(Following following) {
        Long ticket = tickets.get(following);
        if (ticket != null) {
            core.accept(new Input.Unsubscribe(ticket));
            remove(ticket, new ClosedException("the subscription is closed"));
        }
    }

    /** Fails all subscriptions when the client stops. */
    void failAll(PbftException why) {
        for (long ticket : List.copyOf(byTicket.keySet())) {
            fail(ticket, why);
        }
    }

    private void fail(long ticket, PbftException why) {
        subscription(ticket).end(why);
        remove(ticket, why);
    }

    private void remove(long ticket, PbftException why) {
        Following following = byTicket.remove(ticket);
        tickets.remove(following);
        syncs.values().removeIf(sync -> {
            boolean ends = sync.following() == following;
            if (ends) {
                sync.future().completeExceptionally(why);
            }
            return ends;
        });
    }

    void executeEffect(Effect effect) {
        if (effect instanceof Effect.DeliverEvents tell) {
            subscription(tell.ticket()).deliverEvents(tell.events());
        } else if (effect instanceof Effect.HorizonQueryStarted asks) {
            horizonQueryTimes.put(asks.queryNumber(), Instant.now());
            thinOutQueryTimes();
        } else if (effect instanceof Effect.ReportProgress quiet) {
            // If this query's timestamp was discarded, an earlier one is still a valid lower bound.
            Map.Entry<Long, Instant> asked = horizonQueryTimes.floorEntry(quiet.queryNumber());
            if (asked != null) {
                subscription(quiet.ticket()).deliverProgress(quiet.position(), asked.getValue());
            }
        } else if (effect instanceof Effect.CompleteSync synced) {
            PendingSync sync = syncs.remove(synced.syncTicket());
            if (sync != null) {
                sync.following().completeSync(sync.future(), synced.position());
            }
        } else if (effect instanceof Effect.EndSubscription end) {
            fail(end.ticket(), endedException(end.reason(), end.position()));
        } else if (effect instanceof Effect.SubscriptionAhead ahead) {
            fail(
                    ahead.ticket(),
                    aheadOfClusterException(subscription(ahead.ticket()).range.after(), ahead.clusterPosition()));
        } else if (effect instanceof Effect.SubscriptionRejected rejected) {
            fail(
                    rejected.ticket(),
                    new EventsEndedException(
                            EventsEndedException.Reason.NOT_ALLOWED,
                            rejected.position(),
                            "Cannot follow events: " + CallTracker.KEY_REJECTED_MESSAGE + "."));
        } else if (effect instanceof Effect.ReportForgedEvents distrust) {
            forgedEventReports++;
            if (Long.bitCount(forgedEventReports) == 1) {
                LOG.warn(
                        "replica {} sent events that differ from those of f + 1 replicas ({} such replies so far)",
                        distrust.replica(),
                        forgedEventReports);
            }
        }
    }

    /**
     * Discards every second timestamp. Some old ones must remain, because a slow replica or subscriber may need them.
     */
    private void thinOutQueryTimes() {
        if (horizonQueryTimes.size() > QUERY_TIMES_MAX) {
            boolean stays = false;
            for (long question : List.copyOf(horizonQueryTimes.keySet())) {
                stays = !stays;
                if (!stays) {
                    horizonQueryTimes.remove(question);
                }
            }
        }
    }

    private Following subscription(long ticket) {
        Following following = byTicket.get(ticket);
        if (following == null) {
            throw new IllegalStateException("the core produced an effect for a removed subscription: " + ticket);
        }
        return following;
    }

    private static EventsEndedException aheadOfClusterException(Place wanted, Place reached) {
        return new EventsEndedException(
                EventsEndedException.Reason.GONE,
                reached,
                "Cannot follow events after " + wanted + ": the cluster has only reached " + reached
                        + ". The position belongs to a different cluster, or to this one before it was restored from a"
                        + " backup. Read the state again and follow from the position of that read.");
    }

    private static EventsEndedException endedException(Availability why, Place place) {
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
