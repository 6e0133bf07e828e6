package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.admin.ProposalResult;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Registration;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Builds and submits the proposals of a cluster with a charter. */
public final class Proposals {
    private static final Duration ERA_TIMEOUT = Duration.ofSeconds(60);

    /** How long a replica may be unavailable before it fails the check of a proposal, for example during its recovery. */
    private static final Duration AVAILABILITY_TIMEOUT = Duration.ofSeconds(10);

    private static final SecureRandom RANDOM = new SecureRandom();

    private final AdminConnection connection;

    public Proposals(AdminConnection connection) {
        this.connection = connection;
    }

    /** Follows the transition proofs until they lead to a charter with this operator key, and returns that era. */
    public static ClusterConfig discoverAsOperator(ClusterConfig known, Bytes operatorKey, Duration timeout) {
        PublicKey key = new Ed25519().signer(operatorKey).publicKey();
        PollingBackoff poll = new PollingBackoff("interrupted while searching for the current charter");
        ClusterConfig newest = known;
        while (newest.charter().byOperatorKey(key).isEmpty()) {
            // Replicas identify a client by its key, so any administrative ID will do.
            newest = EraDiscovery.newestConfig(newest, Administrators.FIRST_ID, operatorKey);
            if (newest.charter().byOperatorKey(key).isEmpty() && !poll.awaitNextAttempt(timeout)) {
                throw new AdminException(
                        Reason.INVALID_REQUEST,
                        "the key " + key + " is not the operator key of an organization as of era "
                                + newest.era().number()
                                + ", and no replica proved a later era. Check the key, and that the"
                                + " replicas are running");
            }
        }
        return newest;
    }

    private ClusterConfig activeConfig() {
        ClusterConfig active = connection.activeConfig(connection.eraStatus());
        if (!active.charter().exists()) {
            throw new AdminException(Reason.INVALID_REQUEST, "the cluster has no charter, so it accepts no proposals");
        }
        return active;
    }

    public Proposal propose(List<Action> actions, Duration validity) {
        ClusterConfig active = activeConfig();
        Proposal proposal = propose(active, actions, validity);
        new GrantQueries(connection).requirePermitted(proposal);
        new ReservationQueries(connection).requireUnusedKeys(active, proposal);
        new ReservationQueries(connection).requireRestorable(active, proposal);
        return proposal;
    }

    /** Creates a proposal without contacting the cluster. */
    public static Proposal propose(ClusterConfig active, List<Action> actions, Duration validity) {
        if (validity.isNegative() || validity.isZero() || validity.compareTo(Proposal.VALIDITY_MAX) > 0) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "a proposal must expire in the future, and within " + Proposal.VALIDITY_MAX.toDays() + " days");
        }
        Proposal proposal;
        try {
            proposal = new Proposal(
                    active.clusterId(),
                    active.charter().id(),
                    RANDOM.nextLong(),
                    System.currentTimeMillis() + validity.toMillis(),
                    actions);
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, "invalid proposal: " + e.getMessage(), e);
        }
        requireValidKeys(proposal);
        requireApplicable(active, proposal);
        return proposal;
    }

    /** Returns the action that activates a version, starting from the currently active version. */
    public Action.ActivateService activation(String service, int version) {
        return new Action.ActivateService(
                service, new ServiceActivation(connection, service).activate(version, true), version);
    }

    public ProposalResult submit(Proposal proposal, List<Approval> approvals) {
        ClusterConfig active = activeConfig();
        requireValidKeys(proposal);
        if (approvals.size() > Administrators.MAX) {
            throw new AdminException(
                    Reason.INVALID_REQUEST, "a proposal has at most " + Administrators.MAX + " approvals");
        }
        Proposal.Approved approved = new Proposal.Approved(proposal, approvals);
        ProposalErrors.requireSignatures(active.charter(), approved);
        new ReservationQueries(connection).requireSupport(proposal);
        if (active.charter().judge(active.clusterId(), approved) == Verdict.DONE) {
            requireApplicable(active, proposal);
            requireSafe(active, proposal);
        }
        Verdict verdict = connection
                .call(new AdminOperation.SubmitProposal(approved), AdminResult.ChangeResult.class)
                .verdict();
        if (verdict == Verdict.NOT_POSSIBLE) {
            new GrantQueries(connection).requirePermitted(proposal);
            new ReservationQueries(connection).requireRestorable(active, proposal);
        }
        if (verdict != Verdict.DONE) {
            throw ProposalErrors.explain(verdict, active, approved);
        }
        if (proposal.kind() != Action.Kind.ERA) {
            return new ProposalResult(addedClients(proposal), false);
        }
        boolean pending = proposal.actions().stream().anyMatch(Action.AddReplica.class::isInstance)
                || EraConfig.of(active)
                        .preview(proposal)
                        .charter()
                        .byOperatorKey(operatorKey())
                        .isEmpty();
        if (!pending) {
            awaitEra(proposal);
        }
        return new ProposalResult(List.of(), pending);
    }

    private PublicKey operatorKey() {
        return new Ed25519().signer(connection.clientConfig().privateKey()).publicKey();
    }

    /** Replicas drop a request that contains an invalid key, so the caller would only see a timeout. */
    static void requireValidKeys(Proposal proposal) {
        if (!proposal.hasValidKeys(new Ed25519())) {
            throw new AdminException(Reason.INVALID_REQUEST, "the proposal contains an invalid Ed25519 public key");
        }
        if (!proposal.hasKeyProof(new Ed25519())) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "the client's key is not signed for this cluster and organization. Generate a new signed key");
        }
    }

    private static void requireApplicable(ClusterConfig active, Proposal proposal) {
        try {
            if (proposal.kind() == Action.Kind.ERA) {
                EraConfig.of(active).preview(proposal);
            }
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, "cannot apply the proposal: " + e.getMessage(), e);
        }
    }

    /** Checks that the proposal would not stall the cluster. */
    private void requireSafe(ClusterConfig active, Proposal proposal) {
        if (proposal.actions().get(0) instanceof Action.ChangeJar change) {
            JarManager changes = new JarManager(connection);
            JarManager.requireSupported(change, changes.featureLevel());
            changes.requireReady(change.next());
        }
        if (proposal.actions().get(0) instanceof Action.ActivateService activate) {
            new ServiceActivation(connection, activate.service())
                    .requireInstalled(
                            activate.fromVersion(),
                            activate.toVersion(),
                            "version " + activate.toVersion() + " of " + activate.service() + " cannot be activated");
        }
        PollingBackoff poll = new PollingBackoff("interrupted while waiting for the replicas");
        ClusterConfig now = active;
        while (proposal.kind() == Action.Kind.ERA && now.charter().equals(active.charter())) {
            List<ReplicaInfo> next = EraConfig.of(now).preview(proposal).replicas();
            Set<Integer> serving = connection.servingReplicas(now);
            List<Integer> available = now.replicas().stream()
                    .filter(next::contains)
                    .map(ReplicaInfo::id)
                    .filter(serving::contains)
                    .toList();
            int quorum = new Quorum(next.size()).quorum();
            if (available.size() >= quorum) {
                return;
            }
            if (!poll.awaitNextAttempt(AVAILABILITY_TIMEOUT)) {
                throw new AdminException(
                        Reason.UNSAFE,
                        "the proposal would stall the cluster. It needs a quorum of " + quorum
                                + " replicas that it leaves unchanged, but only " + available
                                + " are available. Restore the replicas "
                                + now.era().members().ids().stream()
                                        .filter(id -> !serving.contains(id))
                                        .toList()
                                + " and submit it again, or first replace them with"
                                + " 'pbft member replace I --org NAME'");
            }
            now = activeConfig();
        }
    }

    private List<Integer> addedClients(Proposal proposal) {
        List<PublicKey> keys = new ArrayList<>();
        for (Action action : proposal.actions()) {
            if (action instanceof Action.AddClient add) {
                keys.add(add.client().key());
            }
        }
        return keys.isEmpty()
                ? List.of()
                : connection.readRegistry().clients().stream()
                        .filter(client -> keys.contains(client.key()))
                        .map(Registration::id)
                        .toList();
    }

    /** Polls with ordered requests, each of which lets the replicas adopt a proposal that a renewal has delayed. */
    private void awaitEra(Proposal proposal) {
        PollingBackoff poll = new PollingBackoff("interrupted" + connection.adviceText(ErrorAdvice.INTERRUPTED));
        do {
            AdminResult.EraStatus status = connection.eraStatus();
            if (!connection.activeConfig(status).charter().id().equals(proposal.charterId())) {
                return;
            }
            if (status.boundary() == 0 && status.waitingPlan().isEmpty()) {
                throw new AdminException(
                        Reason.EXPIRED,
                        "the proposal expired while it was waiting for a key renewal to finish. Propose"
                                + " the change again");
            }
        } while (poll.awaitNextAttempt(ERA_TIMEOUT));
        throw new AdminException(
                Reason.OUTCOME_UNKNOWN,
                "the proposal was accepted but has not taken effect yet"
                        + connection.adviceText(ErrorAdvice.ERA_DELAYED));
    }
}
