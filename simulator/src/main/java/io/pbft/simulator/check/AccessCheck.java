package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * Checks access control with an independent model of the client registry. It derives the registry at each sequence
 * number from the initial members and the administrative changes in the log. It then compares the operations, replies
 * and served keys of correct replicas with that registry. Not thread-safe.
 */
final class AccessCheck {
    private final ViolationCollector findings;
    private final GenesisRegistry genesis;
    private final Digest clusterId;

    /** The charter, which does not change in these runs. */
    private final Charter charter;

    private final SignatureScheme scheme;
    private final EraBoundaryCheck boundaryCheck;

    /** The keys of all past and present replicas, which no client or administrator may use. */
    private final Set<PublicKey> replicaKeys = new HashSet<>();

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Map<Digest, Batch> batches = new HashMap<>();

    /** The administrative operations by digest. Used only for lookups. */
    private final Map<Digest, Bytes> adminOperations = new HashMap<>();

    /** The registry after each sequence number at which it changes. */
    private final TreeMap<Long, TreeMap<Integer, Registration>> registryBySeq = new TreeMap<>();

    private long configNumber = GenesisRegistry.FIRST_CONFIGURATION_NUMBER;

    /** The last executed sequence number, and whether its administrative replies have been processed. */
    private long lastSeq;

    private boolean adminRepliesChecked = true;

    /** Administrative operations take effect after this sequence number. */
    private long activationSeq;

    private final int window;

    /**
     * Creates the checker.
     *
     * @param scheme verifies the signatures of administrators
     * @param window the log window of the first era
     */
    AccessCheck(
            ViolationCollector findings,
            GenesisRegistry genesis,
            Digest clusterId,
            SignatureScheme scheme,
            EraBoundaryCheck boundaryCheck,
            int window) {
        this.window = window;
        this.activationSeq = genesis.activeAfterSeq();
        this.boundaryCheck = boundaryCheck;
        this.findings = findings;
        this.genesis = genesis;
        this.clusterId = clusterId;
        this.charter = genesis.founding().map(EraConfig::charter).orElse(Charter.NONE);
        this.scheme = scheme;
        TreeMap<Integer, Registration> first = new TreeMap<>();
        genesis.registrations().forEach(item -> first.put(item.id(), item));
        charter.operatorRegistrations().forEach(item -> first.put(item.id(), item));
        registryBySeq.put(0L, first);
        replicaKeys.addAll(genesis.replicaKeys());
    }

    private TreeMap<Integer, Registration> registryAfter(long seq) {
        return registryBySeq.floorEntry(seq).getValue();
    }

    private Optional<Registration> activeRegistration(int client, long seq) {
        return Optional.ofNullable(registryAfter(seq).get(client)).filter(Registration::active);
    }

    /** Checks an effect that a correct replica's core emitted. */
    public void onEffect(int replica, Effect effect) {
        if (genesis.requiredApprovals() == 0) {
            return;
        }
        if (effect instanceof Effect.JournalAndSend journalAndSend) {
            if (journalAndSend.promise() instanceof Promise.SendPrePrepare propose) {
                onProposed(propose.prePrepare().digest(), propose.batch());
            } else if (journalAndSend.promise() instanceof Promise.SendPrepare agree) {
                onProposed(agree.prepare().digest(), agree.proposedBatch().batch());
            }
        } else if (effect instanceof Effect.Execute execute) {
            onExecuted(replica, execute);
            checkOwnership(replica, execute.seq() - 1, execute.ownership());
        } else if (effect instanceof Effect.SendReplies reply) {
            onAdminReply(replica, reply);
        } else if (effect instanceof Effect.RunQuery query) {
            checkOwnership(replica, query.seq(), query.ownership());
            Optional<Registration> client = activeRegistration(query.client(), query.seq());
            require(
                    client.filter(item -> item.rights().equals(query.permissions()))
                            .isPresent(),
                    () -> "replica " + replica + " served a read of client " + query.client() + " at sequence number "
                            + query.seq() + ", but the client "
                            + (client.isEmpty() ? "is unknown or revoked" : "has different permissions"));
        }
    }

    /** Checks the organizations that a service sees in the state after {@code seq} (rule: agreed organizations). */
    private void checkOwnership(int replica, long seq, Ownership actual) {
        Map<Integer, String> owners = new TreeMap<>();
        if (charter.exists()) {
            registryAfter(seq).values().stream()
                    .filter(item -> item.active() && !item.isAdministrator())
                    .forEach(item -> owners.put(item.id(), item.owner()));
        }
        Ownership expected = new Ownership(
                charter.organizations().stream().map(Organization::name).toList(), owners);
        require(
                actual.equals(expected),
                () -> "replica " + replica + " passed " + actual + " to the service after sequence number " + seq
                        + ", but the log defines " + expected);
    }

    private void onExecuted(int replica, Effect.Execute execute) {
        if (execute.seq() == lastSeq + 1) {
            lastSeq = execute.seq();
            adminRepliesChecked = false;
        }
        Batch batch = batches.get(execute.seed());
        if (execute.seq() != lastSeq || batch == null) {
            return;
        }
        for (Effect.OperationCall call : execute.calls()) {
            if (charter.exists() && call.client() >= Administrators.FIRST_ID) {
                // The call is derived from a proposal. The charter's own scenario checks the verdicts on those.
                continue;
            }
            Optional<Registration> client = activeRegistration(call.client(), lastSeq - 1);
            require(
                    client.filter(item -> item.rights().equals(call.permissions())
                                    && isSignedWithKey(lastSeq, batch, call, item.key()))
                            .isPresent(),
                    () -> "replica " + replica + " executed `" + ViolationText.of(call.operation())
                            + "` at sequence number " + execute.seq() + ", but client " + call.client() + " "
                            + (client.isEmpty() ? "is unknown or revoked" : "has a different key or permissions"));
            if (call.client() >= Administrators.FIRST_ID) {
                require(
                        isApprovedForApplication(AdminOperation.decode(call.operation()), execute.timeMillis()),
                        () -> "replica " + replica + " executed an administrative change at sequence number "
                                + execute.seq() + " that has expired or has too few valid approvals");
            }
        }
    }

    private boolean isApprovedForApplication(AdminOperation operation, long timeMillis) {
        return operation instanceof ApprovedChange executed
                && isSimulated(executed.change())
                && hasEnoughApprovals(executed.approvals())
                && executed.isSigned(clusterId, scheme)
                && timeMillis <= executed.change().validUntilMillis();
    }

    /** Returns whether a simulated administrator sends this kind of change. Only a faulty replica executes any other. */
    private static boolean isSimulated(SignableChange change) {
        return change instanceof QuotaChange || change instanceof JarChange || change instanceof ServiceChange;
    }

    private boolean isSignedWithKey(long seq, Batch batch, Effect.OperationCall call, PublicKey key) {
        if (seq <= activationSeq || batch.keys().isEmpty()) {
            // Batches from version 1 carry no keys. Their requests are verified with the initial keys elsewhere.
            return seq <= activationSeq && batch.keys().isEmpty();
        }
        for (int i = 0; i < batch.requests().size(); i++) {
            Request request = batch.requests().get(i).statement();
            if (request.client() == call.client()
                    && batch.keys().get(i).equals(key)
                    && request.operations().contains(call.operation())) {
                return true;
            }
        }
        return false;
    }

    /** The first replica to execute a sequence number emits all its replies together, in execution order. */
    private void onAdminReply(int replica, Effect.SendReplies reply) {
        if (adminRepliesChecked || reply.replies().stream().noneMatch(response -> response.seq() == lastSeq)) {
            return;
        }
        adminRepliesChecked = true;
        for (Effect.UnsignedReply response : reply.replies()) {
            if (response.client() >= Administrators.FIRST_ID
                    && response.seq() == lastSeq
                    && response.outcome() == Outcome.EXECUTED
                    && !response.result().isEmpty()) {
                findAdminOperation(response.operation())
                        .ifPresent(operation -> checkAdminResult(replica, operation, response));
            }
        }
    }

    private void onProposed(Digest digest, Batch batch) {
        if (batches.put(digest, batch) != null) {
            return;
        }
        for (Signed<Request> request : batch.requests()) {
            if (request.statement().client() >= Administrators.FIRST_ID) {
                request.statement().operations().forEach(item -> adminOperations.put(Digest.of(item), item));
            }
        }
    }

    /** Finds an administrative operation by digest among all proposed batches. */
    private Optional<AdminOperation> findAdminOperation(Digest digest) {
        return Optional.ofNullable(adminOperations.get(digest)).map(AdminOperation::decode);
    }

    private void checkAdminResult(int replica, AdminOperation operation, Effect.UnsignedReply response) {
        AdminResult result = AdminResult.decode(response.result());
        if (operation instanceof AdminOperation.ActivateRegistry || lastSeq <= activationSeq) {
            checkActivation(replica, operation, result);
            return;
        }
        if (result instanceof AdminResult.ChangeResult changeResult) {
            checkVerdict(replica, operation, response, changeResult);
        } else if (operation instanceof AdminOperation.ListRegistrations listRequest
                && result instanceof AdminResult.RegistrationPage page) {
            List<Registration> expected = new ArrayList<>(
                    registryAfter(lastSeq).tailMap(listRequest.fromId(), true).values());
            int listedCount = Math.min(page.registrations().size(), expected.size());
            require(
                    page.configuration() == configNumber
                            && page.registrations().equals(expected.subList(0, listedCount))
                            && page.hasMore() == (listedCount < expected.size())
                            && (listedCount > 0 || expected.isEmpty()),
                    () -> "replica " + replica + " listed registrations at sequence number " + lastSeq
                            + " that differ from configuration " + configNumber + " in the log");
        }
    }

    private void checkVerdict(
            int replica, AdminOperation operation, Effect.UnsignedReply response, AdminResult.ChangeResult result) {
        boolean isDone = result.verdict() == AdminResult.Verdict.DONE;
        switch (operation) {
            case AdminOperation.ChangeRegistration make -> {
                boolean allowed = isRegistrationAllowed(make.approved(), response.timeMillis());
                if (allowed) {
                    applyRegistration(make.registration());
                }
                require(
                        allowed == isDone && result.number() == configNumber,
                        () -> "replica " + replica + " replied " + describe(result)
                                + " to a registration change at sequence number " + lastSeq + ", but the change is "
                                + (allowed ? "valid" : "invalid") + " and the configuration number is " + configNumber);
            }
            case AdminOperation.SubmitProposal submit -> {
                if (isDone) {
                    applyClientActions(submit.approved().proposal());
                }
            }
            case AdminOperation.AdoptPlan(Plan.Approved plan) -> {
                boolean isAuthorized = RecoveryAgentIds.isAgent(response.client())
                        ? checkRenewal(plan, response, result)
                        : hasEnoughApprovals(plan.approvals());
                checkPlan(replica, plan, isAuthorized, result, boundaryCheck::onPlanAdopted);
            }
            case AdminOperation.StagePlanForLearners(Plan.Approved plan) ->
                checkPlan(
                        replica, plan, hasEnoughApprovals(plan.approvals()), result, boundaryCheck::onAwaitingLearners);
            case AdminOperation.LearnerReady _ -> {
                boolean isToJoin = LearnerIds.isLearner(response.client())
                        && boundaryCheck.onLearnerReady(lastSeq, LearnerIds.replicaId(response.client()));
                require(
                        isToJoin == isDone,
                        () -> "replica " + replica + " replied " + result.verdict() + " at sequence number " + lastSeq
                                + " to the readiness report of client " + response.client() + ", which is "
                                + (isToJoin ? "" : "not ") + "a learner");
            }
            case AdminOperation.Query _, AdminOperation.ActivateRegistry _, ApprovedChange _ -> {}
        }
    }

    /** Reports an accepted renewal that breaks a rule. Returns whether the preceding era has a plan to renew. */
    private boolean checkRenewal(
            Plan.Approved approved, Effect.UnsignedReply response, AdminResult.ChangeResult changeResult) {
        int owner = RecoveryAgentIds.replicaId(response.client());
        Set<PublicKey> used = new HashSet<>(replicaKeys);
        registryBySeq.values().forEach(registry -> registry.values().forEach(item -> used.add(item.key())));
        Optional<Plan> before = boundaryCheck.planThatCreated(approved.plan().era() - 1, lastSeq);
        if (changeResult.verdict() == AdminResult.Verdict.DONE) {
            before.flatMap(plan -> KeyRenewalCheck.findViolation(plan, approved, owner, response.timeMillis(), used))
                    .ifPresent(problem -> findings.report(
                            Check.ACCESS,
                            "the key renewal of replica " + owner + " at sequence number " + lastSeq + " " + problem));
        }
        return before.isPresent();
    }

    private void checkPlan(
            int replica,
            Plan.Approved approved,
            boolean isAuthorized,
            AdminResult.ChangeResult changeResult,
            BiConsumer<Long, Plan.Approved> accepted) {
        if (changeResult.verdict() == AdminResult.Verdict.DONE) {
            require(
                    isAuthorized && approved.isSigned(clusterId, scheme),
                    () -> "replica " + replica + " accepted the reconfiguration for era "
                            + approved.plan().era() + " at sequence number " + lastSeq
                            + " with too few valid approvals");
            configNumber++;
            approved.plan().replicas().forEach(item -> replicaKeys.add(item.publicKey()));
            accepted.accept(lastSeq, approved);
        }
        require(
                changeResult.number() == configNumber,
                () -> "replica " + replica + " replied " + describe(changeResult)
                        + " to a reconfiguration at sequence number " + lastSeq + ", but the configuration number is "
                        + configNumber);
    }

    /** Before activation, administrators can only request the activation, and it happens only once. */
    private void checkActivation(int replica, AdminOperation operation, AdminResult result) {
        boolean isActivation = operation instanceof AdminOperation.ActivateRegistry;
        if (isActivation && activationSeq == GenesisRegistry.NOT_ACTIVATED) {
            activationSeq = lastSeq + window;
        }
        AdminResult expected = isActivation
                ? new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activationSeq)
                : new AdminResult.ChangeResult(AdminResult.Verdict.NOT_POSSIBLE, configNumber);
        require(
                result.equals(expected),
                () -> "replica " + replica + " replied " + describe(result) + " instead of " + describe(expected)
                        + " at sequence number " + lastSeq + ", during the activation of administrators");
    }

    private boolean hasEnoughApprovals(List<Change.Approval> approvals) {
        Set<PublicKey> signed = new HashSet<>();
        approvals.forEach(approval -> signed.add(approval.signerKey()));
        return registryAfter(lastSeq).values().stream()
                        .filter(item -> item.isAdministrator() && signed.contains(item.key()))
                        .count()
                >= genesis.requiredApprovals();
    }

    private boolean isRegistrationAllowed(Change.Approved approved, long timeMillis) {
        Registration next = approved.change().registration();
        Registration before = registryAfter(lastSeq).get(next.id());
        boolean isFree = !replicaKeys.contains(next.key())
                && registryAfter(lastSeq).values().stream()
                        .noneMatch(item -> item.key().equals(next.key()));
        boolean fits = before == null
                ? next.configuration() == 0 && next.active() && isFree && next.id() == clientCount()
                : before.active()
                        && next.configuration() == before.configuration()
                        && (next.key().equals(before.key()) || (isFree && next.active()))
                        && (next.active() || !next.isAdministrator());
        return fits
                && hasEnoughApprovals(approved.approvals())
                && approved.isSigned(clusterId, scheme)
                && timeMillis <= approved.change().validUntilMillis();
    }

    private long clientCount() {
        return registryAfter(lastSeq).values().stream()
                .filter(item -> !item.isAdministrator())
                .count();
    }

    private void applyClientActions(Proposal proposal) {
        for (Action.Client action : proposal.actions(Action.Client.class)) {
            switch (action) {
                case Action.AddClient add -> applyRegistration(add.client().toRegistration((int) clientCount(), 0));
                case Action.UpdateClient update ->
                    applyRegistration(update.after().toRegistration(update.id(), 0));
                case Action.RevokeClient revoke -> {
                    Registration old = activeRegistration(revoke.id(), lastSeq).orElseThrow();
                    applyRegistration(
                            new Registration(old.id(), old.key(), old.name(), old.rights(), false, 0, old.owner()));
                }
                case Action.SetQuota _,
                        Action.SetLedgerBudget _,
                        Action.SetGrant _,
                        Action.WithdrawGrant _,
                        Action.RestoreIdentity _,
                        Action.UseGrant _ -> {}
            }
        }
    }

    private void applyRegistration(Registration next) {
        configNumber++;
        TreeMap<Integer, Registration> changed = new TreeMap<>(registryAfter(lastSeq));
        changed.put(next.id(), next.withConfiguration(configNumber));
        registryBySeq.put(lastSeq, changed);
    }

    /** Checks the keys that a correct replica in {@code era} accepts after it has executed {@code seq}. */
    void checkAcceptedKeys(int replica, long era, long seq, Map<Integer, PublicKey> keys) {
        Map<Integer, PublicKey> expected = new TreeMap<>();
        registryAfter(seq).values().stream()
                .filter(Registration::active)
                .forEach(item -> expected.put(item.id(), item.key()));
        boundaryCheck
                .learners(era, seq)
                .forEach(item -> expected.put(LearnerIds.clientId(item.id()), item.publicKey()));
        boundaryCheck
                .planThatCreated(era, seq)
                .ifPresent(plan -> plan.recovery()
                        .agents()
                        .forEach(agent -> expected.put(RecoveryAgentIds.clientId(agent.replica()), agent.key())));
        require(
                keys.equals(expected),
                () -> "replica " + replica + " accepts the client keys " + keys + " after sequence number " + seq
                        + ", but the log defines " + expected);
    }

    private static String describe(AdminResult result) {
        return result instanceof AdminResult.ChangeResult change
                ? change.verdict() + " with number " + change.number()
                : result.toString();
    }

    private void require(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.ACCESS, otherwise.get());
        }
    }
}
