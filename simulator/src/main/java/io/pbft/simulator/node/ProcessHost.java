package io.pbft.simulator.node;

import io.pbft.checkpoint.StateView;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.recovery.ExecutedBatches;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;

/** The replica that a simulated process belongs to. It outlives its processes. */
interface ProcessHost {
    int index();

    String name();

    SimLedger ledger();

    /** Returns the replica's sealer for its current era. */
    Sealer sealer();

    /** Returns whether the replica follows the protocol. Its disk may still report errors. */
    boolean isCorrect();

    /** Returns whether Byzantine behaviours alter the core's messages. */
    boolean isByzantine();

    /** Returns the views that its processes entered without sending a vote. See {@link io.pbft.simulator.model.StepRecorder}. */
    SortedMap<Long, NewView> unrecordedNewViews();

    /** Verifies a reassembled proposed batch after a delay, so that other messages can overtake it as in a real server. */
    void onPrePrepareAssembled(NodeId from, ProposedBatch proposed);

    /** Persists the era transition proof. The next process belongs to the next era however this process ends. */
    void onEraTransition(Link proof);

    /** Restores the approvals of the stored transition proofs from the system entries of a checkpoint. */
    void correctProofs(List<StateView.Entry> systemEntries);

    /** Records durably that the replica has finished a rejoin in this era, so that its next start is an ordinary one. */
    void markRejoined(long era);

    boolean hasRejoined(long era);

    /** Decides on an offered repair, and adds the pending one, as a server does at startup. */
    Recovered withRepair(Recovered recovered, Verifier verifier);

    /** Returns the record for rule 7 of spec/repair.md. It survives crashes, because that rule excludes power failures. */
    ExecutedBatches executedBatches();

    /** Returns the virtual time that this replica needs to execute a batch. */
    long executionMillis(Effect.Execute batch);

    /** Returns the steps that clients spend in that time, which the simulator's services do not count themselves. */
    Map<Integer, Long> stepsByClient(Effect.Execute batch);

    void pause();

    void resume();
}
