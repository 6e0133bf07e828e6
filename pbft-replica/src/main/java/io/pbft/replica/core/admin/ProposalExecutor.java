package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Executes proposals in a cluster with a charter. See docs/explanation/governance.md for the rules. Not thread-safe. */
final class ProposalExecutor {

    private final Digest clusterId;
    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState reconfiguration;
    private final ClientActions clients;

    /** The expiry of each accepted proposal, by digest. After that time, the expiry alone prevents a replay. */
    private final StoredNumbers accepted = new StoredNumbers(SystemEntry.ACCEPTED_PROPOSAL);

    /** The expiry of each accepted proposal that was dropped while it waited, by digest. */
    private final StoredNumbers dropped = new StoredNumbers(SystemEntry.DROPPED_PROPOSAL);

    private boolean extendedSinceCheckpoint;

    ProposalExecutor(
            Digest clusterId,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState reconfiguration,
            ClientActions clients) {
        this.clusterId = clusterId;
        this.registrations = registrations;
        this.history = history;
        this.reconfiguration = reconfiguration;
        this.clients = clients;
    }

    Verdict judge(Proposal.Approved approved, long timeMillis) {
        Proposal proposal = approved.proposal();
        Verdict verdict = reconfiguration.charter().judge(clusterId, approved);
        if (verdict == Verdict.FOREIGN_CLUSTER) {
            return verdict;
        }
        Bytes digest = proposal.digest().toBytes();
        boolean wasDropped = dropped.entries().containsKey(digest);
        if (accepted.entries().containsKey(digest) && !wasDropped) {
            return Verdict.ALREADY_EXECUTED;
        }
        if (timeMillis > proposal.expiresMillis()) {
            return Verdict.TOO_LATE;
        }
        // The approvals were checked against the charter of this era, which stays in place until the era ends. Reject
        // them if the next charter is already decided, or if a plan is only waiting to be adopted. Otherwise, an
        // organization could still approve proposals between the decision to expel it and the start of the next era. A
        // proposal that was dropped while it waited cannot be submitted again either.
        boolean isReplaced = wasDropped
                || !reconfiguration.latestCharter().equals(reconfiguration.charter())
                || reconfiguration.readyPlan().isPresent();
        return isReplaced ? Verdict.STALE : verdict;
    }

    private void markAccepted(Proposal proposal, long timeMillis) {
        accepted.removeIf(expiry -> expiry < timeMillis);
        dropped.removeIf(expiry -> expiry < timeMillis);
        accepted.put(proposal.digest().toBytes(), proposal.expiresMillis());
        extendedSinceCheckpoint |= proposal.needsExtendedCharter();
    }

    private void markDropped(Proposal.Approved waiting) {
        dropped.put(waiting.proposal().digest().toBytes(), waiting.proposal().expiresMillis());
    }

    /** Executes a proposal that {@link #acceptServiceProposal} has declined. The caller must then {@link #advance}. */
    Verdict execute(long seq, Proposal.Approved approved, long timeMillis) {
        Verdict verdict = judge(approved, timeMillis);
        if (verdict == Verdict.DONE) {
            verdict = switch (approved.proposal().kind()) {
                case ERA -> stage(seq, approved, timeMillis);
                case CLIENT -> clients.apply(approved.proposal());
                case SERVICE -> Verdict.NOT_POSSIBLE;
            };
        }
        if (verdict == Verdict.DONE) {
            markAccepted(approved.proposal(), timeMillis);
        }
        return verdict;
    }

    /** Accepts a valid proposal that changes a service or setting, and returns the operation for the driver. */
    Optional<AdminOperation.ForApplication> acceptServiceProposal(
            AdminOperation.SubmitProposal submit, long timeMillis) {
        Optional<SignableChange> change = submit.applicationChange();
        if (change.isEmpty() || judge(submit.approved(), timeMillis) != Verdict.DONE) {
            return Optional.empty();
        }
        markAccepted(submit.approved().proposal(), timeMillis);
        return Optional.of(new ApprovedChange(change.get(), List.of()));
    }

    private Verdict stage(long seq, Proposal.Approved approved, long timeMillis) {
        Plan.Approved plan = derivePlan(approved, timeMillis);
        if (plan == null) {
            return Verdict.NOT_POSSIBLE;
        }
        if (reusesKey(plan.plan())) {
            return Verdict.KEY_IN_USE;
        }
        reconfiguration.waitingProposal().ifPresent(this::markDropped);
        reconfiguration.setWaitingPlan(seq, plan);
        return Verdict.DONE;
    }

    /**
     * Drops the waiting proposal if it has expired, or adopts it if its learners are ready and no other plan is
     * adopted.
     *
     * <p>An era can adopt only one plan, so a proposal must wait for the next era if a key renewal came first. This
     * method runs before and after every administrative operation. In the next era, the proposal is therefore adopted
     * before any further renewal executes, and a series of renewals cannot postpone it forever.
     */
    void advance(long seq, long timeMillis) {
        Proposal.Approved waiting = reconfiguration.waitingProposal().orElse(null);
        if (waiting == null) {
            return;
        }
        if (timeMillis > waiting.proposal().expiresMillis()) {
            reconfiguration.dropWaitingPlan();
            markDropped(waiting);
        } else if (reconfiguration.readyPlan().isPresent() && reconfiguration.nextPlan() == null) {
            reconfiguration.dropWaitingPlan();
            Plan.Approved plan = derivePlan(waiting, timeMillis);
            if (plan != null && !reusesKey(plan.plan())) {
                reconfiguration.adoptPlan(seq, plan);
                history.append(new AdminOperation.AdoptPlan(plan));
                clients.revokeClientsOfExpelled(plan.plan().charter(), timeMillis);
                clients.ledgerBudgets.onCharterAdopted(plan.plan().charter());
                clients.identities.onCharterAdopted(plan.plan().charter());
            } else {
                markDropped(waiting);
            }
        }
    }

    private Plan.@Nullable Approved derivePlan(Proposal.Approved approved, long timeMillis) {
        try {
            return new Plan.Approved(reconfiguration.eraConfig().apply(approved, timeMillis), List.of());
        } catch (IllegalArgumentException e) {
            // The proposal does not apply to this era's configuration. The verdict carries no reason, because the
            // submitter can call EraConfig.apply itself to get this exception.
            return null;
        }
    }

    /** Returns whether the plan assigns a key that has another role, or that was retired and may have leaked. */
    private boolean reusesKey(Plan plan) {
        return reconfiguration.eraConfig().newKeysIn(EraConfig.of(plan)).stream()
                .anyMatch(key -> reconfiguration.wasKeyAdopted(key) || registrations.wasKeyRegistered(key));
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        accepted.drainChanges(changes);
        dropped.drainChanges(changes);
        if (extendedSinceCheckpoint) {
            changes.put(SystemEntry.EXTENDED_CHARTER.key(), Optional.of(Bytes.EMPTY));
            extendedSinceCheckpoint = false;
        }
    }

    void load(List<StateView.Entry> entries) {
        accepted.load(entries);
        dropped.load(entries);
        extendedSinceCheckpoint = false;
    }
}
