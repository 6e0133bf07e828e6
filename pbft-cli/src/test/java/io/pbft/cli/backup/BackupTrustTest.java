package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.cluster.KnownEras;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that retired replica keys cannot vouch for anything after the end of their era. */
class BackupTrustTest {
    private static final long BOUNDARY = 256;
    private static final Digest STATE = Digest.of(Bytes.utf8("state"));

    @TempDir
    private Path temp;

    private ClusterDirectory folder;
    private ClusterConfig first;

    @BeforeEach
    void createCluster() {
        folder = new ClusterDirectory(temp.resolve("cluster"));
        first = folder.create(new ClusterDirectory.Layout("127.0.0.1", List.of(7001, 7002, 7003, 7004), 1));
    }

    @Test
    void retiredQuorumVouchesOnlyUpToTheEndOfItsEra() {
        ClusterConfig second = secondEra(3);
        KnownEras known = new KnownEras(second, List.of(second, first), List.of());
        assertThatCode(() -> BackupTrust.requireTrusted(signed(first, BOUNDARY), known))
                .doesNotThrowAnyException();
        assertThatThrownBy(() -> BackupTrust.requireTrusted(signed(first, 2 * BOUNDARY), known))
                .hasMessageContaining("ended before its checkpoint 512");
    }

    @Test
    void namingAnEarlierEraDoesNotLowerTheThresholdForARecentCheckpoint() {
        ClusterConfig second = secondEra(1);
        KnownEras known = new KnownEras(second, List.of(second), List.of());
        assertThatCode(() -> BackupTrust.requireTrusted(signed(first, BOUNDARY), known))
                .doesNotThrowAnyException();
        assertThatThrownBy(() -> BackupTrust.requireTrusted(signed(first, 2 * BOUNDARY), known))
                .hasMessageContaining("ended before its checkpoint 512");
    }

    @Test
    void retiredQuorumCannotInventALaterEra() {
        ClusterConfig second = secondEra(3);
        KnownEras known = new KnownEras(second, List.of(second, first), List.of());
        Era era = new Era(9, first.clusterId(), second.era().base(), first.era().members(), 0);
        ClusterConfig invented = new ClusterConfig(
                first.clusterId(), first.replicas(), first.clients(), first.parameters(), first.administrators(), era);
        assertThatThrownBy(() -> BackupTrust.requireTrusted(signed(invented, 2 * BOUNDARY), known))
                .hasMessageContaining("too few of the signers");
    }

    @Test
    void configurationIsExcludedAfterItsLastSequenceNumber() {
        ClusterConfig second = secondEra(3);
        KnownEras known = new KnownEras(second, List.of(second, first), List.of());
        assertThat(known.eligibleForSeq(BOUNDARY).configs()).containsExactly(second, first);
        assertThat(known.eligibleForSeq(BOUNDARY + 1).configs()).containsExactly(second);
    }

    /** Returns the configuration of era 1, in which the first {@code rotated} replicas have new keys. */
    private ClusterConfig secondEra(int rotated) {
        List<ReplicaInfo> replicas = new ArrayList<>(first.replicas());
        for (int id = 0; id < rotated; id++) {
            Bytes secret = Digest.of(Bytes.utf8("next key " + id)).toBytes();
            PublicKey key = new Ed25519().signer(secret).publicKey();
            replicas.set(id, new ReplicaInfo(id, "127.0.0.1", 7001 + id, key));
        }
        Plan plan = new Plan(1, replicas, first.parameters(), 0, Long.MAX_VALUE);
        CheckpointCertificate boundary =
                new CheckpointCertificate(BOUNDARY, Digest.of(Bytes.utf8("border")), List.of());
        return first.next(new Link(new Plan.Approved(plan, List.of()), boundary));
    }

    /** Returns the head of a backup that replicas 0 to 2 signed with their keys of era 0. */
    private BackupFile.Header signed(ClusterConfig named, long seq) {
        long era = named.era().number();
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int id = 0; id < 3; id++) {
            Bytes key = KeyFiles.readPrivate(folder.replicaDirectory(id).resolve("key.pem"));
            Sealer sealer = new Sealer(first.clusterId(), NodeId.replica(id), new Ed25519().signer(key));
            Checkpoint vote = new Checkpoint(seq, STATE, id, era, Optional.empty());
            proof.add(sealer.seal(vote).message());
        }
        return new BackupFile.Header(named, new CheckpointCertificate(seq, STATE, proof), 0, List.of());
    }
}
