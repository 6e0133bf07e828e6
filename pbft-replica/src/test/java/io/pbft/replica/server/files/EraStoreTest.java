package io.pbft.replica.server.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.TestCluster;
import io.pbft.replica.server.config.StoredConfiguration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the stored era takes precedence over cluster.json. */
class EraStoreTest {
    private static final long BOUNDARY = 320;
    private static final List<ReplicaInfo> MEMBERS = replicas(0, 1, 2, 3);

    private final ClusterConfig first = cluster(1);

    /** Replaces replica 3 with replica 4. */
    private final Plan plan = new Plan(1, replicas(0, 1, 2, 4), ProtocolParameters.DEFAULT, 2, 1_000);

    private final Link link = link(plan);

    @TempDir
    Path directory;

    private ReplicaFolder folder;

    @BeforeEach
    void makeFolder() {
        folder = new ReplicaFolder(directory);
    }

    private static List<ReplicaInfo> replicas(int... ids) {
        return IntStream.of(ids)
                .mapToObj(id -> new ReplicaInfo(id, "127.0.0.1", 7_000 + id, TestCluster.publicKey(NodeId.replica(id))))
                .toList();
    }

    private static ClusterConfig cluster(int clients) {
        return new ClusterConfig(
                Digest.of(Bytes.utf8("eras")),
                replicas(0, 1, 2, 3),
                IntStream.range(0, clients)
                        .mapToObj(id -> new ClientInfo(id, TestCluster.publicKey(NodeId.client(id))))
                        .toList(),
                ProtocolParameters.DEFAULT,
                new Administrators(1, List.of(TestCluster.publicKey(NodeId.client(9)))));
    }

    /** The signatures are dummies, because the data directory does not verify them. */
    private static Link link(Plan plan) {
        Digest state = Digest.of(Bytes.utf8("state"));
        Signature signature = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
        List<Signed<Checkpoint>> proof = IntStream.range(0, 3)
                .mapToObj(replica -> new Signed<>(
                        new Checkpoint(
                                BOUNDARY,
                                state,
                                replica,
                                0,
                                Optional.of(new Checkpoint.Boundary(BOUNDARY, plan.digest()))),
                        signature))
                .toList();
        return new Link(new Plan.Approved(plan, List.of()), new CheckpointCertificate(BOUNDARY, state, proof));
    }

    @Test
    void aReplicaNeverGoesBackToAnEarlierEra() {
        EraStore eras = new EraStore(folder);
        assertThat(eras.newestConfig(first)).isEqualTo(first);
        ClusterConfig next = first.next(link);
        assertThat(next.era().members().ids()).containsExactly(0, 1, 2, 4);
        eras.storeEra(link, next);
        assertThat(eras.recentProofs(1)).containsExactly(link);
        assertThat(eras.proofsAfter(0, 1)).containsExactly(link);
        assertThat(eras.proofsAfter(1, 1)).isEmpty();
        assertThat(eras.proofsAfter(Long.MIN_VALUE, 1)).as("invalid era number").isEmpty();
        // The file has an older era, but it supplies the clients.
        ClusterConfig newest = eras.newestConfig(cluster(3));
        assertThat(newest.era()).isEqualTo(next.era());
        assertThat(newest.replicas()).isEqualTo(next.replicas());
        assertThat(newest.clients()).hasSize(3);
        assertThat(eras.newestConfig(next)).isEqualTo(next);
    }

    /** Every older file is corrupt, so the test fails if an era change reads one. */
    @Test
    void eraChangeReadsOnlyRecentProofs() throws IOException {
        int newest = 1_000;
        for (int era = 1; era <= newest; era++) {
            boolean isRecent = era > newest - EraStore.RECENT_PROOFS;
            Files.write(directory.resolve("era-" + era), isRecent ? Codec.encode(link(era)) : new byte[] {-1});
        }

        assertThat(new EraStore(folder).recentProofs(newest)).hasSize(128).endsWith(link(newest));
    }

    @Test
    void proofsAreMergedIntoSegmentsAndCopiedAsSegments(@TempDir Path copy) throws IOException {
        List<Link> links =
                IntStream.rangeClosed(1, 2_050).mapToObj(EraStoreTest::link).toList();
        ProofFiles proofs = new ProofFiles(directory);
        // The replica joined in era 5, and fetched eras 1,000 to 1,099 after it had been offline.
        for (int era = 6; era <= 2_050; era++) {
            if (era / 100 != 10) {
                Files.write(proofs.singleProofFile(era), Codec.encode(links.get(era - 1)));
            }
        }
        assertThat(proofs.earliestEra(2_050)).isEqualTo(1_099);
        proofs.add(links.subList(999, 1_099));

        proofs.mergeIntoSegments(2_050);
        proofs.copyTo(copy, 2_050);

        assertThat(directory.toFile().list())
                .containsExactlyInAnyOrder("eras-0", "eras-1024", "era-2048", "era-2049", "era-2050");
        assertThat(copy.toFile().list()).containsExactlyInAnyOrder("eras-0", "eras-1024", "eras-2048");
        for (ProofFiles files : List.of(proofs, new ProofFiles(copy))) {
            assertThat(files.earliestEra(2_050)).isEqualTo(5);
            assertThat(files.proofsAfter(4, 2_050)).isEmpty();
            assertThat(files.proofsAfter(5, 2_050)).containsExactlyElementsOf(links.subList(5, 2_050));
        }
    }

    @Test
    void corruptSegmentIsNamed() throws IOException {
        Files.write(directory.resolve("eras-0"), new byte[100]);

        assertThatThrownBy(() -> new ProofFiles(directory).read(1)).hasMessageContainingAll("eras-0", "corrupt");
    }

    private static Link link(int era) {
        return link(new Plan(era, MEMBERS, ProtocolParameters.DEFAULT, 2, 1_000));
    }

    /** The registry accepts a key that a client or administrator has rotated away from, but the file still lists it. */
    @ParameterizedTest
    @ValueSource(ints = {0, 9})
    void replicaEntersAnEraThatReusesAKeyOfTheOutdatedFile(int formerOwner) {
        List<ReplicaInfo> replicas = new ArrayList<>(replicas(0, 1, 2));
        replicas.add(new ReplicaInfo(3, "127.0.0.1", 7_003, TestCluster.publicKey(NodeId.client(formerOwner))));
        Link reusing = link(new Plan(1, replicas, ProtocolParameters.DEFAULT, 2, 1_000));
        EraStore eras = new EraStore(folder);
        new StoredConfiguration(folder, first);

        eras.storeEra(reusing, first.next(reusing));
        new StoredConfiguration(folder, eras.newestConfig(first));

        assertThat(eras.newestConfig(first).replicas()).isEqualTo(replicas);
    }

    @Test
    void parametersOfAnEraCannotBeEditedInTheFile() {
        new StoredConfiguration(folder, first);
        ClusterConfig next = first.next(link);
        new EraStore(folder).storeEra(link, next);
        ProtocolParameters other = withWindow(512);
        ClusterConfig edited = new ClusterConfig(
                next.clusterId(), next.replicas(), next.clients(), other, next.administrators(), next.era());
        assertThatThrownBy(() -> new StoredConfiguration(folder, edited))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("parameters.window", "found 512", "pbft params");
        assertThat(new StoredConfiguration(folder, next).parameterHistory())
                .containsExactly(ExecutionParameters.of(0, 0, ProtocolParameters.DEFAULT));
    }

    private static ProtocolParameters withWindow(int window) {
        return ProtocolParameters.DEFAULT.toBuilder().window(window).build();
    }
}
