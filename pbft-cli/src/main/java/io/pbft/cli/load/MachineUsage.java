package io.pbft.cli.load;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * CPU time of the whole machine since boot, in ticks. Subtracting a benchmark's own processes shows whether other work
 * disturbed it. Both values are 0 on systems without {@code /proc/stat}.
 *
 * @param busyTicks non-idle time of all CPUs, including steal time
 * @param allTicks total time of all CPUs
 */
public record MachineUsage(long busyTicks, long allTicks) {
    private static final int IDLE = 3;
    private static final int IO_WAIT = 4;
    private static final int FIELDS = 8;

    public static MachineUsage now() {
        List<String> lines;
        try {
            lines = Files.readAllLines(Path.of("/proc/stat"));
        } catch (IOException e) {
            return new MachineUsage(0, 0);
        }
        // The fields are user, nice, system, idle, iowait, irq, softirq and steal. User time already includes guest
        // time.
        String[] fields = lines.get(0).strip().split("\\s+", -1);
        long all = 0;
        long idle = 0;
        for (int i = 0; i < FIELDS && i + 1 < fields.length; i++) {
            long ticks = Long.parseLong(fields[i + 1]);
            all += ticks;
            idle += i == IDLE || i == IO_WAIT ? ticks : 0;
        }
        return new MachineUsage(all - idle, all);
    }

    /** Returns the CPU utilization since {@code earlier}, from 0 to 1. */
    public double busySince(MachineUsage earlier) {
        long all = allTicks - earlier.allTicks;
        return all == 0 ? 0 : (double) (busyTicks - earlier.busyTicks) / all;
    }
}
