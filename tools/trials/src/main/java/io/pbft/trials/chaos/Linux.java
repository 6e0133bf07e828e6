package io.pbft.trials.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;

/** The system calls of a power cut, on 64-bit Linux. */
final class Linux {
    private static final int SIGSTOP = 19;
    private static final int O_RDONLY_CLOEXEC = 0x8_0000;
    private static final long FS_IOC_SHUTDOWN = 0x8004_587dL;
    private static final int FS_SHUTDOWN_FLAGS_NOLOGFLUSH = 2;

    /** The functions of the C library. The binding generator requires a public interface. */
    public interface Libc {
        int kill(int pid, int signal);

        int open(String path, int flags);

        int ioctl(int descriptor, long request, int[] argument);

        int close(int descriptor);
    }

    private static final Libc LIBC = LibraryLoader.create(Libc.class).load("c");

    private Linux() {}

    /** Sends SIGSTOP unless the process has exited. The program {@code kill} would be too slow to hit a short activity. */
    static void freeze(long pid) {
        LIBC.kill(Math.toIntExact(pid), SIGSTOP);
    }

    /**
     * Makes a file system fail all further writes, without flushing its data or its log.
     *
     * <p>The call accepts any directory, so an unmounted mount point would shut down the machine's own file system. This
     * method therefore checks the device of the very descriptor that it passes.
     *
     * @throws IOException if the directory is not on the given device
     */
    static void shutDownFileSystem(Path directory, Path device) throws IOException {
        int descriptor = check(LIBC.open(directory.toString(), O_RDONLY_CLOEXEC), "open " + directory);
        try {
            Object actual = Files.getAttribute(Path.of("/proc/self/fd/" + descriptor), "unix:dev");
            if (!actual.equals(Files.getAttribute(device, "unix:rdev"))) {
                throw new IOException("Refusing to shut down " + directory + ", because it is not on " + device);
            }
            int[] flags = {FS_SHUTDOWN_FLAGS_NOLOGFLUSH};
            check(LIBC.ioctl(descriptor, FS_IOC_SHUTDOWN, flags), "shut down " + directory);
        } finally {
            LIBC.close(descriptor);
        }
    }

    private static int check(int result, String action) throws IOException {
        if (result < 0) {
            throw new IOException(
                    "Cannot " + action + ": errno " + Runtime.getRuntime(LIBC).getLastError());
        }
        return result;
    }
}
