package io.pbft.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.EvidenceStore;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MisbehaviorTest {
    private ClusterDirectory directory;
    private Digest clusterId;

    @BeforeEach
    void createCluster(@TempDir Path temp) {
        directory = new ClusterDirectory(temp);
        ClusterDirectory.Layout layout = ClusterDirectory.Layout.of(4, 1, "127.0.0.1", 7_000);
        clusterId = directory.create(layout).clusterId();
    }

    @Test
    void eachMissingObservationFailsItsCheck() {
        assertThat(failedChecks(1, 1)).containsExactly("evidence");
        storeEvidence(0, 0);
        assertThat(failedChecks(0, 1)).containsExactly("outvoted");
        assertThat(failedChecks(1, 0)).containsExactly("replaced");
        assertThat(failedChecks(1, 1)).isEmpty();
    }

    @Test
    void evidenceWithAnInvalidSignatureFails() {
        storeEvidence(0, 1);
        assertThat(failedChecks(1, 1)).containsExactly("evidence");
    }

    @Test
    void evidenceAgainstACorrectReplicaFails() {
        storeEvidence(0, 0);
        storeEvidence(1, 1);
        assertThat(failedChecks(1, 1)).containsExactly("evidence");
    }

    private void storeEvidence(int accused, int keyOwner) {
        Bytes key = KeyFiles.readPrivate(directory.replicaDirectory(keyOwner).resolve("key.pem"));
        Sealer sealer = new Sealer(clusterId, NodeId.replica(accused), new Ed25519().signer(key));
        var first = sealer.seal(new PrePrepare(accused, 1, Digest.of(Bytes.utf8("a")), accused));
        var second = sealer.seal(new PrePrepare(accused, 1, Digest.of(Bytes.utf8("b")), accused));
        new EvidenceStore(ReplicaFolder.of(directory.path(), 2).evidence()).store(first.message(), second.message());
    }

    private List<String> failedChecks(long outvotedReplies, int view) {
        List<Path> evidence = Misbehavior.findEvidence(directory.path(), 4);
        Misbehavior observed = new Misbehavior(outvotedReplies, view, view % 4, evidence);
        return observed.check(directory).stream()
                .filter(check -> !check.passed())
                .map(DemoReport.Check::name)
                .toList();
    }
}
