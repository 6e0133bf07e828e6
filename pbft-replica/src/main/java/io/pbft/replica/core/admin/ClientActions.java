package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Applies the actions of proposals to the registered clients. Not thread-safe. */
final class ClientActions {
    private final Registrations registrations;
    private final ConfigurationHistory history;
    private final ReconfigurationState reconfiguration;

    /**
     * The quotas that proposals have set but that are not in effect yet, by client ID. The driver enforces and stores
     * quotas, but it has already finished a batch when the registry executes that batch's proposals. A quota therefore
     * waits here until a later batch passes it to the driver. See {@link #drainQuotaChanges}.
     */
    private final StoredNumbers pendingQuotas = new StoredNumbers(SystemEntry.PENDING_QUOTA);

    private final Grants grants = new Grants();
    private final List<Integer> changedKeys = new ArrayList<>();

    /** Decides which limits to operations a client or a grant can have. */
    int featureLevel;

    final LedgerBudgets ledgerBudgets;
    final MemberIdentities identities;

    ClientActions(Registrations registrations, ConfigurationHistory history, ReconfigurationState reconfiguration) {
        this.registrations = registrations;
        this.history = history;
        this.reconfiguration = reconfiguration;
        this.ledgerBudgets = new LedgerBudgets(registrations, reconfiguration);
        this.identities = new MemberIdentities(reconfiguration);
    }

    Grants grants() {
        return grants;
    }

    /** Applies all actions, or none of them if one is invalid. */
    Verdict apply(Proposal proposal) {
        if (proposal.featureLevelOfRights() > featureLevel) {
            return Verdict.NOT_POSSIBLE;
        }
        List<Action.Client> actions = proposal.actions(Action.Client.class);
        Action.UseGrant use = proposal.grantUse().orElse(null);
        if (use == null) {
            return apply(actions, proposal.expiresMillis());
        }
        Action.Client change = actions.get(1);
        GrantStatus status = grants.of(use.organization()).orElse(null);
        if (status == null || status.obstacle(change).isPresent()) {
            return Verdict.NOT_POSSIBLE;
        }
        int id = change instanceof Action.UpdateClient update ? update.id() : registrations.nextClientId();
        Verdict verdict = apply(List.of(change), proposal.expiresMillis());
        if (verdict == Verdict.DONE) {
            setSharedQuota(grants.recordChange(status, id));
        }
        return verdict;
    }

    private Verdict apply(List<Action.Client> actions, long expiresMillis) {
        TreeMap<Integer, Registration> changed = new TreeMap<>();
        TreeMap<Integer, Long> quotas = new TreeMap<>();
        int nextId = registrations.nextClientId();
        for (Action.Client action : actions) {
            if (grants.forbid(action)) {
                return Verdict.NOT_POSSIBLE;
            }
            Verdict verdict = switch (action) {
                case Action.AddClient add -> {
                    if (add.quotaBytes() > 0) {
                        quotas.put(nextId, add.quotaBytes());
                    }
                    yield nextId < Limits.CLIENTS_MAX
                            ? stage(nextId++, add.client(), null, changed)
                            : Verdict.NOT_POSSIBLE;
                }
                case Action.UpdateClient update -> stageUpdate(update, changed);
                case Action.RevokeClient revoke -> stageRevocation(revoke, changed);
                case Action.SetQuota set -> {
                    quotas.put(set.id(), set.quotaBytes());
                    yield registrations.get(set.id()) == null ? Verdict.OUTDATED : Verdict.DONE;
                }
                case Action.SetLedgerBudget set ->
                    possibleIf(set.organization().isEmpty() || isMember(set.organization()));
                case Action.SetGrant set -> possibleIf(isMember(set.grant().organization()));
                case Action.WithdrawGrant withdraw ->
                    grants.of(withdraw.organization()).isPresent() ? Verdict.DONE : Verdict.OUTDATED;
                case Action.RestoreIdentity restore -> possibleIf(identities.permits(restore));
                case Action.UseGrant _ ->
                    throw new InvariantViolation("only a proposal's first action can use a grant");
            };
            if (verdict != Verdict.DONE) {
                return verdict;
            }
        }
        changed.values().forEach(next -> register(new Change.Approved(new Change(next, expiresMillis), List.of())));
        quotas.forEach((id, bytes) -> pendingQuotas.put(ClientTable.encodeLongs(id), bytes));
        actions.forEach(action -> commit(action, expiresMillis));
        return Verdict.DONE;
    }

    /** Applies a valid action, after the staged registrations and quotas of its proposal. */
    private void commit(Action.Client action, long expiresMillis) {
        switch (action) {
            case Action.SetLedgerBudget set -> ledgerBudgets.set(set);
            case Action.RestoreIdentity restore -> identities.restore(restore);
            case Action.SetGrant set -> {
                GrantStatus status = grants.set(set.grant());
                setSharedQuota(status);
                revokeUnless(status, set.grant()::covers, expiresMillis);
            }
            case Action.WithdrawGrant(String organization) -> {
                grants.of(organization).ifPresent(status -> revokeUnless(status, any -> false, expiresMillis));
                grants.removeIf(organization::equals);
            }
            case Action.AddClient _,
                    Action.UpdateClient _,
                    Action.RevokeClient _,
                    Action.SetQuota _,
                    Action.UseGrant _ -> {}
        }
    }

    private static Verdict possibleIf(boolean condition) {
        return condition ? Verdict.DONE : Verdict.NOT_POSSIBLE;
    }

    private Verdict stageUpdate(Action.UpdateClient update, Map<Integer, Registration> changed) {
        Registration before = activeClient(update.id(), changed);
        return before != null && ClientRecord.of(before).equals(update.before())
                ? stage(update.id(), update.after(), before, changed)
                : Verdict.OUTDATED;
    }

    private Verdict stageRevocation(Action.RevokeClient revoke, Map<Integer, Registration> changed) {
        Registration before = activeClient(revoke.id(), changed);
        if (before == null || !before.owner().equals(revoke.owner())) {
            return Verdict.OUTDATED;
        }
        changed.put(revoke.id(), revoked(before));
        return Verdict.DONE;
    }

    private void setSharedQuota(GrantStatus status) {
        long bytes = status.grant().quotaBytes();
        status.quotaClient().ifPresent(id -> pendingQuotas.put(ClientTable.encodeLongs(id), bytes));
    }

    /**
     * Revokes the clients that their grant no longer covers. Otherwise, an organization could add clients just before its
     * grant shrinks, and keep their wider permissions. Reducing such a client's permissions would not be enough, because
     * its timers would still fire with the permissions that it had when it set them.
     */
    private void revokeUnless(GrantStatus status, Predicate<ClientRecord> stays, long expiresMillis) {
        for (int id : status.clients()) {
            Registration client =
                    InvariantViolation.checkNotNull(registrations.get(id), "a grant lists an unknown client");
            if (!stays.test(ClientRecord.of(client))) {
                register(new Change.Approved(new Change(revoked(client), expiresMillis), List.of()));
            }
        }
    }

    private boolean isMember(String organization) {
        return reconfiguration.charter().organization(organization).isPresent();
    }

    /** Returns null for a client that an earlier action of the proposal changes, so that each changes only once. */
    private @Nullable Registration activeClient(int id, Map<Integer, Registration> changed) {
        return changed.containsKey(id) || registrations.activeKey(id) == null ? null : registrations.get(id);
    }

    private Verdict stage(
            int id, ClientRecord next, @Nullable Registration before, Map<Integer, Registration> changed) {
        PublicKey key = next.key();
        if (!next.owner().isEmpty() && !isMember(next.owner())) {
            return Verdict.NOT_POSSIBLE;
        }
        boolean isUsed = registrations.wasKeyRegistered(key)
                || reconfiguration.isKeyReserved(key)
                || changed.values().stream().anyMatch(other -> other.key().equals(key));
        if (isUsed && (before == null || !before.key().equals(key))) {
            return Verdict.KEY_IN_USE;
        }
        changed.put(id, next.toRegistration(id, before == null ? 0 : before.configuration()));
        return Verdict.DONE;
    }

    static Registration revoked(Registration client) {
        return new Registration(
                client.id(),
                client.key(),
                client.name(),
                client.rights(),
                false,
                client.configuration(),
                client.owner());
    }

    /** Removes the grants and revokes the clients whose owner is not a party to the charter. */
    void revokeClientsOfExpelled(Charter charter, long timeMillis) {
        grants.removeIf(name -> charter.organization(name).isEmpty());
        for (Registration client : List.copyOf(registrations.all())) {
            if (client.active()
                    && !client.owner().isEmpty()
                    && charter.organization(client.owner()).isEmpty()) {
                register(new Change.Approved(new Change(revoked(client), timeMillis), List.of()));
            }
        }
    }

    /** Records a valid change under a new configuration number. A change from a proposal has no separate approvals. */
    void register(Change.Approved approved) {
        Registration next = approved.change().registration();
        PublicKey before = registrations.activeKey(next.id());
        if (!next.active()) {
            grants.recordRevocation(next);
        }
        history.append(new AdminOperation.ChangeRegistration(approved));
        registrations.update(next.withConfiguration(history.currentNumber()));
        if (!Objects.equals(before, registrations.activeKey(next.id()))) {
            changedKeys.add(next.id());
        }
    }

    /** Returns the nodes whose effective key has changed since the last call. */
    List<Integer> drainChangedKeys() {
        List<Integer> changed = List.copyOf(changedKeys);
        changedKeys.clear();
        return changed;
    }

    /** Returns the operations with which the driver applies the quotas that proposals have set since the last call. */
    List<Bytes> drainQuotaChanges() {
        List<Bytes> operations = new ArrayList<>();
        pendingQuotas
                .entries()
                .forEach((id, bytes) -> operations.add(QuotaChange.approvedByProposal((int) id.getLong(0), bytes)
                        .encode()));
        pendingQuotas.removeIf(bytes -> true);
        return operations;
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        pendingQuotas.drainChanges(changes);
        ledgerBudgets.drainChanges(changes);
        grants.drainChanges(changes);
        identities.drainChanges(changes);
    }

    void load(List<StateView.Entry> entries) {
        pendingQuotas.load(entries);
        ledgerBudgets.load(entries);
        grants.load(entries);
        identities.load(entries);
    }
}
