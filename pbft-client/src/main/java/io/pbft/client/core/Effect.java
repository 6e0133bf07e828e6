package io.pbft.client.core;

import io.pbft.protocol.Emitted;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Request;
import java.util.List;

/** What a client's core wants done. The driver carries effects out in the order in which the core emitted them. */
public sealed interface Effect {
    /**
     * Sends a request, signed, to these replicas. The first time, the driver signs it; each time after that it sends the very
     * bytes that it sent before. {@link Request#first} tells requests apart.
     */
    record SendRequest(List<Integer> to, Request request) implements Effect {
        public SendRequest {
            to = List.copyOf(to);
        }
    }

    /** The same as a {@link io.pbft.protocol.message.client.Spread}, the first time that a request is sent. */
    record SpreadRequest(List<Integer> to, Request request) implements Effect {
        public SpreadRequest {
            to = List.copyOf(to);
        }
    }

    /** The request whose first number this is will not be sent again: its signed bytes may go. */
    record ForgetRequest(long first) implements Effect {}

    /** Sends a message that nobody signs to one replica. It may be lost. */
    record Send(int to, Message message) implements Effect {}

    /** f + 1 replicas agree on what became of an operation, whatever that is. */
    record Complete(long ticket, AgreedReply answer) implements Effect {}

    /** Enough replicas agree on the answer to a read. */
    record CompleteRead(long ticket, AgreedRead answer) implements Effect {}

    /**
     * The outcome is not known. After {@link Failure#UNKNOWN} either a {@link Complete} follows or {@link Failure#GIVEN_UP} or
     * {@link Failure#SESSION_LOST}, however late; after the others nothing follows.
     */
    record Fail(long ticket, Failure failure) implements Effect {}

    /** Events of one batch for a follower. The driver says when they are taken: {@link Input.Taken}. */
    record Tell(long ticket, List<Emitted> events) implements Effect {
        public Tell {
            events = List.copyOf(events);
        }
    }

    /** All replicas are asked how far they are: now is the moment that {@link Quiet} will speak of. */
    record AsksHorizon(long question) implements Effect {}

    /** A follower was told of everything that had been finished when this question was asked, and stands at this place. */
    record Quiet(long ticket, Place place, long question) implements Effect {}

    /** The answer to {@link Input.Sync}. */
    record Synced(long ticket, long sync, Place place) implements Effect {}

    /**
     * There is nothing to follow, or not any more: f + 1 replicas say so.
     *
     * @param place with {@link Events.Standing#GONE}, what lies behind it is still there
     */
    record EndFollowing(long ticket, Events.Standing why, Place place) implements Effect {}

    /** Ends a subscription whose start position lies beyond {@code reached}, the cluster's current position. */
    record FollowingAhead(long ticket, Place reached) implements Effect {}

    /** Ends a subscription at {@code place} because a quorum of replicas keeps rejecting this client's key. */
    record FollowingRejected(long ticket, Place place) implements Effect {}

    /** A replica sent other events than f + 1 others have: an operator may want to know. */
    record Distrust(int replica) implements Effect {}

    /**
     * The session is over, for the reason that the replicas gave: the driver answers with {@link Input.SessionBegan}. Until
     * then what is submitted waits.
     *
     * @param millis what the epoch's time is to be: one's own clock would be refused again
     */
    record BeginSession(Outcome reason, long millis) implements Effect {}
}
