package io.pbft.cli.recover;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.support.CliException;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers one replica: stops it, has its peers agree on a new key, verifies the program, rebuilds the data directory and
 * starts it. Every step is recorded in the {@link AgentDirectory} first, so {@link #resumeInterruptedRecovery} can continue
 * after a crash. The old data is not touched until a transition proof shows that the cluster has moved on without the old
 * key.
 *
 * <p>An intruder can fill the disk or make the stop command fail. Neither prevents the renewal, which retires the stolen
 * key, but the replica receives its new key only after every step has succeeded. Failures that an intruder cannot cause
 * postpone the recovery instead, so that they do not take a correct replica out of service. See
 * docs/explanation/proactive-recovery.md. Not thread-safe.
 */
final class RecoveryAgent {
    private static final Logger LOG = LoggerFactory.getLogger(RecoveryAgent.class);
    private static final long ERA_POLL_MILLIS = 250;
    private static final Duration ERA_WAIT_MIN = Duration.ofSeconds(1);
    private static final long RETRY_MILLIS = 1_000;

    /** The longest wait between two checks for a new configuration. */
    private static final long IDLE_MILLIS_MAX = 60_000;

    /** The longest wait for a free local port. Linux reserves the port of a closed connection for a minute. */
    private static final Duration PORT_WAIT = Duration.ofSeconds(90);

    /** An agent that has not seen its registration has no slot, and stops the replica at most once in this time. */
    private static final Duration UNREGISTERED_STOP_INTERVAL = Duration.ofHours(1);

    private final int id;
    private final AgentDirectory agentDirectory;
    private final ReplicaDirectoryRebuilder replicaDirectory;
    private final Peers peers;
    private final ReplicaControl replicaControl;
    private final LongSupplier clock;
    private final Duration renewalTimeout;

    /** Read at startup, so that an unreadable file is reported before the replica's key is retired. */
    private final ClusterConfig firstConfig;

    /** When this process last stopped the replica. It does so once per slot, which bounds the harm of lying peers. */
    private long lastStopMillis = Long.MIN_VALUE;

    private long nextUnregisteredStopMillis = Long.MIN_VALUE;

    /** The verified configuration, and the proofs that lead to it from the stored one. */
    private EraDiscovery.ProvenConfig verifiedEra;

    /** The replica's next key until it is installed. It is reused, because an earlier request may still commit. */
    private Optional<Bytes> nextKey;

    /** @param renewalTimeout how long the replica may stay down for a renewal that does not take effect */
    RecoveryAgent(
            AgentDirectory agentDirectory,
            ReplicaDirectoryRebuilder replicaDirectory,
            Peers peers,
            ReplicaControl replicaControl,
            LongSupplier clock,
            Duration renewalTimeout) {
        this.id = replicaDirectory.id();
        this.agentDirectory = agentDirectory;
        this.replicaDirectory = replicaDirectory;
        this.peers = peers;
        this.replicaControl = replicaControl;
        this.clock = clock;
        this.renewalTimeout = renewalTimeout;
        this.firstConfig = agentDirectory.firstConfig();
        this.verifiedEra = new EraDiscovery.ProvenConfig(agentDirectory.config(), List.of());
        this.nextKey = agentDirectory.nextKey();
    }

    /** Does whatever is due, and returns the number of milliseconds until the next call. */
    long runDueWork() throws IOException, InterruptedException {
        long began = clock.getAsLong();
        resumeInterruptedRecovery();
        if (findRegistration(verifiedEra.config()).isEmpty()) {
            discoverIfIsolated();
        }
        ClusterConfig cluster = verifiedEra.config();
        RecoveryPolicy.Agent agent = requireRegistration(cluster);
        RecoverySlot slot = RecoverySlot.of(cluster, id);
        long now = clock.getAsLong();
        // The replica can delay the discovery until its timeout, which must not make the agent miss a short slot.
        if (slot.isOpen(Math.max(began, slot.lastStartMillis(now)))
                && lastStopMillis < slot.lastStartMillis(now)
                && slot.lastStartMillis(now) >= cluster.era().recovery().nextRenewalMillis(agent)) {
            recover();
        }
        long untilSlot = Math.max(0, slot.nextStartMillis(now) - clock.getAsLong());
        boolean mayStillCommit = nextKey.isPresent() && now < lastStopMillis + 2 * KeyRenewal.VALID_MILLIS;
        return mayStillCommit ? RETRY_MILLIS : Math.min(IDLE_MILLIS_MAX, untilSlot);
    }

    /** Stops the replica for one discovery, because it may be hiding the agent's registration. */
    private void discoverIfIsolated() throws IOException, InterruptedException {
        if (clock.getAsLong() < nextUnregisteredStopMillis || !probeMargin().mayBeIsolated()) {
            return;
        }
        replicaControl.checkStart();
        nextUnregisteredStopMillis = clock.getAsLong() + UNREGISTERED_STOP_INTERVAL.toMillis();
        LOG.warn("The agent cannot reach the peers. Restarting replica {} in case it blocks the connections", id);
        try {
            stopReplica();
            probeWhile(FaultMargin::mayBeIsolated);
            adoptProvenConfig(peers.discoverConfig(verifiedEra.config()));
        } finally {
            startReplica();
        }
    }

    /** Completes an interrupted recovery, or else recovers the replica regardless of its slot. */
    void recoverNow() throws IOException, InterruptedException {
        if (resumeInterruptedRecovery()) {
            return;
        }
        ClusterConfig cluster = verifiedEra.config();
        long earliest = cluster.era().recovery().nextRenewalMillis(requireRegistration(cluster));
        if (clock.getAsLong() < earliest) {
            throw CliException.failed("the cluster accepts no new key for replica " + id + " before "
                    + Instant.ofEpochMilli(earliest) + ". To replace it earlier, run: pbft key rotate");
        }
        // The process exits after a failure, so it cannot keep the key in memory until the disk has space.
        agentDirectory.storeNextKey(chooseNextKey());
        recover();
    }

    private Bytes chooseNextKey() {
        Bytes next = nextKey.orElseGet(() -> Ed25519.newPrivateKey(new SecureRandom()));
        nextKey = Optional.of(next);
        return next;
    }

    /** Finishes a recovery whose key is in effect and returns true. Otherwise restarts a replica that it left stopped. */
    private boolean resumeInterruptedRecovery() throws IOException, InterruptedException {
        ClusterConfig cluster = discoverConfig();
        Optional<Bytes> next = nextKey.filter(key -> isKeyActive(cluster, key));
        if (next.isPresent()) {
            stopReplica();
            rebuildAndStart(cluster, next.get());
        } else if (agentDirectory.isReplicaStopped()) {
            startReplica();
        }
        return next.isPresent();
    }

    private ClusterConfig discoverConfig() {
        EraDiscovery.ProvenConfig found;
        do {
            found = peers.discoverConfig(verifiedEra.config());
            adoptProvenConfig(found);
        } while (found.isPartial());
        return verifiedEra.config();
    }

    /**
     * Adopts verified transition proofs. The agent retains its first administrators, because a faulty replica can omit a key
     * change from a valid proof, and no replica would send that change to an agent that has accepted a later one.
     */
    private ClusterConfig adoptProvenConfig(EraDiscovery.ProvenConfig found) {
        verifiedEra = new EraDiscovery.ProvenConfig(
                found.config().with(verifiedEra.config().administrators()),
                Stream.concat(verifiedEra.proofs().stream(), found.proofs().stream())
                        .toList());
        tryToStore(this::storeVerifiedEra);
        return verifiedEra.config();
    }

    private void storeVerifiedEra() {
        if (!verifiedEra.proofs().isEmpty()) {
            agentDirectory.storeVerifiedEra(verifiedEra.config(), verifiedEra.proofs());
            verifiedEra = new EraDiscovery.ProvenConfig(verifiedEra.config(), List.of());
        }
    }

    /** Attempts a write that only helps to resume after a crash. {@link #rebuildAndStart} repeats it and requires success. */
    private static void tryToStore(Runnable write) {
        try {
            write.run();
        } catch (StorageFailure | KeyFiles.KeyFileException e) {
            LOG.warn("The agent cannot record its progress: {}", e.getMessage());
        }
    }

    private boolean isKeyActive(ClusterConfig cluster, Bytes key) {
        return cluster.replica(id)
                .filter(member -> member.publicKey().equals(AgentDirectory.publicKey(key)))
                .isPresent();
    }

    private Optional<RecoveryPolicy.Agent> findRegistration(ClusterConfig cluster) {
        PublicKey key = AgentDirectory.publicKey(agentDirectory.recoveryKey());
        return cluster.era().recovery().agent(id).filter(agent -> agent.key().equals(key));
    }

    private RecoveryPolicy.Agent requireRegistration(ClusterConfig cluster) {
        return findRegistration(cluster)
                .orElseThrow(() -> CliException.failed("the recovery key of replica " + id
                        + " is not registered, or no replica is reachable. To register it, run: pbft "
                        + "recover enable --agent "
                        + id + "=" + AgentDirectory.publicKey(agentDirectory.recoveryKey())));
    }

    private void recover() throws IOException, InterruptedException {
        FaultMargin margin = probeMargin();
        if (margin.cannotSpareReplica()) {
            throw noMarginException(margin);
        }
        // The key is retired only if the replica can be started again.
        new ProgramDigests(agentDirectory.programDigestsFile()).verify();
        replicaControl.checkStart();
        Bytes next = chooseNextKey();
        tryToStore(() -> agentDirectory.storeNextKey(next));
        lastStopMillis = clock.getAsLong();
        LOG.info("Stopping replica {} for its recovery. Replicas {} report that they vote", id, margin.votingPeers());
        boolean stopped = tryToStop();
        try {
            // A failing stop command may take minutes, and a replica that still runs may now be part of the quorum.
            retireKey(next, stopped && margin.canSpareReplica() ? margin : awaitMargin());
        } catch (RuntimeException e) {
            startReplica();
            throw e;
        }
        if (!stopped) {
            stopReplica();
        }
        rebuildAndStart(verifiedEra.config(), next);
    }

    private boolean tryToStop() throws ReplicaControl.NotRunException, InterruptedException {
        try {
            stopReplica();
            return true;
        } catch (ReplicaControl.NotRunException e) {
            // The start command could not be run either.
            throw e;
        } catch (IOException e) {
            LOG.error("Cannot stop replica {}, so its key is retired while it runs: {}", id, e.getMessage());
            return false;
        }
    }

    private FaultMargin probeMargin() {
        return FaultMargin.excludingReplica(id, verifiedEra.config(), peers.probe(verifiedEra.config()));
    }

    private FaultMargin awaitMargin() throws InterruptedException {
        FaultMargin margin = probeWhile(seen -> !seen.canSpareReplica() && !seen.cannotSpareReplica());
        if (!margin.canSpareReplica()) {
            throw noMarginException(margin);
        }
        return margin;
    }

    /** Probes while the result is inconclusive, because a stopped replica's handshake slots and ports are freed late. */
    private FaultMargin probeWhile(Predicate<FaultMargin> inconclusive) throws InterruptedException {
        long began = System.nanoTime();
        while (true) {
            adoptProvenConfig(peers.discoverConfig(verifiedEra.config()));
            FaultMargin margin = probeMargin();
            Duration limit = margin.lacksLocalPorts() ? renewalTimeout.plus(PORT_WAIT) : renewalTimeout;
            if (!inconclusive.test(margin) || System.nanoTime() - began >= limit.toNanos()) {
                return margin;
            }
            Thread.sleep(ERA_POLL_MILLIS);
        }
    }

    private CliException noMarginException(FaultMargin margin) {
        return CliException.failed("the cluster has no fault margin: it needs "
                + margin.cluster().quorum().quorum() + " voting replicas besides replica " + id + ", but has only "
                + margin.votingPeers() + ". Find the cause with: pbft doctor");
    }

    /** Returns when {@code next} is in effect. The replica may have used up the local ports just before it stopped. */
    private void retireKey(Bytes next, FaultMargin margin) throws InterruptedException {
        if (!renewKey(next, margin) && !(probeMargin().lacksLocalPorts() && renewKey(next, awaitMargin()))) {
            throw CliException.unreachable(
                    "the new key of replica " + id + " did not take effect within " + renewalTimeout.toSeconds()
                            + " s, so the replica was restarted with its old data. If the key takes effect "
                            + "later, the agent completes the recovery. Check the other replicas with: pbft "
                            + "doctor");
        }
    }

    /** Prefers the member two slots ahead, which has not just restarted and is not the next to stop. */
    private int chooseNextPrimary(ClusterConfig cluster, List<Integer> voting) {
        int preferred = cluster.era().members().rank(id) + 2;
        return voting.stream()
                .min(Comparator.comparingInt(peer -> Math.floorMod(
                        cluster.era().members().rank(peer) - preferred,
                        cluster.replicas().size())))
                .orElseThrow();
    }

    /** Submits a renewal, and returns whether {@code next} became the replica's key in time. */
    private boolean renewKey(Bytes next, FaultMargin margin) throws InterruptedException {
        ClusterConfig cluster = verifiedEra.config();
        if (isKeyActive(cluster, next)) {
            return true;
        }
        var unused = requireRegistration(cluster);
        int leader = chooseNextPrimary(cluster, margin.votingPeers());
        long deadline = System.nanoTime() + renewalTimeout.toNanos();
        Plan plan =
                KeyRenewal.buildPlan(Plan.of(cluster), id, AgentDirectory.publicKey(next), leader, clock.getAsLong());
        Optional<AdminResult.Verdict> verdict = peers.submitRenewal(cluster, plan, next, renewalTimeout);
        if (verdict.isPresent() && verdict.get() != AdminResult.Verdict.DONE) {
            if (verdict.get() == AdminResult.Verdict.KEY_IN_USE) {
                discardNextKey();
            }
            throw CliException.failed(
                    "the cluster rejected the new key of replica " + id + ": " + describeRejection(verdict.get()));
        }
        while (true) {
            // The last attempt also needs time to connect.
            long waitNanos = Math.max(deadline - System.nanoTime(), ERA_WAIT_MIN.toNanos());
            ClusterConfig now =
                    adoptProvenConfig(peers.awaitNextEra(verifiedEra.config(), Duration.ofNanos(waitNanos)));
            if (isKeyActive(now, next)) {
                return true;
            }
            if (System.nanoTime() - deadline >= 0) {
                return false;
            }
            Thread.sleep(ERA_POLL_MILLIS);
        }
    }

    private static String describeRejection(AdminResult.Verdict verdict) {
        return switch (verdict) {
            case BOUNDARY_PENDING, OUTDATED ->
                "another reconfiguration is pending or has just completed. See: pbft config";
            case TOO_LATE, NOT_POSSIBLE -> "this machine's clock differs from the cluster's. Correct the clock";
            default -> verdict.toString();
        };
    }

    /** The directory is rebuilt once per key. Doing it again could erase votes that the replica has cast with that key. */
    private void rebuildAndStart(ClusterConfig cluster, Bytes next) throws IOException, InterruptedException {
        new ProgramDigests(agentDirectory.programDigestsFile()).verify();
        PublicKey key = AgentDirectory.publicKey(next);
        if (!agentDirectory.isRebuiltFor(key)) {
            replicaDirectory.deleteQuarantined();
            storeVerifiedEra();
            agentDirectory.storeNextKey(next);
            agentDirectory.setReplicaStopped(true);
            replicaDirectory.rebuild(firstConfig, cluster, agentDirectory.proofs());
            agentDirectory.setRebuiltFor(key);
        }
        replicaDirectory.installKey(next);
        discardNextKey();
        startReplica();
        LOG.info(
                "Started replica {} with a new key in era {}. It votes once it has fetched the "
                        + "state of certified checkpoint {} or a later one",
                id,
                cluster.era().number(),
                cluster.era().base().seq());
    }

    private void discardNextKey() {
        agentDirectory.deleteNextKey();
        nextKey = Optional.empty();
    }

    private void stopReplica() throws IOException, InterruptedException {
        tryToStore(() -> agentDirectory.setReplicaStopped(true));
        replicaControl.stop();
    }

    private void startReplica() throws IOException, InterruptedException {
        replicaControl.start();
        agentDirectory.setReplicaStopped(false);
    }
}
