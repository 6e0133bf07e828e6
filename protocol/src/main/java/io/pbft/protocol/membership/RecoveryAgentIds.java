package io.pbft.protocol.membership;

import io.pbft.protocol.Limits;

/** The client IDs of recovery agents. An agent authenticates with its recovery key. */
public final class RecoveryAgentIds {
    /** The agent of replica I sends requests as client {@code FIRST_ID + I}. */
    public static final int FIRST_ID = LearnerIds.LAST_ID + 1;

    /** The highest client ID of any kind. */
    public static final int LAST_ID = FIRST_ID + Limits.REPLICAS_MAX - 1;

    private RecoveryAgentIds() {}

    /** Returns the client ID of a replica's agent. */
    public static int clientId(int replica) {
        return FIRST_ID + replica;
    }

    /** Returns whether the client ID is reserved for an agent. */
    public static boolean isAgent(int client) {
        return client >= FIRST_ID && client <= LAST_ID;
    }

    /** Returns the replica ID of the agent with this client ID. */
    public static int replicaId(int client) {
        return client - FIRST_ID;
    }
}
