package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.server.disk.StartupRecovery;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Corrupts the data directory of a replica from a real cluster in hundreds of ways. In each case, the replica must
 * either fail to start with a remedy in its message, or start with all its promises. If it starts, its state must be
 * correct, empty, or report the corruption when it is read.
 */
@Timeout(240)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CorruptionTest {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptionTest.class);
    private static final int ID = 3;

    /** The number of cases per file and kind of corruption. */
    private static final int CASES = 60;

    private static final int PAGE_BYTES = 4096;
    private static final int CHECKPOINTS = 12;

    @TempDir
    private static Path directory;

    private ClusterConfig cluster;
    private Verifier verifier;
    private Path whole;
    private Path older;
    private Path trial;
    private Recovered promised;
    private List<StateView.Entry> state;

    private int tried;
    /** The cases that started with all promises. {@link #fetched} counts those of them that had an empty state. */
    private int healed;

    private int fetched;
    private int refused;
    private int triedInAll;
    private int healedInAll;
    private int fetchedInAll;
    private int refusedInAll;

    /** A way to corrupt a file. */
    private interface FileCorruption {
        void apply(Path file, Random random) throws IOException;
    }

    @BeforeAll
    void createUsedDataDirectory() throws Exception {
        whole = directory.resolve("whole");
        older = directory.resolve("older");
        trial = directory.resolve("trial/replica-" + ID);
        try (TestCluster running = new TestCluster(directory, true)) {
            cluster = running.config;
            int interval = cluster.parameters().checkpointInterval();
            increment(running, interval * CHECKPOINTS / 2);
            running.stop(ID);
            copy(ReplicaFolder.of(directory, ID).path(), older);
            running.start(ID);
            increment(running, interval * CHECKPOINTS / 2 + interval / 2 + 1);
        }
        copy(ReplicaFolder.of(directory, ID).path(), whole);
        verifier = new Verifier(VerifierContext.of(cluster).withSelf(NodeId.replica(ID)), new Ed25519(), 50_000)
                .withClientsInState(client -> List.of());
        copy(whole, trial);
        StartupRecovery.RecoveredStorage start = start(false);
        promised = start.recovered();
        state = start.stores().store().state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000);
        start.stores().close();
        assertThat(promised.stateSeq()).isPositive();
        assertThat(promised.commits()).isNotEmpty();
        assertThat(state).isNotEmpty();
    }

    @AfterEach
    void countInAll(TestInfo test) {
        tell(test.getTestMethod().orElseThrow().getName(), tried, healed, fetched, refused);
        triedInAll += tried;
        healedInAll += healed;
        fetchedInAll += fetched;
        refusedInAll += refused;
    }

    private static void tell(String what, int tried, int healed, int fetched, int refused) {
        if (tried > 0) {
            LOG.info(
                    "{}: {} tried, {} started, of which {} fetch the state anew, {} refused",
                    what,
                    tried,
                    healed,
                    fetched,
                    refused);
        }
    }

    @AfterAll
    void logTotals() {
        tell("in all", triedInAll, healedInAll, fetchedInAll, refusedInAll);
        assertThat(healedInAll + refusedInAll).isEqualTo(triedInAll);
    }

    @BeforeEach
    void resetCounts() {
        tried = 0;
        healed = 0;
        fetched = 0;
        refused = 0;
    }

    private static void increment(TestCluster running, int times) throws InterruptedException {
        for (int i = 0; i < times; i++) {
            running.run(new KvOperation.Increment(Bytes.utf8("key " + i % 40), 1).encode());
            running.run(new KvOperation.Put(Bytes.utf8("text " + i % 30), Bytes.utf8("x".repeat(i * 50))).encode());
        }
    }

    private StartupRecovery.RecoveredStorage start(boolean rejoin) {
        return start(trial, rejoin);
    }

    private StartupRecovery.RecoveredStorage start(Path path, boolean rejoin) {
        ReplicaFolder folder = new ReplicaFolder(path);
        Config config = new Config(ID, cluster.quorum(), cluster.clients().size(), cluster.parameters());
        return new StartupRecovery(ID, folder, Storage.ON_DISK, new RejoinMarker(folder))
                .openAndRecover(config, verifier, rejoin, Runnable::run, failure -> {});
    }

    /** The copy passes as the original, like a block snapshot, so that only the injected fault can prevent a start. */
    private static void copy(Path from, Path to) throws IOException {
        delete(to);
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Path target = to.resolve(from.relativize(file));
                if (Files.isDirectory(file)) {
                    Files.createDirectories(target);
                } else {
                    Files.copy(file, target, StandardCopyOption.REPLACE_EXISTING);
                }
            }
        }
        new CopyDetector(new ReplicaFolder(to)).recordAsOriginal();
    }

    private static void delete(Path folder) throws IOException {
        if (!Files.exists(folder)) {
            return;
        }
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted((a, b) -> b.compareTo(a)).toList()) {
                Files.delete(file);
            }
        }
    }

    /** Returns the data files, excluding the key and the lock. */
    private List<Path> files() throws IOException {
        try (Stream<Path> files = Files.walk(whole)) {
            return files.filter(Files::isRegularFile)
                    .map(whole::relativize)
                    .filter(file -> !file.endsWith("key.pem") && !file.endsWith("in-use.lock"))
                    .sorted()
                    .toList();
        }
    }

    /** Starts from the corrupted directory and checks for one of the allowed outcomes. */
    private void check(String what) {
        tried++;
        StartupRecovery.RecoveredStorage start;
        try {
            start = start(false);
        } catch (StorageFailure failure) {
            refused++;
            assertThat(failure).as(what).hasMessageMatching("(?s).*(--rejoin|check free space).*");
            return;
        }
        healed++;
        try {
            Recovered found = start.recovered();
            assertThat(found.stable()).as(what).isEqualTo(promised.stable());
            assertThat(found.newView()).as(what).isEqualTo(promised.newView());
            assertThat(found.viewChange()).as(what).isEqualTo(promised.viewChange());
            assertThat(found.prePrepares()).as(what).isEqualTo(promised.prePrepares());
            assertThat(found.prepared()).as(what).isEqualTo(promised.prepared());
            assertThat(found.prepares()).as(what).isEqualTo(promised.prepares());
            assertThat(found.commits()).as(what).isEqualTo(promised.commits());
            assertThat(found.checkpoints()).as(what).isEqualTo(promised.checkpoints());
            checkState(start, what);
        } finally {
            start.stores().close();
        }
    }

    private void checkState(StartupRecovery.RecoveredStorage start, String what) {
        if (start.recovered().stateSeq() == 0) {
            fetched++;
            return;
        }
        assertThat(start.recovered().stateRoot()).as(what).isEqualTo(promised.stateRoot());
        assertThat(start.recovered().system()).as(what).isEqualTo(promised.system());
        try {
            assertThat(start.stores().store().state().scan(Bytes.EMPTY, Bytes.EMPTY, 10_000))
                    .as(what)
                    .isEqualTo(state);
        } catch (StorageFailure failure) {
            assertThat(failure.isDamageOf(StorageFailure.Part.STATE)).as(what).isTrue();
        }
    }

    private void forEachFile(String name, int cases, FileCorruption damage) throws IOException {
        for (Path file : files()) {
            for (int i = 0; i < cases; i++) {
                copy(whole, trial);
                damage.apply(trial.resolve(file), new Random(31L * i + file.hashCode()));
                check(name + " " + file + ", " + i);
            }
        }
    }

    @Test
    @Tag("slow")
    void flippedBitsAreHandledSafely() throws IOException {
        forEachFile("flip", CASES, (file, random) -> {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                long offset = interesting(channel, random);
                ByteBuffer one = ByteBuffer.allocate(1);
                channel.read(one, offset);
                one.put(0, (byte) (one.get(0) ^ 1 << random.nextInt(8)));
                channel.write(one.flip(), offset);
            }
        });
        assertThat(refused).isPositive();
        assertThat(healed).isPositive();
    }

    /** Most files end with unused zeros, so half of the cases target a nonzero byte. */
    private static long interesting(FileChannel channel, Random random) throws IOException {
        boolean anywhere = random.nextBoolean();
        for (int i = 0; i < 1_000; i++) {
            long offset = random.nextLong(channel.size());
            ByteBuffer one = ByteBuffer.allocate(1);
            channel.read(one, offset);
            if (anywhere || one.get(0) != 0) {
                return offset;
            }
        }
        return 0;
    }

    @Test
    @Tag("slow")
    void truncatedFilesAreHandledSafely() throws IOException {
        forEachFile("cut", CASES / 3, (file, random) -> {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.truncate(
                        random.nextBoolean() ? random.nextLong(channel.size()) : random.nextInt(3 * PAGE_BYTES));
            }
        });
    }

    @Test
    @Tag("slow")
    void zeroedPagesAreHandledSafely() throws IOException {
        forEachFile("zeros", CASES / 2, (file, random) -> {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                long page = interesting(channel, random) / PAGE_BYTES * PAGE_BYTES;
                channel.write(ByteBuffer.allocate((int) Math.min(PAGE_BYTES, channel.size() - page)), page);
            }
        });
    }

    @Test
    void trailingGarbageIsTolerated() throws IOException {
        forEachFile("garbage", 5, (file, random) -> {
            byte[] garbage = new byte[random.nextInt(3 * PAGE_BYTES)];
            random.nextBytes(garbage);
            Files.write(file, garbage, StandardOpenOption.APPEND);
        });
        assertThat(refused).isZero();
    }

    @Test
    void missingFilesAndDirectoriesAreHandledSafely() throws IOException {
        forEachFile("gone", 1, (file, random) -> Files.delete(file));
        for (String folder : List.of("journal", "state")) {
            copy(whole, trial);
            delete(trial.resolve(folder));
            check("gone " + folder);
            copy(whole, trial);
            delete(trial.resolve(folder));
            Files.createDirectory(trial.resolve(folder));
            check("empty " + folder);
        }
    }

    @Test
    void swappedFilesAreHandledSafely() throws IOException {
        List<Path> files = files();
        for (int i = 0; i < files.size(); i++) {
            for (int j = 0; j < i; j++) {
                copy(whole, trial);
                Path away = trial.resolve("away");
                Files.move(trial.resolve(files.get(i)), away);
                Files.move(trial.resolve(files.get(j)), trial.resolve(files.get(i)));
                Files.move(away, trial.resolve(files.get(j)));
                check("swapped " + files.get(i) + " and " + files.get(j));
            }
        }
        assertThat(tried).isGreaterThan(2);
    }

    /** An older journal is rejected, whereas an older state merely lags. */
    @Test
    void olderJournalIsRejectedAndOlderStateIsAccepted() throws IOException {
        copy(whole, trial);
        copy(older.resolve("journal"), trial.resolve("journal"));
        new CopyDetector(new ReplicaFolder(trial)).recordAsOriginal();
        assertThatThrownBy(() -> start(false))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("older copy")
                .hasMessageContaining("--rejoin");

        copy(whole, trial);
        copy(older.resolve("state"), trial.resolve("state"));
        StartupRecovery.RecoveredStorage behind = start(false);
        assertThat(behind.recovered().stateSeq()).isLessThan(promised.stateSeq());
        assertThat(behind.recovered().commits()).isEqualTo(promised.commits());
        behind.stores().close();
    }

    /** With the rejoin option, the replica starts after any journal corruption and does not vote. */
    @Test
    void rejoinStartsAfterAnyJournalCorruption() throws IOException {
        List<FileCorruption> damages = new ArrayList<>();
        damages.add((folder, random) -> delete(folder.resolve("journal")));
        damages.add((folder, random) -> Files.delete(segment(folder)));
        damages.add((folder, random) -> {
            byte[] bytes = Files.readAllBytes(segment(folder));
            Arrays.fill(bytes, PAGE_BYTES, 20 * PAGE_BYTES, (byte) 7);
            Files.write(segment(folder), bytes);
        });
        damages.add((folder, random) -> {
            delete(folder.resolve("journal"));
            delete(folder.resolve("state"));
            Files.delete(folder.resolve("journal.mark"));
        });
        for (FileCorruption damage : damages) {
            copy(whole, trial);
            damage.apply(trial, new Random(1));
            assertThatThrownBy(() -> start(false))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("--rejoin");
            StartupRecovery.RecoveredStorage start = start(true);
            assertThat(start.recovered().rejoining()).isTrue();
            start.stores().close();
            start = start(false);
            assertThat(start.recovered().rejoining()).isTrue();
            start.stores().close();
        }
    }

    /** Checks the next start after a killed one. */
    private interface RestartCheck {
        void check(String cut) throws IOException;
    }

    /** Prepares the directory with {@code made}, and kills the startup before each of its steps in turn. */
    private void cutEverywhere(FileCorruption made, boolean rejoin, RestartCheck afterwards) throws IOException {
        int steps = 0;
        boolean cut = true;
        while (cut) {
            copy(whole, trial);
            made.apply(trial, new Random(1));
            CrashingFileSystem dying = new CrashingFileSystem(steps);
            try {
                start(dying.path(trial), rejoin).stores().close();
                cut = false;
            } catch (CrashingFileSystem.SimulatedCrash atStep) {
                steps++;
            }
            afterwards.check("after " + dying.done());
        }
        assertThat(steps).isGreaterThan(3);
    }

    private static byte[] zeroed(Path file) throws IOException {
        return zeroed(file, 3 * PAGE_BYTES, 9 * PAGE_BYTES);
    }

    /** Zeroes everything except LMDB's two meta pages, because the set of pages in use depends on timing. */
    private static byte[] zeroedState(Path data) throws IOException {
        return zeroed(data, 2 * PAGE_BYTES, Math.toIntExact(Files.size(data)));
    }

    private static byte[] zeroed(Path file, int from, int to) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        Arrays.fill(bytes, from, to, (byte) 0);
        Files.write(file, bytes);
        return bytes;
    }

    /** The next start either rejoins or demands --rejoin, and the quarantined journal is preserved. */
    @Test
    void interruptedRejoinRemainsARejoin() throws IOException {
        byte[] damaged = zeroed(Files.copy(segment(whole), directory.resolve("damaged")));
        cutEverywhere((folder, random) -> zeroed(segment(folder)), true, cut -> {
            StartupRecovery.RecoveredStorage start;
            try {
                start = start(false);
            } catch (StorageFailure failure) {
                assertThat(failure).as(cut).hasMessageContaining("--rejoin");
                start = start(true);
            }
            assertThat(start.recovered().rejoining()).as(cut).isTrue();
            assertThat(start.recovered().stateRoot()).as(cut).isEqualTo(promised.stateRoot());
            start.stores().close();
            assertThat(trial.resolve("journal.aside/segment-000000000001"))
                    .as(cut)
                    .hasBinaryContent(damaged);
        });
    }

    @Test
    void interruptedStateQuarantineIsResumed() throws IOException {
        Path copy = directory.resolve("damaged.mdb");
        byte[] damaged = zeroedState(Files.copy(whole.resolve("state/data.mdb"), copy));
        List<FileCorruption> damages =
                List.of((folder, random) -> zeroedState(folder.resolve("state/data.mdb")), (folder, random) -> {
                    zeroedState(folder.resolve("state/data.mdb"));
                    DirectoryMarkers.setStateCorrupt(new ReplicaFolder(folder), true);
                });
        for (FileCorruption damage : damages) {
            cutEverywhere(damage, false, cut -> {
                StartupRecovery.RecoveredStorage start = start(false);
                assertThat(start.recovered().stateSeq()).as(cut).isZero();
                assertThat(start.recovered().commits()).as(cut).isEqualTo(promised.commits());
                start.stores().close();
                assertThat(trial.resolve("state.aside/data.mdb")).as(cut).hasBinaryContent(damaged);
            });
        }
    }

    @Test
    void firstStartKilledAtAnyStepCanBeRepeated() throws IOException {
        FileCorruption anew = (folder, random) -> {
            delete(folder);
            Files.createDirectories(folder);
            new ReplicaFolder(folder).markNew();
        };
        cutEverywhere(anew, false, cut -> {
            StartupRecovery.RecoveredStorage start = start(false);
            assertThat(start.recovered().rejoining()).as(cut).isFalse();
            assertThat(start.recovered().commits()).as(cut).isEmpty();
            start.stores().close();
            assertThat(DirectoryMarkers.hasNeverStarted(new ReplicaFolder(trial)))
                    .as(cut)
                    .isFalse();
        });
    }

    /** Losing any single file must not allow a rejoining replica to vote. */
    @Test
    void rejoinSurvivesTheLossOfAnySingleFile() throws IOException {
        copy(whole, trial);
        delete(trial.resolve("journal"));
        start(true).stores().close();
        Path rejoining = directory.resolve("rejoining");
        copy(trial, rejoining);
        List<Path> all;
        try (Stream<Path> files = Files.walk(rejoining)) {
            all = files.filter(file -> !file.equals(rejoining))
                    .map(rejoining::relativize)
                    .toList();
        }
        assertThat(all).hasSizeGreaterThan(5);
        for (Path file : all) {
            copy(rejoining, trial);
            delete(trial.resolve(file));
            StartupRecovery.RecoveredStorage start = start(false);
            assertThat(start.recovered().rejoining()).as("without %s", file).isTrue();
            start.stores().close();
        }
        copy(rejoining, trial);
        new RejoinMarker(new ReplicaFolder(trial)).remove();
        StartupRecovery.RecoveredStorage start = start(false);
        assertThat(start.recovered().rejoining()).isFalse();
        start.stores().close();
    }

    /** A directory in place of a file simulates a disk that returns read errors. */
    @Test
    void unreadableStateIsRefetchedAndUnreadableJournalPreventsTheStart() throws IOException {
        copy(whole, trial);
        unreadable(trial.resolve("state/data.mdb"));
        StartupRecovery.RecoveredStorage start = start(false);
        assertThat(start.recovered().stateSeq()).isZero();
        assertThat(start.recovered().commits()).isEqualTo(promised.commits());
        start.stores().close();
        assertThat(trial.resolve("state.aside/data.mdb")).isDirectory();

        copy(whole, trial);
        unreadable(segment(trial));
        assertThatThrownBy(() -> start(false))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("it cannot be read")
                .hasMessageContaining("--rejoin");
        start = start(true);
        assertThat(start.recovered().rejoining()).isTrue();
        start.stores().close();
    }

    private static void unreadable(Path file) throws IOException {
        Files.delete(file);
        Files.createDirectory(file);
    }

    private static Path segment(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder.resolve("journal"))) {
            return files.filter(file -> file.getFileName().toString().startsWith("segment-"))
                    .sorted()
                    .findFirst()
                    .orElseThrow();
        }
    }

    /** The first start removes the never-started marker. */
    @Test
    void emptyDirectoryIsAcceptedOnlyOnTheFirstStart() throws IOException {
        delete(trial);
        Files.createDirectories(trial);
        assertThatThrownBy(() -> start(false))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("is not marked as new")
                .hasMessageContaining("--rejoin");
        new ReplicaFolder(trial).markNew();
        StartupRecovery.RecoveredStorage first = start(false);
        assertThat(first.recovered().rejoining()).isFalse();
        first.stores().close();
        start(false).stores().close();
        delete(trial);
        Files.createDirectories(trial);
        assertThatThrownBy(() -> start(false)).isInstanceOf(StorageFailure.class);
    }

    @Test
    void replicaThatHasRunCannotBeMarkedAsNew() throws IOException {
        delete(trial);
        ReplicaFolder folder = new ReplicaFolder(Files.createDirectories(trial));
        folder.markNew();
        start(false).stores().close();

        folder.markNew();

        assertThat(DirectoryMarkers.hasNeverStarted(folder)).isFalse();
    }

    /** A replica that is killed during its first start has no promises yet. */
    @Test
    void firstStartRecoversFromPartiallyCreatedFiles() throws IOException {
        List<FileCorruption> cuts = List.of(
                (folder, random) -> Files.createDirectory(folder.resolve("journal")),
                (folder, random) -> Files.write(segmentOne(folder), new byte[0]),
                (folder, random) -> Files.write(segmentOne(folder), new byte[17]),
                (folder, random) -> Files.write(folder.resolve("journal.mark"), new byte[0]),
                (folder, random) -> Files.createDirectory(folder.resolve("state")),
                (folder, random) -> Files.write(folder.resolve("state/data.mdb"), new byte[0]),
                (folder, random) -> Files.write(folder.resolve("state/data.mdb"), new byte[PAGE_BYTES]));
        for (int done = 1; done <= cuts.size(); done++) {
            delete(trial);
            Files.createDirectories(trial);
            new ReplicaFolder(trial).markNew();
            for (FileCorruption cut : cuts.subList(0, done)) {
                cut.apply(trial, new Random(done));
            }
            StartupRecovery.RecoveredStorage first = start(false);
            assertThat(first.recovered().rejoining()).isFalse();
            first.stores().close();
            assertThat(DirectoryMarkers.hasNeverStarted(new ReplicaFolder(trial)))
                    .isFalse();
        }
    }

    private static Path segmentOne(Path folder) {
        return folder.resolve("journal/segment-000000000001");
    }

    @Test
    void stateMarkedAsCorruptIsQuarantinedAtTheNextStart() throws IOException {
        copy(whole, trial);
        DirectoryMarkers.setStateCorrupt(new ReplicaFolder(trial), true);
        StartupRecovery.RecoveredStorage start = start(false);
        assertThat(start.recovered().stateSeq()).isZero();
        assertThat(start.recovered().commits()).isEqualTo(promised.commits());
        start.stores().close();
        assertThat(trial.resolve("state.aside/data.mdb")).exists();
        assertThat(DirectoryMarkers.isStateCorrupt(new ReplicaFolder(trial))).isFalse();
    }

    /**
     * Only the peers' certificates reveal the rollback. With one peer stopped, they all contain this replica's vote.
     */
    @Test
    void restoredOldDirectoryIsDetectedFromPeerCertificates() throws Exception {
        Path place = directory.resolve("rollback");
        Path copy = directory.resolve("rollback-copy");
        try (TestCluster running = new TestCluster(place, true)) {
            increment(running, 2);
            running.stop(ID);
            copy(ReplicaFolder.of(place, ID).path(), copy);
            running.start(ID);
            running.stop(1);
            increment(running, 1);
            running.stop(ID);
            copy(copy, ReplicaFolder.of(place, ID).path());
            running.start(ID);
            assertThat(running.halts.get(ID).get(60, TimeUnit.SECONDS))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("which is not in the journal")
                    .hasMessageContaining("--rejoin");
        }
    }
}
