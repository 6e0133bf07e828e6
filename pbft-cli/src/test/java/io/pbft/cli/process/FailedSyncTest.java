package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.testing.FailingDisk;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Checks that writes reach the disk after a failed fsync and a restart of the process, but not of the machine. */
@EnabledOnOs(OS.LINUX)
@Tag("slow")
class FailedSyncTest {
    private static final Bytes VALUE = Bytes.utf8("v".repeat(100_000));

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private FailingDisk disk;

    @BeforeEach
    void mount(@TempDir Path temp) throws IOException {
        disk = new FailingDisk(temp);
        assumeTrue(disk.mount(), "this user cannot create and mount an ext4 file system");
    }

    @AfterEach
    void unmount() throws IOException {
        disk.close();
    }

    @Test
    void journalKeepsLaterVotes() throws Exception {
        try (SegmentJournal journal = SegmentJournal.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            disk.fail();
            assertThatThrownBy(() -> append(journal, 1)).isInstanceOf(StorageFailure.class);
        }
        disk.repair();
        try (SegmentJournal journal = SegmentJournal.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            append(journal, 2);
        }
        disk.dropCache();
        SegmentJournal.JournalSummary stored = SegmentJournal.inspect(disk.path());
        assertThat(stored.problems()).isEmpty();
        assertThat(stored.entries()).extracting(JournalEntry::seq).containsExactly(2L);
    }

    @Test
    void inspectionReportsNoLostVotesAfterAFailedWrite() throws Exception {
        try (SegmentJournal journal = SegmentJournal.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            disk.fail();
            assertThatThrownBy(() -> append(journal, 1)).isInstanceOf(StorageFailure.class);
        }
        disk.repair();
        disk.dropCache();
        assertThat(SegmentJournal.inspect(disk.path()).problems()).isEmpty();
    }

    @Test
    void backupReadsTheWholeJournalBeforeTheNextStart() throws Exception {
        try (SegmentJournal journal = SegmentJournal.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            append(journal, 1);
        }
        disk.failToAppend(segment(disk.path()), VALUE);
        disk.dropCache();
        List<String> losses = new ArrayList<>();
        assertThat(SegmentJournal.readWithoutLock(disk.path(), losses::add)).hasSize(1);
        assertThat(losses).isEmpty();
    }

    @Test
    void journalIsNotDeclaredLostOnAVolumeThatTurnedReadOnly() throws Exception {
        disk.reformatWithJournal();
        Path replica = createCluster();
        SegmentJournal.open(replica, callbacks::add, FailedSyncTest::halt).close();
        disk.failToAppend(segment(replica), VALUE);
        disk.abortJournal();
        assertThatThrownBy(() -> SegmentJournal.open(replica, callbacks::add, FailedSyncTest::halt))
                .hasMessageContaining("mount it again");

        disk.mountReadOnly();
        assertThat(inspect().out()).contains("replica 0 in").doesNotContain("--rejoin");

        disk.remount();
        assertThat(inspect().exit()).isZero();
    }

    @Test
    void toolsAdviseARemountForAnUnreadableJournal() throws Exception {
        Path replica = createCluster();
        SegmentJournal.open(replica, callbacks::add, FailedSyncTest::halt).close();
        // Reading a directory fails on every kernel.
        Path segment = segment(replica);
        Files.delete(segment);
        Files.createDirectory(segment);

        for (CommandRun run : List.of(inspect(), CommandRun.of("doctor", "--dir", replica.getParent()))) {
            assertThat(run.out()).contains("mount it again", "error persists").doesNotContain("--rejoin", "is damaged");
            assertThat(run.exit()).isNotZero();
        }
        assertThatThrownBy(() -> SegmentJournal.open(replica, callbacks::add, FailedSyncTest::halt))
                .hasMessageFindingMatch("mount it again.*error persists.*--rejoin")
                .hasMessageNotContaining("damaged");
    }

    @Test
    @SuppressWarnings("try")
    void startThatLosesTheRaceForTheLocksLeavesTheLedgerUnchanged() throws Exception {
        Path replica = createCluster();
        Path hint = Files.writeString(
                Files.createDirectories(replica.resolve("ledger")).resolve("ranges.untrusted"), "hint");
        ClusterConfig cluster = new ClusterDirectory(replica.getParent()).readNewestConfig();
        try (SegmentJournal winner = SegmentJournal.open(replica, callbacks::add, FailedSyncTest::halt)) {
            assertThatThrownBy(
                            () -> ReplicaServer.start(cluster, 0, replica, new KvStateMachine(), ServerOptions.DEFAULT))
                    .hasMessageContaining("is in use");
        }
        assertThat(hint).hasContent("hint");
    }

    @Test
    void stateCanBeCopiedAfterTheNextStart() throws Exception {
        Path data = disk.path().resolve("state/data.mdb");
        LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt).close();
        disk.failToAppend(data, VALUE);
        LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt).close();
        assertThat(Files.copy(data, OutputStream.nullOutputStream())).isEqualTo(Files.size(data));
    }

    @Test
    void stateKeepsALaterCheckpoint() throws Exception {
        try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            checkpoint(store, 1);
            disk.fail();
            assertThatThrownBy(() -> checkpoint(store, 2)).isInstanceOf(StorageFailure.class);
        }
        disk.repair();
        try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            checkpoint(store, 2);
        }
        disk.dropCache();
        LmdbStateStore.StateSummary stored = LmdbStateStore.inspect(disk.path());
        assertThat(stored.problems()).isEmpty();
        assertThat(stored.seq()).isEqualTo(2);
    }

    @Test
    void ledgerKeepsAnEntryThatIsWrittenAgain() throws IOException {
        try (DiskLedgerFiles files = new DiskLedgerFiles(disk.path())) {
            files.sync("body");
            disk.fail();
            files.write("body", 0, VALUE);
            assertThatThrownBy(() -> files.sync("body")).isInstanceOf(StorageFailure.class);
        }
        disk.repair();
        try (DiskLedgerFiles files = new DiskLedgerFiles(disk.path())) {
            files.write("body", 0, VALUE);
            files.sync("body");
            disk.dropCache();
            assertThat(files.read("body", 0, VALUE.size())).isEqualTo(VALUE);
        }
    }

    @Test
    void ledgerSurvivesAKillAfterTheFailure() throws Exception {
        try (DiskLedgerFiles files = new DiskLedgerFiles(disk.path())) {
            files.sync("bodies/0/0");
            disk.failToAppend(disk.path().resolve("bodies/0/0"), VALUE);
            DiskLedgerFiles.discardFailedWrites(disk.path());
            assertThat(files.read("bodies/0/0", 0, VALUE.size()).toByteArray())
                    .as("the failed write is absent, and causes no read error")
                    .doesNotContain('v');
            files.write("bodies/0/0", 0, VALUE);
            files.sync("bodies/0/0");
            disk.dropCache();
            assertThat(files.read("bodies/0/0", 0, VALUE.size())).isEqualTo(VALUE);
        }
    }

    @Test
    void onlyTheFailedWriteIsDiscardedFromAFragmentedFile() throws IOException {
        Path file = disk.path().resolve("fragmented");
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            for (long extent = 0; extent < 300; extent++) {
                channel.write(VALUE.view(0, 4096).asReadOnlyBuffer(), extent * 8192);
            }
            channel.force(true);
        }
        byte[] durable = Files.readAllBytes(file);
        disk.failToAppend(file, VALUE);
        FailedWrites.discard(file);
        byte[] content = Files.readAllBytes(file);
        assertThat(content).isEqualTo(Arrays.copyOf(durable, content.length)).startsWith(durable);
    }

    @Test
    void storedDataIsNotDiscardedAfterAReadError() throws IOException {
        Path file = Files.write(disk.path().resolve("stored"), VALUE.toByteArray());
        disk.withFailingReads(() -> {
            FailedWrites.discard(file);
            assertThatThrownBy(() -> Files.readAllBytes(file)).isInstanceOf(IOException.class);
        });
        assertThat(file).hasBinaryContent(VALUE.toByteArray());
    }

    /** A second process that is started by mistake must not discard the unsynced writes of the first. */
    @Test
    void unsyncedWritesOfAnotherWriterAreNotDiscarded() throws IOException {
        Path file = Files.createFile(disk.path().resolve("growing"));
        CompletableFuture<Void> discards =
                CompletableFuture.runAsync(() -> IntStream.range(0, 20).forEach(i -> FailedWrites.discard(file)));
        int written = 0;
        try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.APPEND)) {
            byte[] chunk = VALUE.view(0, 128).toByteArray();
            for (; written < 60_000_000 && !discards.isDone(); written += chunk.length) {
                out.write(chunk);
            }
        }
        discards.join();
        byte[] content = Files.readAllBytes(file);
        assertThat(IntStream.range(0, content.length)
                        .filter(i -> content[i] == 'v')
                        .count())
                .isEqualTo(written);
    }

    @Test
    void stateSurvivesAKillAfterTheFailure() throws Exception {
        try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            IntStream.range(0, 30).forEach(key -> store.state().put(Bytes.utf8("old" + key), VALUE));
            checkpoint(store, 1);
        }
        disk.failToAppend(disk.path().resolve("state/data.mdb"), VALUE);
        try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            checkpoint(store, 2);
        }
        disk.dropCache();
        assertThat(LmdbStateStore.inspect(disk.path()).problems()).isEmpty();
    }

    @Test
    void stateOpensTwiceWithoutAWriteAfterTheFailure() throws Exception {
        try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
            checkpoint(store, 1);
        }
        disk.failToAppend(disk.path().resolve("state/data.mdb"), VALUE);
        for (int start = 0; start < 2; start++) {
            try (LmdbStateStore store = LmdbStateStore.open(disk.path(), callbacks::add, FailedSyncTest::halt)) {
                assertThat(store.state().get(Bytes.utf8("key1"))).contains(VALUE);
            }
            disk.dropCache();
        }
    }

    private void append(SegmentJournal journal, long seq) throws InterruptedException {
        journal.append(() -> List.of(new JournalEntry(JournalEntry.Kind.PROPOSAL, seq, 0, VALUE)), () -> {});
        callbacks.take().run();
    }

    private void checkpoint(LmdbStateStore store, long seq) throws InterruptedException {
        store.state().put(Bytes.utf8("key" + seq), VALUE);
        store.takeCheckpoint(seq, Map.of(), root -> {});
        callbacks.take().run();
    }

    private static void halt(StorageFailure failure) {
        throw failure;
    }

    /** Returns the data directory of replica 0. */
    private Path createCluster() throws IOException {
        Path directory = disk.path().resolve("cluster");
        new ClusterDirectory(directory)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1)
                        .withLedger(true));
        return directory.resolve("replica-0");
    }

    private CommandRun inspect() {
        return CommandRun.of("inspect", "--dir", disk.path().resolve("cluster"), "--id", 0);
    }

    private static Path segment(Path replica) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(SegmentJournal.directory(replica), "segment-*")) {
            return files.iterator().next();
        }
    }
}
