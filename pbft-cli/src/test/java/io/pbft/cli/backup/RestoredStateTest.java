package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.timer.TimerTable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restores a cluster that has never run, with 6,000 timers of client 0 and one of client 1. */
class RestoredStateTest {
    private static final Bytes GREETING = Bytes.utf8("greeting");

    @TempDir
    private static Path old;

    @TempDir
    private Path parent;

    @BeforeAll
    static void backUpACluster() throws IOException {
        try (ClusterRestorer restorer =
                new ClusterRestorer(old, NewCluster.local(4).in(old))) {
            restorer.addEntry(new StateEntry(false, GREETING, Bytes.utf8("hello world")));
            IntStream.range(0, 6_000).forEach(i -> timerKeys(0, "timer" + i).forEach(key -> put(restorer, key)));
            timerKeys(1, "kept").forEach(key -> put(restorer, key));
            var unused = restorer.finish(0);
        }
        assertThat(CommandRun.of("backup", "--accept-risks", "--dir", old, "--id", 0, old.resolve("backup"))
                        .exit())
                .isZero();
    }

    private static List<Bytes> timerKeys(int client, String name) {
        return List.of(TimerTable.key(client, name), new TimerTable.DueTimer(1_000, client, name).key());
    }

    private static void put(ClusterRestorer restorer, Bytes key) {
        restorer.addEntry(new StateEntry(false, key, Bytes.EMPTY));
    }

    private CommandRun restore(Path backup, String... options) {
        List<Object> words = new ArrayList<>(List.of("restore", "--config", old.resolve("cluster.json"), backup));
        words.addAll(List.of("--dir", parent.resolve("new")));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }

    @Test
    void everyReplicaGetsAPrivateStateWithoutTheCancelledTimers() throws IOException {
        assertThat(restore(old.resolve("backup"), "--accept-risks", "--cancel-timers", "--keep-timers-of=1")
                        .out())
                .contains("the old clients [0] are cancelled");

        assertThat(parent.toFile().list()).containsExactly("new");
        for (int id = 0; id < 4; id++) {
            ReplicaFolder folder = ReplicaFolder.of(parent.resolve("new"), id);
            assertThat(Files.getPosixFilePermissions(folder.state().resolve("data.mdb")))
                    .isEqualTo(PosixFilePermissions.fromString("rw-------"));
            try (LmdbStateStore store = LmdbStateStore.open(folder.path(), Runnable::run, failure -> {})) {
                assertThat(store.state().get(GREETING)).contains(Bytes.utf8("hello world"));
                assertThat(store.state().scan(TimerTable.KEY_PREFIX, Bytes.EMPTY, 100))
                        .extracting(StateView.Entry::key)
                        .filteredOn(key ->
                                TimerTable.owningClient(key, () -> Bytes.EMPTY).isPresent())
                        .containsExactlyInAnyOrderElementsOf(timerKeys(1, "kept"));
            }
        }
    }

    /** Clients 0 and 1 were added under a grant and each have a timer. Client 1 is revoked. */
    private CommandRun restoreWithARevokedClient(Path source, String... options) throws IOException {
        ClusterConfig cluster = NewCluster.local(4).withClients(3).in(source);
        try (ClusterRestorer restorer = new ClusterRestorer(source, cluster)) {
            WireWriter revoked = new WireWriter();
            new Registration(1, cluster.clients().get(1).publicKey(), "", Rights.ALL, false, 1).put(revoked);
            restorer.putSystemEntry(SystemEntry.REGISTRATION.key(new byte[] {0, 0, 0, 1}), revoked.toBytes());
            for (int client = 0; client < 2; client++) {
                timerKeys(client, "rent").forEach(key -> put(restorer, key));
                restorer.putSystemEntry(
                        SystemEntry.SHARED_QUOTA.key(ClientTable.encodeLongs(client)), ClientTable.encodeLongs(0));
            }
            var unused = restorer.finish(0);
        }
        return backUpAndRestore(source, options);
    }

    private CommandRun backUpAndRestore(Path source, String... options) {
        Path backup = source.resolve("backup");
        ClusterFixture.run("backup", "--accept-risks", "--dir", source, "--id", 0, backup);
        List<Object> words = new ArrayList<>(List.of("restore", "--config", source.resolve("cluster.json"), backup));
        words.addAll(List.of("--dir", parent.resolve("new")));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }

    private List<Bytes> restoredTimerKeys() {
        Path replica = ReplicaFolder.of(parent.resolve("new"), 3).path();
        try (LmdbStateStore store = LmdbStateStore.open(replica, Runnable::run, failure -> {})) {
            return store.state().scan(TimerTable.KEY_PREFIX, Bytes.EMPTY, 100).stream()
                    .map(StateView.Entry::key)
                    .filter(key ->
                            TimerTable.owningClient(key, () -> Bytes.EMPTY).isPresent())
                    .toList();
        }
    }

    @Test
    void timersOfARevokedClientAreCancelledByDefault(@TempDir Path source) throws IOException {
        assertThat(restoreWithARevokedClient(source, "--accept-risks").out())
                .contains("the old clients [1] are cancelled");

        assertThat(restoredTimerKeys()).containsExactlyInAnyOrderElementsOf(timerKeys(0, "rent"));
    }

    @Test
    void timersOfARevokedClientAreKeptOnRequest(@TempDir Path source) throws IOException {
        assertThat(restoreWithARevokedClient(source, "--accept-risks", "--keep-timers-of=1")
                        .exit())
                .isZero();

        assertThat(restoredTimerKeys()).containsAll(timerKeys(0, "rent")).containsAll(timerKeys(1, "rent"));
    }

    @Test
    void activeClientThatLosesTheLimitOfItsGrantIsARisk(@TempDir Path source) throws IOException {
        assertThat(restoreWithARevokedClient(source).err())
                .containsPattern("Warning: .* the clients \\[0] will be able to use every service");

        assertThat(parent).isEmptyDirectory();
    }

    /** Clients 0 and 1 share a quota whose change is pending, and client 2 has none. */
    @Test
    void everyClientOfAGrantKeepsItsQuota(@TempDir Path source) throws IOException {
        try (ClusterRestorer restorer =
                new ClusterRestorer(source, NewCluster.local(4).withClients(3).in(source))) {
            quotaEntries(0).forEach(entry -> restorer.putSystemEntry(entry.key(), entry.value()));
            for (int client = 0; client < 2; client++) {
                restorer.putSystemEntry(
                        SystemEntry.SHARED_QUOTA.key(ClientTable.encodeLongs(client)), ClientTable.encodeLongs(0));
            }
            var unused = restorer.finish(0);
        }

        CommandRun restore = backUpAndRestore(source, "--accept-risks");

        Path replica = ReplicaFolder.of(parent.resolve("new"), 3).path();
        try (LmdbStateStore store = LmdbStateStore.open(replica, Runnable::run, failure -> {})) {
            assertThat(store.systemEntries())
                    .filteredOn(entry ->
                            SystemEntry.QUOTA.matches(entry.key()) || SystemEntry.PENDING_QUOTA.matches(entry.key()))
                    .hasSize(4)
                    .containsAll(quotaEntries(0))
                    .containsAll(quotaEntries(1));
        }
        assertThat(restore.err()).containsPattern("Warning: .* the clients \\[0, 1] .* own copy");
    }

    private static List<StateView.Entry> quotaEntries(int client) {
        WireWriter quota = new WireWriter();
        new ClientQuota(client, 1_000, 400).put(quota);
        return List.of(
                new StateView.Entry(SystemEntry.QUOTA.key(new byte[] {0, 0, 0, (byte) client}), quota.toBytes()),
                new StateView.Entry(
                        SystemEntry.PENDING_QUOTA.key(ClientTable.encodeLongs(client)),
                        ClientTable.encodeLongs(2_000)));
    }

    @Test
    void forgedValueLeavesNothingBehind(@TempDir Path temp) throws IOException {
        String backup = Files.readString(old.resolve("backup"), StandardCharsets.ISO_8859_1);
        Path forged = Files.writeString(
                temp.resolve("forged"), backup.replace("hello world", "hello thief"), StandardCharsets.ISO_8859_1);

        assertThat(restore(forged, "--accept-risks").err()).contains("do not match the state that the replicas signed");

        assertThat(parent).isEmptyDirectory();
    }

    /** A load could fill the disk of the existing cluster. It would also find that this backup is truncated. */
    @Test
    void existingClusterIsRefusedBeforeTheLoad(@TempDir Path temp) throws IOException {
        NewCluster.local(4).in(Files.createDirectory(parent.resolve("new")));
        byte[] backup = Files.readAllBytes(old.resolve("backup"));
        Path truncated = Files.write(temp.resolve("truncated"), Arrays.copyOf(backup, backup.length - 1));

        assertThat(restore(truncated, "--accept-risks").err()).contains("a cluster already exists");
    }

    @Test
    void refusedRiskLeavesNothingBehind() {
        assertThat(restore(old.resolve("backup")).err()).contains("--accept-risks");

        assertThat(parent).isEmptyDirectory();
    }
}
