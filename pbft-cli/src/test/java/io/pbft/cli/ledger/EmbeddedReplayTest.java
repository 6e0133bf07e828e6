package io.pbft.cli.ledger;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Bundle;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.Replay;
import io.pbft.replica.service.Bundles;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replays the ledger of embedded replicas, which have a layer and versions that no command can load. */
@Tag("slow")
@Timeout(120)
class EmbeddedReplayTest {
    @TempDir
    private Path dir;

    @TempDir
    private Path work;

    private static Releases versions(String migratedValue) {
        return Releases.of("store", 1, new KvStateMachine())
                .with(2, new KvStateMachine(), state -> state.put(Bytes.utf8("rate"), Bytes.utf8(migratedValue)));
    }

    private static Bytes put(String key) {
        return new KvOperation.Put(Bytes.utf8(key), Bytes.utf8("1")).encode();
    }

    private static long seqOf(CommandRun verified) {
        return verified.exit() == Exit.OK
                ? Json.parse(verified.out()).required("seq").asLong()
                : -1;
    }

    @Test
    void replayReproducesTheHistoryOnlyWithTheStateMachineOfTheReplicas() throws Exception {
        ProtocolParameters parameters =
                ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build();
        ClusterConfig genesis = NewCluster.local(4).withParameters(parameters).in(dir);
        String ledger = dir.resolve("replica-0/ledger").toString();
        Path backup = dir.resolve("state.backup");
        try (Replicas replicas = new Replicas()) {
            replicas.startFour(dir, () -> Bundles.over(versions("5")));
            try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0));
                    AdminClient admin = AdminClient.fromDirectory(dir)) {
                long first = client.call(Bundle.of(List.of(put("a"), put("b")))).seq();
                replicas.awaitExecuted(0, first);
                run("backup", "--dir", dir, backup);
                admin.activateService("store", 2);
                long last = client.call(put("c")).seq();
                run("backup", "--dir", dir, dir.resolve("second.backup")); // makes the replicas take a checkpoint
                Eventually.holds(
                        "the head covers the last write",
                        () -> seqOf(CommandRun.of(
                                        "ledger", "verify", ledger, "--genesis", dir.resolve("cluster.json"), "--json"))
                                >= last);
            }
        }

        Replay replay = Replay.of(ledger, genesis);
        Replay.Result whole = replay.run(Bundles.over(versions("5")), work);
        Replay.Result rest = replay.withBackup(backup).run(Bundles.over(versions("5")), work);
        assertThat(rest.entries()).isPositive().isLessThan(whole.entries());
        assertThat(rest.stateRoot()).isEqualTo(whole.stateRoot());

        assertFails(replay, versions("5"), true, "the outcomes of entry");
        assertFails(replay, Bundles.over(versions("6")), true, "the state root");
        assertFails(
                replay,
                versions("5"),
                true,
                "this replay runs on Java " + Runtime.version().feature());
        Path empty = Files.createFile(dir.resolve("empty.backup"));
        assertFails(replay.withBackup(empty), Bundles.over(versions("5")), false, "not a backup");
        ClusterConfig other = NewCluster.local(4).withParameters(parameters).in(dir.resolve("other"));
        assertFails(Replay.of(ledger, other), Bundles.over(versions("5")), false, "this copy");
        assertThat(work).isEmptyDirectory();
    }

    private void assertFails(Replay replay, StateMachine machine, boolean mismatch, String text) {
        assertThatThrownBy(() -> replay.run(machine, work))
                .hasMessageContaining(text)
                .isInstanceOfSatisfying(
                        Replay.FailedException.class,
                        e -> assertThat(e.isMismatch()).isEqualTo(mismatch));
    }
}
