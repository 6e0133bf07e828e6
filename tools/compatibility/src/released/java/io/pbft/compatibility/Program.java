package io.pbft.compatibility;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.Reply;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.kv.KvResult;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.Corruption;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import io.pbft.simulator.junit.SimulatedCluster;
import java.net.BindException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * An application written against version 0.1.0, with a custom service, the key-value service, four replicas and two
 * clients. It uses the API exactly as released, including the full constructors. Never adapt it to a newer version.
 */
public final class Program {
    /** Stores immutable notes and delegates all other operations to the key-value service. */
    static final class Notary implements StateMachine {
        private static final Bytes NOTE = Bytes.utf8("note:");

        private final KvStateMachine others = new KvStateMachine();

        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes note = operation.payload();
            if (!note.startsWith(NOTE)) {
                return others.apply(operation, state);
            }
            if (state.get(note).isPresent()) {
                throw new IllegalStateException("noted already");
            }
            state.put(note, Bytes.utf8(operation.client() + "@" + operation.timeMillis()));
            return Bytes.utf8("" + state.scan(NOTE, NOTE, 100).size());
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return operation.payload().startsWith(NOTE)
                    ? state.get(operation.payload()).orElse(Bytes.EMPTY)
                    : others.query(operation, state);
        }
    }

    private static final int REPLICAS = 4;

    private final Path directory;
    private final List<ReplicaServer> servers = new ArrayList<>();

    private Program(Path directory) {
        this.directory = directory;
    }

    /** Throws if any behavior differs from version 0.1.0. */
    public static void main(String[] args) throws Exception {
        Program program = new Program(Path.of(args[0]));
        ClusterConfig cluster = program.makeCluster();
        program.start(cluster);
        try (ClientThreads threads = ClientThreads.of(1);
                PbftClient client = PbftClient.connect(program.client(cluster), threads);
                PbftClient other = PbftClient.connect(
                        cluster, 1, program.directory.resolve("client-1").resolve(ClientConfig.KEY_FILE))) {
            note(client, cluster);
            keysAndValues(new KvClient(other));
        }
        for (ReplicaServer server : program.servers) {
            ReplicaStatus status = server.status();
            require(status.state().equals("NORMAL") && status.halted() == null, status.toString());
        }
        program.servers.forEach(ReplicaServer::close);
        simulate();
    }

    private ClusterConfig makeCluster() throws Exception {
        ProtocolParameters parameters = new ProtocolParameters(
                32, 128, 8, 2_000, 1 << 20, 10, 5_000, 150, 20_000, 5_000, 60_000, 200, 10_000, 4_096, 16, 64 << 20);
        List<ServerSocket> held = new ArrayList<>();
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>();
        for (int id = 0; id < REPLICAS; id++) {
            held.add(holdPort());
            replicas.add(new ClusterConfig.ReplicaInfo(
                    id, "127.0.0.1", held.get(id).getLocalPort(), newKey("replica-" + id)));
            ReplicaFolder.of(directory, id).markNew();
        }
        List<ClusterConfig.ClientInfo> clients = List.of(
                new ClusterConfig.ClientInfo(0, newKey("client-0")),
                new ClusterConfig.ClientInfo(1, newKey("client-1")));
        for (ServerSocket socket : held) {
            socket.close();
        }
        new ClusterConfig(Digest.of(Bytes.utf8("program")), replicas, clients, parameters)
                .write(directory.resolve("cluster.json"));
        ClusterConfig cluster = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519());
        require(cluster.quorum().replicas() == REPLICAS && cluster.has(NodeId.client(1)), "the cluster as written");
        return cluster;
    }

    /** Picks a port below the ephemeral range, so that another replica's outgoing connection cannot occupy it. */
    private static ServerSocket holdPort() throws Exception {
        while (true) {
            try {
                return new ServerSocket(ThreadLocalRandom.current().nextInt(10_000, 32_000));
            } catch (BindException e) {
                // The port is in use, so try a different one.
            }
        }
    }

    private PublicKey newKey(String folder) throws Exception {
        Path path = Files.createDirectories(directory.resolve(folder));
        Bytes key = Ed25519.newPrivateKey(new SecureRandom());
        KeyFiles.writePrivate(path.resolve("key.pem"), key);
        return new Ed25519().signer(key).publicKey();
    }

    private void start(ClusterConfig cluster) {
        Corruption honest = (config, sealer, parts) -> new Corruption.Parts(parts.core(), parts.outbox());
        ServerOptions options = new ServerOptions(false, 0, Duration.ZERO, cause -> {}, Optional.empty());
        for (int id = 0; id < REPLICAS; id++) {
            servers.add(ReplicaServer.start(
                    cluster,
                    id,
                    ReplicaFolder.of(directory, id).path(),
                    new Notary(),
                    id == 3 ? ServerOptions.DEFAULT.withScrub(Duration.ZERO).withCorruption(honest) : options));
        }
    }

    private ClientConfig client(ClusterConfig cluster) {
        return new ClientConfig(
                cluster,
                0,
                KeyFiles.readPrivate(directory.resolve("client-0").resolve("key.pem")),
                100,
                ClientConfig.OUTSTANDING_BYTES_MAX,
                ClientConfig.WhenFull.WAIT,
                Duration.ofSeconds(60),
                ClientConfig.CLOSE_TIMEOUT,
                Runnable::run);
    }

    private static void note(PbftClient client, ClusterConfig cluster) {
        Bytes note = Bytes.utf8("note:the fence is ours");
        CompletableFuture<Reply> reply = client.submit(note);
        Receipt receipt = PbftClient.await(reply).receipt().orElseThrow();
        require(receipt.result().equals(Bytes.utf8("1")), "the first note");
        require(Receipt.decode(receipt.encode()).verify(cluster).valid(), "a receipt");
        require(client.query(note, ReadMode.FAST).result().toUtf8().startsWith("0@"), "who noted it");
        try {
            client.call(note);
            throw new IllegalStateException("it was noted twice");
        } catch (OperationFailedException e) {
            require("noted already".equals(e.getMessage()), String.valueOf(e.getMessage()));
        }
        require(client.report().join() != null, "a report");
    }

    private static void keysAndValues(KvClient kv) {
        Bytes key = Bytes.utf8("key");
        kv.put(key, Bytes.utf8("1"));
        require(kv.increment(key, 41) == 42, "increment");
        require(kv.compareAndSet(key, Optional.of(Bytes.utf8("42")), Bytes.utf8("x")), "compare and set");
        KvResult.Entries page = kv.scan(Bytes.EMPTY, Optional.empty(), 1_000);
        require(page.entries().stream().anyMatch(entry -> entry.key().equals(key)), "scan");
        KvClient.Answer<Optional<Bytes>> answer = KvClient.await(kv.getAsync(key, ReadMode.ORDERED));
        require(answer.receipt().isPresent() && answer.value().equals(Optional.of(Bytes.utf8("x"))), "get");
        require(kv.delete(key) && kv.get(key).isEmpty(), "delete");
    }

    private static void simulate() {
        SimulatedCluster.Summary summary = SimulatedCluster.of(Notary::new)
                .operations((number, random) -> Bytes.utf8("note:" + random.nextInt(20)))
                .sameSurroundings()
                .check(1, 2);
        require(summary.seeds() == 2 && summary.operations() > 0, summary.toString());
    }

    private static void require(boolean holds, String what) {
        if (!holds) {
            throw new IllegalStateException(what);
        }
    }
}
