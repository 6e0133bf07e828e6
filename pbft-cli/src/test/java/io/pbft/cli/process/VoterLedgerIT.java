package io.pbft.cli.process;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.RemoteLedgerSource;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replicas 0 to 2 run in this process. Replica 3 runs in a separate process, so that it can be killed. */
class VoterLedgerIT {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path dir;

    @Test
    void ledgerSurvivesKillLostDiskAndStateTransfer() throws Exception {
        ClusterConfig genesis = ClusterFixture.create(dir, 1);
        for (int id = 0; id < 3; id++) {
            replicas.start(dir, id, new KvStateMachine());
        }
        try (PbftProcess killed = startLastReplica()) {
            CommandRun enable =
                    CommandRun.of("params", "set", "--dir", dir, "ledger=1", "checkpointInterval=4", "window=16");
            assertThat(enable.exit()).as(enable.err() + killed.err()).isZero();
            assertThat(enable.err()).contains("cannot be disabled again");
            write(10);
        }
        assertThat(CommandRun.of("params", "set", "--dir", dir, "ledger=0").err())
                .contains("cannot disable the ledger");
        long lastSeq = write(100);
        try (PbftProcess restarted = startLastReplica()) {
            restarted.awaitErr(line -> line.contains("STATE_TRANSFER_FINISHED"));
            awaitCompleteLedgers(genesis, lastSeq, 110);
        }

        ReplicaFolder lost = ReplicaFolder.of(dir, 3);
        Path oldDisk = Files.move(lost.path(), dir.resolve("old-disk"));
        Files.createDirectory(lost.path());
        Files.move(oldDisk.resolve("key.pem"), lost.key());
        Files.move(oldDisk.resolve("cluster.first.json"), lost.firstCluster());
        try (PbftProcess rejoined = startLastReplica("--rejoin")) {
            lastSeq = write(5);
            rejoined.awaitErr(line -> line.contains("STATE_TRANSFER_FINISHED"));
            awaitCompleteLedgers(genesis, lastSeq, 115);
        }

        int observer = Integer.parseInt(run("client", "add", "--dir", dir, "--observer"));
        assertThat(countWrites(readOverTheNetwork(observer, genesis))).isEqualTo(115);
        assertThatThrownBy(() -> readOverTheNetwork(0, genesis)).hasMessageContaining("only to observers");
    }

    private PbftProcess startLastReplica(Object... options) throws Exception {
        PbftProcess process =
                PbftProcess.start(Stream.concat(Stream.of("replica", "--dir", dir, "--id", 3), Stream.of(options))
                        .toArray());
        process.awaitErr(line -> line.contains("serves on"));
        return process;
    }

    /** Returns the sequence number of the last write. */
    private long write(int count) {
        long seq = 0;
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            for (int i = 0; i < count; i++) {
                seq = client.call(new KvOperation.Put(Bytes.utf8("key"), Bytes.utf8("value " + i)).encode())
                        .seq();
            }
        }
        return seq;
    }

    /** The last writes become certified although no further request arrives. */
    private void awaitCompleteLedgers(ClusterConfig genesis, long lastSeq, int writes) {
        for (int id = 0; id < 4; id++) {
            int replica = id;
            Eventually.holds("replica " + id + " has the whole ledger", () -> isComplete(replica, lastSeq));
            LedgerSource copy =
                    LedgerLocation.open(ReplicaFolder.of(dir, id).ledger().toString());
            assertThat(countWrites(read(copy, genesis))).isEqualTo(writes);
        }
    }

    /** The number of entries alone proves nothing, because session probes and administrators add entries too. */
    private boolean isComplete(int replica, long lastSeq) {
        Optional<LedgerHead> head = publishedHead(replica)
                .filter(certificate -> certificate.seq() >= lastSeq)
                .map(HeadFrames::tree);
        return head.isPresent()
                && Optional.ofNullable(StatusResult.query(new ClusterDirectory(dir), replica)
                                .status())
                        .map(ReplicaStatus::ledger)
                        .filter(ledger -> ledger.entries() >= head.get().size() && !ledger.hasGaps())
                        .isPresent();
    }

    private Optional<CheckpointCertificate> publishedHead(int replica) {
        Path file = ReplicaFolder.of(dir, replica).ledger().resolve(LedgerLayout.HEAD);
        try {
            return Files.exists(file) ? HeadFrames.decode(Bytes.wrap(Files.readAllBytes(file))) : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long countWrites(List<LedgerBody> bodies) {
        return bodies.stream()
                .flatMap(body -> body.leaves().stream())
                .filter(leaf -> leaf.client() == 0 && leaf.outcome() == Outcome.EXECUTED)
                .count();
    }

    private static List<LedgerBody> read(LedgerSource source, ClusterConfig genesis) {
        LedgerReader reader = new LedgerReader(source);
        LedgerHead head =
                LedgerReader.await(reader.verifiedHead(genesis, new Ed25519())).tree();
        return LedgerReader.await(reader.verifiedRecords(0, head.size(), head).thenCompose(reader::bodies));
    }

    private List<LedgerBody> readOverTheNetwork(int client, ClusterConfig genesis) {
        Bytes key = KeyFiles.readPrivate(
                new ClusterDirectory(dir).clientDirectory(client).resolve("key.pem"));
        NodeId replica = NodeId.replica(1);
        CompletableFuture<Transport> connected = new CompletableFuture<>();
        RemoteLedgerSource source = new RemoteLedgerSource(
                "replica 1", frame -> connected.join().send(replica, Lane.BULK, frame), System::nanoTime);
        CompletableFuture<Boolean> up = new CompletableFuture<>();
        FrameHandler handler = new FrameHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                source.onResponse(frame);
            }

            @Override
            public void onPeerConnection(NodeId peer, boolean isUp) {
                if (peer.equals(replica)) {
                    up.complete(isUp);
                }
            }
        };
        try (Transport transport = new Transport(
                TransportConfig.client(
                        genesis,
                        NodeId.client(client),
                        new Ed25519().signer(key).publicKey(),
                        key),
                handler)) {
            transport.start();
            up.join();
            connected.complete(transport);
            return read(source, genesis);
        }
    }
}
