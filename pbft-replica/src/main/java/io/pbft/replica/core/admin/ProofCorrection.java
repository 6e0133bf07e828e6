package io.pbft.replica.core.admin;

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
 * <p>The CHECKPOINTs in a transition proof cover the plan, but not the signatures that approve it. A faulty peer can
 * therefore alter those approvals when it sends the proof to a lagging replica. That replica cannot detect the change,
 * because it may not know the administrators' current keys, so it stores the proof. Clients do verify the approvals,
 * and would reject the proof when the replica passes it on.
 *
 * <p>The state contains each plan with the approvals that execution accepted. A replica serves clients only once it has
 * that state, so it can correct its proofs in time.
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
