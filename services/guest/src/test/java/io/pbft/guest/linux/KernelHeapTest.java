package io.pbft.guest.linux;

import static io.pbft.guest.linux.TestGuests.PORT;
import static io.pbft.guest.linux.TestProcess.BUFFER;
import static io.pbft.guest.linux.TestProcess.CWD;
import static io.pbft.guest.linux.TestProcess.NONBLOCK;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.guest.image.RootFileSystem;
import io.pbft.guest.linux.TestProcess.Call;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

/** Measures the heap that a guest's kernel retains at its limits. The figures in the manual depend on these bounds. */
class KernelHeapTest {
    private final TestProcess process = new TestProcess();
    private final RootFileSystem files = new RootFileSystem();

    @Test
    void fullSocketBuffers() {
        process.listen();
        assertRetainsAtMost(15, () -> {
            for (int id = 0; id < 64; id++) {
                process.guest.connect(id, PORT, 0);
                process.guest.sendInput(id, new byte[Socket.WINDOW]);
            }
            while (process.call(Call.SOCKETPAIR, 1, 1 | NONBLOCK, 0, BUFFER) == 0) {
                for (int end = 0; end < 2; end++) {
                    int fd = process.guest.memory().readInt(BUFFER + 4L * end);
                    // The second write makes the queue grow once more.
                    process.call(Call.WRITE, fd, BUFFER, Socket.WINDOW_MIN - 1);
                    process.call(Call.WRITE, fd, BUFFER, Socket.WINDOW);
                }
            }
        });
    }

    @Test
    void listenersThatOnceHadALongBacklog() {
        assertRetainsAtMost(0.6, () -> {
            for (int port = 1; port <= 200; port++) {
                long listener = process.call(Call.SOCKET, 2, 1, 0);
                process.call(Call.BIND, listener, TestProcess.address(0, port), 16);
                process.call(Call.LISTEN, listener, 1);
                for (int id = 0; id < 1_000; id++) {
                    assertThat(process.guest.connect(id, port, 0)).isTrue();
                    process.guest.close(id);
                }
                for (int id = 0; id < 1_000; id++) {
                    process.call(Call.CLOSE, process.call(Call.ACCEPT, listener, 0, 0));
                }
            }
        });
    }

    @Test
    void openDirectoriesWithLongPaths() {
        String path = directory(4);
        assertRetainsAtMost(2, () -> {
            while (process.call(Call.OPEN, CWD, path, 0) >= 0) {
                assertThat(process.guest.exitStatus()).isNull();
            }
        });
        process.snapshotAndRestore();
        assertThat(process.call(Call.OPEN, CWD, path, 0)).isEqualTo(-Errno.EMFILE);
        process.call(Call.CLOSE, 3);
        assertThat(process.call(Call.OPEN, CWD, path, 0)).isEqualTo(3);
    }

    private String directory(int depth) {
        String path = (depth == 1 ? "" : directory(depth - 1)) + "/" + "d".repeat(250);
        process.call(Call.MKDIR, CWD, path, 0755);
        return path;
    }

    @Test
    void imageWithTheMostFiles() {
        for (int i = 0; i < 20_000; i++) {
            files.addFile("/" + "f".repeat(68) + i, 0644, Bytes.EMPTY);
        }
        // The figure includes the 2 MiB of the packed image, which a replica keeps on disk.
        assertRetainsAtMost(9, () -> {
            process.image = files.toImage();
            process.restart();
        });
    }

    private void assertRetainsAtMost(double mebibytes, Runnable action) {
        long before = liveBytes();
        action.run();
        assertThat((liveBytes() - before) / (double) (1 << 20)).isLessThan(mebibytes);
    }

    /** The serial collector leaves some garbage in place, except in every fourth collection. */
    private static long liveBytes() {
        long least = Long.MAX_VALUE;
        for (int i = 0; i < 4; i++) {
            System.gc();
            least = Math.min(
                    least,
                    ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
        }
        return least;
    }
}
