package io.pbft.protocol.membership;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;

/**
 * The client IDs of learners. A learner is a joining replica that does not vote yet. It copies
 * the state and then sends {@link AdminOperation.LearnerReady}, signed with its replica key under a reserved client ID.
 */
public final class LearnerIds {
    /** Until it becomes a member, replica I sends requests as client {@code FIRST_ID + I}. */
    static final int FIRST_ID = Administrators.LAST_ID + 1;

    static final int LAST_ID = FIRST_ID + Limits.REPLICAS_MAX - 1;

    private LearnerIds() {}

    /** Returns the client ID of a learner. */
    public static int clientId(int replica) {
        return FIRST_ID + replica;
    }

    /** Returns whether the client ID is reserved for a learner. */
    public static boolean isLearner(int client) {
        return client >= FIRST_ID && client <= LAST_ID;
    }

    /** Returns the replica ID of the learner with this client ID. */
    public static int replicaId(int client) {
        return client - FIRST_ID;
    }
}
