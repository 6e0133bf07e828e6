package io.pbft.zookeeper.core;

/** Packet counts and request latencies, in milliseconds, of one connection or of a whole front end. Not thread-safe. */
final class TrafficStats {
    long packetsReceived;
    long packetsSent;
    long lastLatency;
    long minLatency;
    long maxLatency;
    private long totalLatency;
    private long requestCount;

    void recordLatency(long millis) {
        lastLatency = millis;
        minLatency = requestCount == 0 ? millis : Math.min(minLatency, millis);
        maxLatency = Math.max(maxLatency, millis);
        totalLatency += millis;
        requestCount++;
    }

    /** Rounds to three decimals, because smaller values would be printed with an exponent. */
    double averageLatency() {
        return requestCount == 0 ? 0 : Math.round(1_000.0 * totalLatency / requestCount) / 1_000.0;
    }
}
