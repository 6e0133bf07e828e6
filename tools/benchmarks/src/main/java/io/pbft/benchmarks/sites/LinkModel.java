package io.pbft.benchmarks.sites;

import java.util.SplittableRandom;

/** Decides whether and when each packet arrives. Times are nanoseconds from any origin in the past. */
final class LinkModel {
    static final long LOST = -1;

    /** A site's router drops a packet that would have to wait longer than this for bandwidth. */
    private static final long QUEUE_NANOS_MAX = 100_000_000;

    private final SplittableRandom random = new SplittableRandom(1);
    private final long[] busyUntil;
    private final long[][] lastArrival;

    LinkModel(int sites) {
        busyUntil = new long[sites];
        lastArrival = new long[sites][sites];
    }

    /** Returns {@link #LOST}, or an arrival time after that of every earlier packet between the same sites. */
    long arrival(Link link, int from, int to, int bytes, long now) {
        long sent = now;
        if (link.megabits() > 0) {
            if (busyUntil[from] - now > QUEUE_NANOS_MAX) {
                return LOST;
            }
            sent = Math.max(now, busyUntil[from]) + 8_000L * bytes / link.megabits();
            busyUntil[from] = sent;
        }
        if (random.nextDouble(100) < link.lossPercent()) {
            return LOST;
        }
        long delay = link.roundTripMillis() * 500_000L + random.nextLong(link.jitterMillis() * 1_000_000L + 1);
        lastArrival[from][to] = Math.max(lastArrival[from][to] + 1, sent + delay);
        return lastArrival[from][to];
    }
}
