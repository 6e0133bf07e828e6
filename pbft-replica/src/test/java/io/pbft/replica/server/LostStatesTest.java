package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Every replica has a corrupt state, but the corruption differs, so together they still have all entries. */
@Timeout(180)
class LostStatesTest {
    private static final int PAGE_BYTES = 4096;
    private static final int KEYS = 64;

    @TempDir
    Path directory;

    private static Bytes key(int i) {
        return Bytes.utf8("key " + i);
    }

    private static Bytes value(int i) {
        return Bytes.utf8(("text " + i + ";").repeat(i % 2 == 0 ? 3 : 900));
    }

    private Path data(int id) {
        return ReplicaFolder.of(directory, id).state().resolve("data.mdb");
    }

    /** Corrupts a different quarter of the values on each replica, and a meta page on two of them. */
    private void damage(int id) throws IOException {
        for (int i = id; i < KEYS; i += TestCluster.REPLICAS) {
            flip(id, i);
        }
        if (id < 2) {
            try (FileChannel file = FileChannel.open(data(id), StandardOpenOption.WRITE)) {
                file.write(ByteBuffer.allocate(PAGE_BYTES), (long) id * PAGE_BYTES);
            }
        }
    }

    /** Corrupts every copy of a value in the file. */
    private void flip(int id, int i) throws IOException {
        byte[] bytes = Files.readAllBytes(data(id));
        byte[] wanted = value(i).toByteArray();
        int flipped = 0;
        for (int at = 0; at + wanted.length <= bytes.length; at++) {
            if (Arrays.equals(bytes, at, at + wanted.length, wanted, 0, wanted.length)) {
                bytes[at + 2] ^= 1;
                flipped++;
            }
        }
        assertThat(flipped).isPositive();
        Files.write(data(id), bytes);
    }

    private static void await(TestCluster cluster, Predicate<ReplicaStatus> wanted) throws InterruptedException {
        while (!cluster.servers.values().stream().map(ReplicaServer::status).allMatch(wanted)) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    private static void fillAndStop(TestCluster cluster) throws InterruptedException {
        for (int i = 0; i < KEYS; i++) {
            cluster.run(new KvOperation.Put(key(i), value(i)).encode());
        }
        await(cluster, status -> status.stableCheckpoint() >= KEYS);
        for (int id = 0; id < TestCluster.REPLICAS; id++) {
            cluster.stop(id);
        }
    }

    private void hasAllValues(TestCluster cluster) throws InterruptedException {
        for (int i = 0; i < KEYS; i++) {
            assertThat(KvResult.decode(cluster.run(new KvOperation.Get(key(i)).encode())))
                    .isEqualTo(new KvResult.Value(Optional.of(value(i))));
        }
    }

    @Test
    @Tag("slow")
    void clusterRecoversFromTheRemainsOfAllStates() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            fillAndStop(cluster);
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                damage(id);
            }
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                cluster.start(id);
            }
            hasAllValues(cluster);
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                assertThat(aside(id, "state.aside")).exists();
            }
        }
    }

    private Path aside(int id, String name) {
        return ReplicaFolder.of(directory, id).path().resolve(name).resolve("data.mdb");
    }

    /** One value is corrupt on all replicas. Nothing executes until the operator supplies an intact copy. */
    @Test
    @Tag("slow")
    void entryLostEverywhereIsReportedAndRecoveredFromAnExtraCopy() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            fillAndStop(cluster);
            Path found = Files.copy(data(1), directory.resolve("found.mdb"));
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                flip(id, 7);
            }
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                cluster.start(id);
            }
            await(cluster, status -> status.events().get("STATE_PARTS_LOST") == 1);
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                assertThat(cluster.servers.get(id).status().lastExecuted()).isZero();
                assertThat(aside(id, "state.aside")).exists();
            }

            cluster.stop(2);
            Files.createDirectory(aside(2, "state.aside-9").getParent());
            Files.move(found, aside(2, "state.aside-9"));
            cluster.start(2);
            hasAllValues(cluster);
        }
    }
}
