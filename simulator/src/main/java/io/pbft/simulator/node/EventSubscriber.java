package io.pbft.simulator.node;

import io.pbft.client.core.Effect;
import io.pbft.client.core.Input;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.proof.EventChain;
import io.pbft.simulator.check.SubscriptionCheck;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The event subscription of a client. After a restart it resumes from the last event received, like an application that
 * persists its position. Not thread-safe.
 */
final class EventSubscriber {
    private final World world;
    private final int client;
    private final Bytes prefix;
    private final SubscriptionCheck subscriptionCheck;
    private final Consumer<Input> inputSink;

    /** For each horizon query, the highest sequence number in any reply at the time of the query. */
    private final TreeMap<Long, Long> replySeqByQuery = new TreeMap<>();

    private long ticket = Long.MIN_VALUE;
    private Place lastPosition = Place.START;

    /** @param inputSink passes inputs to the client's current process */
    EventSubscriber(World world, int client, SubscriptionCheck subscriptionCheck, Consumer<Input> inputSink) {
        this.world = world;
        this.client = client;
        // Some clients subscribe to all events, and the rest to a single key.
        this.prefix = client % 2 == 0 ? Bytes.EMPTY : Bytes.utf8("k" + client % 3);
        this.subscriptionCheck = subscriptionCheck;
        this.inputSink = inputSink;
    }

    /** Subscribes after a client process has started. */
    void subscribe() {
        ticket++;
        replySeqByQuery.clear();
        inputSink.accept(new Input.Subscribe(ticket, prefix, Bytes.EMPTY, lastPosition));
    }

    /** Returns whether the client has received all matching events. */
    boolean hasAllEvents() {
        return !subscriptionCheck.hasUndeliveredEvents(prefix, lastPosition);
    }

    /** @param highest the highest sequence number in any reply that a client has received */
    void onEffect(Effect effect, long highest) {
        switch (effect) {
            case Effect.DeliverEvents delivery -> {
                subscriptionCheck.onDelivered(client, prefix, lastPosition, delivery.events());
                lastPosition =
                        delivery.events().get(delivery.events().size() - 1).place();
                world.trace()
                        .recordEvent(
                                "told",
                                "c" + client,
                                lastPosition.seq(),
                                delivery.events().size(),
                                "");
                inputSink.accept(new Input.EventsConsumed(ticket, EventChain.encodedSize(delivery.events())));
            }
            case Effect.HorizonQueryStarted queryStarted -> replySeqByQuery.put(queryStarted.queryNumber(), highest);
            case Effect.ReportEventProgress quiet -> {
                subscriptionCheck.onNoMoreEvents(
                        client,
                        prefix,
                        lastPosition,
                        quiet.position(),
                        replySeqByQuery.getOrDefault(quiet.queryNumber(), 0L));
                replySeqByQuery.headMap(quiet.queryNumber()).clear();
            }
            case Effect.EndSubscription end -> {
                world.hitProbe("events " + end.reason());
                if (end.reason() == Events.Availability.GONE) {
                    subscriptionCheck.onGone(client, prefix, lastPosition, end.position());
                    lastPosition = end.position();
                }
                subscribe();
            }
            case Effect.StartAheadOfCluster _ -> subscriptionCheck.onPositionAhead(client, lastPosition);
            case Effect.ReportForgedEvents _ -> world.hitProbe("wrong events");
            case Effect.CompleteSync _,
                    Effect.SubscriptionRejected _,
                    Effect.SendRequest _,
                    Effect.SpreadLargeRequest _,
                    Effect.DiscardSignedRequest _,
                    Effect.SendUnsigned _,
                    Effect.CompleteOperation _,
                    Effect.CompleteRead _,
                    Effect.CompleteCertifiedRead _,
                    Effect.FailCall _,
                    Effect.RequestNewSession _ -> {}
        }
    }
}
