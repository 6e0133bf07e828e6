package io.pbft.cli.run;

import io.pbft.transport.DaemonThreads;
import io.pbft.transport.PeriodicTask;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.util.function.LongSupplier;

/**
 * Keeps a replica's memory use close to its live data. The serial collector does not collect the old generation until
 * it is full. Log entries live for a second or two, which is long enough to be promoted, so about 80% of a busy
 * replica's heap would be garbage. This class triggers a collection whenever the old generation has grown by half plus
 * {@link #GROWTH_BYTES_MIN} since the last one. The pause depends only on the live data, so pauses become more frequent but
 * not longer. Not thread-safe.
 */
final class HeapTrimmer {
    /** The growth that is always allowed, regardless of the amount of live data. */
    static final long GROWTH_BYTES_MIN = 32L << 20;

    private static final long INTERVAL_MILLIS = 1_000;

    private final LongSupplier oldGenUsedBytes;
    private final Runnable collectGarbage;
    private long thresholdBytes = GROWTH_BYTES_MIN;

    /**
     * @param oldGenUsedBytes returns the bytes used in the old generation, including garbage
     * @param collectGarbage collects the old generation
     */
    HeapTrimmer(LongSupplier oldGenUsedBytes, Runnable collectGarbage) {
        this.oldGenUsedBytes = oldGenUsedBytes;
        this.collectGarbage = collectGarbage;
    }

    /** Monitors the heap for the life of the process. Does nothing with other collectors, which do not need this. */
    static void start() {
        for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
            if (pool.getType() == MemoryType.HEAP && pool.getName().equals("Tenured Gen")) {
                HeapTrimmer trimmer = new HeapTrimmer(
                        () -> {
                            MemoryUsage usage = pool.getUsage();
                            return usage == null ? 0 : usage.getUsed();
                        },
                        System::gc);
                DaemonThreads.create("pbft-heap", trimmer::monitorLoop).start();
            }
        }
    }

    private void monitorLoop() {
        Runnable check = new PeriodicTask("the trimming of the heap", this::collectIfNeeded);
        while (true) {
            check.run();
            try {
                Thread.sleep(INTERVAL_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    /** Triggers a collection if the usage exceeds the current bound. */
    void collectIfNeeded() {
        if (oldGenUsedBytes.getAsLong() > thresholdBytes) {
            collectGarbage.run();
            long liveBytes = oldGenUsedBytes.getAsLong();
            thresholdBytes = liveBytes + liveBytes / 2 + GROWTH_BYTES_MIN;
        }
    }
}
