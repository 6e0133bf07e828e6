package io.pbft.replica.core.replicated;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;

/** Executes the administrative operations that change or list the {@link Registry}. Not thread-safe. */
final class AdminExecutor {
    /** The number of administrators that must sign a change. */
    private final int requiredApprovals;

    private final RegistryActivation activation;
    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState reconfiguration;
    private final RenewalHistory renewals;
    private final AdminRules rules;

    AdminExecutor(
            int requiredApprovals,
            RegistryActivation activation,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState reconfiguration,
            RenewalHistory renewals) {
        this.requiredApprovals = requiredApprovals;
        this.activation = activation;
        this.registrations = registrations;
        this.history = history;
        this.reconfiguration = reconfiguration;
        this.renewals = renewals;
        this.rules = new AdminRules(requiredApprovals, registrations, history, reconfiguration);
    }

    AdminOutcome execute(long seq, int client, Bytes operation, long timeMillis, long pageBytes) {
        AdminOperation adminOperation;
        try {
            adminOperation = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            // The empty operation is the only malformed one that passes the verifier.
            return new AdminOutcome(Bytes.EMPTY, OptionalInt.empty());
        }
        if (LearnerIds.isLearner(client) || adminOperation instanceof AdminOperation.LearnerReady) {
            boolean isReady = LearnerIds.isLearner(client) && adminOperation instanceof AdminOperation.LearnerReady;
            AdminResult.Verdict verdict = isReady
                    ? reconfiguration.markLearnerReady(seq, LearnerIds.replicaId(client))
                    : AdminResult.Verdict.NOT_POSSIBLE;
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (adminOperation instanceof AdminOperation.ActivateRegistry) {
            activation.scheduleActivation(seq);
            return new AdminOutcome(
                    new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activation.activeAfterSeq()));
        }
        if (!activation.isActiveAt(seq)) {
            return new AdminOutcome(
                    new AdminResult.ChangeResult(AdminResult.Verdict.NOT_POSSIBLE, history.currentNumber()));
        }
        AdminResult.Verdict forService = rules.validateServiceOperation(adminOperation, timeMillis);
        if (forService == AdminResult.Verdict.DONE && activatesPruning(adminOperation)) {
            renewals.activatePruning();
        }
        if (forService != null) {
            // Any other accepted operation was executed by the application.
            return new AdminOutcome(new AdminResult.ChangeResult(forService, history.currentNumber()));
        }
        if (adminOperation instanceof AdminOperation.ChangeRegistration make) {
            AdminResult.Verdict verdict = rules.validate(make.change(), timeMillis);
            OptionalInt changed =
                    verdict == AdminResult.Verdict.DONE ? applyChange(make.change()) : OptionalInt.empty();
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()).encode(), changed);
        }
        if (adminOperation instanceof AdminOperation.AdoptPlan adopt) {
            AdminResult.Verdict verdict = RecoveryAgentIds.isAgent(client)
                    ? rules.validateRenewal(RecoveryAgentIds.replicaId(client), adopt.plan(), timeMillis)
                    : rules.validate(adopt.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                adoptPlan(seq, adopt.plan(), operation);
            }
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (adminOperation instanceof AdminOperation.StagePlanForLearners await) {
            AdminResult.Verdict verdict = rules.validate(await.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                reconfiguration.setWaitingPlan(seq, await.plan());
                history.append(operation);
            }
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (adminOperation instanceof AdminOperation.ListRegistrations registered) {
            return new AdminOutcome(buildRegistrationPage(
                    history.currentNumber(), registrations.startingAtId(registered.fromId()), pageBytes));
        }
        if (adminOperation instanceof AdminOperation.ListRegistrationsAt then) {
            return new AdminOutcome(buildRegistrationPage(
                    then.configuration(), registrationsAt(then.configuration(), then.fromId()), pageBytes));
        }
        if (adminOperation instanceof AdminOperation.ReadEraStatus) {
            return new AdminOutcome(reconfiguration.eraStatus());
        }
        return new AdminOutcome(
                history.proofOfChange(((AdminOperation.ReadChangeProof) adminOperation).configuration()));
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
                && serve.change().change().service().equals(KeyRenewal.PRUNING_SERVICE);
    }

    private void adoptPlan(long seq, Plan.Approved plan, Bytes operation) {
        reconfiguration.adoptPlan(seq, plan);
        history.append(operation);
        renewals.addIfRenewal(history.currentNumber(), plan);
        renewals.removeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            reconfiguration.removePlan(era);
        });
    }

    /** Applies a change and returns the ID of the node if its effective key changed. */
    private OptionalInt applyChange(Change.Approved approved) {
        Registration next = approved.change().registration();
        PublicKey before = registrations.activeKey(next.id());
        history.append(approved);
        registrations.update(withConfiguration(next, history.currentNumber()));
        return Objects.equals(before, registrations.activeKey(next.id()))
                ? OptionalInt.empty()
                : OptionalInt.of(next.id());
    }

    private AdminResult.RegistrationPage buildRegistrationPage(long at, Iterable<Registration> registered, long bytes) {
        List<Registration> page = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Registration next : registered) {
            next.put(size);
            if (!page.isEmpty()
                    && (page.size() == AdminResult.RegistrationPage.REGISTRATIONS_MAX || size.size() > bytes)) {
                return new AdminResult.RegistrationPage(at, requiredApprovals, page, true);
            }
            page.add(next);
        }
        return new AdminResult.RegistrationPage(at, requiredApprovals, page, false);
    }

    /** Returns enough registrations to fill a page, starting at ID {@code from}, as of configuration {@code then}. */
    private List<Registration> registrationsAt(long then, int from) {
        List<Registration> found = new ArrayList<>();
        if (then < GenesisRegistry.FIRST_CONFIGURATION_NUMBER || then > history.currentNumber()) {
            return found;
        }
        for (Registration now : registrations.startingAtId(from)) {
            int id = now.id();
            Long last = history.lastChangeNumber(id, then);
            Registration founder = history.hasNodeChanged(id) ? registrations.initialRegistration(id) : now;
            if (last != null) {
                found.add(withConfiguration(
                        InvariantViolation.checkNotNull(
                                        history.changeAt(last),
                                        "an administrative change is missing from the registry's history")
                                .registration(),
                        last));
            } else if (founder != null) {
                found.add(founder);
            }
            if (found.size() > AdminResult.RegistrationPage.REGISTRATIONS_MAX) {
                return found;
            }
        }
        return found;
    }

    private static Registration withConfiguration(Registration next, long number) {
        return new Registration(next.id(), next.key(), next.name(), next.rights(), next.active(), number);
    }
}
