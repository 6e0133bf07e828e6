package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.TestCluster;
import io.pbft.replica.server.files.DirectoryMarkers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests changes to cluster.json between runs, and the comparison of greetings between replicas. */
class StoredConfigurationTest {
    private static final Digest CLUSTER = Digest.of(Bytes.utf8("kept"));
    private static final ClusterConfig CONFIG = config(4, 2, 0, ProtocolParameters.DEFAULT);
    private static final ClusterConfig VERSION_1 = CONFIG.with(Administrators.NONE);

    @TempDir
    Path directory;

    private ReplicaFolder folder;

    @BeforeEach
    void makeFolder() {
        folder = new ReplicaFolder(directory);
    }

    /** {@code keys} is the index of the first replica key. */
    private static ClusterConfig config(int replicas, int clients, int keys, ProtocolParameters parameters) {
        List<ReplicaInfo> infos = new ArrayList<>();
        for (int id = 0; id < replicas; id++) {
            infos.add(new ReplicaInfo(id, "127.0.0.1", 7000 + id, TestCluster.publicKey(NodeId.replica(keys + id))));
        }
        List<ClientInfo> known = new ArrayList<>();
        for (int id = 0; id < clients; id++) {
            known.add(new ClientInfo(id, TestCluster.publicKey(NodeId.client(id))));
        }
        return administered(new ClusterConfig(CLUSTER, infos, known, parameters), 1);
    }

    private static ProtocolParameters parameters(int interval, int window, int requestTimeout, int sessionWindow) {
        return new ProtocolParameters(
                interval,
                window,
                8,
                2_000,
                1 << 20,
                10,
                requestTimeout,
                150,
                4_000,
                1_000,
                60_000,
                200,
                10_000,
                sessionWindow,
                16,
                64 << 20,
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
    }

    @Test
    void initialStateCannotBeRemoved() {
        folder.keepFirstCluster(new ClusterConfig(
                CLUSTER,
                CONFIG.replicas(),
                CONFIG.clients(),
                CONFIG.parameters(),
                CONFIG.administrators(),
                CONFIG.era().withInitialState(64, CLUSTER)));

        assertThatThrownBy(() -> new StoredConfiguration(folder, CONFIG)).hasMessageContaining("initialState");
    }

    @Test
    void executionParametersSurviveACompatibleEdit() {
        new StoredConfiguration(folder, CONFIG);
        StoredConfiguration next = new StoredConfiguration(folder, config(4, 2, 0, parameters(64, 256, 2_000, 4_096)));
        assertThat(next.parameterHistory()).containsExactly(ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT));
    }

    @Test
    void editedExecutionParameterIsRejectedWithARemedy() {
        new StoredConfiguration(folder, CONFIG);
        assertThatThrownBy(() -> new StoredConfiguration(folder, config(4, 2, 0, parameters(64, 256, 1_000, 2))))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll(
                        "parameters.sessionWindow", "found 2", "4096", "pbft params set --dir D sessionWindow=2");
        // The rejected configuration was not stored.
        new StoredConfiguration(folder, CONFIG);
    }

    @Test
    void editsThatInvalidateTheJournalAreRejected() {
        new StoredConfiguration(folder, CONFIG);
        refused(config(4, 2, 3, ProtocolParameters.DEFAULT), "replicas[0].publicKey", "Do not start it with --rejoin");
        refused(config(5, 2, 0, ProtocolParameters.DEFAULT), "replicas: found 5");
        refused(config(4, 2, 0, parameters(32, 256, 1_000, 4_096)), "parameters.checkpointInterval");
        refused(config(4, 2, 0, parameters(64, 128, 1_000, 4_096)), "parameters.window");
        refused(
                new ClusterConfig(Digest.ZERO, CONFIG.replicas(), CONFIG.clients(), CONFIG.parameters()),
                "clusterId",
                "same cluster");
    }

    private static ClusterConfig administered(ClusterConfig cluster, int needed) {
        return administered(cluster, needed, 1);
    }

    /** {@code configuration} is the configuration number, which administrative commands increase. */
    private static ClusterConfig administered(ClusterConfig cluster, int needed, int configuration) {
        List<PublicKey> keys =
                List.of(TestCluster.publicKey(NodeId.client(20)), TestCluster.publicKey(NodeId.client(21)));
        return new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                cluster.clients(),
                cluster.parameters(),
                new Administrators(needed, keys, configuration));
    }

    @Test
    void administratorsCannotBeRemovedByEditing() throws Exception {
        new StoredConfiguration(folder, CONFIG);
        refused(
                VERSION_1,
                "administrators",
                "were removed",
                folder.firstCluster().toString(),
                "Do not start it with --rejoin");
        refused(administered(CONFIG, 2), "administrators", "found \"needed\": 2", "created with \"needed\": 1");
        Files.delete(folder.firstCluster());
        refused(
                VERSION_1,
                "administrators",
                "were removed",
                folder.lastCluster().toString());
        new StoredConfiguration(folder, CONFIG);
    }

    @Test
    void onlyADirectoryWithoutARegistryNeedsTheMigration() {
        assertThat(RegistryMigration.isMissing(folder, CONFIG))
                .as("a lost disk")
                .isFalse();
        assertThat(RegistryMigration.isMissing(folder, VERSION_1)).isTrue();
        folder.markNew();
        assertThat(RegistryMigration.isMissing(folder, CONFIG)).isFalse();
        assertThat(RegistryMigration.isMissing(folder, VERSION_1)).isTrue();
        DirectoryMarkers.setStarted(folder);
        SegmentJournal.open(directory, Runnable::run, failure -> {}).close();
        assertThat(RegistryMigration.isMissing(folder, CONFIG))
                .as("administrators added by hand")
                .isTrue();
    }

    @Test
    void lateReplicaUsesTheInitialRegistry() {
        ClusterConfig made = administered(CONFIG, 1);
        folder.markNew();
        folder.keepFirstCluster(made);
        ClusterConfig since = administered(config(4, 3, 0, ProtocolParameters.DEFAULT), 1, 2);
        assertThat(new StoredConfiguration(folder, since).genesisRegistry()).isEqualTo(GenesisRegistry.of(made));
    }

    @Test
    void manualClientEditIsReported() throws Exception {
        ClusterConfig made = administered(CONFIG, 1);
        folder.markNew();
        folder.keepFirstCluster(made);
        ClusterConfig edited = administered(config(4, 3, 0, ProtocolParameters.DEFAULT), 1);
        refused(
                edited,
                "clients",
                "by hand",
                "pbft client",
                folder.firstCluster().toString(),
                "delete that file");
        new StoredConfiguration(folder, made);
        DirectoryMarkers.setStarted(folder);
        assertThat(new StoredConfiguration(folder, edited).genesisRegistry().registrations())
                .isEqualTo(
                        new StoredConfiguration(folder, made).genesisRegistry().registrations());

        ClusterConfig other = new ClusterConfig(
                Digest.ZERO, made.replicas(), made.clients(), made.parameters(), made.administrators());
        folder.keepFirstCluster(other);
        refused(made, folder.firstCluster().toString(), "clusterId", "another replica's data directory");
    }

    @Test
    void versionOneDirectoryAcceptsAdministratorsAfterActivation() {
        SegmentJournal.open(directory, Runnable::run, failure -> {}).close();
        ClusterConfig next = CONFIG;
        long after = new ExecutionParametersChange(VERSION_1, List.of(folder)).apply(next, 0);
        assertThat(RegistryMigration.isMissing(folder, next)).as("interrupted").isTrue();
        folder.keepFirstCluster(next);
        assertThat(RegistryMigration.isMissing(folder, next)).isFalse();
        refused(VERSION_1, "administrators", "was interrupted, run it again");
        StoredConfiguration kept = new StoredConfiguration(folder, next);
        assertThat(kept.genesisRegistry()).isEqualTo(GenesisRegistry.of(next).activatedAfter(after));
        assertThat(after).isPositive();
        assertThat(new StoredConfiguration(folder, next).genesisRegistry().activeAfterSeq())
                .isEqualTo(after);
    }

    private void refused(ClusterConfig changed, String... words) {
        assertThatThrownBy(() -> new StoredConfiguration(folder, changed))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll(words);
    }

    @Test
    void malformedTermsFileIsRejected() throws Exception {
        new StoredConfiguration(folder, CONFIG);
        Files.writeString(folder.terms(), "after=0 clients=2\n");
        assertThatThrownBy(() -> new StoredConfiguration(folder, CONFIG))
                .hasMessageContainingAll(folder.terms().toString(), "copy it from another replica's data directory");
    }

    private PeerConfigTracker neighbours(ClusterConfig now) {
        return new PeerConfigTracker(0, now, new StoredConfiguration(folder, now), List.of());
    }

    private static Bytes greetingOf(ClusterConfig other) {
        return greeting(other, ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT))
                .encode();
    }

    private static Greeting greeting(ClusterConfig other, ExecutionParameters terms) {
        return Greeting.of(other, terms, GenesisRegistry.of(other));
    }

    /** Whichever side was changed, a replica must halt once f + 1 peers disagree with it. */
    @Test
    void conflictWithMoreThanFPeersHaltsTheReplica() {
        PeerConfigTracker neighbours = neighbours(CONFIG);
        ExecutionParameters changed = ExecutionParameters.of(640, 0, parameters(64, 256, 1_000, 8_192));
        neighbours.onGreeting(1, greeting(CONFIG, changed).encode());
        assertThat(neighbours.conflictReason())
                .as("a single peer may be faulty")
                .isEmpty();
        assertThat(neighbours.differences().get(1))
                .singleElement(InstanceOfAssertFactories.STRING)
                .contains("sessionWindow=8192", "the files terms");
        neighbours.onGreeting(2, greetingOf(CONFIG));
        assertThat(neighbours.conflictReason()).isEmpty();
        neighbours.onGreeting(3, greeting(CONFIG, changed).encode());
        assertThat(neighbours.conflictReason())
                .hasValueSatisfying(why -> assertThat(why).contains("replicas [1, 3]", "sessionWindow=8192"));
        // A replica that lost its disk reports the same values as applying from 0.
        ExecutionParameters lost = ExecutionParameters.of(0, 0, parameters(64, 256, 1_000, 8_192));
        assertThat(conflict(greeting(CONFIG, lost), greeting(CONFIG, changed))).isEmpty();
    }

    @Test
    void replicaInALaterEraHaltsOnlyIfMoreThanFPeersRunADifferentService() throws Exception {
        CheckpointCertificate base = new CheckpointCertificate(64, Digest.ZERO, List.of());
        Era era = new Era(1, Digest.ZERO, base, CONFIG.era().members(), 0);
        ClusterConfig later = new ClusterConfig(
                CLUSTER, CONFIG.replicas(), CONFIG.clients(), CONFIG.parameters(), CONFIG.administrators(), era);
        Files.writeString(folder.service(), "bank 1\n");
        PeerConfigTracker neighbours = neighbours(later);
        ExecutionParameters terms = ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT);
        Greeting current = greeting(later, terms);
        Greeting faulty = current.withService(ServiceIdentity.parse("shop 1"));
        neighbours.onGreeting(1, faulty.encode());

        Greeting lagging = greeting(CONFIG, ExecutionParameters.of(0, 0, parameters(64, 256, 1_000, 8_192)));
        Greeting upgraded = current.withService(ServiceIdentity.parse("bank 1 2"));
        Greeting extended = current.withService(ServiceIdentity.parse("bank 1,shop 1"));
        for (Greeting correct : List.of(lagging, upgraded, extended)) {
            neighbours.onGreeting(2, correct.encode());
            assertThat(neighbours.conflictReason()).isEmpty();
        }
        neighbours.onGreeting(2, faulty.encode());
        assertThat(neighbours.conflictReason())
                .get(InstanceOfAssertFactories.STRING)
                .contains("replicas [1, 2]", "shop");
    }

    private static Optional<String> conflict(Greeting there, Greeting here) {
        return Greeting.decode(there.encode()).conflictReason(here);
    }

    @Test
    void differentInitialRegistryIsAConflict() {
        ClusterConfig made = administered(CONFIG, 1);
        ExecutionParameters terms = ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT);
        GenesisRegistry founders = GenesisRegistry.of(made);
        Greeting here = Greeting.of(made, terms, founders);
        assertThat(conflict(here, here)).isEmpty();
        GenesisRegistry others = GenesisRegistry.of(administered(config(4, 3, 0, ProtocolParameters.DEFAULT), 1));
        assertThat(conflict(Greeting.of(made, terms, others), here))
                .hasValueSatisfying(why -> assertThat(why).contains("different initial clients", "cluster.first.json"));
    }

    @Test
    void onlineActivationConflictsWithTheMigrationButNotWithALostDisk() {
        ExecutionParameters terms = ExecutionParameters.of(0, 2, ProtocolParameters.DEFAULT);
        GenesisRegistry founders = GenesisRegistry.of(CONFIG);
        Greeting online = Greeting.of(CONFIG, terms, founders.activatedAfter(GenesisRegistry.NOT_ACTIVATED));
        Greeting lostDisk = greeting(CONFIG, ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT));
        Greeting migrated = Greeting.of(
                CONFIG, ExecutionParameters.of(640, 0, ProtocolParameters.DEFAULT), founders.activatedAfter(640));

        assertThat(conflict(online, online)).isEmpty();
        assertThat(conflict(online, lostDisk)).isEmpty();
        assertThat(conflict(lostDisk, online)).isEmpty();
        assertThat(conflict(online, migrated))
                .get(InstanceOfAssertFactories.STRING)
                .contains("the other was not");
        assertThat(conflict(migrated, online)).isPresent();
    }

    @Test
    void eachDifferenceIsReported() {
        PeerConfigTracker neighbours = neighbours(CONFIG);
        List<ReplicaInfo> moved = new ArrayList<>(CONFIG.replicas());
        moved.set(2, new ReplicaInfo(2, "elsewhere", 7002, moved.get(2).publicKey()));
        neighbours.onGreeting(
                3,
                greetingOf(new ClusterConfig(
                        CLUSTER, moved, CONFIG.clients(), parameters(64, 256, 2_000, 4_096), CONFIG.administrators())));
        assertThat(neighbours.differences().get(3))
                .containsExactly(
                        "parameters.requestTimeoutMillis is 2000 there, 1000 here",
                        "replica.2 is elsewhere:7002 there, 127.0.0.1:7002 here");
        neighbours.onGreeting(3, Bytes.utf8("replica.2=\u001b[2J\nno line\nclients=x"));
        assertThat(neighbours.differences().get(3)).containsExactly("replica.2 is ?[2J there, 127.0.0.1:7002 here");
    }

    @Test
    void editedPreferredPrimaryIsRejected() {
        new StoredConfiguration(folder, administered(CONFIG, 1));
        ProtocolParameters edited =
                ProtocolParameters.builder().preferredPrimary(2).build();
        refused(administered(config(4, 2, 0, edited), 1), "parameters.preferredPrimary", "pbft params");
    }
}
