package io.pbft.simulator.byzantine;

import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.BehaviourSpec;
import java.util.Optional;

/**
 * The environment of a Byzantine replica, which is either the simulator or a real process. It gives a
 * {@link ByzantineReplica} only its own key, a clock, randomness and a way to send messages. Not thread-safe.
 */
interface ByzantineHost {
    int self();

    int replicaCount();

    ProtocolParameters parameters();

    /** Returns a sealer for the replica's own key. */
    Sealer sealer();

    SignatureScheme scheme();

    /** See {@link BehaviourContext#forgeRequest}. */
    ForgedRequest forgeRequest(Request request, long chance);

    /** Returns the microseconds since the simulation or the process started. */
    long nowMicros();

    /** Returns the milliseconds since 1970. */
    long wallMillis();

    /** Sends {@code message} after a delay of {@code delayMicros}. */
    void send(NodeId to, Message message, long delayMicros);

    /** Decides whether the behaviour at {@code stage} misbehaves. Equal arguments give equal results. */
    boolean shouldMisbehave(double probability, int stage, NodeId to, long about);

    /** Returns 64 random bits for the behaviour at {@code stage}. */
    long randomBits(int stage, long about, long drawIndex);

    /** Returns the state shared with colluding replicas. */
    CollusionState collusionState();

    /** Records a call of {@link BehaviourContext#sendForged}. {@code honest} is the correct message that was replaced, if any. */
    void onForged(NodeId to, Message message, String behaviour, Optional<Message> honest);

    void onWithheld(NodeId to, Message message, String behaviour);

    void onDelayed(NodeId to, Message message, long micros, String behaviour);

    /** Records that a behaviour forged, withheld or delayed a message, or crashed the replica. */
    default void onAction(BehaviourSpec spec) {}

    /** Records that a user's attack sent a message to its own replica or to an unknown node. */
    default void onMisaddressed(BehaviourSpec spec) {}

    /** Returns whether the node is a different node that may exist. A real replica leaves unknown nodes to its transport. */
    default boolean isPeer(NodeId node) {
        return !node.equals(NodeId.replica(self()));
    }

    /** Returns how many extra messages the instances of one user's attack may have sent by now. */
    default long extraMessagesMax() {
        return Long.MAX_VALUE;
    }

    /** Ends the simulation, or crashes a real replica. */
    void onAttackFailed(AttackException failure);

    /** Crashes the replica. */
    void crash();
}
