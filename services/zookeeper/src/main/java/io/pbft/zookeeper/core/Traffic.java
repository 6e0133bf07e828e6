package io.pbft.zookeeper.core;

/** Packet counts and request latencies, in milliseconds, of one connection or of a whole front end. Not thread-safe. */
final class Traffic {
    long received;
    long sent;
    long lastLatency;
    long minLatency;
    long maxLatency;
    private long totalLatency;
    private long requests;

    void recordLatency(long millis) {
        lastLatency = millis;
        minLatency = requests == 0 ? millis : Math.min(minLatency, millis);
        maxLatency = Math.max(maxLatency, millis);
        totalLatency += millis;
        requests++;
    }

    /** Rounds to three decimals, because smaller values would be printed with an exponent. */
    double averageLatency() {
        return requests == 0 ? 0 : Math.round(1_000.0 * totalLatency / requests) / 1_000.0;
    }
}
