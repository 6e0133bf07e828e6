package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint.Boundary;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.RegistryView;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores the clients and administrators with their keys and permissions. The registry is part of the replicated state
 * and only execution changes it, so all replicas execute a sequence number with the same registrations.
 *
 * <p><b>Key checks.</b> A replica must not reject a PRE-PREPARE based on its registry. Replicas have executed up to
 * different sequence numbers, so a backup that has not reached a key change yet would reject a correct primary's batch.
 * Instead, a batch carries a key for each request, and the signature is verified against that key. Execution then
 * checks that the key is the client's current key. If it is not, the request is skipped as if it had never been
 * ordered. A change takes effect with the next batch.
 *
 * <p>A cluster without administrators has no registry and reads its clients from {@code cluster.json}.
 *
 * <p><b>Upgrade from version 1.</b> The replicas restart one at a time with a {@link GenesisRegistry} that is marked
 * {@link GenesisRegistry#NOT_ACTIVATED}, and behave as before. An administrator's {@code ActivateRegistry} is then executed
 * at some sequence number s, and the registry is active after s + L, where L is the window. A replica that proposes or
 * accepts a higher sequence number knows a stable checkpoint at or above s, so it has executed s or installed a later state.
 * No replica therefore mistakes such a batch for one without keys.
 *
 * <pre>
 * 'C' | id (4)       -&gt; a {@link Registration}
 * 'B' | id (4)       -&gt; the initial registration, if it has changed since
 * 'N'                -&gt; configuration number (8) | number of administrators that must sign a change (4)
 * 'H' | number (8)   -&gt; the signed change or plan that created this configuration, unless it is an old renewal
 * 'A'                -&gt; sequence number after which the registry is active (8), if {@code ActivateRegistry} was executed
 * 'K'                -&gt; see {@link RenewalHistory}
 * 'O'                -&gt; see {@link Grants} and {@link MemberIdentities}
 * 'Q' | id (4)       -&gt; reserved for the client's quota, which the driver stores
 * 'P', 'W', 'Z'      -&gt; see {@link ReconfigurationState}
 * 'U', 'V'           -&gt; see {@link LedgerBudgets}
 * 'X' | digest (32)  -&gt; the expiry of an accepted proposal (8)
 * 'D' | digest (32)  -&gt; the expiry of an accepted proposal that was dropped while it waited (8)
 * 'Y' | id (8)       -&gt; a quota that a proposal has set and the next batch applies (8)
 * </pre>
 *
 * <p>{@link Registrations}, {@link ConfigurationHistory} and {@link RegistryActivation} store the first five kinds of
 * entry. {@link AdminExecutor} changes them if {@link AdminRules} accepts the operation.
 *
 * <p>Not thread-safe.
 */
public final class Registry implements RegistryView {
    private final GenesisRegistry genesis;
    private final RegistryActivation activation;
    private final Registrations registrations = new Registrations();
    private final ConfigurationHistory history = new ConfigurationHistory();
    private final ReconfigurationState reconfiguration;
    private final RenewalHistory renewals;
    private final ClientActions clients;
    private final ProposalExecutor proposals;
    private final AdminExecutor executor;
    private final OwnershipCache ownership;

    public Registry(Config config) {
        this.genesis = config.founders();
        this.activation = new RegistryActivation(genesis, config.parameters().window());
        this.reconfiguration = new ReconfigurationState(config);
        this.renewals = new RenewalHistory(genesis.prunesRenewals());
        this.clients = new ClientActions(registrations, history, reconfiguration);
        this.ownership = new OwnershipCache(registrations, reconfiguration, history, clients.identities);
        this.proposals = new ProposalExecutor(genesis.clusterId(), registrations, history, reconfiguration, clients);
        this.executor = new AdminExecutor(
                genesis.requiredApprovals(),
                activation,
                registrations,
                history,
                reconfiguration,
                renewals,
                clients,
                proposals);
        loadGenesis();
    }

    private void loadGenesis() {
        history.loadGenesis();
        registrations.loadGenesis(genesis);
    }

    Registrations registrations() {
        return registrations;
    }

    /** Returns the state of membership changes. */
    public ReconfigurationState reconfiguration() {
        return reconfiguration;
    }

    @Override
    public Plan.@Nullable Approved nextPlan() {
        return reconfiguration.nextPlan();
    }

    @Override
    public long boundarySeq() {
        return reconfiguration.boundarySeq();
    }

    @Override
    public Optional<Boundary> boundaryAt(long seq) {
        return reconfiguration.boundaryAt(seq);
    }

    @Override
    public long awaitedCheckpoint(long lastExecuted, long stable) {
        return reconfiguration.awaitedCheckpoint(lastExecuted, stable);
    }

    @Override
    public List<Concern> unreadyLearnerConcerns() {
        return reconfiguration.unreadyLearnerConcerns();
    }

    /** Returns whether the cluster has a registry, which may not be active yet. */
    public boolean hasAdministrators() {
        return genesis.hasAdministrators();
    }

    @Override
    public boolean isActiveAt(long seq) {
        return activation.isActiveAt(seq);
    }

    @Override
    public long pendingActivationSeq(long lastExecuted) {
        return activation.pendingActivationSeq(lastExecuted);
    }

    /** Returns true once, on the first call after an administrator's {@code ActivateRegistry} has taken effect. */
    public boolean pollActivated(long lastExecuted) {
        return activation.pollActivated(lastExecuted);
    }

    @Override
    public boolean acceptsAdminRequests(long lastExecuted) {
        return activation.acceptsAdminRequests(lastExecuted);
    }

    /** Returns whether the signers of a repair have the authority in this state. It does not verify the signatures. */
    public boolean isApproved(ApprovedRepair repair) {
        return hasAdministrators() && executor.approvesRepair(repair.approvals());
    }

    public int activeClientCount() {
        return registrations.activeClientCount();
    }

    /** Returns whether a node may send requests, without checking its key. */
    public boolean maySendRequests(int id) {
        return !hasAdministrators() || activeKey(id) != null;
    }

    /** Whether a client was registered and has been revoked. A revocation cannot be undone. */
    public boolean isRevoked(int id) {
        Registration found = registrations.get(id);
        return found != null && !found.active();
    }

    /** Returns the key of an active node, learner or recovery agent, or null. */
    @Nullable
    PublicKey activeKey(int id) {
        if (LearnerIds.isLearner(id)) {
            return learnerKeys().get(id);
        }
        if (RecoveryAgentIds.isAgent(id)) {
            return reconfiguration
                    .recoveryPolicy()
                    .agent(RecoveryAgentIds.replicaId(id))
                    .map(RecoveryPolicy.Agent::key)
                    .orElse(null);
        }
        if (id >= Administrators.FIRST_ID && reconfiguration.charter().exists()) {
            return executor.currentRegistrations(id).stream()
                    .filter(operator -> operator.id() == id)
                    .map(Registration::key)
                    .findFirst()
                    .orElse(null);
        }
        return registrations.activeKey(id);
    }

    @Override
    public boolean isCurrentKey(int id, @Nullable PublicKey key) {
        return !hasAdministrators() || (key != null && key.equals(activeKey(id)));
    }

    public Optional<Registration> registration(int id) {
        return Optional.ofNullable(registrations.get(id));
    }

    public Rights permissions(int id) {
        Registration found = registrations.get(id);
        return found == null ? Rights.ALL : found.rights();
    }

    /** Returns a number that increases with every change of a registration. */
    public long configurationNumber() {
        return history.currentNumber();
    }

    /**
     * Returns the keys of all active clients, administrators, learners and recovery agents, for the verifier and the
     * transport.
     */
    public Map<Integer, PublicKey> activeKeys() {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        executor.currentRegistrations(0).stream()
                .filter(Registration::active)
                .forEach(registration -> keys.put(registration.id(), registration.key()));
        keys.putAll(learnerKeys());
        reconfiguration
                .recoveryPolicy()
                .agents()
                .forEach(agent -> keys.put(RecoveryAgentIds.clientId(agent.replica()), agent.key()));
        return keys;
    }

    /** Returns the learners' keys by the client IDs under which they send requests. */
    public Map<Integer, PublicKey> learnerKeys() {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        reconfiguration.learners().forEach(replica -> keys.put(LearnerIds.clientId(replica.id()), replica.publicKey()));
        return keys;
    }

    /** Returns the administrators' key changes in order. The list is empty if they still have their initial keys. */
    public List<Succession> adminKeySuccessions() {
        return history.adminKeySuccessions();
    }

    @Override
    public Batch buildBatch(long seq, long timeMillis, List<Signed<Request>> requests) {
        if (!isActiveAt(seq)) {
            return new Batch(timeMillis, requests);
        }
        List<PublicKey> keys = new ArrayList<>(requests.size());
        for (Signed<Request> request : requests) {
            keys.add(InvariantViolation.checkNotNull(
                    activeKey(request.statement().client()),
                    "a queued request is from a client that has no key in the registry"));
        }
        return new Batch(timeMillis, requests, keys);
    }

    @Override
    public boolean isSignedWithCurrentKey(long seq, Batch batch, int index) {
        if (!isActiveAt(seq)) {
            // Without an active registry, a correct primary attaches no keys, and signatures are verified against the
            // keys in cluster.json. If the batch does carry keys, the signatures were verified against those instead. A
            // faulty primary could then forge any client's request by signing it with its own key.
            return batch.keys().isEmpty();
        }
        int client = batch.requests().get(index).statement().client();
        return !batch.keys().isEmpty() && batch.keys().get(index).equals(activeKey(client));
    }

    /** Sets the feature level for the following administrative operations. The driver stores it. */
    public void setFeatureLevel(int level) {
        executor.setFeatureLevel(level);
        clients.featureLevel = level;
        clients.identities.setActive(Feature.MEMBER_IDENTITIES.isActiveAt(level));
    }

    /** Returns the identities under which services see the organizations. */
    Identities identities() {
        return clients.identities.snapshot();
    }

    /**
     * Executes an administrator's or learner's operation that was ordered at {@code seq}.
     *
     * @param client the sender
     * @param pageBytes the approximate size limit of a listing; one entry always fits
     */
    public AdminOutcome executeAdminOperation(
            long seq, int client, AdminOperation operation, long timeMillis, long pageBytes) {
        return executor.execute(seq, client, operation, timeMillis, pageBytes);
    }

    /**
     * Returns the operation that the application must execute in place of this administrative operation, if any. Call it
     * once per ordered operation, because it accepts a proposal only once.
     */
    public Optional<AdminOperation.ForApplication> admitToStateMachine(
            long seq, AdminOperation operation, long timeMillis) {
        return executor.admitToStateMachine(seq, operation, timeMillis);
    }

    /**
     * Decodes an administrator's operation. The verifier rejects every undecodable operation except the empty one, which a
     * client sends to check that its session is accepted. The result is then empty.
     */
    public static Optional<AdminOperation> decode(Bytes operation) {
        try {
            return Optional.of(AdminOperation.decode(operation));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    private static Stream<AdminOperation> adminOperations(Request request) {
        return request.client() < Administrators.FIRST_ID
                ? Stream.empty()
                : request.operations().stream().flatMap(operation -> decode(operation).stream());
    }

    /** Returns whether a batch has an operation with a {@link #confirmationChange}, whether or not it is approved. */
    public static boolean hasJarChange(Batch batch) {
        return batch.requests().stream()
                .flatMap(request -> adminOperations(request.statement()))
                .anyMatch(operation -> confirmationChange(operation).isPresent());
    }

    /** Returns the action if an operation changes a jar, or activates confirmed outcomes for all batches. */
    public static Optional<Action> confirmationChange(AdminOperation operation) {
        SignableChange change = operation.applicationChange().orElse(null);
        if (change instanceof JarChange jar) {
            return Optional.of(jar.action());
        }
        return change instanceof ServiceChange activation && OutcomeConfirmation.isActivation(activation)
                ? Optional.of(OutcomeConfirmation.ACTIVATION)
                : Optional.empty();
    }

    @Override
    public boolean hasApprovedChange(long seq, Request request, long timeMillis, Predicate<Action> selected) {
        return adminOperations(request)
                .filter(operation ->
                        confirmationChange(operation).filter(selected).isPresent())
                .anyMatch(change -> executor.isApproved(seq, change, timeMillis));
    }

    /**
     * Removes the quotas that earlier proposals have set, and returns them as operations. The caller must pass these to
     * the driver, which stores quotas, as the first calls of a batch.
     */
    public List<Bytes> drainQuotaChanges() {
        return clients.drainQuotaChanges();
    }

    public LedgerBudgets ledgerBudgets() {
        return clients.ledgerBudgets;
    }

    @Override
    public boolean isLedgerBudgetExhausted(int client, long timeMillis) {
        PublicKey key = clients.ledgerBudgets.isActive() ? activeKey(client) : null;
        return key != null && clients.ledgerBudgets.isExhausted(client, key, timeMillis);
    }

    /** Returns the clients whose timers must not fire. Without a charter, administrators cancel such timers instead. */
    public Set<Integer> revokedClients() {
        return reconfiguration.charter().exists() ? registrations.revokedIds() : Collections.emptySortedSet();
    }

    @Override
    public Ownership ownership() {
        return ownership.get(clients.grants().snapshot());
    }

    @Override
    public List<Registration> registrationsAt(long configuration) {
        return executor.registrationsAt(configuration, 0, Integer.MAX_VALUE);
    }

    @Override
    public List<LedgerBudget> ledgerBudgetsAt(long timeMillis) {
        return clients.ledgerBudgets.list(timeMillis);
    }

    /**
     * Adds the entries that changed since the last checkpoint to {@code changes}, for the checkpoint at {@code seq}.
     */
    public void drainChanges(long seq, Map<Bytes, Optional<Bytes>> changes) {
        activation.drainChanges(changes);
        if (!isActiveAt(seq)) {
            return;
        }
        if (registrations.changedSinceCheckpoint() || history.changedSinceCheckpoint()) {
            history.putCurrentNumber(executor.requiredApprovals(), changes);
        }
        registrations.drainChanges(changes);
        history.drainChanges(changes);
        reconfiguration.drainChanges(changes);
        renewals.drainChanges(changes);
        clients.drainChanges(changes);
        proposals.drainChanges(changes);
    }

    /** Replaces the registry with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        ownership.invalidate();
        activation.load(entries);
        registrations.load(entries);
        renewals.load(entries);
        clients.load(entries);
        proposals.load(entries);
        boolean found = history.load(entries, (operation, number) -> {
            switch (operation) {
                case AdminOperation.AdoptPlan adopt -> renewals.addIfRenewal(number, adopt.plan());
                case AdminOperation.ChangeRegistration make ->
                    registrations.addHistoricalKey(make.registration().key());
                case AdminOperation.StagePlanForLearners _ -> {}
            }
        });
        reconfiguration.load(entries);
        if (!found) {
            loadGenesis();
        }
    }
}
