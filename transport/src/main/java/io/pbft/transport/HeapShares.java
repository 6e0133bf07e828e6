package io.pbft.transport;

/**
 * The division of a server's heap, from which each of its queues, buffers and caches takes its bound. The shares are
 * separate, so that no kind of load can displace a different kind. They leave room for the JVM and for short-lived copies.
 *
 * @param dataBytes the data that the server keeps or assembles from the cluster's state
 * @param watchBytes watches, and events that have not been delivered
 * @param callBytes calls that wait for the cluster, which can outlive their connections
 * @param connectionBytes the size of the {@link BufferLimit}, which counts everything that ends with a connection
 */
public record HeapShares(long dataBytes, long watchBytes, long callBytes, long connectionBytes) {
    private static final int PERCENT_MAX = 90;

    /** Divides a heap by percentages, in the order of this record's components. */
    public static HeapShares divide(long heapBytes, int data, int watches, int calls, int connections) {
        if (heapBytes <= 0 || data + watches + calls + connections > PERCENT_MAX) {
            throw new IllegalArgumentException("A server needs a positive amount of memory, and may divide at most "
                    + PERCENT_MAX + "% of it, but was given " + heapBytes + " bytes");
        }
        long percent = heapBytes / 100;
        return new HeapShares(data * percent, watches * percent, calls * percent, connections * percent);
    }
}
