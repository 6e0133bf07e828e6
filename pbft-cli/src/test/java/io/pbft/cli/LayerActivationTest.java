package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the upgrade guide in a cluster with the ID of release 0.4.0, whose embedded replicas use bundles. */
@Timeout(120)
class LayerActivationTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @Test
    void bundlesReachADisabledServiceOnlyUntilTheActivation(@TempDir Path dir) throws IOException {
        String id = NewCluster.local(4).in(dir).clusterId().toHex();
        Path file = dir.resolve("cluster.json");
        Files.writeString(file, Files.readString(file).replace(id, id.substring(0, id.length() - 2) + "02"));
        StateMachine machine = Bundles.over(Services.of(new KvStateMachine()).with("etcd", new KvStateMachine()));
        for (int replica = 0; replica < 4; replica++) {
            ReplicaFolder.of(dir, replica).keepFirstCluster(ClusterConfig.read(file, new Ed25519()));
            replicas.start(dir, replica, machine);
        }
        Bytes bundle = Bundle.of(List.of(Service.prefix("etcd").concat(new KvOperation.Get(Bytes.utf8("k")).encode())));
        run("service", "disable", "--dir", dir, "etcd");

        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            assertThat(Bundle.results(client.call(bundle).result())).hasSize(1);

            run("upgrade", "activate", "--dir", dir, "--service", "pbft-layers=2");

            for (ReadMode mode : List.of(ReadMode.ORDERED, ReadMode.FAST)) {
                assertThatThrownBy(() -> client.query(bundle, mode)).hasMessageContaining("pbft service enable etcd");
            }
        }
    }
}
