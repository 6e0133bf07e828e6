package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Fsyncs;
import io.pbft.cli.support.Failures;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.replica.server.files.RejoinMarker;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts an embedded replica from copies of its data directory, and from originals that could be mistaken for one. */
class CopiedDirectoryTest {
    @TempDir
    private Path temp;

    private Path dir;
    private Path data;

    @BeforeEach
    void runOnce() throws IOException {
        assumeTrue(
                Set.of("ext4", "xfs", "btrfs").contains(Files.getFileStore(temp).type()));
        dir = temp.resolve("cluster");
        data = dir.resolve("replica-2");
        NewCluster.local(4).in(dir);
        start(false);
    }

    private void start(boolean rejoin) {
        ReplicaServer.fromDirectory(dir, 2, new KvStateMachine(), ServerOptions.DEFAULT.withRejoin(rejoin))
                .close();
    }

    /** Deletes the original first, so that the file system can reuse its inodes. */
    private void restoreFromFileBackup() throws IOException {
        Path backup = temp.resolve("backup");
        copy(data, backup);
        Directories.delete(data);
        copy(backup, data);
        Directories.delete(backup);
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)), StandardCopyOption.COPY_ATTRIBUTES);
            }
        }
    }

    private void assertRefused() {
        assertThatThrownBy(() -> start(false))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContainingAll("is a copy", "--rejoin", "at most f = 1", "pbft confirm-move " + data)
                .satisfies(failure -> assertThat(Failures.exitCode(failure)).isEqualTo(Exit.USAGE));
    }

    private boolean isCopy() {
        return new CopyDetector(new ReplicaFolder(data)).isCopy();
    }

    @Test
    void restoredDirectoryStartsOnlyWithARejoin() throws IOException {
        restoreFromFileBackup();
        assertRefused();
        assertRefused();
        assertThat(CommandRun.of("doctor", "--dir", dir).out()).containsOnlyOnce("[DATA_DIRECTORY_COPIED]");
        assertThat(CommandRun.of("inspect", "--dir", dir, "--id", 2).exit()).isZero();

        start(true);
        new RejoinMarker(new ReplicaFolder(data)).remove();
        start(false);

        restoreFromFileBackup();
        assertRefused();
    }

    @Test
    void confirmedMoveStartsWithoutARejoinAndStaysProtected() throws IOException {
        restoreFromFileBackup();
        assertThat(CommandRun.of("confirm-move", "--strict", data).err()).contains("vote twice", "--accept-risks");
        assertThat(CommandRun.of("confirm-move", "--accept-risks", data, dir).exit())
                .isEqualTo(Exit.USAGE);
        assertRefused();

        assertThat(CommandRun.of("confirm-move", "--accept-risks", data).out()).contains("Confirmed the move");
        start(false);
        assertThat(new RejoinMarker(new ReplicaFolder(data)).isSet()).isFalse();
        assertThat(CommandRun.of("confirm-move", data).out()).contains("needs no confirmation");

        restoreFromFileBackup();
        assertRefused();
    }

    @Test
    @Tag("slow")
    void copyIsDurableBeforeItsMoveIsConfirmed() throws Exception {
        restoreFromFileBackup();
        List<Path> copied;
        try (Stream<Path> files = Files.walk(data)) {
            copied = files.filter(file -> Files.isRegularFile(file) || Files.isDirectory(file))
                    .toList();
        }

        List<Path> synced = Fsyncs.during(() -> ClusterFixture.run("confirm-move", "--accept-risks", data));

        // The last two calls make the new record durable.
        assertThat(synced.subList(0, synced.size() - 2)).containsAll(copied).contains(dir);
    }

    @Test
    void copyWithoutAMarkNeedsAConfirmation() throws IOException {
        restoreFromFileBackup();
        Files.delete(data.resolve("journal.mark"));
        assertRefused();
        assertRefused();

        assertThat(CommandRun.of("confirm-move", "--accept-risks", data).out()).contains("Confirmed the move");
        start(false);
        restoreFromFileBackup();
        assertRefused();
    }

    @Test
    void confirmationDeletesARecordThatItCannotCheck() throws IOException {
        // Files in /proc have no identity.
        Files.delete(data.resolve("journal.mark"));
        Files.createSymbolicLink(data.resolve("journal.mark"), Path.of("/proc/version"));
        assertThat(isCopy()).isFalse();

        assertThat(CommandRun.of("confirm-move", "--accept-risks", data).out()).contains("Confirmed the move");
        assertThat(data.resolve("journal/identity")).doesNotExist();
    }

    @Test
    void doctorCountsEachCopyAsOneLostJournal() throws IOException {
        ReplicaServer.fromDirectory(dir, 1, new KvStateMachine(), ServerOptions.DEFAULT)
                .close();
        restoreFromFileBackup();
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("pbft provision --id")
                .doesNotContain("_LOST]");

        Directories.delete(dir.resolve("replica-1/journal"));
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("[TOO_MANY_JOURNALS_LOST]", "[DATA_DIRECTORY_COPIED]", "[1, 2]", "pbft confirm-move")
                .doesNotContain("pbft provision --id", "[JOURNAL_LOST]", "No acknowledged");
    }

    @Test
    void renamedOrTouchedOriginalIsNoCopy() throws IOException {
        dir = Files.move(dir, temp.resolve("renamed"));
        data = dir.resolve("replica-2");
        Files.setLastModifiedTime(data.resolve("journal.mark"), FileTime.fromMillis(1_000));

        assertThat(isCopy()).isFalse();
        start(false);
    }

    /** Release 0.9.0 ignores the record, and replaces the mark in this way when it rejoins. */
    @Test
    void journalThatAnEarlierReleaseReplacedIsNoCopy() {
        SegmentJournal.quarantine(data);
        SegmentJournal.open(data, Runnable::run, failure -> {}).close();

        assertThat(isCopy()).isFalse();
    }

    @Test
    void startRecordsTheIdentityAnewIfTheRecordIsLost() throws IOException {
        Path record = data.resolve("journal/identity");
        byte[] corrupt = Files.readAllBytes(record);
        corrupt[7] ^= 1;
        Files.write(record, corrupt);
        start(false);
        Files.delete(record);
        start(false);
        assertThat(isCopy()).isFalse();

        restoreFromFileBackup();
        assertRefused();
    }
}
