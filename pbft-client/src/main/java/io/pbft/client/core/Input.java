package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Verified;
import io.pbft.protocol.membership.Members;

/** Everything that the core of a client learns. */
public sealed interface Input {
    /**
     * An operation to be ordered and executed.
     *
     * @param ticket names it in all that follows; greater than every ticket before
     * @param operation at most {@link io.pbft.protocol.Limits#OPERATION_BYTES_MAX} bytes
     */
    record Submit(long ticket, Bytes operation) implements Input {}

    /**
     * A query to be answered without being ordered, if that can be done.
     *
     * @param ticket names it in all that follows; greater than every ticket before
     * @param upToDate a linearizable answer; otherwise one that may be old
     */
    record Read(long ticket, Bytes operation, boolean upToDate) implements Input {}

    /**
     * Nobody waits for this any longer: its deadline passed, or it was cancelled. Answered with {@link Effect.Fail}.
     */
    record Abandon(long ticket) implements Input {}

    /** What concerns one follower of events. */
    sealed interface ForFollower extends Input {
        /** Names the follower in all that comes after {@link Follow}. */
        long ticket();
    }

    /**
     * Events are to be told from now on, with {@link Effect.Tell}.
     *
     * @param ticket that no other follower ever had
     * @param prefix with which their keys begin
     * @param below a key that they come before; empty: none
     * @param after the place behind which they begin
     */
    record Follow(long ticket, Bytes prefix, Bytes below, Place after) implements ForFollower {}

    /** The follower is through with so many of the bytes that it was told. */
    record Taken(long ticket, long bytes) implements ForFollower {}

    /**
     * {@link Effect.Synced} is to come once the follower was told of everything that had been finished by now.
     *
     * @param sync names this question
     */
    record Sync(long ticket, long sync) implements ForFollower {}

    /** Nobody follows any longer. Nothing comes after this. */
    record Unfollow(long ticket) implements ForFollower {}

    /** A message came from a replica. */
    record Received(Verified<?> message) implements Input {}

    /** The connection to a replica came up or went down. Until told otherwise the core takes it for up. */
    record Connection(int replica, boolean up) implements Input {}

    /**
     * Others are members of the cluster from now on. What waits is asked of them, under the same numbers: a request outlives the
     * era in which it was made. None of them is connected until that is told.
     *
     * @param era the number of the era in which they are the members
     * @param parameters the parameters of that era
     */
    record Regrouped(Members members, long era, ProtocolParameters parameters) implements Input {}

    /** A replica rejected this client's key. This holds until a connection to that replica comes up. */
    record KeyRejected(int replica) implements Input {}

    /** A tick of the clock. */
    record Tick() implements Input {}

    /**
     * A new session: the answer to {@link Effect.BeginSession}, or at any time while no operation is outstanding. A
     * driver does the latter after a pause: the replicas remember a limited number of sessions of a client, those in
     * use.
     *
     * @param epoch greater than that of the session before, unless that one lay in the future
     * @param asks whether the replicas are asked for the session before an operation is sent in it: where the clock that the
     *     epoch comes from may be wrong
     */
    record SessionBegan(long epoch, boolean asks) implements Input {
        /** Bits of an epoch below its milliseconds. */
        public static final int RANDOM_BITS = 20;

        /** Of a clock that was right before. */
        public SessionBegan(long epoch) {
            this(epoch, false);
        }
    }
}
