package io.pbft.client;

import io.pbft.protocol.Place;
import java.time.Instant;
import java.util.List;

/**
 * Receives the events of a replicated service. Each event is delivered once, in order, and only after f + 1 replicas
 * agree on it. These guarantees hold across view changes, replica restarts and reconnections.
 *
 * <p>Methods are called one at a time on the {@link ClientConfig#callbacks()} executor. They may block, in which case
 * events wait at the replicas. Blocked subscribers delay other ones only if their events fill their share of {@link
 * ClientConfig#withReceiveBytesMax}. If a method throws, the subscription ends, and {@link #onEnd} receives the exception.
 * An exception that is not a {@link PbftException} arrives as the cause of a {@link ClosedException}.
 *
 * @param <E> the event type
 */
public interface Follower<E> {
    /**
     * Receives new events.
     *
     * @param events one or more events from the same batch, in order. A very large batch is delivered in several calls
     */
    void onEvents(List<E> events);

    /**
     * Reports that all events up to {@code place} have been delivered, including those of every operation that had
     * completed at {@code asOf}. This method is called about twice a second, even if there are no events. If the calls
     * stop, events are being delayed or the cluster is unreachable.
     */
    default void onQuiet(Place place, Instant asOf) {}

    /**
     * Reports that the subscription has ended. This method is not called after {@link Following#close}.
     *
     * @param cause an {@link EventsEndedException}, which has the position to resume from, a {@link ClosedException},
     *     or an {@link OverloadedException} if the client has too many subscriptions
     */
    void onEnd(PbftException cause);
}
