package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.backup.ClusterRestorer;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.testing.FailingDisk;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that a replica halts safely, reports the cause and later recovers if its file system is full, is read-only or
 * fails to sync. The tests use small real file systems, so they need permission to mount.
 */
@EnabledOnOs(OS.LINUX)
@Tag("long")
class FullDiskIT {
    private static final Logger LOG = LoggerFactory.getLogger(FullDiskIT.class);
    private static final int ID = 3;
    private static final int VALUE_BYTES = 100_000;

    /** Enough values of {@link #VALUE_BYTES} bytes to fill any of the small file systems. */
    private static final int VALUES = 200;

    @TempDir
    private Path temp;

    private final Deque<Path> mounted = new ArrayDeque<>();
    private ReplicaProcesses cluster;
    private PbftClient client;
    private KvClient service;

    @BeforeEach
    void makeCluster() throws IOException {
        cluster = new ReplicaProcesses(temp.resolve("cluster"));
        client = cluster.client(0);
        service = new KvClient(client);
    }

    @AfterEach
    void stopAll() throws Exception {
        client.close();
        cluster.close();
        while (!mounted.isEmpty()) {
            run(List.of("umount", mounted.pop().toString()));
        }
    }

    private static boolean run(List<String> command) throws Exception {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS))
                .isTrue();
        if (process.exitValue() != 0) {
            LOG.warn("{}: {}", command, said);
        }
        return process.exitValue() == 0;
    }

    private void mount(Path at, String... how) throws Exception {
        Files.createDirectories(at);
        List<String> command = new ArrayList<>(List.of("mount"));
        command.addAll(List.of(how));
        command.add(at.toString());
        boolean done = Files.isExecutable(Path.of("/bin/mount")) && run(command);
        if (!done) {
            LOG.warn("NOT TESTED, as this user may not mount a file system: {}", command);
        }
        Assumptions.assumeTrue(done, "this user may not mount a file system");
        mounted.push(at);
    }

    private static void remount(Path at, String options) throws Exception {
        assertThat(run(List.of("mount", "-o", "remount," + options, at.toString())))
                .isTrue();
    }

    /** Moves the replica's directory onto a separate file system. */
    private void mountUnderReplica(int id, String... how) throws Exception {
        Path folder = cluster.clusterDirectory(id);
        Path away = temp.resolve("away-" + id);
        Files.move(folder, away);
        mount(folder, how);
        try (Stream<Path> files = Files.list(away)) {
            for (Path file : files.toList()) {
                Files.move(file, folder.resolve(file.getFileName()));
            }
        }
    }

    private void write(int values) {
        for (int i = 0; i < values; i++) {
            service.put(Bytes.utf8("k" + i), Bytes.utf8("v".repeat(VALUE_BYTES)));
        }
    }

    private void assertHalted(String advice) throws Exception {
        PbftProcess.Result halted = cluster.end(ID);
        assertThat(halted.exit()).as(halted.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(halted.err()).contains("replica 3 halted, its disk failed").containsPattern(advice);
    }

    private void assertWorksAgain() throws Exception {
        cluster.start(ID);
        cluster.awaitCaughtUp(ID, 0);
        cluster.kill(2);
        service.increment(Bytes.utf8("counter"), 1);
        cluster.awaitCaughtUp(ID, 0);
        cluster.stop(ID);
        assertThat(cluster.inspect(ID, 0).get("damages")).isEmpty();
    }

    /** Fills the remaining free space. */
    private static Path fill(Path folder) throws IOException {
        Path filler = folder.resolve("filler");
        try (var out = Files.newOutputStream(filler)) {
            byte[] block = new byte[4096];
            while (true) {
                out.write(block);
            }
        } catch (IOException full) {
            LOG.info("filled: {}", full.getMessage());
        }
        return filler;
    }

    @Test
    void replicaHaltsOnAFullOrReadOnlyDiskAndRecovers() throws Exception {
        Path folder = cluster.clusterDirectory(ID);
        mountUnderReplica(ID, "-t", "tmpfs", "-o", "size=8m", "tmpfs");
        cluster.start(0, 1, 2, ID);
        write(VALUES);
        assertHalted("\\(No space left on device\\): its disk is full, or its quota used up. Make room there");

        Path filler = fill(folder);
        PbftProcess.Result full = cluster.refused(ID);
        assertThat(full.err()).contains("No space left on device", "replica-3").doesNotContain("defect");

        Files.delete(filler);
        remount(folder, "size=400m,ro");
        assertThat(cluster.refused(ID).err())
                .contains(folder.toString(), "Read-only file system", "the directory is writable")
                .doesNotContain("defect");

        remount(folder, "rw");
        assertWorksAgain();
    }

    /** Returns the arguments of mount for a new file system. */
    private String[] newFileSystem(String type) throws Exception {
        if (type.equals("tmpfs")) {
            return new String[] {"-t", "tmpfs", "-o", "size=300m", "tmpfs"};
        }
        String image = Files.createTempFile(temp, type, "").toString();
        Assumptions.assumeTrue(
                run(List.of("sh", "-c", "truncate -s 400m \"$1\" && mkfs.$0 -q \"$1\"", type, image)),
                "there is no mkfs." + type);
        return new String[] {"-o", "loop", image};
    }

    private String doctor() {
        return CommandRun.of("doctor", "--dir", temp.resolve("cluster"), "--json")
                .out();
    }

    @Test
    void replicaAndDoctorReportCopyOnWriteUntilTheStateIsCompacted() throws Exception {
        Path folder = cluster.clusterDirectory(ID);
        mountUnderReplica(ID, newFileSystem("btrfs"));
        Path dir = temp.resolve("cluster");
        try (ClusterRestorer restorer = new ClusterRestorer(dir, new ClusterDirectory(dir).readNewestConfig())) {
            restorer.finish(0);
        }
        assertThat(run(List.of("sh", "-c", "lsattr \"$0\" | grep -q '^[^ ]*C'", folder + "/state/data.mdb")))
                .as("a restore disables copy-on-write")
                .isTrue();
        assertThat(doctor()).doesNotContain("COPY_ON_WRITE");

        Path data = folder.resolve("state/data.mdb");
        Files.move(Files.write(folder.resolve("copy"), Files.readAllBytes(data)), data, StandardCopyOption.ATOMIC_MOVE);
        assertThat(doctor()).contains("COPY_ON_WRITE", "run pbft compact");
        cluster.start(ID);
        cluster.process(ID).awaitErr(line -> line.contains("copy-on-write") && line.contains("run pbft compact"));
        assertThat(doctor()).contains("COPY_ON_WRITE", "run pbft compact");

        cluster.stop(ID);
        assertThat(CommandRun.of("compact", "--dir", dir, "--id", ID).exit()).isZero();
        cluster.start(ID);
        assertThat(cluster.process(ID).err()).doesNotContain("copy-on-write");
        assertThat(doctor()).doesNotContain("COPY_ON_WRITE");
    }

    @ParameterizedTest
    @ValueSource(strings = {"tmpfs", "btrfs"})
    void clusterDeletesDataOnFullDisksAndReturnsTheSpace(String type) throws Exception {
        for (int id = 0; id <= ID; id++) {
            mountUnderReplica(id, newFileSystem(type));
        }
        cluster.start(0, 1, 2, ID);
        write(2 * VALUES);
        cluster.kill(0, 1, 2, ID);
        for (int id = 0; id <= ID; id++) {
            fill(cluster.clusterDirectory(id));
        }

        cluster.start(0, 1, 2, ID);
        for (int i = VALUES / 4; i < 2 * VALUES; i++) {
            service.delete(Bytes.utf8("k" + i));
        }
        for (int i = 0; i < VALUES; i++) {
            service.increment(Bytes.utf8("counter"), 1);
        }
        returnSpace(4);
    }

    /** Follows "Recover from a full disk" with the default parameters, after a client has filled the log and all disks. */
    @Test
    void clusterRecoversAsTheGuideDescribesAfterAClientHasFilledItsDisks() throws Exception {
        client.close();
        cluster = new ReplicaProcesses(temp.resolve("defaults"), config -> config);
        for (int id = 0; id <= ID; id++) {
            mountUnderReplica(id, "-t", "tmpfs", "-o", "size=240m", "tmpfs");
        }
        cluster.start(0, 1, 2, ID);
        Bytes value = Bytes.utf8("v".repeat(10_000));
        int keys = 0;
        try (PbftClient writer = cluster.client(1)) {
            Semaphore inFlight = new Semaphore(500);
            while (IntStream.rangeClosed(0, ID)
                            .filter(id -> cluster.process(id).handle().isAlive())
                            .count()
                    > 2) {
                if (inFlight.tryAcquire(100, TimeUnit.MILLISECONDS)) {
                    var unused = writer.submit(new KvOperation.Put(Bytes.utf8("k" + keys++), value).encode())
                            .thenRun(inFlight::release);
                }
            }
            assertThat(cluster.said()).contains("its disk is full");
            cluster.kill(0, 1, 2, ID);
        }

        for (int id = 0; id <= ID; id++) {
            Files.delete(cluster.clusterDirectory(id).resolve("state/reserve-2"));
        }
        cluster.start(0, 1, 2, ID);
        client = cluster.client(0);
        service = new KvClient(client);
        for (int first = 1; first < keys; first += 2_000) {
            IntStream.range(first, Math.min(keys, first + 2_000))
                    .mapToObj(key -> client.submit(new KvOperation.Delete(Bytes.utf8("k" + key)).encode()))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        assertThat(service.get(Bytes.utf8("k0"))).contains(value);
        // The state still contains the events of the large values.
        returnSpace(2);
    }

    /** Waits for three checkpoints, and compacts one replica. */
    private void returnSpace(int shrinkFactor) throws Exception {
        for (int i = 0; i < 4 * cluster.config.parameters().checkpointInterval(); i++) {
            service.increment(Bytes.utf8("counter"), 1);
        }
        for (int id = 1; id <= ID; id++) {
            cluster.awaitCaughtUp(id, 0);
        }

        cluster.stop(ID);
        Path state = cluster.clusterDirectory(ID).resolve("state/data.mdb");
        long before = Files.size(state);
        CommandRun compact = CommandRun.of("compact", "--dir", cluster.dir, "--id", ID);
        assertThat(compact.exit()).as(compact.err()).isZero();
        assertThat(Files.size(state)).isLessThan(before / shrinkFactor);
        assertWorksAgain();
    }

    @Test
    void replicaHaltsOnAFailedSyncAndRecovers() throws Exception {
        try (FailingDisk disk = new FailingDisk(temp)) {
            Assumptions.assumeTrue(disk.mount(), "this user cannot create and mount an ext4 file system");
            mountUnderReplica(ID, "--bind", disk.path().toString());
            cluster.start(0, 1, 2, ID);
            write(1);
            cluster.awaitCaughtUp(ID, 0);
            disk.fail();
            write(VALUES);
            assertHalted("check free space, permissions and health of the disk");
            disk.repair();
            assertWorksAgain();
            disk.dropCache();
            assertThat(cluster.inspect(ID, 0).get("damages")).isEmpty();
        }
    }
}
