package io.pbft.replica.core.admin;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Executes the administrative operations that change or list the {@link Registry}. Not thread-safe. */
final class AdminExecutor {
    /** The number of administrators that must sign a change, until a charter replaces them. */
    private final int initialApprovals;

    private final RegistryActivation activation;
    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState reconfiguration;
    private final RenewalHistory renewals;
    private final AdminRules rules;
    private final ClientActions clients;
    private final ProposalExecutor proposals;
    private boolean hasExactVerdicts;

    AdminExecutor(
            int requiredApprovals,
            RegistryActivation activation,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState reconfiguration,
            RenewalHistory renewals,
            ClientActions clients,
            ProposalExecutor proposals) {
        this.initialApprovals = requiredApprovals;
        this.clients = clients;
        this.proposals = proposals;
        this.activation = activation;
        this.registrations = registrations;
        this.history = history;
        this.reconfiguration = reconfiguration;
        this.renewals = renewals;
        this.rules = new AdminRules(requiredApprovals, registrations, history, reconfiguration);
    }

    void setFeatureLevel(int level) {
        hasExactVerdicts = Feature.EXACT_VERDICTS.isActiveAt(level);
    }

    AdminOutcome execute(long seq, int client, AdminOperation operation, long timeMillis, long pageBytes) {
        proposals.advance(seq, timeMillis);
        AdminResult result = dispatch(seq, client, operation, timeMillis, pageBytes);
        proposals.advance(seq, timeMillis);
        return new AdminOutcome(result.encode(), clients.drainChangedKeys());
    }

    private AdminResult dispatch(long seq, int client, AdminOperation operation, long timeMillis, long pageBytes) {
        if (!isAvailable(seq, client, operation)) {
            return result(AdminResult.Verdict.NOT_POSSIBLE);
        }
        return switch (operation) {
            case AdminOperation.LearnerReady _ ->
                result(reconfiguration.markLearnerReady(seq, LearnerIds.replicaId(client)));
            case AdminOperation.ActivateRegistry _ -> {
                activation.scheduleActivation(seq);
                yield new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activation.activeAfterSeq());
            }
            case AdminOperation.ForApplication declined -> result(executeDeclined(declined, timeMillis));
            case AdminOperation.SubmitProposal submit -> result(proposals.execute(seq, submit.approved(), timeMillis));
            case AdminOperation.ChangeRegistration change -> result(register(change, timeMillis));
            case AdminOperation.AdoptPlan adopt -> result(adoptPlan(seq, client, adopt, timeMillis));
            case AdminOperation.StagePlanForLearners stage -> result(stagePlan(seq, stage, timeMillis));
            case AdminOperation.RegistryQuery query -> read(query, timeMillis, pageBytes);
        };
    }

    /** A learner may only report that it is ready, and no other sender may do so. */
    private boolean isAvailable(long seq, int client, AdminOperation operation) {
        if (operation instanceof AdminOperation.LearnerReady) {
            return LearnerIds.isLearner(client);
        }
        return !LearnerIds.isLearner(client)
                && (activation.isActiveAt(seq) || operation instanceof AdminOperation.ActivateRegistry);
    }

    private AdminResult result(AdminResult.Verdict verdict) {
        return new AdminResult.ChangeResult(verdict, history.currentNumber());
    }

    /** Executes an operation that {@link #admitToStateMachine} has declined. */
    private AdminResult.Verdict executeDeclined(AdminOperation.ForApplication operation, long timeMillis) {
        AdminResult.Verdict verdict = rules.validate(operation, timeMillis);
        if (verdict == AdminResult.Verdict.DONE && activatesPruning(operation)) {
            renewals.activatePruning();
        } else if (verdict == AdminResult.Verdict.DONE && hasExactVerdicts) {
            // The application executes such an operation if it is valid at the start of the batch. This one became
            // valid only through an earlier operation of its batch, such as the rotation of a key, so it has not run
            // (rule: done means executed). Lower levels must still report it as done.
            return AdminResult.Verdict.OUTDATED;
        }
        return verdict;
    }

    private AdminResult.Verdict register(AdminOperation.ChangeRegistration change, long timeMillis) {
        AdminResult.Verdict verdict =
                Registration.featureLevelOf(change.registration().rights()) <= clients.featureLevel
                        ? rules.validate(change.approved(), timeMillis)
                        : AdminResult.Verdict.NOT_POSSIBLE;
        if (verdict == AdminResult.Verdict.DONE) {
            clients.register(change.approved());
        }
        return verdict;
    }

    private AdminResult.Verdict stagePlan(long seq, AdminOperation.StagePlanForLearners stage, long timeMillis) {
        AdminResult.Verdict verdict = rules.validate(stage.plan(), timeMillis);
        if (verdict == AdminResult.Verdict.DONE) {
            reconfiguration.setWaitingPlan(seq, stage.plan());
            history.append(stage);
        }
        return verdict;
    }

    private AdminResult read(AdminOperation.RegistryQuery query, long timeMillis, long pageBytes) {
        return switch (query) {
            case AdminOperation.ListRegistrations(int fromId) ->
                buildRegistrationPage(history.currentNumber(), currentRegistrations(fromId), pageBytes);
            case AdminOperation.ListRegistrationsAt(long then, int fromId) ->
                buildRegistrationPage(
                        then,
                        registrationsAt(then, fromId, AdminResult.RegistrationPage.REGISTRATIONS_MAX + 1),
                        pageBytes);
            case AdminOperation.ReadEraStatus _ -> reconfiguration.eraStatus();
            case AdminOperation.ListReservations(Bytes afterKey) ->
                clients.identities.isActive()
                        ? reservations(afterKey, pageBytes)
                        : result(AdminResult.Verdict.NOT_POSSIBLE);
            case AdminOperation.ReadChangeProof read -> readChangeProof(read, timeMillis);
        };
    }

    private AdminResult readChangeProof(AdminOperation.ReadChangeProof read, long timeMillis) {
        if (read.equals(AdminOperation.ReadChangeProof.LEDGER_BUDGETS) && clients.ledgerBudgets.isActive()) {
            return new AdminResult.LedgerBudgets(clients.ledgerBudgets.list(timeMillis));
        }
        return clients.grants()
                .at(read.grantIndex())
                .<AdminResult>map(AdminResult.GrantEntry::new)
                .orElseGet(() -> history.proofOfChange(read.configuration()));
    }

    private AdminResult reservations(Bytes afterKey, long pageBytes) {
        TreeSet<Bytes> used = new TreeSet<>(registrations.registeredKeys());
        reconfiguration.adoptedKeys().forEach(key -> used.add(key.encoded()));
        registrations.all().stream()
                .filter(client -> !client.isAdministrator())
                .forEach(client -> used.remove(client.key().encoded()));
        Set<Bytes> rest = used.tailSet(afterKey, false);
        // The other half of the page is left for the identities.
        List<PublicKey> page = rest.stream()
                .limit(Math.max(1, pageBytes / 2 / PublicKey.SIZE))
                .map(PublicKey::new)
                .toList();
        return new AdminResult.Reservations(clients.identities.snapshot(), page, page.size() < rest.size());
    }

    /** Returns the registrations from an ID on. The operators of a charter take the place of the administrators. */
    Collection<Registration> currentRegistrations(int fromId) {
        Charter charter = reconfiguration.charter();
        if (!charter.exists()) {
            return registrations.startingAtId(fromId);
        }
        return Stream.concat(
                        registrations.startingAtId(fromId).stream().filter(each -> !each.isAdministrator()),
                        charter.operatorRegistrations().stream().filter(each -> each.id() >= fromId))
                .toList();
    }

    /**
     * Returns the charter's threshold, or the number of administrators that must sign if there is no charter.
     * Checkpoints contain this number, so it must be equal on all replicas. {@link #initialApprovals} is not safe to
     * use under a charter, because a replica that joined later may not know the value with which the cluster started.
     */
    int requiredApprovals() {
        return reconfiguration.charter().exists() ? reconfiguration.charter().threshold() : initialApprovals;
    }

    /**
     * Returns whether enough administrators or organizations have approved a repair.
     *
     * <p>The cluster may have stopped after it adopted a new charter, but before the era of that charter started. Only
     * the organizations that are in both charters then count, so that an organization cannot approve a repair after its
     * expulsion was decided. The lower of the two thresholds applies.
     */
    boolean approvesRepair(List<Approval> approvals) {
        Charter charter = reconfiguration.charter();
        if (!charter.exists()) {
            return rules.isApproved(approvals);
        }
        Charter latest = reconfiguration.latestCharter();
        long signers = approvals.stream()
                .flatMap(approval -> charter.byApprovalKey(approval.signerKey()).stream())
                .filter(signer -> latest.organization(signer.name()).isPresent())
                .count();
        return signers >= Math.min(charter.threshold(), latest.threshold());
    }

    /** See {@link Registry#admitToStateMachine}. */
    Optional<AdminOperation.ForApplication> admitToStateMachine(long seq, AdminOperation operation, long timeMillis) {
        return switch (operation) {
            case AdminOperation.ForApplication direct ->
                isRunByStateMachine(seq, direct, timeMillis) ? Optional.of(direct) : Optional.empty();
            case AdminOperation.SubmitProposal submit -> proposals.acceptServiceProposal(submit, timeMillis);
            case AdminOperation.RegistryQuery _,
                    AdminOperation.ConfigurationChange _,
                    AdminOperation.LearnerReady _,
                    AdminOperation.ActivateRegistry _ -> Optional.empty();
        };
    }

    /** Returns whether a change to the application is approved, in either of its forms. This method changes no state. */
    boolean isApproved(long seq, AdminOperation change, long timeMillis) {
        return change instanceof AdminOperation.SubmitProposal submit
                ? proposals.judge(submit.approved(), timeMillis) == AdminResult.Verdict.DONE
                : change instanceof ApprovedChange direct && isRunByStateMachine(seq, direct, timeMillis);
    }

    private boolean isRunByStateMachine(long seq, AdminOperation.ForApplication operation, long timeMillis) {
        return activation.isActiveAt(seq)
                && !activatesPruning(operation)
                && rules.validate(operation, timeMillis) == AdminResult.Verdict.DONE;
    }

    private static boolean activatesPruning(AdminOperation operation) {
        return operation instanceof ApprovedChange(ServiceChange change, var _) && change.activatesPruning();
    }

    private AdminResult.Verdict adoptPlan(long seq, int client, AdminOperation.AdoptPlan adopt, long timeMillis) {
        Plan.Approved plan = adopt.plan();
        AdminResult.Verdict verdict = RecoveryAgentIds.isAgent(client)
                ? rules.validateRenewal(RecoveryAgentIds.replicaId(client), plan, timeMillis)
                : rules.validate(plan, timeMillis);
        if (verdict != AdminResult.Verdict.DONE) {
            return verdict;
        }
        reconfiguration.adoptPlan(seq, plan);
        if (plan.plan().charter().exists() && !reconfiguration.charter().exists()) {
            // Pruning old renewals changes the replicated state, so it normally waits until administrators activate it.
            // Otherwise, replicas of a release that does not prune would diverge. The first charter can activate it
            // implicitly, because no such release can decode a plan with a charter.
            renewals.activatePruning();
        }
        history.append(adopt);
        renewals.addIfRenewal(history.currentNumber(), plan);
        renewals.removeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            reconfiguration.removePlan(era);
        });
        return verdict;
    }

    private AdminResult.RegistrationPage buildRegistrationPage(long at, Iterable<Registration> registered, long bytes) {
        List<Registration> page = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Registration next : registered) {
            next.put(size);
            if (!page.isEmpty()
                    && (page.size() == AdminResult.RegistrationPage.REGISTRATIONS_MAX || size.size() > bytes)) {
                return new AdminResult.RegistrationPage(at, requiredApprovals(), page, true);
            }
            page.add(next);
        }
        return new AdminResult.RegistrationPage(at, requiredApprovals(), page, false);
    }

    /** Returns at most {@code countMax} registrations, starting at ID {@code from}, as of configuration {@code then}. */
    List<Registration> registrationsAt(long then, int from, int countMax) {
        List<Registration> found = new ArrayList<>();
        if (then < GenesisRegistry.FIRST_CONFIGURATION_NUMBER || then > history.currentNumber()) {
            return found;
        }
        for (Registration now : registrations.startingAtId(from)) {
            int id = now.id();
            Long last = history.lastChangeNumber(id, then);
            Registration founder = history.hasNodeChanged(id) ? registrations.initialRegistration(id) : now;
            if (last != null) {
                found.add(InvariantViolation.checkNotNull(
                                history.changeAt(last),
                                "an administrative change is missing from the registry's history")
                        .registration()
                        .withConfiguration(last));
            } else if (founder != null) {
                found.add(founder);
            }
            if (found.size() >= countMax) {
                return found;
            }
        }
        return found;
    }
}
