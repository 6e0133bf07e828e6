package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupCheckpointTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS);

    @Test
    void replicasThatAcknowledgedAWriteIncludeItInTheirNextBackup(@TempDir Path temp) throws Exception {
        Path dir = temp.resolve("cluster");
        ClusterConfig config = NewCluster.local(4).in(dir);
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            replicas.startFour(dir, () -> BuiltInServices.of(config));
            Bytes put = new KvOperation.Put(Bytes.utf8("key"), Bytes.EMPTY).encode();
            for (int i = 0; i < 20; i++) {
                long seq = client.call(put).seq();
                int current = 0;
                for (int id = 0; id < 4; id++) {
                    current += requestCheckpoint(dir, id).executed() >= seq ? 1 : 0;
                }
                assertThat(current).as("replicas at %d", seq).isGreaterThanOrEqualTo(2);
            }
        }
    }

    private static CertifiedCheckpoint requestCheckpoint(Path dir, int id) throws IOException {
        int port = AdminEndpoint.readAddress(ReplicaFolder.of(dir, id).admin()).port();
        return LocalAdminClient.get(port, "/checkpoint", TIMEOUT, CertifiedCheckpoint.class);
    }
}
