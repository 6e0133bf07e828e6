package io.pbft.benchmarks.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads the write counter of a Linux block device. The counter of a process can be much higher, because Linux charges a
 * whole folio of the page cache, up to 2 MiB, when the process changes any page of it.
 */
final class BlockDevice {
    private static final int SECTOR_BYTES = 512;
    private static final int SECTORS_WRITTEN_FIELD = 6;

    private BlockDevice() {}

    /** Returns the bytes that all processes have written to the device that holds a file, or 0 if that is unknown. */
    static long writtenBytes(Path file) throws IOException {
        if (!Files.isDirectory(Path.of("/sys/dev/block"))) {
            return 0;
        }
        long device = (long) Files.getAttribute(file, "unix:dev");
        long major = (device >> 8) & 0xfff;
        long minor = (device & 0xff) | ((device >> 12) & 0xfff00);
        Path counters = Path.of("/sys/dev/block", major + ":" + minor, "stat");
        return Files.exists(counters)
                ? SECTOR_BYTES
                        * Long.parseLong(Files.readString(counters).trim().split("\\s+")[SECTORS_WRITTEN_FIELD])
                : 0;
    }
}
