package io.pbft.audit.observer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.crypto.Bytes;
import io.pbft.replica.testing.FailingDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
@Tag("slow")
class KeyHistoryFailedWriteTest {
    @Test
    void historyContinuesAfterAFailedWrite(@TempDir Path dir) throws IOException {
        try (FailingDisk disk = new FailingDisk(dir)) {
            assumeTrue(disk.mount(), "this user cannot create and mount an ext4 file system");
            disk.failToAppend(Files.createFile(disk.path().resolve("0")), Bytes.utf8("v".repeat(100_000)));
            disk.dropCache();
            try (KeyHistory history = new KeyHistory(disk.path())) {
                history.record(0, List.of());
                assertThat(history.search("", Bytes.utf8("k"), 1, Long.MAX_VALUE)
                                .get("unrecordedEntries")
                                .asLong())
                        .isZero();
            }
        }
    }
}
