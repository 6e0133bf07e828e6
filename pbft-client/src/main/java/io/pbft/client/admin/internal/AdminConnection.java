package io.pbft.client.admin.internal;

import io.pbft.client.ClientConfig;
import io.pbft.client.ClosedException;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.RejectedException;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.protocol.message.CheckpointCertificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Signs administrative requests and sends them to a running cluster. Thread-safe. */
public class AdminConnection implements AutoCloseable {
    /** The timeout of one attempt in a polling loop. */
    protected static final Duration POLL_TIMEOUT = Duration.ofSeconds(2);

    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

    /** Signed changes expire, so that a delayed copy cannot take effect much later. */
    private static final long CHANGE_VALIDITY_MILLIS = 3_600_000;

    private final ClusterConfig cluster;
    private final List<Signer> signers = new ArrayList<>();
    private final ClientConfig clientConfig;
    private final PbftClient client;

    /** @param privateKeys the keys that sign each change; the first also authenticates the connection */
    public AdminConnection(ClusterConfig cluster, List<Bytes> privateKeys, Duration timeout) {
        List<PublicKey> known = cluster.administrators().keys();
        if (known.isEmpty()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cluster.json names no administrators. To create one, run: pbft upgrade activate");
        }
        if (privateKeys.isEmpty()) {
            throw new AdminException(Reason.INVALID_REQUEST, "at least one administrator's key is required");
        }
        for (Bytes key : privateKeys) {
            Signer signer = new Ed25519().signer(key);
            String name = "key " + (signers.size() + 1) + " of " + privateKeys.size();
            if (!known.contains(signer.publicKey())) {
                throw new AdminException(
                        Reason.INVALID_REQUEST, name + " is not the key of an administrator in cluster.json");
            }
            if (signers.stream().anyMatch(other -> other.publicKey().equals(signer.publicKey()))) {
                throw new AdminException(Reason.INVALID_REQUEST, name + " is given twice, but counts only once");
            }
            signers.add(signer);
        }
        int id = Administrators.FIRST_ID + known.indexOf(signers.get(0).publicKey());
        this.cluster = EraDiscovery.withCurrentReplicas(cluster, id, privateKeys.get(0));
        this.clientConfig = ClientConfig.of(this.cluster, id, privateKeys.get(0))
                .withDeadline(timeout)
                .withCloseTimeout(CLOSE_TIMEOUT);
        this.client = PbftClient.connect(clientConfig);
    }

    /** Returns the configuration that this connection was opened with. */
    public ClusterConfig cluster() {
        return cluster;
    }

    protected ClientConfig clientConfig() {
        return clientConfig;
    }

    /** Returns the text that is appended to an error message. */
    protected String adviceText(ErrorAdvice advice) {
        return advice.text();
    }

    protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
        AdminResult result;
        try {
            result = AdminResult.decode(client.call(operation.encode()).result());
        } catch (RejectedException | ClosedException e) {
            throw e;
        } catch (OperationFailedException e) {
            throw new AdminException(
                    Reason.REJECTED,
                    "the cluster rejected the request: " + e.getMessage() + ". Nothing was changed",
                    e);
        } catch (PbftException e) {
            throw noReplyException(e);
        }
        if (!type.isInstance(result)) {
            throw new AdminException(
                    Reason.REJECTED,
                    "administrators are not active in this cluster yet" + adviceText(ErrorAdvice.UPGRADE_UNFINISHED));
        }
        return type.cast(result);
    }

    private AdminException noReplyException(PbftException cause) {
        return new AdminException(
                Reason.OUTCOME_UNKNOWN,
                "too few replicas sent matching replies: " + cause.getMessage() + adviceText(ErrorAdvice.NO_REPLY),
                cause);
    }

    /** Reads the current registry. */
    public RegistrySnapshot readRegistry() {
        return readRegistryPages(new AdminOperation.ListRegistrations(0));
    }

    /** Returns a registry with only the administrators of the local configuration, which may be outdated. */
    RegistrySnapshot localAdminRegistry() {
        List<Registration> registered = new ArrayList<>();
        for (PublicKey key : cluster.administrators().keys()) {
            registered.add(new Registration(Administrators.FIRST_ID + registered.size(), key, "", Rights.ALL, true, 1));
        }
        return new RegistrySnapshot(1, cluster.administrators().needed(), registered);
    }

    /** Reads an earlier registry. The result has no entries if that number never existed. */
    public RegistrySnapshot readRegistry(long number) {
        return readRegistryPages(new AdminOperation.ListRegistrationsAt(number, 0));
    }

    /**
     * Reads all pages as of the configuration of the first. Only the current pages list the operators of a charter, so
     * under a charter, an entry of a later page can be newer than the returned number, but never older.
     */
    private RegistrySnapshot readRegistryPages(AdminOperation first) {
        boolean listsOperators = cluster.charter().exists() && first instanceof AdminOperation.ListRegistrations;
        AdminResult.RegistrationPage page = call(first, AdminResult.RegistrationPage.class);
        long number = page.configuration();
        List<Registration> registered = new ArrayList<>(page.registrations());
        while (page.hasMore()) {
            int from = registered.getLast().id() + 1;
            page = call(
                    listsOperators
                            ? new AdminOperation.ListRegistrations(from)
                            : new AdminOperation.ListRegistrationsAt(number, from),
                    AdminResult.RegistrationPage.class);
            registered.addAll(page.registrations());
        }
        return new RegistrySnapshot(number, page.requiredApprovals(), registered);
    }

    /** Returns the signed change that created a configuration, as a {@code ReadChangeProof} or a {@code PlanProof}. */
    public AdminResult readChangeProof(long number) {
        return call(new AdminOperation.ReadChangeProof(number), AdminResult.class);
    }

    public List<LedgerBudget> ledgerBudgets() {
        return call(AdminOperation.ReadChangeProof.LEDGER_BUDGETS, AdminResult.class)
                        instanceof AdminResult.LedgerBudgets found
                ? found.budgets()
                : List.of();
    }

    /** Returns the plans that were signed for the given era, oldest first. That era must be the next one. */
    List<Plan> plansForEra(long era) {
        List<Plan> plans = new ArrayList<>();
        for (long number = readRegistry().configurationNumber(); number > 1; number--) {
            if (readChangeProof(number) instanceof AdminResult.PlanProof proof) {
                if (proof.plan().plan().era() < era) {
                    break;
                }
                plans.add(0, proof.plan().plan());
            }
        }
        return plans;
    }

    /** Reads the active era and any reconfiguration that is pending or committed. */
    public AdminResult.EraStatus eraStatus() {
        try {
            return call(new AdminOperation.ReadEraStatus(), AdminResult.EraStatus.class);
        } catch (RejectedException e) {
            if (!isResultTooLarge(e)) {
                throw e;
            }
        }
        try {
            return readEraStatusUnordered(client, ReadMode.FAST, clientConfig.deadline());
        } catch (RejectedException | ClosedException e) {
            throw e;
        } catch (PbftException e) {
            throw noReplyException(e);
        }
    }

    /** Reads the active era without ordering the request. Replicas do not store the answer, so it may be of any size. */
    protected static AdminResult.EraStatus readEraStatusUnordered(PbftClient reader, ReadMode mode, Duration timeout) {
        Bytes query = new AdminOperation.ReadEraStatus().encode();
        Bytes response;
        try {
            response = PbftClient.await(reader.read(query, mode, timeout)).result();
        } catch (RejectedException e) {
            if (!isResultTooLarge(e)) {
                throw e;
            }
            // A client orders a read while it is still connecting or learning of a new era. It has now done both.
            response = PbftClient.await(reader.read(query, mode, timeout)).result();
        }
        return (AdminResult.EraStatus) AdminResult.decode(response);
    }

    /** Returns whether the replicas rejected a request because its result exceeds the budget set by {@code resultBytesMax}. */
    public static boolean isResultTooLarge(Throwable error) {
        return error instanceof RejectedException rejected
                && rejected.reason() == RejectedException.Reason.RESULTS_FULL;
    }

    /**
     * Reads a recently active era, or returns empty if too few replicas agree. The read is not ordered, because a new era may
     * be unable to order requests until one of its new replicas has started.
     */
    protected Optional<AdminResult.EraStatus> tryStaleEraStatus() {
        try {
            return Optional.of(readEraStatusUnordered(client, ReadMode.STALE, POLL_TIMEOUT));
        } catch (ClosedException e) {
            throw e;
        } catch (PbftException e) {
            return Optional.empty();
        }
    }

    /**
     * Returns the members and parameters of an era. The local configuration takes precedence if it describes that era, because
     * operators can edit its addresses and timeouts without a reconfiguration.
     */
    public ClusterConfig activeConfig(AdminResult.EraStatus status) {
        if (cluster.era().number() == status.number()) {
            return cluster;
        }
        return status.plan()
                .map(Plan.Approved::plan)
                .map(plan -> new ClusterConfig(
                        cluster.clusterId(),
                        plan.replicas(),
                        cluster.clients(),
                        plan.parameters(),
                        cluster.administrators(),
                        new Era(
                                status.number(),
                                status.id(),
                                new CheckpointCertificate(status.baseSeq(), status.baseRoot(), List.of()),
                                plan.members(),
                                status.firstPrimary(),
                                plan.recovery(),
                                plan.charter())))
                .orElse(cluster);
    }

    /** Returns what {@code cluster.json} would contain if it were updated now. */
    public ClusterConfig readCurrentConfig() {
        return buildConfig(readRegistry(), eraStatus());
    }

    /** Combines a registry and an era into the content of {@code cluster.json}. */
    public ClusterConfig buildConfig(RegistrySnapshot registry, AdminResult.EraStatus status) {
        ClusterConfig active = activeConfig(status);
        return new ClusterConfig(
                active.clusterId(),
                active.replicas(),
                registry.clients().stream()
                        .map(entry -> new ClientInfo(entry.id(), entry.key()))
                        .toList(),
                active.parameters(),
                new Administrators(
                        registry.requiredSignatures(),
                        registry.administratorKeys(),
                        Math.toIntExact(registry.configurationNumber())),
                active.era());
    }

    /** Queries every member directly, and returns the replies by replica ID. Unreachable replicas have no entry. */
    public Map<Integer, ReplicaSummary> replicaSummaries(ClusterConfig active) {
        return StatusProbe.queryAll(active, clientConfig);
    }

    /** Returns the reason why each unreachable member does not respond, if this connection can determine it. */
    protected Map<Integer, String> probeProblems(ClusterConfig active) {
        return Map.of();
    }

    /** Returns the IDs of the members that currently serve requests. */
    protected Set<Integer> servingReplicas(ClusterConfig active) {
        return replicaSummaries(active).entrySet().stream()
                .filter(replica -> replica.getValue().serving())
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    /** Signs and submits a change to one registration. */
    public AdminResult.ChangeResult submitRegistration(Registration next) {
        Change change = new Change(next, validUntilMillis());
        return call(
                new AdminOperation.ChangeRegistration(change.approve(cluster.clusterId(), signers)),
                AdminResult.ChangeResult.class);
    }

    /** Submits a plan that takes effect at a coming checkpoint, and returns the new configuration number. */
    long submitPlan(Plan plan, RegistrySnapshot registry) {
        return submit(new AdminOperation.AdoptPlan(plan.approve(cluster.clusterId(), signers)), () -> registry);
    }

    /** Submits a plan that waits until its new replicas have the state, and returns the new configuration number. */
    long submitPendingPlan(Plan plan, RegistrySnapshot registry) {
        return submit(
                new AdminOperation.StagePlanForLearners(plan.approveAsPending(cluster.clusterId(), signers)),
                () -> registry);
    }

    /** Returns the active version of a service that the replicas have reported. */
    int readActiveVersion(String service) {
        try {
            return submitServiceChange(ServiceChange.activeVersionQuery(service, validUntilMillis()));
        } catch (AdminException e) {
            // Until the first activation, replicas reject this query as earlier releases do.
            if (FeatureLevel.isActivationName(service) && e.getCause() instanceof OperationFailedException) {
                return service.equals(FeatureLevel.SERVICE) ? FeatureLevel.BASE : 1;
            }
            throw e;
        }
    }

    /** Submits a service change, and returns the version that is active afterwards. */
    protected int submitServiceChange(ServiceChange change) {
        return Math.toIntExact(submitChange(change));
    }

    /** Signs and submits a change, and returns the number in its result. */
    long submitChange(SignableChange change) {
        return submit(change.approve(cluster.clusterId(), currentSigners()));
    }

    /**
     * Returns the signers whose keys are registered now. Below feature level 7, replicas report a change as done without running
     * it if it becomes approved through a key rotation in its own batch. A change with only these signatures cannot become so.
     */
    private List<Signer> currentSigners() {
        if (signers.size() == 1) {
            // Replicas execute a request only if its sender's key was current at the start of the batch.
            return signers;
        }
        List<PublicKey> registered = readRegistryPages(new AdminOperation.ListRegistrations(Administrators.FIRST_ID))
                .administratorKeys();
        return signers.stream()
                .filter(signer -> registered.contains(signer.publicKey()))
                .toList();
    }

    private long submit(AdminOperation operation) {
        return submit(operation, this::readRegistry);
    }

    /** @param registry is only needed to explain a rejection */
    private long submit(AdminOperation operation, Supplier<RegistrySnapshot> registry) {
        AdminResult.ChangeResult changeResult = call(operation, AdminResult.ChangeResult.class);
        if (changeResult.verdict() != Verdict.DONE) {
            throw rejectionException(changeResult.verdict(), registry.get());
        }
        return changeResult.number();
    }

    /** Returns the expiry time for a change that is signed now. */
    protected static long validUntilMillis() {
        return System.currentTimeMillis() + CHANGE_VALIDITY_MILLIS;
    }

    /** Rejects a change locally if it has too few signatures, so that a dry run fails as the real change would. */
    public void requireSignatures(RegistrySnapshot registry) {
        if (cluster.charter().exists()) {
            throw rejectionException(Verdict.PROPOSAL_REQUIRED, registry);
        }
        if (signers.size() < registry.requiredSignatures()) {
            throw rejectionException(Verdict.NOT_APPROVED, registry);
        }
    }

    /** Returns the client with this ID, which may be revoked. */
    public Registration requireClient(RegistrySnapshot registry, int id) {
        return registry.find(id)
                .filter(entry -> !entry.isAdministrator())
                .orElseThrow(() -> new AdminException(
                        Reason.INVALID_REQUEST, "there is no client " + id + adviceText(ErrorAdvice.UNKNOWN_CLIENT)));
    }

    /** Checks the feature level before a limit to operations is sent, because an older replica would reject its whole batch. */
    void requireLevelForRights(int level) {
        if (level > 0 && new JarManager(this).featureLevel() < level) {
            throw new AdminException(
                    Reason.UNSAFE,
                    "cannot limit a client to these operations, because that needs feature level " + level
                            + ". Upgrade all replicas, and run 'pbft upgrade activate --latest'");
        }
    }

    /** Rejects a key that is invalid, or that belongs to a client, an administrator, a member or a joining replica. */
    public void requireUnusedKey(PublicKey key, RegistrySnapshot registry) {
        try {
            // Replicas drop a request that contains an invalid key, so the caller would only see a timeout.
            new Ed25519().publicKey(key.encoded());
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, "not a valid Ed25519 public key: " + e.getMessage(), e);
        }
        AdminResult.EraStatus status = eraStatus();
        Stream<PublicKey> replicaKeys = Stream.concat(
                        activeConfig(status).replicas().stream(),
                        status.waitingPlan().stream().flatMap(pending -> pending.plan().replicas().stream()))
                .map(ReplicaInfo::publicKey);
        if (Stream.concat(replicaKeys, registry.registrations().stream().map(Registration::key))
                .anyMatch(key::equals)) {
            throw rejectionException(Verdict.KEY_IN_USE, registry);
        }
    }

    /** Explains why the replicas did not apply a change. */
    public AdminException rejectionException(Verdict verdict, RegistrySnapshot registry) {
        return switch (verdict) {
            case DONE -> throw new IllegalArgumentException("the change succeeded");
            case OUTDATED ->
                new AdminException(
                        Reason.CONFLICT,
                        "the change conflicts with a concurrent change" + adviceText(ErrorAdvice.CONCURRENT_CHANGE));
            case TOO_LATE ->
                new AdminException(
                        Reason.REJECTED,
                        "the change has expired, because this machine's clock is more than an hour behind the"
                                + " cluster's. Correct the clock and retry");
            case NOT_APPROVED ->
                new AdminException(
                        Reason.NOT_ENOUGH_SIGNATURES,
                        "the change needs the signatures of " + registry.requiredSignatures()
                                + " administrators, but has " + signers.size()
                                + adviceText(ErrorAdvice.MISSING_SIGNATURES));
            case KEY_IN_USE ->
                new AdminException(Reason.KEY_IN_USE, "the key is already in use by another client or a replica");
            case NOT_POSSIBLE ->
                new AdminException(
                        Reason.REJECTED,
                        "the change is not possible, because its target does not exist or the client limit is reached");
            case BOUNDARY_PENDING ->
                new AdminException(
                        Reason.CONFLICT, "another reconfiguration is in progress. Wait for it to finish and retry");
            case TOO_FEW_STAY ->
                new AdminException(
                        Reason.UNSAFE,
                        "the change affects too many replicas. A quorum of the new configuration must be current"
                                + " members with unchanged keys. Change one replica at a time");
            case PROPOSAL_REQUIRED ->
                new AdminException(
                        Reason.PROPOSAL_REQUIRED,
                        "the cluster has a charter, so this change needs a proposal that its organizations approve");
            case FOREIGN_CLUSTER, FOREIGN_APPROVAL, DUPLICATE_APPROVAL, ALREADY_EXECUTED, STALE ->
                throw new IllegalArgumentException("only a proposal can be " + verdict);
        };
    }

    @Override
    public void close() {
        client.close();
    }
}
