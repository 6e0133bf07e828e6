package io.pbft.benchmarks.compare;

import java.util.Locale;

/**
 * One workload of a comparison, which is applied to every system in every round.
 *
 * @param operation the operation that the clients submit
 * @param size the value size in bytes
 * @param clients the number of client identities in the client process
 * @param outstanding the number of operations in flight across all clients
 * @param rate the operations started per second, or 0 for a closed loop
 */
public record Cell(Operation operation, int size, int clients, int outstanding, double rate) {
    /** The number of workers in a fixed-rate open loop. No preset uses this number for a closed loop. */
    private static final int GIVEN_RATE_WORKERS = 1_024;

    /** The operation that the clients submit. */
    public enum Operation {
        PUT,
        FAST_READ,
        ORDERED_READ,
        /** Creates ZooKeeper nodes. */
        CREATE
    }

    public Cell {
        if (size < 0 || clients < 1 || outstanding < clients || rate < 0) {
            throw new IllegalArgumentException("size " + size + ", clients " + clients + ", outstanding " + outstanding
                    + ", rate " + rate + ": every client has at least one operation outstanding");
        }
    }

    /** Creates an open-loop workload with the same rate for all services. */
    static Cell atRate(Operation operation, int size, int clients, double rate) {
        return new Cell(operation, size, clients, Math.max(clients, GIVEN_RATE_WORKERS), rate);
    }

    boolean isAtGivenRate() {
        return rate > 0 && outstanding == Math.max(clients, GIVEN_RATE_WORKERS);
    }

    /** Encodes the cell as one line for the load generator. */
    public String encode() {
        return String.format(Locale.ROOT, "%s %d %d %d %f", operation, size, clients, outstanding, rate);
    }

    static Cell decode(String line) {
        String[] words = line.split(" ", -1);
        return new Cell(
                Operation.valueOf(words[0]),
                Integer.parseInt(words[1]),
                Integer.parseInt(words[2]),
                Integer.parseInt(words[3]),
                Double.parseDouble(words[4]));
    }

    /** Returns a human-readable description. */
    String describe() {
        return operation.name().toLowerCase(Locale.ROOT).replace('_', ' ') + ", " + size + " B, "
                + (rate > 0 ? String.format(Locale.ROOT, "%.0f/s", rate) : outstanding + " outstanding")
                + (clients > 1 ? ", " + clients + " clients" : "");
    }
}
