package io.pbft.client.admin.internal;

import io.pbft.client.PbftException;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Limits;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.membership.TimerCancellation;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * Translates actions into the operations that administrators sign, and submits them. The commands and {@code AdminClient}
 * both change a cluster without a charter through this class. It does not review risks, so its callers must do that first.
 */
public final class SignedChanges {
    /** Takes the place of the organization that some actions require. The translation ignores it. */
    public static final String NO_OWNER = "administrators";

    /** Client IDs are consecutive, so concurrent additions compete for the same ID. */
    private static final int ADD_ATTEMPTS_MAX = 10;

    /** Lets the caller store a new node's files before the node is registered, so that no interruption can lose its key. */
    public interface NodeFiles {
        /** Called with each candidate ID, also in a dry run. */
        default void prepareClient(int id) {}

        /** Called before the plan is submitted, and therefore not in a dry run. */
        default void prepareReplica(ReplicaInfo joining) {}

        /** Called if the prepared node was certainly not added, and never if the outcome is unknown. */
        default void discard() {}
    }

    private final AdminConnection connection;
    private final Reconfiguration.Listener progress;
    private final NodeFiles files;
    private final FreeText text;
    private final boolean dryRun;

    /** @param dryRun whether to run only the checks of each change */
    public SignedChanges(
            AdminConnection connection,
            Reconfiguration.Listener progress,
            NodeFiles files,
            FreeText text,
            boolean dryRun) {
        this.connection = connection;
        this.progress = progress;
        this.files = files;
        this.text = text;
        this.dryRun = dryRun;
    }

    /**
     * Submits the actions in order, and returns the outcome of the last submission. Unlike a proposal, the list is not atomic.
     * Only the actions that start an era take effect together, in one plan that follows the other actions.
     *
     * @param reviewedEra the era from which the caller has derived or reviewed the actions. If that era has ended, no plan is
     *     submitted, because it could undo a concurrent change, or have a risk that the review has not found
     */
    public Outcome submit(List<Action> actions, OptionalLong reviewedEra) {
        Outcome outcome = Outcome.of(false);
        List<Action.Era> era = new ArrayList<>();
        for (Action action : actions) {
            switch (action) {
                case Action.Era change -> era.add(change);
                case Action.Client change -> outcome = submit(change);
                case Action.Service change -> outcome = submit(change);
            }
        }
        if (era.isEmpty()) {
            return outcome;
        }
        Reconfiguration change = new Reconfiguration(connection, progress);
        if (!dryRun) {
            reviewedEra.ifPresent(change::requireEra);
        }
        return new SignedPlan(change, files, text, dryRun).submit(era);
    }

    private Outcome submit(Action.Client action) {
        return switch (action) {
            case Action.AddClient add -> add(add);
            case Action.UpdateClient update -> update(update);
            case Action.RevokeClient revoke -> revoke(revoke.id());
            case Action.SetQuota set -> setQuota(set.id(), set.quotaBytes());
            case Action.SetLedgerBudget _,
                    Action.SetGrant _,
                    Action.WithdrawGrant _,
                    Action.RestoreIdentity _,
                    Action.UseGrant _ -> throw needsCharter();
        };
    }

    private Outcome submit(Action.Service action) {
        RegistrySnapshot registry = connection.readRegistry();
        // Under a charter, every operator may remove the timers that a revoked client has left.
        if (!(action instanceof Action.CancelTimers cancel
                && !connection.requireClient(registry, cancel.client()).active()
                && connection.cluster().charter().exists())) {
            connection.requireSignatures(registry);
        }
        switch (action) {
            case Action.ActivateService activate -> activate(text.of(activate, activate.service()), activate);
            case Action.ChangeJar change -> new JarManager(connection).apply(change, dryRun);
            case Action.ChangeSettings change -> changeSettings(change);
            case Action.CancelTimers cancel -> {
                long count = cancelTimers(cancel.client(), text.of(cancel, cancel.name()));
                return Outcome.of(!dryRun && count > 0).withTimers(count);
            }
        }
        return Outcome.of(!dryRun);
    }

    static AdminException needsCharter() {
        return new AdminException(Reason.INVALID_REQUEST, "this change is possible only in a cluster with a charter");
    }

    private Outcome add(Action.AddClient add) {
        ClientRecord client = add.client();
        String name = text.of(add, client.name());
        if (Bytes.utf8(name).size() > Registration.NAME_BYTES_MAX) {
            throw new AdminException(
                    Reason.INVALID_REQUEST, "a client's name has at most " + Registration.NAME_BYTES_MAX + " bytes");
        }
        requireSupported(client);
        for (int attempt = 0; attempt < ADD_ATTEMPTS_MAX; attempt++) {
            RegistrySnapshot registry = connection.readRegistry();
            connection.requireSignatures(registry);
            connection.requireUnusedKey(client.key(), registry);
            int id = registry.clients().size();
            if (id >= Limits.CLIENTS_MAX) {
                throw connection.rejectionException(Verdict.NOT_POSSIBLE, registry);
            }
            files.prepareClient(id);
            if (dryRun) {
                return Outcome.of(false, 0).withClient(id);
            }
            AdminResult.ChangeResult result =
                    connection.submitRegistration(new Registration(id, client.key(), name, client.rights(), true, 0));
            if (result.verdict() == Verdict.DONE) {
                setFirstQuota(id, add.quotaBytes());
                return Outcome.of(true, result.number()).withClient(id);
            }
            files.discard();
            if (result.verdict() != Verdict.OUTDATED) {
                throw connection.rejectionException(result.verdict(), registry);
            }
        }
        throw new AdminException(Reason.CONFLICT, "other clients are being added at the same time; try again");
    }

    private void setFirstQuota(int id, long bytes) {
        try {
            if (bytes > 0) {
                setQuota(id, bytes);
            }
        } catch (AdminException | PbftException e) {
            throw new AdminException(
                    Reason.INCOMPLETE,
                    "client " + id + " was added, but setting its quota failed: " + e.getMessage()
                            + ". Run: pbft client quota " + id + " " + bytes,
                    e);
        }
    }

    /** Replaces the key and the permissions. A repeated change does nothing, so it is safe after an unknown outcome. */
    private Outcome update(Action.UpdateClient update) {
        RegistrySnapshot registry = connection.readRegistry();
        Registration client = connection.requireClient(registry, update.id());
        if (!client.active()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "client " + client.id() + " is revoked, which is permanent. Add a new client instead");
        }
        connection.requireSignatures(registry);
        ClientRecord after = update.after();
        Registration next =
                new Registration(client.id(), after.key(), client.name(), after.rights(), true, client.configuration());
        if (!next.equals(client) && !ClientRecord.of(client).equals(update.before())) {
            throw connection.rejectionException(Verdict.OUTDATED, registry);
        }
        requireSupported(after);
        if (!after.key().equals(client.key())) {
            connection.requireUnusedKey(after.key(), registry);
        }
        return replace(registry, client, next);
    }

    private Outcome revoke(int id) {
        RegistrySnapshot registry = connection.readRegistry();
        Registration client = connection.requireClient(registry, id);
        Outcome outcome = Outcome.of(false, client.configuration());
        if (client.active()) {
            connection.requireSignatures(registry);
            outcome = replace(
                    registry,
                    client,
                    new Registration(id, client.key(), client.name(), client.rights(), false, client.configuration()));
        }
        if (!dryRun) {
            // Also for a client that is already revoked, so that repeating an interrupted call completes it.
            cancelTimers(id, "");
        }
        return outcome;
    }

    private Outcome replace(RegistrySnapshot registry, Registration before, Registration after) {
        if (dryRun || after.equals(before)) {
            return Outcome.of(false, before.configuration());
        }
        AdminResult.ChangeResult result = connection.submitRegistration(after);
        if (result.verdict() == Verdict.OUTDATED) {
            // The concurrent change may be an earlier attempt that had timed out.
            Registration now = connection.requireClient(connection.readRegistry(), after.id());
            if (now.active() == after.active() && ClientRecord.of(now).equals(ClientRecord.of(after))) {
                return Outcome.of(false, now.configuration());
            }
        }
        if (result.verdict() != Verdict.DONE) {
            throw connection.rejectionException(result.verdict(), registry);
        }
        return Outcome.of(true, result.number());
    }

    private void requireSupported(ClientRecord client) {
        connection.requireLevelForRights(Registration.featureLevelOf(client.rights()));
    }

    private Outcome setQuota(int id, long bytes) {
        RegistrySnapshot registry = connection.readRegistry();
        connection.requireClient(registry, id);
        connection.requireSignatures(registry);
        if (!dryRun) {
            long revision = new SettingsQueries(connection).read().revision();
            connection.submitChange(new QuotaChange(revision, id, bytes, AdminConnection.validUntilMillis()));
        }
        return Outcome.of(!dryRun);
    }

    private void activate(String service, Action.ActivateService activate) {
        if (!service.equals(KeyRenewal.PRUNING_SERVICE)) {
            new ServiceActivation(connection, service).activate(activate.toVersion(), dryRun);
        } else if (!dryRun) {
            // The core executes this activation, so no replica reports it among its services.
            connection.submitServiceChange(new ServiceChange(
                    service, activate.fromVersion(), activate.toVersion(), AdminConnection.validUntilMillis()));
        }
    }

    /** Returns once the replicas have measured the state for the new limit. */
    private void changeSettings(Action.ChangeSettings change) {
        if (dryRun) {
            return;
        }
        SettingsQueries settings = new SettingsQueries(connection);
        ClusterSettings now = settings.read();
        if (change.limitBytes() != now.limitBytes() || !change.disabled().equals(now.disabled())) {
            connection.submitChange(new SettingsChange(
                    change.revision(), change.limitBytes(), change.disabled(), AdminConnection.validUntilMillis()));
        }
        // Each batch measures a part of the state, so these requests also make an idle cluster finish.
        do {
            now = settings.read();
        } while (now.measuring());
    }

    /** Returns the number of cancelled timers. An empty name selects all timers of the client. */
    private long cancelTimers(int client, String name) {
        if (dryRun) {
            return new TimerQueries(connection)
                    .list(timer -> timer.client() == client && (name.isEmpty() || name.equals(timer.name())))
                    .size();
        }
        long total = 0;
        long cancelled;
        do {
            cancelled =
                    connection.submitChange(new TimerCancellation(client, name, AdminConnection.validUntilMillis()));
            total += cancelled;
            // One round removes a name from all services. More rounds would race with a client that renews its lease.
        } while (cancelled > 0 && name.isEmpty());
        return total;
    }
}
