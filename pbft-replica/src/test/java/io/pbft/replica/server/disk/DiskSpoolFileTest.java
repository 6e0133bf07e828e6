package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskSpoolFileTest {
    @TempDir
    Path directory;

    @Test
    void recordsAreReadInOrderAndLeaveNoFile() {
        DiskSpoolFile spool = new DiskSpoolFile(directory);
        assertThat(spool.tryAppend(Bytes.utf8("first"))).isTrue();
        assertThat(spool.tryAppend(Bytes.utf8("second"))).isTrue();
        assertThat(spool.poll()).contains(Bytes.utf8("first"));
        assertThat(spool.tryAppend(Bytes.utf8("third"))).isTrue();
        assertThat(spool.poll()).contains(Bytes.utf8("second"));
        assertThat(directory).isEmptyDirectory();
        spool.clear();
        assertThat(spool.tryAppend(Bytes.utf8("fourth"))).isTrue();
        assertThat(spool.poll()).contains(Bytes.utf8("fourth"));
        assertThat(spool.poll()).isEmpty();
        spool.clear();
    }

    @Test
    void spoolLeavesMostOfTheFreeSpaceToTheState() {
        AtomicLong free = new AtomicLong(10_000L * DiskSpoolFile.FREE_SPACE_DIVISOR);
        DiskSpoolFile spool = new DiskSpoolFile(directory, free::get);
        assertThat(spool.tryAppend(Bytes.wrap(new byte[6_000]))).isTrue();
        assertThat(spool.tryAppend(Bytes.wrap(new byte[6_000]))).isFalse();
        assertThat(spool.tryAppend(Bytes.wrap(new byte[1]))).isTrue();
        free.set(free.get() / 2);
        assertThat(spool.tryAppend(Bytes.wrap(new byte[1]))).isFalse();
        spool.clear();
    }

    @Test
    void unwritableDirectoryOnlyRefusesTheRecord() {
        DiskSpoolFile spool = new DiskSpoolFile(directory.resolve("missing"), () -> Long.MAX_VALUE);
        assertThat(spool.tryAppend(Bytes.utf8("first"))).isFalse();
    }
}
