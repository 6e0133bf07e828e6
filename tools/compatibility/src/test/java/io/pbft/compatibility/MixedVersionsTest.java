package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.Corruption;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.config.ProtocolUpgradeWatcher;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that version 0.1.0 accepts the messages that current replicas send before protocol version 2 is activated,
 * both before and after they are prepared for administrators. {@code RollingUpgrade} tests the same with real
 * processes.
 */
@Timeout(120)
class MixedVersionsTest {
    private static final int REPLICAS = 4;

    /** The number of frames to record per message type and replica, which is enough to cover every variant. */
    private static final int FRAMES_EACH = 60;

    @TempDir
    private Path directory;

    private final List<ReplicaServer> servers = new ArrayList<>();
    private final Map<MessageType, List<Sent>> sent = new ConcurrentSkipListMap<>();

    private record Sent(int from, Bytes frame) {}

    /** Records the messages that a replica sends to its peers without changing its behavior. */
    private final class Recorder implements Corruption {
        @Override
        public Parts corrupt(Config config, Sealer sealer, Parts honest) {
            return new Parts(honest.core(), new Outbox() {
                @Override
                public void send(NodeId to, Message message) {
                    if (to.isReplica()) {
                        keep(config.self(), message);
                    }
                    honest.outbox().send(to, message);
                }

                @Override
                public void broadcast(Message message) {
                    keep(config.self(), message);
                    honest.outbox().broadcast(message);
                }
            });
        }

        @Override
        public boolean lies() {
            return false;
        }
    }

    private void keep(int from, Message message) {
        List<Sent> all = sent.computeIfAbsent(message.type(), type -> new ArrayList<>());
        synchronized (all) {
            if (all.size() < REPLICAS * FRAMES_EACH) {
                all.add(new Sent(from, Bytes.wrap(Codec.encode(message))));
            }
        }
    }

    @AfterEach
    void close() {
        servers.forEach(ReplicaServer::close);
    }

    private PublicKey newKey(String folder) throws IOException {
        Path path = Files.createDirectories(directory.resolve(folder));
        Bytes key = Ed25519.newPrivateKey(new SecureRandom());
        KeyFiles.writePrivate(path.resolve("key.pem"), key);
        return new Ed25519().signer(key).publicKey();
    }

    /** Creates a configuration in the format of version 0.1.0. */
    private ClusterConfig cluster() throws IOException {
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>();
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", REPLICAS);
        for (int id = 0; id < REPLICAS; id++) {
            replicas.add(new ClusterConfig.ReplicaInfo(id, "127.0.0.1", ports.get(id), newKey("replica-" + id)));
            ReplicaFolder.of(directory, id).markNew();
        }
        ProtocolParameters parameters =
                ProtocolParameters.builder().checkpointInterval(8).window(32).build();
        return new ClusterConfig(
                Digest.of(Bytes.utf8("mixed")),
                replicas,
                List.of(new ClusterConfig.ClientInfo(0, newKey("client-0"))),
                parameters);
    }

    private ReplicaServer start(ClusterConfig cluster, int id) {
        return ReplicaServer.start(
                cluster,
                id,
                ReplicaFolder.of(directory, id).path(),
                new KvStateMachine(),
                ServerOptions.DEFAULT.withCorruption(new Recorder()));
    }

    @Test
    @Tag("slow")
    void firstReleaseAcceptsMessagesSentBeforeActivation() throws Exception {
        ClusterConfig cluster = cluster();
        for (int id = 0; id < REPLICAS; id++) {
            servers.add(start(cluster, id));
        }
        ClusterConfig next = new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                cluster.clients(),
                cluster.parameters(),
                new Administrators(1, List.of(newKey("admin-0"))));
        Path key = directory.resolve("client-0").resolve(ClientConfig.KEY_FILE);
        try (PbftClient client = PbftClient.connect(cluster, 0, key)) {
            KvClient kv = new KvClient(client);
            count(kv, 20);
            // Stop the primary to force a view change, then restart it so that it has to catch up.
            servers.get(0).close();
            count(kv, 20);
            servers.set(0, start(cluster, 0));
            ProtocolUpgradeWatcher.prepareUpgrade(ReplicaFolder.of(directory, 0), next);
            ProtocolUpgradeWatcher.prepareUpgrade(ReplicaFolder.of(directory, 1), next);
            count(kv, 40);
        }
        ReleasedVerifier released = new ReleasedVerifier(cluster);
        Map<MessageType, String> refused = new TreeMap<>();
        for (Map.Entry<MessageType, List<Sent>> type : sent.entrySet()) {
            for (Sent each : List.copyOf(type.getValue())) {
                String verdict = released.look(each.from(), each.frame().toByteArray());
                if (!verdict.startsWith("Accepted")) {
                    refused.put(type.getKey(), verdict);
                }
            }
        }
        assertThat(refused).isEmpty();
        assertThat(sent)
                .containsKeys(
                        MessageType.PROPOSAL,
                        MessageType.PREPARE,
                        MessageType.COMMIT,
                        MessageType.CHECKPOINT,
                        MessageType.VIEW_CHANGE,
                        MessageType.NEW_VIEW,
                        MessageType.STATUS);
    }

    private static void count(KvClient kv, int times) {
        for (int i = 0; i < times; i++) {
            kv.increment(Bytes.utf8("key"), 1);
        }
    }
}
