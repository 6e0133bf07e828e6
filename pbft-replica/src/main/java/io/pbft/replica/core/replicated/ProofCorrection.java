package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Plan;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;

/**
 * Restores the approvals in a replica's transition proofs from the replicated state (rule: adopted approvals).
 *
 * <p>The boundary certificate covers a plan but not its approvals, so a faulty peer can alter them in a LINK. A lagging
 * replica cannot reject that LINK, because it may not know the administrators' current keys. Clients do verify the
 * approvals. The state contains each plan with the approvals that execution accepted, and the replica needs that state
 * before it can serve clients.
 */
public final class ProofCorrection {
    private ProofCorrection() {}

    /**
     * Returns the replacement for each stored proof whose approvals differ from those in a checkpoint.
     *
     * @param systemEntries the system keyspace of the checkpoint
     * @param fromEra the first era whose proof is checked, at least 1
     * @param stored looks up the proof that leads to an era
     */
    public static List<Link> replacements(
            List<StateView.Entry> systemEntries, long fromEra, LongFunction<Optional<Link>> stored) {
        List<Link> replacements = new ArrayList<>();
        for (Plan.Approved adopted : ReconfigurationState.storedPlans(systemEntries, fromEra)) {
            stored.apply(adopted.plan().era())
                    .filter(proof -> proof.plan().plan().equals(adopted.plan()))
                    .filter(proof -> !proof.plan().approvals().equals(adopted.approvals()))
                    .ifPresent(proof -> replacements.add(new Link(adopted, proof.border())));
        }
        return replacements;
    }
}
