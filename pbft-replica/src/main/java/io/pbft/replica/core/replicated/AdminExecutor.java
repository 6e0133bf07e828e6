package io.pbft.replica.core.replicated;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgents;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Renewal;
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
    private final ReconfigurationState plans;
    private final RenewalHistory renewals;
    private final AdminRules rules;

    AdminExecutor(
            int requiredApprovals,
            RegistryActivation activation,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState plans,
            RenewalHistory renewals) {
        this.requiredApprovals = requiredApprovals;
        this.activation = activation;
        this.registrations = registrations;
        this.history = history;
        this.plans = plans;
        this.renewals = renewals;
        this.rules = new AdminRules(requiredApprovals, registrations, history, plans);
    }

    AdminOutcome execute(long seq, int client, Bytes operation, long timeMillis, long pageBytes) {
        AdminOperation asked;
        try {
            asked = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            // The empty operation is the only malformed one that passes the verifier.
            return new AdminOutcome(Bytes.EMPTY, OptionalInt.empty());
        }
        if (Learners.isLearner(client) || asked instanceof AdminOperation.LearnerReady) {
            boolean isReady = Learners.isLearner(client) && asked instanceof AdminOperation.LearnerReady;
            AdminResult.Verdict verdict = isReady
                    ? plans.markLearnerReady(seq, Learners.replicaId(client))
                    : AdminResult.Verdict.NOT_POSSIBLE;
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (asked instanceof AdminOperation.ActivateRegistry) {
            activation.schedule(seq);
            return new AdminOutcome(
                    new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activation.activeAfterSeq()));
        }
        if (!activation.isActiveAt(seq)) {
            return new AdminOutcome(
                    new AdminResult.ChangeResult(AdminResult.Verdict.NOT_POSSIBLE, history.currentNumber()));
        }
        AdminResult.Verdict forService = rules.validateForService(asked, timeMillis);
        if (forService == AdminResult.Verdict.DONE && activatesPruning(asked)) {
            renewals.activatePruning();
        }
        if (forService != null) {
            // Any other accepted operation was executed by the application.
            return new AdminOutcome(new AdminResult.ChangeResult(forService, history.currentNumber()));
        }
        if (asked instanceof AdminOperation.ChangeRegistration make) {
            AdminResult.Verdict verdict = rules.validate(make.change(), timeMillis);
            OptionalInt changed =
                    verdict == AdminResult.Verdict.DONE ? applyChange(make.change()) : OptionalInt.empty();
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()).encode(), changed);
        }
        if (asked instanceof AdminOperation.AdoptPlan adopt) {
            AdminResult.Verdict verdict = RecoveryAgents.isAgent(client)
                    ? rules.validateRenewal(RecoveryAgents.replicaId(client), adopt.plan(), timeMillis)
                    : rules.validate(adopt.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                adopt(seq, adopt.plan(), operation);
            }
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (asked instanceof AdminOperation.AwaitLearners await) {
            AdminResult.Verdict verdict = rules.validate(await.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                plans.awaitLearners(seq, await.plan());
                history.append(operation);
            }
            return new AdminOutcome(new AdminResult.ChangeResult(verdict, history.currentNumber()));
        }
        if (asked instanceof AdminOperation.ListRegistrations registered) {
            return new AdminOutcome(
                    page(history.currentNumber(), registrations.fromId(registered.fromId()), pageBytes));
        }
        if (asked instanceof AdminOperation.ListRegistrationsAt then) {
            return new AdminOutcome(
                    page(then.configuration(), registrationsAt(then.configuration(), then.fromId()), pageBytes));
        }
        if (asked instanceof AdminOperation.ReadEraStatus) {
            return new AdminOutcome(plans.eraStatus());
        }
        return new AdminOutcome(history.proof(((AdminOperation.ReadProof) asked).configuration()));
    }

    boolean isForService(long seq, Bytes operation, long timeMillis) {
        if (!activation.isActiveAt(seq)) {
            return false;
        }
        try {
            AdminOperation asked = AdminOperation.decode(operation);
            return !activatesPruning(asked) && rules.validateForService(asked, timeMillis) == AdminResult.Verdict.DONE;
        } catch (MalformedMessage e) {
            return false;
        }
    }

    private static boolean activatesPruning(AdminOperation asked) {
        return asked instanceof AdminOperation.ActivateService serve
                && serve.change().change().service().equals(Renewal.PRUNING_SERVICE);
    }

    private void adopt(long seq, Plan.Approved plan, Bytes operation) {
        plans.adopt(seq, plan);
        history.append(operation);
        renewals.add(history.currentNumber(), plan);
        renewals.removeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            plans.remove(era);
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

    private AdminResult.RegistrationPage page(long at, Iterable<Registration> registered, long bytes) {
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
        if (then < GenesisRegistry.FIRST_CONFIGURATION || then > history.currentNumber()) {
            return found;
        }
        for (Registration now : registrations.fromId(from)) {
            int id = now.id();
            Long last = history.lastChange(id, then);
            Registration founder = history.hasChanged(id) ? registrations.initial(id) : now;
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
