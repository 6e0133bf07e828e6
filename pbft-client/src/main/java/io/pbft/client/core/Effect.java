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
     * afterwards. {@link Request#first} identifies the request.
     */
    record SendRequest(List<Integer> to, Request request) implements Effect {
        public SendRequest {
            to = List.copyOf(to);
        }
    }

    /** Sends the first transmission of a request as a {@link io.pbft.protocol.message.client.Spread}. */
    record SpreadRequest(List<Integer> to, Request request) implements Effect {
        public SpreadRequest {
            to = List.copyOf(to);
        }
    }

    /** Releases the signed bytes of the request with this first number, which will not be sent again. */
    record ForgetRequest(long first) implements Effect {}

    /** Sends an unsigned message to one replica. The message may be lost. */
    record Send(int to, Message message) implements Effect {}

    /** Completes an operation whose outcome, successful or not, f + 1 replicas agree on. */
    record Complete(long ticket, AgreedReply answer) implements Effect {}

    /** Completes a read that has enough matching replies. */
    record CompleteRead(long ticket, AgreedRead answer) implements Effect {}

    /**
     * Fails a call that has no agreed outcome. {@link Failure#UNKNOWN} is eventually followed by a {@link Complete},
     * {@link Failure#GIVEN_UP} or {@link Failure#SESSION_LOST}. All other failures are final.
     */
    record Fail(long ticket, Failure failure) implements Effect {}

    /** Delivers events of one batch to a subscriber. The driver acknowledges them with {@link Input.Taken}. */
    record Tell(long ticket, List<Emitted> events) implements Effect {
        public Tell {
            events = List.copyOf(events);
        }
    }

    /** Marks the start of a horizon query. A later {@link Quiet} refers to this point in time. */
    record AsksHorizon(long question) implements Effect {}

    /** Reports that a subscriber is at {@code place} and has all events that were complete when the query started. */
    record Quiet(long ticket, Place place, long question) implements Effect {}

    /** The response to {@link Input.Sync}. */
    record Synced(long ticket, long sync, Place place) implements Effect {}

    /**
     * Ends a subscription because f + 1 replicas report that it cannot be served.
     *
     * @param place for {@link Events.Standing#GONE}, the position after which events are still available
     */
    record EndFollowing(long ticket, Events.Standing why, Place place) implements Effect {}

    /** Ends a subscription whose start position lies beyond {@code reached}, the cluster's current position. */
    record FollowingAhead(long ticket, Place reached) implements Effect {}

    /** Ends a subscription at {@code place} because a quorum of replicas keeps rejecting this client's key. */
    record FollowingRejected(long ticket, Place place) implements Effect {}

    /** Reports, for the operator's log, that a replica sent events that differ from those of f + 1 replicas. */
    record Distrust(int replica) implements Effect {}

    /**
     * Requests a new session because the replicas rejected the current one. The driver responds with {@link
     * Input.SessionBegan}, and new operations are queued until then.
     *
     * @param millis the timestamp for the new epoch, because the local time would be rejected again
     */
    record BeginSession(Outcome reason, long millis) implements Effect {}
}
