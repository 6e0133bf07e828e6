package io.pbft.simulator.adversary;

import io.pbft.protocol.NodeId;

/**
 * A Byzantine behavior that you write. The faulty replica runs the correct protocol, and the attack controls its traffic.
 * Run it with {@code pbft sim --byzantine 0=MyAttack.java}. The class needs a constructor without parameters.
 *
 * <p>Each faulty replica has its own instance, which is never called concurrently. Each simulated run loads the attack's
 * classes again. Static fields therefore start fresh, and the faulty replicas of one run can collude through them. Each source
 * file is compiled alone, so colluding replicas must run the same file. Compiled attacks in a test share the classes of their
 * package.
 *
 * <p>Real replicas do not share static fields. A real replica creates a new instance, with fresh static
 * fields, for each era, but {@link FaultyReplica#elapsed} keeps counting.
 *
 * <p>A seed must reproduce its run, so use only the clock and the randomness of {@link FaultyReplica}. The simulator passes
 * every call to a second copy of the attack too, and fails if the copies differ. It cannot detect a dependency on the
 * iteration order of {@code Set.of}, {@code Map.of} or hash tables with enum keys, so use sorted collections.
 *
 * <p>A call must not block. If it throws, sleeps, exits the JVM, or exceeds a million loop iterations and method calls, the
 * simulation ends with an error that names the line. A real replica logs that error and crashes. The simulator also rejects an
 * attack that takes ten seconds, starts a thread, or reacts to the messages of a short run with over a million extra ones.
 */
public interface Attack {
    /**
     * Handles a message that the replica is about to send, once for each receiver. The message is dropped unless this method
     * passes it to {@link FaultyReplica#send}.
     */
    default void onSend(NodeId to, Message message, FaultyReplica replica) {
        replica.send(to, message);
    }

    /** Inspects an incoming message, and returns whether to deliver it to the replica. Its signature may be invalid. */
    default boolean onReceive(NodeId from, Message message, FaultyReplica replica) {
        return true;
    }

    /** Runs once in each {@link io.pbft.protocol.ProtocolParameters#tickMillis tick} of the replica's clock. */
    default void onTick(FaultyReplica replica) {}
}
