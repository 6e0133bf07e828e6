package io.pbft.cli.recover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.pbft.cli.Fsyncs;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.testing.HealthReports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the agent on real files, with a cluster and a service manager that the test controls. */
class RecoveryAgentTest {
    private static final Ed25519 SCHEME = new Ed25519();
    private static final int PERIOD_SECONDS = 400;
    private static final long ENABLED_MILLIS = 4_000_000_000L;

    /** Ends the agent at an arbitrary point, like a power loss. */
    private static final class Crash extends Error {}

    @TempDir
    Path temporary;

    private final List<String> calls = new ArrayList<>();
    private final Map<Integer, String> states = new TreeMap<>();
    private final List<Link> links = new ArrayList<>();
    private final List<Signer> peerKeys = new ArrayList<>();
    private AgentDirectory own;
    private ReplicaFolder replica;
    private ClusterConfig cluster;
    private Path program;
    private long now = ENABLED_MILLIS + 1_000L * PERIOD_SECONDS;
    private boolean commits = true;
    private boolean running = true;
    private @Nullable Plan delayed;
    private int stepsUntilCrash = -1;
    private String concerns = "[]";
    private boolean stopFails;
    private Runnable duringStop = () -> {};
    private Runnable duringDiscovery = () -> {};
    private boolean startFails;
    private boolean spawnFails;
    private Duration patience = Duration.ZERO;

    /** The peers that are down, as seen by the agent. */
    private final Map<Integer, String> down = new TreeMap<>();

    /** The peers that the running replica hides from the agent, and the failure that the agent sees. */
    private final Map<Integer, String> hidden = new TreeMap<>();

    /** The number of probes for which the peers stay hidden after the replica has stopped. */
    private int probesUntilVisible = 0;

    /** The administrators' key changes that the fastest replica includes in its proofs. */
    private List<Succession> shown = List.of();

    private void create(int replicas) throws IOException {
        ClusterDirectory all = new ClusterDirectory(temporary.resolve("all"));
        cluster = all.create(ClusterDirectory.Layout.of(replicas, 1, "127.0.0.1", 7_000))
                .with(new Administrators(
                        1, List.of(signer("a1").publicKey(), signer("b1").publicKey())));
        for (int id = 1; id < replicas; id++) {
            peerKeys.add(SCHEME.signer(KeyFiles.readPrivate(new ReplicaFolder(all.replicaDirectory(id)).key())));
        }
        replica = ReplicaFolder.of(Files.createDirectory(temporary.resolve("data")), 0);
        Files.move(all.replicaDirectory(0), replica.path());
        Files.writeString(Files.createDirectory(replica.journal()).resolve("votes"), "old");
        own = new AgentDirectory(temporary.resolve("agent"));
        PublicKey key = own.create(cluster, replica);
        program = Files.writeString(temporary.resolve("pbft.jar"), "genuine");
        Files.writeString(
                own.programDigestsFile(), Digest.of(Bytes.utf8("genuine")).toHex() + "  " + program + "\r\n");
        RecoveryPolicy policy =
                new RecoveryPolicy(PERIOD_SECONDS, 0, List.of(new RecoveryPolicy.Agent(0, key, ENABLED_MILLIS)));
        adopt(new Plan(1, cluster.replicas(), cluster.parameters(), 0, 0, policy), signer("a1"));
    }

    private static Signer signer(String name) {
        return SCHEME.signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    private void adopt(Plan renewal) {
        adopt(renewal, SCHEME.signer(own.recoveryKey()));
    }

    private void adopt(Plan plan, Signer approver) {
        long seq = 320 * plan.era();
        Optional<Checkpoint.Boundary> boundary = Optional.of(new Checkpoint.Boundary(seq, plan.digest()));
        List<Signed<Checkpoint>> proof = IntStream.rangeClosed(
                        1, cluster.quorum().quorum())
                .mapToObj(id -> new Sealer(cluster.clusterId(), NodeId.replica(id), peerKeys.get(id - 1))
                        .in(cluster.era())
                        .seal(new Checkpoint(seq, Digest.ZERO, id, cluster.era().number(), boundary))
                        .message())
                .toList();
        Link link = new Link(
                plan.approve(cluster.clusterId(), List.of(approver)),
                new CheckpointCertificate(seq, Digest.ZERO, proof));
        links.add(link);
        cluster = cluster.next(link);
    }

    private RecoveryAgent agent() {
        Fake fake = new Fake();
        return new RecoveryAgent(
                own, new ReplicaDirectoryRebuilder(temporary.resolve("data"), 0), fake, fake, () -> now, patience);
    }

    private void assertRecovered() {
        assertThat(AgentDirectory.publicKey(KeyFiles.readPrivate(replica.key())))
                .isEqualTo(cluster.key(NodeId.replica(0)));
        assertThat(new ClusterDirectory(temporary.resolve("data")).readNewestConfig())
                .isEqualTo(cluster);
        assertThat(replica.journal().resolve("votes")).doesNotExist();
        assertThat(new ProofFiles(replica.path()).proofsAfter(0, cluster.era().number()))
                .containsExactlyElementsOf(links);
        assertThat(own.nextKey()).isEmpty();
        assertThat(running).isTrue();
    }

    private void assertUntouched() {
        assertThat(replica.journal().resolve("votes")).hasContent("old");
        assertThat(running).isTrue();
    }

    @Test
    void recoveryDiscardsEverythingThatTheReplicaCouldWrite() throws Exception {
        create(4);
        Path data = temporary.resolve("data");
        Path outside = Files.writeString(
                Files.createDirectory(temporary.resolve("outside")).resolve("cluster.json"), "precious");
        Files.createSymbolicLink(data.resolve("cluster.json.new"), outside);
        Files.createSymbolicLink(data.resolve("quarantine-1"), outside.resolveSibling(""));
        Files.createSymbolicLink(replica.state(), outside.resolveSibling(""));
        Files.writeString(Files.createDirectory(data.resolve("replica-9")).resolve("cluster.era.json"), "forged");

        agent().recoverNow();
        now += 1_000L * PERIOD_SECONDS;
        agent().recoverNow();

        assertRecovered();
        assertThat(calls).containsExactly("stop", "start", "stop", "start");
        assertThat(data.resolve("replica-9")).doesNotExist();
        assertThat(outside).hasContent("precious");
        try (Stream<Path> files = Files.walk(data)) {
            assertThat(files).noneMatch(file -> file.endsWith("votes"));
        }
    }

    @Test
    @Tag("slow")
    void plantedFilesDoNotAddFsyncsToARecovery() throws Exception {
        create(4);
        Path data = temporary.resolve("data");
        for (int i = 0; i < 50; i++) {
            Files.createFile(data.resolve(".planted-" + i));
        }

        List<Path> synced = Fsyncs.during(() -> agent().recoverNow());

        assertRecovered();
        assertThat(synced).filteredOn(data::equals).hasSizeBetween(1, 9);
    }

    /** That era signed the boundary checkpoint, so a backup of the checkpoint needs its configuration. */
    @Test
    void recoveredReplicaCanDeriveThePreviousEra() throws Exception {
        create(4);
        ClusterConfig previous = cluster;

        agent().recoverNow();

        assertThat(replica.inEra(ClusterConfig.read(replica.firstCluster(), SCHEME), 1))
                .isEqualTo(previous);
    }

    @Test
    void linkedDataDirectoryIsDetected() throws Exception {
        create(4);
        ReplicaDirectoryRebuilder data = new ReplicaDirectoryRebuilder(temporary.resolve("data"), 0);
        assertThat(data.isLinkOrMountPoint()).isFalse();

        Files.createSymbolicLink(replica.path(), Files.move(replica.path(), temporary.resolve("disk")));

        assertThat(data.isLinkOrMountPoint()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11})
    void interruptedRecoveryLosesNeitherOldDataNorNewVotes(int steps) throws Exception {
        create(4);
        stepsUntilCrash = steps;
        assertThatThrownBy(() -> agent().recoverNow()).isInstanceOf(Crash.class);
        if (cluster.era().number() == 1) {
            assertThat(replica.journal().resolve("votes")).hasContent("old");
        }
        boolean votedWithNewKey = running && calls.contains("start");
        if (votedWithNewKey) {
            Files.writeString(Files.createDirectory(replica.journal()).resolve("new"), "new");
        }

        agent().runDueWork();

        assertRecovered();
        assertThat(cluster.era().number()).isEqualTo(2);
        assertThat(Files.exists(replica.journal().resolve("new"))).isEqualTo(votedWithNewKey);
    }

    @Test
    void directoryIsNotRebuiltOnceItsKeyMayHaveVoted() throws Exception {
        create(4);
        agent().recoverNow();
        // The state after a crash between installing the key and deleting the agent's copy, followed by a reboot.
        KeyFiles.writePrivate(own.path().resolve("next.pem"), KeyFiles.readPrivate(replica.key()));
        Path vote = Files.writeString(Files.createDirectory(replica.journal()).resolve("new"), "new");

        agent().runDueWork();

        assertRecovered();
        assertThat(vote).exists();
    }

    @ParameterizedTest
    @CsvSource({"4, 1, HALTED", "4, 1, REJOINING", "7, 2, NO_QUORUM"})
    void replicaIsNotStoppedWithoutAFaultMargin(int replicas, int unavailable, String state) throws Exception {
        create(replicas);
        IntStream.rangeClosed(1, unavailable).forEach(id -> states.put(id, state));

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("no fault margin");
        assertThat(calls).isEmpty();
    }

    /** No era can end, and a restart would discard results that a repair may have to keep. */
    @Test
    void replicaIsNotStoppedWhileTheStatesDiffer() throws Exception {
        create(4);
        commits = false;
        concerns = "[{\"kind\": \"STATE_DIFFERS\", \"replica\": 0, \"amount\": 128}]";

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("no fault margin");
        assertThat(calls).isEmpty();
    }

    @Test
    void replicaIsNotStoppedWhileTheDiskOfANeededPeerHasStalled() throws Exception {
        create(4);
        commits = false;
        concerns = "[{\"kind\": \"DISK_STALLED\", \"replica\": 1, \"amount\": 20}]";

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("no fault margin");
        assertThat(calls).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"4, 1", "7, 2"})
    void faultyReplicasCannotPostponeTheirOwnRecovery(int replicas, int faulty) throws Exception {
        create(replicas);
        IntStream.range(0, faulty).forEach(id -> states.put(id, "HALTED"));
        states.put(replicas - 1, "VIEW_CHANGE");

        agent().runDueWork();

        assertRecovered();
    }

    @Test
    void replicaRestartsOncePerSlotIfPeersOnlyClaimToVote() throws Exception {
        create(4);
        commits = false;
        RecoveryAgent agent = agent();

        assertThatThrownBy(agent::runDueWork).hasMessageContaining("restarted with its old data");
        agent.runDueWork();

        assertUntouched();
        assertThat(calls).containsExactly("stop", "start");

        adopt(Optional.ofNullable(delayed).orElseThrow());
        agent.runDueWork();

        assertRecovered();
    }

    @Test
    void modifiedProgramGetsNoKeyUntilItIsRepaired() throws Exception {
        create(4);
        duringStop = () -> write(program, "modified");

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("does not match its digest");
        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("does not match its digest");
        assertThat(running).isFalse();
        assertThat(AgentDirectory.publicKey(KeyFiles.readPrivate(replica.key())))
                .isNotEqualTo(cluster.key(NodeId.replica(0)));

        duringStop = () -> {};
        Files.writeString(program, "genuine");
        agent().runDueWork();

        assertRecovered();
    }

    private static void write(Path file, String text) {
        DurableFile.write(file, Bytes.utf8(text).toByteArray());
    }

    @ParameterizedTest
    @ValueSource(strings = {"does not match its digest", "the start command failed", "cannot run"})
    void keyIsNotRetiredIfTheReplicaCouldNotBeRestarted(String failure) throws Exception {
        create(4);
        switch (failure) {
            case "the start command failed" -> startFails = true;
            case "cannot run" -> spawnFails = true;
            default -> write(program, "upgraded");
        }

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining(failure);

        assertThat(cluster.era().number()).isOne();
        assertUntouched();
    }

    @ParameterizedTest
    @CsvSource({"4, 1", "4, 2", "4, 3", "7, 2", "7, 6"})
    void replicaCannotPostponeItsRecoveryByHidingPeers(int replicas, int count) throws Exception {
        create(replicas);
        agent().runDueWork();
        now += 1_000L * PERIOD_SECONDS;
        IntStream.rangeClosed(1, count).forEach(id -> hidden.put(id, ProbeResult.HANDSHAKE_ABORTED));
        probesUntilVisible = 1;
        patience = Duration.ofMinutes(1);

        agent().runDueWork();

        assertThat(cluster.era().number()).isEqualTo(3);
        assertRecovered();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaCannotPostponeItsRecoveryByHidingThatAPeerMovedOrWasRemoved(boolean removed) throws Exception {
        create(5);
        agent().runDueWork();
        now += 1_000L * PERIOD_SECONDS;
        List<ReplicaInfo> members = new ArrayList<>(cluster.replicas());
        ReplicaInfo peer = members.remove(4);
        if (!removed) {
            members.add(new ReplicaInfo(4, peer.host(), 8_000, peer.publicKey()));
        }
        adopt(new Plan(3, members, cluster.parameters(), 1, 0, cluster.era().recovery()), signer("a1"));
        IntStream.rangeClosed(1, 4).forEach(id -> hidden.put(id, ProbeResult.HANDSHAKE_ABORTED));

        agent().runDueWork();

        assertThat(cluster.era().number()).isEqualTo(4);
        assertRecovered();
    }

    @Test
    void replicaCannotPostponeItsRecoveryByHidingTheRegistration() throws Exception {
        create(4);
        IntStream.rangeClosed(1, 3).forEach(id -> hidden.put(id, ProbeResult.HANDSHAKE_ABORTED));

        agent().runDueWork();

        assertThat(cluster.era().number()).isEqualTo(2);
        assertRecovered();
    }

    @Test
    void unregisteredAgentThatIsCutOffRestartsItsReplicaOnlyOnce() throws Exception {
        create(4);
        IntStream.rangeClosed(1, 3).forEach(id -> down.put(id, ProbeResult.CONNECT_TIMED_OUT));
        RecoveryAgent agent = agent();

        assertThatThrownBy(agent::runDueWork).hasMessageContaining("is not registered");
        assertThatThrownBy(agent::runDueWork).hasMessageContaining("is not registered");

        assertThat(calls).containsExactly("stop", "start");
        assertUntouched();
    }

    @ParameterizedTest
    @ValueSource(strings = {ProbeResult.CLIENT_KEY_REJECTED, ProbeResult.KEY_MISMATCH, ProbeResult.CONNECTION_REFUSED})
    void unregisteredAgentThatReachesThePeersLeavesItsReplicaRunning(String problem) throws Exception {
        create(4);
        IntStream.rangeClosed(1, 3).forEach(id -> down.put(id, problem));

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("is not registered");

        assertThat(calls).isEmpty();
    }

    @Test
    void replicaCannotPostponeItsRecoveryByUsingUpPortsWhileItStops() throws Exception {
        create(4);
        duringStop = () -> IntStream.rangeClosed(1, 3).forEach(id -> hidden.put(id, ProbeResult.NO_LOCAL_PORT));
        probesUntilVisible = 2;

        agent().runDueWork();

        assertRecovered();
    }

    @Test
    void replicaCannotMakeTheAgentMissItsSlotByDelayingTheDiscovery() throws Exception {
        create(4);
        duringDiscovery = () -> now += 1_000L * PERIOD_SECONDS / 8;

        agent().runDueWork();

        assertRecovered();
    }

    @ParameterizedTest
    @CsvSource({"4, 1", "4, 2", "7, 2"})
    void replicaIsNotStoppedIfPeersConfirmThatOthersAreDown(int replicas, int count) throws Exception {
        create(replicas);
        IntStream.rangeClosed(1, count).forEach(id -> down.put(id, ProbeResult.CONNECT_TIMED_OUT));

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("no fault margin");

        assertThat(calls).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "false, 2"})
    void unreachablePeersCauseAtMostOneRestartPerSlot(boolean keyRejected, int expectedCalls) throws Exception {
        create(4);
        RecoveryAgent agent = agent();
        now -= 1;
        agent.runDueWork();
        now += 1;
        IntStream.rangeClosed(1, 3)
                .forEach(id ->
                        down.put(id, keyRejected ? ProbeResult.CLIENT_KEY_REJECTED : ProbeResult.CONNECT_TIMED_OUT));

        assertThatThrownBy(agent::runDueWork).hasMessageContaining("no fault margin");
        var unused = catchThrowable(agent::runDueWork);

        assertThat(calls).hasSize(expectedCalls);
        assertThat(cluster.era().number()).isOne();
        assertUntouched();
    }

    @Test
    void recoveryQuarantinesHiddenFilesOfAHomeDirectory() throws Exception {
        create(4);
        Path keys = Files.createDirectory(temporary.resolve("data/.ssh")).resolve("authorized_keys");
        Files.writeString(keys, "intruder");

        agent().recoverNow();

        assertThat(keys).doesNotExist();
    }

    @Test
    void omittedAdministratorKeyDoesNotStrandTheAgent() throws Exception {
        create(4);
        Succession omitted = rotation(2, 1, 1, "b2", "a1");
        Succession second = rotation(3, 0, 1, "a2", "a1");
        Succession third = rotation(4, 0, 3, "a3", "a2");
        shown = List.of(second, third);
        adopt(unchanged(), signer("a3"));
        agent().recoverNow();

        shown = List.of(omitted, second, third);
        adopt(unchanged(), signer("b2"));
        now += 1_000L * PERIOD_SECONDS;
        agent().recoverNow();

        assertThat(cluster.era().number()).isEqualTo(5);
        assertRecovered();
    }

    /** @param since the configuration that introduced the administrator's previous key */
    private Succession rotation(int number, int administrator, int since, String key, String approver) {
        Registration next = new Registration(
                Administrators.FIRST_ID + administrator, signer(key).publicKey(), "", Rights.ALL, true, since);
        return new Succession(
                number, new Change(next, Long.MAX_VALUE).approve(cluster.clusterId(), List.of(signer(approver))));
    }

    private Plan unchanged() {
        Era era = cluster.era();
        return new Plan(era.number() + 1, cluster.replicas(), cluster.parameters(), 1, 0, era.recovery());
    }

    @Test
    void unwritableAgentDirectoryPostponesOnlyTheRestart() throws Exception {
        create(4);
        PublicKey stolen = cluster.key(NodeId.replica(0));
        // These obstacles make every write fail as on a full disk, even for root.
        List<Path> obstacles = new ArrayList<>();
        obstacles.add(Files.createDirectory(own.path().resolve("eras-0")));
        for (String file : List.of("next.pem", "stopped")) {
            obstacles.add(Files.createSymbolicLink(own.path().resolve(file), temporary.resolve("missing/file")));
        }
        RecoveryAgent agent = agent();

        assertThatThrownBy(agent::runDueWork).hasMessageContaining("eras-0 cannot be");
        assertThatThrownBy(agent::runDueWork).hasMessageContaining("eras-0 cannot be");
        assertThat(running).isFalse();
        assertThat(cluster.key(NodeId.replica(0))).isNotEqualTo(stolen);

        for (Path obstacle : obstacles) {
            Files.delete(obstacle);
        }
        agent.runDueWork();

        assertRecovered();
        assertThat(cluster.era().number()).isEqualTo(2);
    }

    @Test
    void singleRecoveryDoesNotStartUnlessTheNewKeyIsStored() throws Exception {
        create(4);
        Files.createSymbolicLink(own.path().resolve("next.pem"), temporary.resolve("missing/file"));

        assertThatThrownBy(() -> agent().recoverNow()).isInstanceOf(KeyFiles.KeyFileException.class);

        assertThat(calls).isEmpty();
        assertThat(cluster.era().number()).isOne();
    }

    @Test
    void missingFirstConfigurationIsReportedBeforeTheKeyIsRetired() throws Exception {
        create(4);
        Files.delete(own.path().resolve("cluster.first.json"));

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("cluster.first.json");

        assertThat(calls).isEmpty();
        assertThat(cluster.era().number()).isOne();
    }

    @Test
    void replicaThatCannotBeStoppedLosesItsKeyAndGetsNoNewOne() throws Exception {
        create(4);
        Bytes stolen = KeyFiles.readPrivate(replica.key());
        stopFails = true;

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("the stop command failed");
        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("the stop command failed");
        assertThat(cluster.key(NodeId.replica(0))).isNotEqualTo(AgentDirectory.publicKey(stolen));
        assertThat(KeyFiles.readPrivate(replica.key())).isEqualTo(stolen);

        stopFails = false;
        agent().runDueWork();

        assertRecovered();
    }

    @Test
    void keyIsNotRetiredIfTheMarginIsLostDuringAFailingStop() throws Exception {
        create(4);
        stopFails = true;
        duringStop = () -> states.put(1, "HALTED");

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("no fault margin");

        assertThat(cluster.era().number()).isOne();
        assertUntouched();
    }

    @Test
    void malformedDigestsDoNotStopTheReplica() throws Exception {
        create(4);
        Files.writeString(own.programDigestsFile(), "abc  pbft.jar");

        assertThatThrownBy(() -> agent().runDueWork()).hasMessageContaining("line 1");
        assertThat(calls).isEmpty();
    }

    @Test
    void agentWaitsForItsSlotAndForTheRateLimit() throws Exception {
        create(4);
        now = ENABLED_MILLIS + 1;
        assertThatThrownBy(() -> agent().recoverNow()).hasMessageContaining("accepts no new key");
        agent().runDueWork();
        now = ENABLED_MILLIS + 1_000L * PERIOD_SECONDS - 7;

        assertThat(agent().runDueWork()).isEqualTo(7);
        assertThat(calls).isEmpty();
    }

    @Test
    void slotsOfDifferentMembersNeverOverlap() {
        for (long time = 0; time < 2_000; time++) {
            long at = time;
            assertThat(IntStream.range(0, 7)
                            .filter(rank -> new RecoverySlot(1_000, rank, 7).isOpen(at))
                            .count())
                    .isLessThanOrEqualTo(1);
        }
        assertThat(new RecoverySlot(1_000, 2, 4).nextStartMillis(1_499)).isEqualTo(1_500);
    }

    private final class Fake implements Peers, ReplicaControl {
        private <T> T mayCrash(Supplier<T> action) {
            if (stepsUntilCrash-- == 0) {
                throw new Crash();
            }
            T result = action.get();
            if (stepsUntilCrash-- == 0) {
                throw new Crash();
            }
            return result;
        }

        @Override
        public EraDiscovery.ProvenConfig discoverConfig(ClusterConfig known) {
            duringDiscovery.run();
            if (reachesNoPeer()) {
                return new EraDiscovery.ProvenConfig(known, List.of());
            }
            return mayCrash(() -> {
                Optional<Bytes> answer = EraProofChain.encodeResponse(
                        EraProofChain.decodeRequest(EraProofChain.encodeRequest(known))
                                .orElseThrow(),
                        links,
                        shown);
                ClusterConfig proven = EraProofChain.verifyChain(
                                known,
                                answer.map(EraProofChain::decodeResponse).orElse(EraProofChain.ProofResponse.NONE),
                                SCHEME)
                        .provenConfig();
                return new EraDiscovery.ProvenConfig(
                        proven, links.subList((int) known.era().number(), (int)
                                proven.era().number()));
            });
        }

        @Override
        public EraDiscovery.ProvenConfig awaitNextEra(ClusterConfig known, Duration timeout) {
            return discoverConfig(known);
        }

        @Override
        public List<ProbeResult> probe(ClusterConfig known) {
            List<ProbeResult> seen = mayCrash(() -> known.replicas().stream()
                    .map(member -> probe(known, member))
                    .toList());
            if (!running) {
                probesUntilVisible--;
            }
            return seen;
        }

        private ProbeResult probe(ClusterConfig known, ReplicaInfo member) {
            int id = member.id();
            Optional<ReplicaInfo> current = cluster.replica(id);
            if (current.isEmpty()) {
                return report(id, "REMOVED", known.era().number(), List.of());
            }
            if (current.get().port() != member.port()) {
                return ProbeResult.unreachable(id, "", ProbeResult.CONNECTION_REFUSED);
            }
            return problem(id)
                    .map(problem -> ProbeResult.unreachable(id, "", problem))
                    .orElseGet(() -> {
                        List<Integer> connected = IntStream.range(
                                        0, cluster.replicas().size())
                                .filter(peer -> peer != id && !down.containsKey(peer))
                                .boxed()
                                .toList();
                        return report(
                                id,
                                states.getOrDefault(id, "NORMAL"),
                                cluster.era().number(),
                                connected);
                    });
        }

        private ProbeResult report(int id, String state, long era, List<Integer> connected) {
            ReplicaStatus status = ReplicaStatus.parse("{\"id\": " + id + ", \"state\": \"" + state + "\", \"era\": "
                    + era + ", \"connectedReplicas\": " + connected + ", \"concerns\": " + concerns + "}");
            return ProbeResult.of(id, "", HealthReports.of(status, true, "", "", 0, 0, List.of()), 0, 0);
        }

        private Optional<String> problem(int id) {
            return Optional.ofNullable(
                    down.getOrDefault(id, running || probesUntilVisible > 0 ? hidden.get(id) : null));
        }

        private boolean reachesNoPeer() {
            return IntStream.range(1, cluster.replicas().size())
                    .allMatch(id -> problem(id).isPresent());
        }

        @Override
        public Optional<AdminResult.Verdict> submitRenewal(
                ClusterConfig known, Plan plan, Bytes newKey, Duration timeout) {
            if (reachesNoPeer()) {
                return Optional.empty();
            }
            return mayCrash(() -> {
                assertThat(running).isEqualTo(stopFails);
                delayed = plan;
                if (commits) {
                    adopt(plan);
                }
                return commits ? Optional.of(AdminResult.Verdict.DONE) : Optional.empty();
            });
        }

        @Override
        public void stop() throws IOException {
            if (spawnFails) {
                throw new NotRunException("stop", new IOException("no helper"));
            }
            duringStop.run();
            if (stopFails) {
                throw new IOException("the stop command failed");
            }
            control("stop", false);
        }

        @Override
        public void checkStart() throws IOException {
            if (startFails) {
                throw new IOException("the start command failed");
            }
        }

        @Override
        public void start() {
            control("start", true);
        }

        private void control(String call, boolean runs) {
            var unused = mayCrash(() -> {
                running = runs;
                return calls.add(call);
            });
        }
    }
}
