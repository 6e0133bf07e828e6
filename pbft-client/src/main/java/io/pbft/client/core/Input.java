package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Verified;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Request;
import java.util.SortedMap;

/** An event that the driver passes to the client core. */
public sealed interface Input {
    /**
     * An operation to order and execute.
     *
     * @param ticket identifies the call in later inputs and effects; must exceed every earlier ticket
     * @param operation at most {@link io.pbft.protocol.Limits#OPERATION_BYTES_MAX} bytes
     * @param isRead whether this is an ordered read, which never completes on the reply of a trusted replica alone
     */
    record Submit(long ticket, Bytes operation, boolean isRead) implements Input {
        public Submit(long ticket, Bytes operation) {
            this(ticket, operation, false);
        }
    }

    /**
     * A request that an earlier process sent. The core switches to its session and sends it unchanged, because replicas
     * penalize a client that signs two different requests with the same number. No operation may be outstanding, and new
     * operations wait for the next session.
     *
     * @param tickets the tickets of the operations whose outcomes are needed, by number
     */
    record Resubmit(Request request, SortedMap<Long, Long> tickets) implements Input {}

    /**
     * A query to answer without ordering, if possible.
     *
     * @param ticket identifies the call in later inputs and effects; must exceed every earlier ticket
     * @param linearizable true for a linearizable read, false if a stale result is acceptable
     * @param needsExactSeq false if a lower bound for {@link AgreedRead#seq} is acceptable
     * @param mayBeOrdered false if the operation could be a write. Such a read is repeated instead of being ordered
     */
    record Read(long ticket, Bytes operation, boolean linearizable, boolean needsExactSeq, boolean mayBeOrdered)
            implements Input {
        public Read(long ticket, Bytes operation, boolean linearizable, boolean needsExactSeq) {
            this(ticket, operation, linearizable, needsExactSeq, true);
        }

        /** A stale read accepts a lower bound, because it must complete on replicas that have stopped in different states. */
        public Read(long ticket, Bytes operation, boolean linearizable) {
            this(ticket, operation, linearizable, linearizable);
        }
    }

    /**
     * A query whose answer a quorum must sign. It is never ordered.
     *
     * @param ticket identifies the call in later inputs and effects; must exceed every earlier ticket
     * @param nonceHigh with {@code nonceLow}, two unpredictable numbers that are not negative
     * @param wallMillis the wall clock in milliseconds since the Unix epoch
     */
    record CertifiedRead(long ticket, Bytes operation, long nonceHigh, long nonceLow, long wallMillis)
            implements Input {}

    /** Reports whether a replica has announced certified reads in its handshake. The core initially assumes that it has. */
    record CertificationAnnounced(int replica, boolean isSupported) implements Input {}

    /** Abandons a call that has timed out or was cancelled. The core responds with {@link Effect.FailCall}. */
    record AbandonCall(long ticket) implements Input {}

    /** An input for one subscription. */
    sealed interface SubscriptionInput extends Input {
        /** Returns the ticket that identifies the subscription. */
        long ticket();
    }

    /**
     * Starts a subscription, whose events are delivered with {@link Effect.DeliverEvents}.
     *
     * @param ticket a ticket that no subscription has used before
     * @param prefix the key prefix of the events
     * @param upperBound the exclusive upper bound for keys, or empty for no bound
     * @param after the position to start after
     */
    record Subscribe(long ticket, Bytes prefix, Bytes upperBound, Place after) implements SubscriptionInput {}

    /** Acknowledges that the subscriber has consumed this many bytes of events. */
    record EventsConsumed(long ticket, long bytes) implements SubscriptionInput {}

    /**
     * Requests an {@link Effect.CompleteSync} once the subscriber has the events of all operations completed so far.
     *
     * @param syncTicket identifies this request
     */
    record SyncSubscription(long ticket, long syncTicket) implements SubscriptionInput {}

    /** Ends a subscription. No further effects are emitted for it. */
    record Unsubscribe(long ticket) implements SubscriptionInput {}

    /** The handshake of a new connection, which may lead to a new process. It precedes all messages on that connection. */
    record HandshakeCompleted() implements Input {}

    /** A verified message from a replica. */
    record Received(Verified<?> message) implements Input {}

    /** Reports that the connection to a replica went up or down. The core initially assumes that it is up. */
    record ConnectionChanged(int replica, boolean up) implements Input {}

    /**
     * Reports a new membership. Outstanding requests remain valid across eras, and are sent to the new members under
     * the same numbers. All members count as disconnected until a {@link ConnectionChanged} reports otherwise.
     *
     * @param era the number of the new era
     * @param parameters the parameters of that era
     */
    record MembershipChanged(Members members, long era, ProtocolParameters parameters) implements Input {}

    /** A replica rejected this client's key. This holds until a connection to that replica comes up. */
    record KeyRejected(int replica) implements Input {}

    /** Reports the network's round trip to a replica, which affects only the batching of operations. */
    record RoundTripMeasured(int replica, int millis) implements Input {}

    /** Names the replica whose reply alone completes a write, or -1 for none, which is the initial value. */
    record TrustChanged(int replica) implements Input {}

    /** A clock tick, with the wall clock in milliseconds since the Unix epoch, which only certified reads need. */
    record Tick(long wallMillis) implements Input {
        public Tick() {
            this(0);
        }
    }

    /**
     * Starts a new session, in response to {@link Effect.RequestNewSession} or whenever no operation is outstanding. The
     * driver does the latter after an idle period, because replicas retain only a client's most recently used sessions.
     *
     * @param epoch must exceed the previous epoch, unless that one was rejected as being in the future
     * @param needsProbe whether to probe the session before sending operations, because the epoch's clock may be wrong
     */
    record SessionStarted(long epoch, boolean needsProbe) implements Input {
        /** The number of random bits below the timestamp in an epoch. */
        public static final int RANDOM_BITS = 20;

        /** Starts a session without requesting a probe. */
        public SessionStarted(long epoch) {
            this(epoch, false);
        }
    }
}
