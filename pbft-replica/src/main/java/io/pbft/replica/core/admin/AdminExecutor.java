package io.pbft.replica.core.admin;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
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

    AdminOutcome execute(long seq, int client, Bytes operation, long timeMillis, long pageBytes) {
        AdminOperation adminOperation;
        try {
            adminOperation = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            // The verifier rejects every undecodable operation except the empty one, which a client sends to check that
            // its session is accepted. That operation changes nothing.
            return new AdminOutcome(Bytes.EMPTY, List.of());
        }
        proposals.advance(seq, timeMillis);
        AdminResult result = dispatch(seq, client, adminOperation, timeMillis, pageBytes);
        proposals.advance(seq, timeMillis);
        return new AdminOutcome(result.encode(), clients.drainChangedKeys());
    }

    private AdminResult dispatch(long seq, int client, AdminOperation operation, long timeMillis, long pageBytes) {
        if (LearnerIds.isLearner(client) || operation instanceof AdminOperation.LearnerReady) {
            boolean isReady = LearnerIds.isLearner(client) && operation instanceof AdminOperation.LearnerReady;
            return result(
                    isReady
                            ? reconfiguration.markLearnerReady(seq, LearnerIds.replicaId(client))
                            : AdminResult.Verdict.NOT_POSSIBLE);
        }
        if (operation instanceof AdminOperation.ActivateRegistry) {
            activation.scheduleActivation(seq);
            return new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activation.activeAfterSeq());
        }
        if (!activation.isActiveAt(seq)) {
            return result(AdminResult.Verdict.NOT_POSSIBLE);
        }
        AdminResult.Verdict forService = rules.validateServiceOperation(operation, timeMillis);
        if (forService == AdminResult.Verdict.DONE && activatesPruning(operation)) {
            renewals.activatePruning();
        } else if (forService == AdminResult.Verdict.DONE && hasExactVerdicts) {
            // The application executes such an operation if it is valid at the start of the batch. This one became
            // valid only through an earlier operation of its batch, such as the rotation of a key, so it has not run
            // (rule: done means executed). Lower levels must still report it as done.
            return result(AdminResult.Verdict.OUTDATED);
        }
        if (forService != null) {
            return result(forService);
        }
        if (operation instanceof AdminOperation.SubmitProposal submit) {
            return result(proposals.execute(seq, submit.approved(), timeMillis));
        }
        if (operation instanceof AdminOperation.ChangeRegistration make) {
            AdminResult.Verdict verdict = clients.acceptsOperationLimits
                            || make.registration().rights().operations().isEmpty()
                    ? rules.validate(make.approved(), timeMillis)
                    : AdminResult.Verdict.NOT_POSSIBLE;
            if (verdict == AdminResult.Verdict.DONE) {
                clients.register(make.approved());
            }
            return result(verdict);
        }
        if (operation instanceof AdminOperation.AdoptPlan adopt) {
            AdminResult.Verdict verdict = RecoveryAgentIds.isAgent(client)
                    ? rules.validateRenewal(RecoveryAgentIds.replicaId(client), adopt.plan(), timeMillis)
                    : rules.validate(adopt.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                adoptPlan(seq, adopt.plan(), operation.encode());
            }
            return result(verdict);
        }
        if (operation instanceof AdminOperation.StagePlanForLearners await) {
            AdminResult.Verdict verdict = rules.validate(await.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                reconfiguration.setWaitingPlan(seq, await.plan());
                history.append(operation.encode());
            }
            return result(verdict);
        }
        if (operation instanceof AdminOperation.ReadChangeProof read
                && read.equals(AdminOperation.ReadChangeProof.LEDGER_BUDGETS)
                && clients.ledgerBudgets.isActive()) {
            return new AdminResult.LedgerBudgets(clients.ledgerBudgets.list(timeMillis));
        }
        return read(operation, pageBytes);
    }

    private AdminResult result(AdminResult.Verdict verdict) {
        return new AdminResult.ChangeResult(verdict, history.currentNumber());
    }

    private AdminResult read(AdminOperation operation, long pageBytes) {
        if (operation instanceof AdminOperation.ListRegistrations list) {
            return buildRegistrationPage(history.currentNumber(), currentRegistrations(list.fromId()), pageBytes);
        }
        if (operation instanceof AdminOperation.ListRegistrationsAt then) {
            List<Registration> found = registrationsAt(
                    then.configuration(), then.fromId(), AdminResult.RegistrationPage.REGISTRATIONS_MAX + 1);
            return buildRegistrationPage(then.configuration(), found, pageBytes);
        }
        if (operation instanceof AdminOperation.ReadEraStatus) {
            return reconfiguration.eraStatus();
        }
        if (operation instanceof AdminOperation.ListReservations list) {
            return clients.identities.isActive()
                    ? reservations(list.afterKey(), pageBytes)
                    : result(AdminResult.Verdict.NOT_POSSIBLE);
        }
        AdminOperation.ReadChangeProof read = (AdminOperation.ReadChangeProof) operation;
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
    Optional<Bytes> admitToStateMachine(long seq, Bytes operation, long timeMillis) {
        if (isRunByStateMachine(seq, operation, timeMillis)) {
            return Optional.of(operation);
        }
        try {
            return AdminOperation.decode(operation) instanceof AdminOperation.SubmitProposal submit
                    ? proposals
                            .acceptServiceProposal(submit.approved(), timeMillis)
                            .map(AdminOperation::encode)
                    : Optional.empty();
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    /** See {@link Registry#confirmationChanges}. */
    static Stream<Action> confirmationChanges(Bytes operation) {
        AdminOperation decoded;
        try {
            decoded = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            return Stream.empty();
        }
        if (decoded instanceof AdminOperation.SubmitProposal submit) {
            return submit.approved().proposal().actions().stream()
                    .filter(action ->
                            action instanceof Action.ChangeJar || action.equals(OutcomeConfirmation.ACTIVATION));
        }
        if (decoded instanceof AdminOperation.ActivateService activate
                && OutcomeConfirmation.isActivation(activate.change())) {
            return Stream.of(OutcomeConfirmation.ACTIVATION);
        }
        return decoded instanceof AdminOperation.ChangeJar jar
                ? Stream.of(jar.change().action())
                : Stream.empty();
    }

    boolean isApproved(long seq, Bytes change, long timeMillis) {
        return AdminOperation.decode(change) instanceof AdminOperation.SubmitProposal submit
                ? proposals.judge(submit.approved(), timeMillis) == AdminResult.Verdict.DONE
                : isRunByStateMachine(seq, change, timeMillis);
    }

    boolean isRunByStateMachine(long seq, Bytes operation, long timeMillis) {
        if (!activation.isActiveAt(seq)) {
            return false;
        }
        try {
            AdminOperation adminOperation = AdminOperation.decode(operation);
            return !activatesPruning(adminOperation)
                    && rules.validateServiceOperation(adminOperation, timeMillis) == AdminResult.Verdict.DONE;
        } catch (MalformedMessage e) {
            return false;
        }
    }

    private static boolean activatesPruning(AdminOperation adminOperation) {
        return adminOperation instanceof AdminOperation.ActivateService serve
                && serve.change().activatesPruning();
    }

    private void adoptPlan(long seq, Plan.Approved plan, Bytes operation) {
        reconfiguration.adoptPlan(seq, plan);
        if (plan.plan().charter().exists() && !reconfiguration.charter().exists()) {
            // Pruning old renewals changes the replicated state, so it normally waits until administrators activate it.
            // Otherwise, replicas of a release that does not prune would diverge. The first charter can activate it
            // implicitly, because no such release can decode a plan with a charter.
            renewals.activatePruning();
        }
        history.append(operation);
        renewals.addIfRenewal(history.currentNumber(), plan);
        renewals.removeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            reconfiguration.removePlan(era);
        });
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
