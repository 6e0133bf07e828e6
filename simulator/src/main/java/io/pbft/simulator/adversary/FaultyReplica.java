package io.pbft.simulator.adversary;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import java.time.Duration;
import java.util.random.RandomGenerator;

/** The replica that an {@link Attack} controls. Use it only during a call of the attack. Only pbft implements this type. */
public interface FaultyReplica {
    /** Returns the ID of this replica. */
    NodeId id();

    /** Returns n, f and the quorum sizes. Like {@link #parameters}, they may not reflect a later reconfiguration. */
    Quorum quorum();

    /** Returns the cluster's timeouts and limits. */
    ProtocolParameters parameters();

    /** Returns the highest view for which the replica's correct code has sent a message. */
    long view();

    /** Returns the time since the start of the simulation, or of a real replica. */
    Duration elapsed();

    /** Returns a generator that depends only on the seed, the replica and the attack's position among its behaviors. */
    RandomGenerator random();

    /** Returns the argument of the attack, such as "3" for {@code 0=MyAttack.java:3}, or an empty string. */
    String argument();

    /**
     * Invents a message that this replica signs. It has no {@linkplain Message#contents contents}. A PRE-PREPARE has an empty
     * batch with the current time, and the other types have a digest of zeros.
     *
     * @param view ignored for a CHECKPOINT
     * @param seq ignored for a NEW-VIEW
     * @throws IllegalArgumentException for a REQUEST, a REPLY or {@code OTHER}
     */
    Message create(Message.Type type, long view, long seq);

    /**
     * Sends a message through the replica's remaining behaviors. A message to itself or to an unknown node is lost, and does
     * not count as an action of the attack.
     */
    default void send(NodeId to, Message message) {
        send(to, message, Duration.ZERO);
    }

    /** Sends a message after a delay of at most an hour. Later messages can overtake it. */
    void send(NodeId to, Message message, Duration delay);

    /** Sends a message to all other replicas. */
    default void broadcast(Message message) {
        for (int i = 0; i < quorum().replicas(); i++) {
            send(NodeId.replica(i), message);
        }
    }
}
