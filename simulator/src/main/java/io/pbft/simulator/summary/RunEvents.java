package io.pbft.simulator.summary;

import io.pbft.simulator.world.Reactions;
import java.util.List;

/**
 * The notable events of a run.
 *
 * @param forkedHistories a table of two conflicting histories, or no lines if the correct replicas agree
 * @param stalled whether work was unfinished at the liveness deadline, which is a violation only with at most f faults
 * @param checkedOnlyBlame whether the run tried to fork the ledger, so that no other check applied
 */
public record RunEvents(
        List<RequestedFault> faults,
        List<Reactions.Reaction> reactions,
        List<String> forkedHistories,
        boolean stalled,
        boolean checkedOnlyBlame) {}
