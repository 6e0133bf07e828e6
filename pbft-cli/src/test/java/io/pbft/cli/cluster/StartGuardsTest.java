package io.pbft.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.probe.ClusterProbe;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MessageType;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.votes.VoteReport;
import io.pbft.support.Exit;
import io.pbft.support.cluster.ClientKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands that query the peers of replica 3 before it starts without a journal. */
class StartGuardsTest {
    /** The error that ends a replica command after its guards, and before it starts a server. */
    private static final String PASSED = "--scrub-hours: expected 0 to";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private ClusterDirectory all;
    private ClusterConfig cluster;
    private Path secret;
    private Path pack;

    @BeforeEach
    void createCluster() throws IOException {
        all = new ClusterDirectory(temp.resolve("all"));
        cluster = ClusterFixture.create(all.path(), 1);
        secret = Files.writeString(temp.resolve("secret"), ReplicaPack.reusableContent(all, cluster, 3));
        pack = temp.resolve("copy.pack");
        ReplicaPack.write(pack, all, cluster, 3);
    }

    @Test
    void firstStartAfterALostVolumeIsRefused() {
        start(ServerOptions.DEFAULT, 0, 1, 3);
        ClusterFixture.run("put", "--dir", all.path(), "key", "value");
        Eventually.holds("both peers have seen the votes of replica 3", () -> countWitnesses() == 2);
        replicas.stop(3);
        Eventually.holds(
                "replica 3 is disconnected",
                () -> replicas.statuses().stream()
                        .noneMatch(peer -> peer.connectedReplicas().contains(3)));

        CommandRun refused = provision("volume", "--first-start");
        assertThat(refused.err()).contains("has already run", "--rejoin");
        assertThat(refused.exit()).isEqualTo(Exit.USAGE);
        assertThat(temp.resolve("volume")).doesNotExist();

        assertThat(provision("volume", "--rejoin").err()).isEmpty();
        assertThat(ReplicaFolder.of(temp.resolve("volume"), 3).rejoining()).exists();
    }

    @Test
    void copiedPackOfARunningReplicaIsRefusedOnlyWithTwoWitnesses() {
        start(ServerOptions.DEFAULT, 0, 3);
        awaitConnection(0);
        assertThat(provision("volume", "--first-start").exit()).isZero();

        start(ServerOptions.DEFAULT, 1);
        awaitConnection(1);
        assertThat(replica(temp.resolve("host"), "--pack=" + pack).err()).contains("has already run");
        assertThat(temp.resolve("host")).doesNotExist();
        assertThat(replica(temp.resolve("host"), "--pack=" + pack, "--rejoin").err())
                .contains(PASSED);
    }

    @Test
    void lateFirstStartIsOnlyARiskAfterTheClusterHasExecutedRequests() {
        start(ServerOptions.DEFAULT, 0, 1, 2);
        replicas.awaitEra(0);
        assertThat(provision("early", "--first-start").err()).isEmpty();
        assertThat(DirectoryMarkers.hasNeverStarted(ReplicaFolder.of(temp.resolve("early"), 3)))
                .isTrue();

        ClusterFixture.run("put", "--dir", all.path(), "key", "value");
        replicas.awaitAll("all replicas have executed the request", status -> status.lastExecuted() > 0);
        assertThat(provision("late", "--first-start").err()).contains("already executed requests", "--accept-risks");
        assertThat(temp.resolve("late")).doesNotExist();
        assertThat(replica(temp.resolve("host"), "--pack=" + pack).err()).contains(PASSED);
    }

    @Test
    void rejoinIsARiskOnlyIfMoreThanFPeersReportOne() {
        start(ServerOptions.DEFAULT.withRejoin(true), 0);
        CommandRun noted = provision("second", "--rejoin");
        assertThat(noted.err()).startsWith("Note: A rejoin or repair is pending on 1 of the peers");
        assertThat(noted.exit()).isZero();

        start(ServerOptions.DEFAULT.withRejoin(true), 1);
        assertThat(provision("third", "--rejoin").err()).contains("pending on 2 of the peers", "--accept-risks");
        assertThat(temp.resolve("third")).doesNotExist();
        assertThat(replica(all.path(), "--id=3", "--rejoin").err())
                .contains("pending on 2 of the peers", "--accept-risks");
    }

    private void start(ServerOptions options, int... ids) {
        for (int id : ids) {
            replicas.startWith(cluster, all.path(), id, new KvStateMachine(), options);
        }
    }

    private void awaitConnection(int peer) {
        Eventually.holds(
                "replica 3 is connected to replica " + peer,
                () -> replicas.status(peer).connectedReplicas().contains(3));
    }

    private long countWitnesses() {
        ClientKey client =
                new ClientKey(0, KeyFiles.readPrivate(all.clientDirectory(0).resolve("key.pem")));
        return ClusterProbe.queryAll(client, cluster, Duration.ofSeconds(3)).stream()
                .flatMap(seen -> Stream.ofNullable(seen.report()))
                .flatMap(report -> Stream.<VoteReport>ofNullable(report.votes()))
                .filter(votes -> votes.hasMatch(3, MessageType.COMMIT, 1))
                .count();
    }

    private CommandRun provision(String volume, String mode) {
        return CommandRun.of("provision", "--dir", temp.resolve(volume), "--pack", secret, mode);
    }

    private static CommandRun replica(Path dir, String... options) {
        return CommandRun.of(
                Stream.concat(Stream.of("replica", "--strict", "--scrub-hours=-1", "--dir=" + dir), Stream.of(options))
                        .toArray());
    }
}
