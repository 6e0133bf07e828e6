package io.pbft.client.core;

import io.pbft.protocol.Emitted;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Request;
import java.util.List;

/** An action that the client core requests. The driver executes effects in the order in which they were emitted. */
public sealed interface Effect {
    /**
     * Sends a signed request to the given replicas. The driver signs the request once and resends the same bytes
     * afterwards. {@link Request#firstNumber} identifies the request.
     */
    record SendRequest(List<Integer> to, Request request) implements Effect {
        public SendRequest {
            to = List.copyOf(to);
        }
    }

    /** Sends the first transmission of a request as a {@link io.pbft.protocol.message.client.SpreadRequest}. */
    record SpreadLargeRequest(List<Integer> to, Request request) implements Effect {
        public SpreadLargeRequest {
            to = List.copyOf(to);
        }
    }

    /** Releases the signed bytes of the request with this first number, which will not be sent again. */
    record DiscardSignedRequest(long firstNumber) implements Effect {}

    /** Sends an unsigned message to one replica. The message may be lost. */
    record SendUnsigned(int to, Message message) implements Effect {}

    /** Completes an operation whose outcome, successful or not, f + 1 replicas agree on. */
    record CompleteOperation(long ticket, AgreedReply reply) implements Effect {}

    /** Completes a read that has enough matching replies. */
    record CompleteRead(long ticket, AgreedRead reply) implements Effect {}

    /** Completes a certified read with the attestations of a quorum. The leaf encodes a {@link io.pbft.protocol.ReadLeaf}. */
    record CompleteCertifiedRead(long ticket, AgreedReply reply) implements Effect {}

    /**
     * Fails a call that has no agreed outcome. {@link CallFailure#UNKNOWN} is eventually followed by a {@link CompleteOperation},
     * {@link CallFailure#GIVEN_UP} or {@link CallFailure#SESSION_LOST}. All other failures are final.
     */
    record FailCall(long ticket, CallFailure failure) implements Effect {}

    /** An effect that concerns event subscriptions. */
    sealed interface SubscriptionEffect extends Effect {}

    /** Delivers events of one batch to a subscriber. The driver acknowledges them with {@link Input.EventsConsumed}. */
    record DeliverEvents(long ticket, List<Emitted> events) implements SubscriptionEffect {
        public DeliverEvents {
            events = List.copyOf(events);
        }
    }

    /** Marks the start of a horizon query. A later {@link ReportEventProgress} refers to this point in time. */
    record HorizonQueryStarted(long queryNumber) implements SubscriptionEffect {}

    /** Reports that a subscriber is at {@code position} and has all events that were complete when the query started. */
    record ReportEventProgress(long ticket, Place position, long queryNumber) implements SubscriptionEffect {}

    /** The response to {@link Input.SyncSubscription}. */
    record CompleteSync(long ticket, long syncTicket, Place position) implements SubscriptionEffect {}

    /**
     * Ends a subscription because f + 1 replicas report that it cannot be served.
     *
     * @param position for {@link Events.Availability#GONE}, the position after which events are still available
     */
    record EndSubscription(long ticket, Events.Availability reason, Place position) implements SubscriptionEffect {}

    /** Ends a subscription whose start position lies beyond {@code clusterPosition}, the cluster's current position. */
    record StartAheadOfCluster(long ticket, Place clusterPosition) implements SubscriptionEffect {}

    /** Ends a subscription at {@code position} because a quorum of replicas keeps rejecting this client's key. */
    record SubscriptionRejected(long ticket, Place position) implements SubscriptionEffect {}

    /** Reports, for the operator's log, that a replica sent events that differ from those of f + 1 replicas. */
    record ReportForgedEvents(int replica) implements SubscriptionEffect {}

    /**
     * Requests a new session because the replicas rejected the current one. The driver responds with {@link
     * Input.SessionStarted}, and new operations are queued until then.
     *
     * @param timestampMillis the timestamp for the new epoch, because the local time would be rejected again
     */
    record RequestNewSession(Outcome reason, long timestampMillis) implements Effect {}
}
