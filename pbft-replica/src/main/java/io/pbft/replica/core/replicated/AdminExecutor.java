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
    private final int needed;

    private final RegistryActivation activation;
    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState plans;
    private final RenewalHistory renewals;
    private final AdminRules rules;

    AdminExecutor(
            int needed,
            RegistryActivation activation,
            Registrations registrations,
            ConfigurationHistory history,
            ReconfigurationState plans,
            RenewalHistory renewals) {
        this.needed = needed;
        this.activation = activation;
        this.registrations = registrations;
        this.history = history;
        this.plans = plans;
        this.renewals = renewals;
        this.rules = new AdminRules(needed, registrations, history, plans);
    }

    AdminOutcome execute(long seq, int client, Bytes operation, long timeMillis, long pageBytes) {
        AdminOperation asked;
        try {
            asked = AdminOperation.decode(operation);
        } catch (MalformedMessage e) {
            // The empty operation is the only malformed one that passes the verifier.
            return new AdminOutcome(Bytes.EMPTY, OptionalInt.empty());
        }
        if (Learners.has(client) || asked instanceof AdminOperation.Ready) {
            boolean isReady = Learners.has(client) && asked instanceof AdminOperation.Ready;
            AdminResult.Verdict verdict =
                    isReady ? plans.ready(seq, Learners.replica(client)) : AdminResult.Verdict.NOT_POSSIBLE;
            return new AdminOutcome(new AdminResult.Made(verdict, history.number()));
        }
        if (asked instanceof AdminOperation.Begin) {
            activation.begin(seq);
            return new AdminOutcome(new AdminResult.Made(AdminResult.Verdict.DONE, activation.after()));
        }
        if (!activation.isInForce(seq)) {
            return new AdminOutcome(new AdminResult.Made(AdminResult.Verdict.NOT_POSSIBLE, history.number()));
        }
        AdminResult.Verdict forService = rules.judgeForService(asked, timeMillis);
        if (forService == AdminResult.Verdict.DONE && activatesPruning(asked)) {
            renewals.activate();
        }
        if (forService != null) {
            // Any other accepted operation was executed by the application.
            return new AdminOutcome(new AdminResult.Made(forService, history.number()));
        }
        if (asked instanceof AdminOperation.Make make) {
            AdminResult.Verdict verdict = rules.judge(make.change(), timeMillis);
            OptionalInt changed = verdict == AdminResult.Verdict.DONE ? make(make.change()) : OptionalInt.empty();
            return new AdminOutcome(new AdminResult.Made(verdict, history.number()).encode(), changed);
        }
        if (asked instanceof AdminOperation.Adopt adopt) {
            AdminResult.Verdict verdict = RecoveryAgents.has(client)
                    ? rules.judgeRenewal(RecoveryAgents.replica(client), adopt.plan(), timeMillis)
                    : rules.judge(adopt.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                adopt(seq, adopt.plan(), operation);
            }
            return new AdminOutcome(new AdminResult.Made(verdict, history.number()));
        }
        if (asked instanceof AdminOperation.Await await) {
            AdminResult.Verdict verdict = rules.judge(await.plan(), timeMillis);
            if (verdict == AdminResult.Verdict.DONE) {
                plans.await(seq, await.plan());
                history.remember(operation);
            }
            return new AdminOutcome(new AdminResult.Made(verdict, history.number()));
        }
        if (asked instanceof AdminOperation.Registered registered) {
            return new AdminOutcome(page(history.number(), registrations.from(registered.from()), pageBytes));
        }
        if (asked instanceof AdminOperation.RegisteredAt then) {
            return new AdminOutcome(page(then.number(), registeredAt(then.number(), then.from()), pageBytes));
        }
        if (asked instanceof AdminOperation.Standing) {
            return new AdminOutcome(plans.standing());
        }
        return new AdminOutcome(history.proof(((AdminOperation.Proof) asked).number()));
    }

    boolean isForService(long seq, Bytes operation, long timeMillis) {
        if (!activation.isInForce(seq)) {
            return false;
        }
        try {
            AdminOperation asked = AdminOperation.decode(operation);
            return !activatesPruning(asked) && rules.judgeForService(asked, timeMillis) == AdminResult.Verdict.DONE;
        } catch (MalformedMessage e) {
            return false;
        }
    }

    private static boolean activatesPruning(AdminOperation asked) {
        return asked instanceof AdminOperation.Serve serve
                && serve.change().change().service().equals(Renewal.PRUNING_SERVICE);
    }

    private void adopt(long seq, Plan.Approved plan, Bytes operation) {
        plans.adopt(seq, plan);
        history.remember(operation);
        renewals.add(history.number(), plan);
        renewals.takeExpired().forEach((configuration, era) -> {
            history.remove(configuration);
            plans.remove(era);
        });
    }

    /** Applies a change and returns the ID of the node if its effective key changed. */
    private OptionalInt make(Change.Approved approved) {
        Registration next = approved.change().next();
        PublicKey before = registrations.activeKey(next.id());
        history.remember(approved);
        registrations.change(since(next, history.number()));
        return Objects.equals(before, registrations.activeKey(next.id()))
                ? OptionalInt.empty()
                : OptionalInt.of(next.id());
    }

    private AdminResult.Page page(long at, Iterable<Registration> registered, long bytes) {
        List<Registration> page = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Registration next : registered) {
            next.put(size);
            if (!page.isEmpty() && (page.size() == AdminResult.Page.REGISTRATIONS_MAX || size.size() > bytes)) {
                return new AdminResult.Page(at, needed, page, true);
            }
            page.add(next);
        }
        return new AdminResult.Page(at, needed, page, false);
    }

    /** Returns enough registrations to fill a page, starting at ID {@code from}, as of configuration {@code then}. */
    private List<Registration> registeredAt(long then, int from) {
        List<Registration> found = new ArrayList<>();
        if (then < GenesisRegistry.FIRST_NUMBER || then > history.number()) {
            return found;
        }
        for (Registration now : registrations.from(from)) {
            int id = now.id();
            Long last = history.lastChange(id, then);
            Registration founder = history.hasChanged(id) ? registrations.initial(id) : now;
            if (last != null) {
                found.add(since(
                        InvariantViolation.present(
                                        history.change(last),
                                        "an administrative change is missing from the registry's history")
                                .next(),
                        last));
            } else if (founder != null) {
                found.add(founder);
            }
            if (found.size() > AdminResult.Page.REGISTRATIONS_MAX) {
                return found;
            }
        }
        return found;
    }

    private static Registration since(Registration next, long number) {
        return new Registration(next.id(), next.key(), next.name(), next.rights(), next.active(), number);
    }
}
