package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.replica.testing.FailingDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentLogTest {
    private static final Duration RETENTION = Duration.ofHours(24);

    private final AtomicLong clock = new AtomicLong(1_800_000_000_000L);
    private final List<String> loaded = new ArrayList<>();

    @TempDir
    private Path dir;

    private SegmentLog open() {
        loaded.clear();
        return new SegmentLog(
                dir, () -> Digest.ZERO, RETENTION, clock::get, (record, at) -> loaded.add(record.toUtf8()));
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(dir)) {
            return files.sorted().toList();
        }
    }

    @Test
    void segmentsAreClosedToOtherUsers() throws IOException {
        open().close();
        Path segment = files().get(0);
        assertThat(Files.getPosixFilePermissions(segment)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
        Files.setPosixFilePermissions(segment, PosixFilePermissions.fromString("rw-r--r--"));
        open().close();
        assertThat(Files.getPosixFilePermissions(segment)).isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    }

    @Test
    @Tag("slow")
    void recordsAfterAFailedSyncAndARestartReachTheDisk() throws IOException {
        try (FailingDisk disk = new FailingDisk(dir)) {
            assumeTrue(disk.mount(), "this user cannot create and mount an ext4 file system");
            dir = disk.path();
            // This record fills the first block, so that the failed write starts in a new one.
            String first = "f".repeat(4024);
            try (SegmentLog log = open()) {
                log.append(Bytes.utf8(first));
                log.sync().join();
                disk.fail();
                log.append(Bytes.utf8("x".repeat(10_000)));
                assertThatThrownBy(() -> log.sync().join()).hasCauseInstanceOf(StorageFailure.class);
            }
            disk.repair();
            try (SegmentLog log = open()) {
                log.append(Bytes.utf8("later"));
                log.sync().join();
            }
            disk.dropCache();
            open().close();
            assertThat(loaded).containsExactly(first, "later");
        }
    }

    @Test
    void interruptedWriteIsDiscardedButDamageToSyncedBytesIsRefused() throws IOException {
        byte[] crashed;
        int synced;
        try (SegmentLog log = open()) {
            log.append(Bytes.utf8("first"));
            log.sync().join();
            synced = (int) log.append(Bytes.utf8("second"));
            crashed = Files.readAllBytes(files().get(0));
        }
        for (int at = 0; at < crashed.length; at++) {
            byte[] flipped = crashed.clone();
            flipped[at] ^= 1;
            for (byte[] damaged : List.of(flipped, Arrays.copyOf(crashed, at))) {
                Files.write(files().get(0), damaged);
                if (damaged == flipped && at >= 8 && at < 8 + Digest.SIZE) {
                    try (SegmentLog log = open()) {
                        assertThat(log.owner()).as("byte " + at).isNotEqualTo(Digest.ZERO);
                    }
                } else if (at < synced) {
                    assertThatThrownBy(this::open).as("byte " + at).isInstanceOf(StorageFailure.class);
                    assertThat(files().get(0)).hasBinaryContent(damaged);
                } else {
                    try (SegmentLog log = open()) {
                        log.append(Bytes.utf8("3"));
                    }
                    open().close();
                    assertThat(loaded).as("byte " + at).containsExactly("first", "3");
                }
            }
        }
    }

    @Test
    void logKeepsTheRetentionPeriodAndLittleMore() throws IOException {
        try (SegmentLog log = open()) {
            for (int hour = 0; hour < 100; hour++) {
                clock.addAndGet(Duration.ofHours(1).toMillis());
                log.append(Bytes.utf8("hour " + hour));
                log.sync().join();
                log.deleteExpired(() -> Long.MAX_VALUE);
            }
        }
        open().close();
        assertThat(loaded).contains("hour 75", "hour 99").hasSizeBetween(25, 28);

        Files.delete(files().get(1));
        assertThatThrownBy(this::open).hasMessageContaining("are missing");
    }

    @Test
    void neededRecordOutlivesTheRetentionPeriod() {
        try (SegmentLog log = open()) {
            long needed = log.append(Bytes.utf8("needed"));
            for (int day = 0; day < 3; day++) {
                clock.addAndGet(2 * RETENTION.toMillis());
                log.append(Bytes.utf8("later"));
                log.sync().join();
            }
            assertThat(log.deleteExpired(() -> needed)).isZero();
            assertThat(log.read(needed)).isEqualTo(Bytes.utf8("needed"));
            assertThat(log.deleteExpired(() -> Long.MAX_VALUE)).isGreaterThan(needed);
        }
    }

    @Test
    void newOwnerIsDurableAndKeepsTheRecords() {
        Digest next = Digest.of(Bytes.EMPTY);
        try (SegmentLog log = open()) {
            log.append(Bytes.utf8("earlier"));
            log.changeOwner(next);
        }
        try (SegmentLog log = open()) {
            assertThat(log.owner()).isEqualTo(next);
            assertThat(loaded).containsExactly("earlier");
        }
    }
}
