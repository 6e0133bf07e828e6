package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Replicas;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Below feature level 7, a signature that becomes valid within its batch makes replicas report a change that did not run. */
class CurrentSignersTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @Test
    void keyWhoseRotationIsStillPendingDoesNotSign(@TempDir Path dir) {
        ClusterConfig cluster = NewCluster.local(4).in(dir);
        replicas.startFour(dir, KvStateMachine::new);
        PublicKey registered = cluster.administrators().keys().get(0);
        Bytes pending = Ed25519.newPrivateKey(new SecureRandom());
        Administrators expected = new Administrators(
                1, List.of(registered, new Ed25519().signer(pending).publicKey()));
        List<Bytes> keys = List.of(KeyFiles.readPrivate(dir.resolve("admin-0/key.pem")), pending);

        try (RecordingConnection connection = new RecordingConnection(cluster.with(expected), keys)) {
            assertThat(connection.readLevel()).isEqualTo(FeatureLevel.NEWEST);
            assertThat(connection.signerKeys).containsExactly(registered);
        }
    }

    private static final class RecordingConnection extends AdminConnection {
        final List<PublicKey> signerKeys = new ArrayList<>();

        RecordingConnection(ClusterConfig cluster, List<Bytes> keys) {
            super(cluster, keys, Duration.ofMinutes(1));
        }

        int readLevel() {
            return submitServiceChange(ServiceChange.activeVersionQuery(FeatureLevel.SERVICE, validUntilMillis()));
        }

        @Override
        protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
            if (operation instanceof ApprovedChange change) {
                change.approvals().forEach(approval -> signerKeys.add(approval.signerKey()));
            }
            return super.call(operation, type);
        }
    }
}
