package io.pbft.protocol.membership;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;

/**
 * Replicas that are to join and have no vote yet. Each copies the state first, and then says so in a request of its own: {@link
 * AdminOperation.Ready}. It signs that with its replica's key, as a client with a number that belongs to it. Stateless.
 */
public final class Learners {
    /** The replica with number I, as long as it is none, asks as client {@code FIRST_ID + I}. */
    public static final int FIRST_ID = Administrators.LAST_ID + 1;

    public static final int LAST_ID = FIRST_ID + Limits.REPLICAS_MAX - 1;

    private Learners() {}

    /** The client as which {@code replica} asks. */
    public static int client(int replica) {
        return FIRST_ID + replica;
    }

    /** Whether this is the number of a learner, and of no client or administrator. */
    public static boolean has(int client) {
        return client >= FIRST_ID && client <= LAST_ID;
    }

    /** The replica that asks as {@code client}. */
    public static int replica(int client) {
        return client - FIRST_ID;
    }

    /** What it may send before it is a member: questions for the state, and its own request. */
    public static boolean maySend(int replica, Message message) {
        return switch (message.type()) {
            case STATUS, STATE_FETCH -> true;
            case REQUEST ->
                ((Signed<?>) message).statement() instanceof Request request && request.client() == client(replica);
            default -> false;
        };
    }
}
