package io.pbft.simulator.check;

import java.util.Locale;

/** The properties that are checked during a run. Each is either a safety or a liveness property. */
public enum Check {
    /** Correct replicas execute the same operations at the same sequence number. */
    AGREEMENT(true),
    /** Every executed operation was signed by its client, and the agreed time is consistent with a correct clock. */
    VALIDITY(true),
    /** Correct replicas serve exactly the clients, keys and permissions that the log defines. */
    ACCESS(true),
    /** Correct replicas change eras at the boundary that the log defines, with proof, and vote in one era at a time. */
    BORDERS(true),
    /** Every operation has exactly one position in the log. */
    EXACTLY_ONCE(true),
    /** No correct replica signs two different votes for one (type, view, seq), or votes in a view that it has left. */
    PROMISES(true),
    /**
     * Every certificate that a correct replica journals or sends is valid, and every NEW-VIEW follows from its set V.
     */
    CERTIFICATES(true),
    /** Correct replicas take only steps that the protocol model ({@code spec/Pbft.tla}) allows. */
    MODEL(true),
    /** A correct replica sends a vote only after the vote, or a reservation that covers it, is durable. */
    PERSISTENCE(true),
    /** Every result that a client accepted has a permanent position in the log. */
    DURABILITY(true),
    /** A search finds a linearization of the client history. */
    LINEARIZABILITY(true),
    /** Replaying the log produces the results in the client history. */
    REPLAY(true),
    /** At every checkpoint, correct replicas have the same state, and it matches a replay of the log. */
    CHECKPOINTS(true),
    /** Every receipt and certificate that a client accepts can be verified, and every possible certificate is fresh and true. */
    RECEIPTS(true),
    /** Stored evidence is verifiable on its own and never accuses a correct replica. */
    EVIDENCE(true),
    /** Subscribers receive exactly the events in the log, once each and in order. */
    FOLLOWERS(true),
    /** Correct replicas compute the same ledger, and every entry that one of them signs for is on a correct disk. */
    LEDGER(true),
    /** If more than f replicas certify two histories, the fork can be proven, and no correct replica is named. */
    BLAME(true),
    /** Windows, queues and journals stay within their limits. */
    MEMORY(true),
    /**
     * No input makes a correct replica or client throw, and no correct replica rejects a correct peer's message as
     * invalid.
     */
    ROBUSTNESS(true),
    /**
     * With a stable network and at most f faulty replicas, every request completes and every replica catches up in
     * time.
     */
    LIVENESS(false),
    /** No view change occurs without a fault, or at the request of too few replicas. */
    CALM(false),
    /** Some operations of a user's state machine succeed, because a run in which all are rejected proves nothing. */
    SUCCESS(false);

    private final boolean safety;

    Check(boolean safety) {
        this.safety = safety;
    }

    public boolean isSafety() {
        return safety;
    }

    /** Returns the name used in results, in lower case with dashes. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
