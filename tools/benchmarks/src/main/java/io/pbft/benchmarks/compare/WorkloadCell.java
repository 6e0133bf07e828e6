package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.sites.Link;
import io.pbft.cli.load.KeySpace;
import java.math.BigDecimal;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * One workload of a comparison, which is applied to every system in every round.
 *
 * @param operation the operation that the clients submit
 * @param size the value size in bytes
 * @param clients the number of client identities in the client process
 * @param outstanding the number of operations in flight across all clients
 * @param rate the operations started per second, or 0 for a closed loop
 * @param keySpace the keys from which operations choose, or null if each worker uses its own key
 * @param readShare the fraction of puts in a key space that are replaced with fast reads
 * @param distance the network between the sites, or null on loopback
 */
public record WorkloadCell(
        Operation operation,
        int size,
        int clients,
        int outstanding,
        double rate,
        @Nullable KeySpace keySpace,
        double readShare,
        @Nullable Distance distance) {
    /** The number of workers in a fixed-rate open loop. No preset uses this number for a closed loop. */
    private static final int FIXED_RATE_WORKERS = 1_024;

    /** The operation that the clients submit. */
    public enum Operation {
        PUT,
        /** Writes values whose sizes are distributed log-uniformly from 100 bytes to the cell's size. */
        MIXED_PUT,
        FAST_READ,
        ORDERED_READ,
        /** Creates ZooKeeper nodes. */
        CREATE,
        /** Writes each key of the key space that does not exist yet, however long that takes. */
        INSERT
    }

    /**
     * The conditions of a cell that runs across sites.
     *
     * @param cutOff whether the site of the primary or leader is cut off when the measurement starts
     */
    public record Distance(Link link, int clientSite, boolean cutOff) {
        String describe() {
            return link.describe() + ", client at site " + clientSite + (cutOff ? ", primary cut off" : "");
        }
    }

    public WorkloadCell {
        if (size < 0 || clients < 1 || outstanding < clients || rate < 0) {
            throw new IllegalArgumentException("size " + size + ", clients " + clients + ", outstanding " + outstanding
                    + ", rate " + rate + ": every client has at least one operation outstanding");
        }
    }

    /** Creates a workload in which each worker uses its own key. */
    public WorkloadCell(Operation operation, int size, int clients, int outstanding, double rate) {
        this(operation, size, clients, outstanding, rate, null, 0, null);
    }

    WorkloadCell withKeySpace(KeySpace space, double reads) {
        return new WorkloadCell(operation, size, clients, outstanding, rate, space, reads, distance);
    }

    WorkloadCell withRate(double perSecond) {
        return new WorkloadCell(operation, size, clients, outstanding, perSecond, keySpace, readShare, distance);
    }

    WorkloadCell across(@Nullable Distance sites) {
        return new WorkloadCell(operation, size, clients, outstanding, rate, keySpace, readShare, sites);
    }

    /** Returns the size of the key space, or 0 if there is none. */
    int keyCount() {
        return keySpace == null ? 0 : keySpace.keys();
    }

    /** Creates an open-loop workload with the same rate for all services. */
    static WorkloadCell atRate(Operation operation, int size, int clients, double rate) {
        return new WorkloadCell(operation, size, clients, Math.max(clients, FIXED_RATE_WORKERS), rate);
    }

    boolean hasFixedRate() {
        return rate > 0 && outstanding == Math.max(clients, FIXED_RATE_WORKERS);
    }

    /** Encodes the cell as one line for the load generator, which does not need the distance. */
    public String encode() {
        return String.format(Locale.ROOT, "%s %d %d %d %f", operation, size, clients, outstanding, rate)
                + (keySpace == null ? "" : " " + keySpace.keys() + " " + keySpace.distribution() + " " + readShare);
    }

    static WorkloadCell decode(String line) {
        String[] words = line.split(" ", -1);
        WorkloadCell cell = new WorkloadCell(
                Operation.valueOf(words[0]),
                Integer.parseInt(words[1]),
                Integer.parseInt(words[2]),
                Integer.parseInt(words[3]),
                Double.parseDouble(words[4]));
        return words.length == 5
                ? cell
                : cell.withKeySpace(
                        new KeySpace(Integer.parseInt(words[5]), KeySpace.Distribution.valueOf(words[6])),
                        Double.parseDouble(words[7]));
    }

    /** Describes the cell without its concurrency or rate. */
    String describeWithoutLoad() {
        String keys = "";
        if (keySpace != null) {
            String distribution = keySpace.distribution().name().toLowerCase(Locale.ROOT);
            keys = String.format(Locale.ROOT, ", %,d keys", keySpace.keys())
                    + (operation == Operation.INSERT ? "" : ", " + distribution);
        }
        return operation.name().toLowerCase(Locale.ROOT).replace('_', ' ') + ", " + size + " B" + keys
                + (readShare > 0
                        ? ", " + BigDecimal.valueOf(readShare).movePointRight(2).toPlainString() + "% reads"
                        : "")
                + (clients > 1 ? ", " + clients + " clients" : "")
                + (distance == null ? "" : ", " + distance.describe());
    }

    /** Returns a human-readable description. */
    String describe() {
        return describeWithoutLoad() + ", "
                + (rate > 0 ? String.format(Locale.ROOT, "%.0f/s", rate) : outstanding + " outstanding");
    }
}
