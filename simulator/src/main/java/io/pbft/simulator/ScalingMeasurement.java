package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.simulator.world.Topology;
import io.pbft.simulator.world.Traffic;
import java.util.List;
import java.util.SortedMap;

/**
 * Measures the cost of the protocol as a cluster grows. Each cluster size and batch size gets one fault-free run in
 * which every message is encoded.
 *
 * <p>The simulator does not model CPU time. Latency therefore reflects only the network and the disk, and only the
 * pipeline limits throughput. Real CPU cost grows with the message counts.
 */
public final class ScalingMeasurement {
    /** The cluster sizes in the table. The last is the largest supported size. */
    public static final List<Integer> CLUSTER_SIZES = List.of(4, 7, 10, 13, 19, 31);

    /** The batch size limits in the table, in operations. */
    public static final List<Integer> BATCH_SIZES = List.of(1, 8, 64);

    private static final int OPERATIONS_PER_BATCH_SIZE = 40;
    private static final int CLIENTS = 64;
    private static final int OPERATIONS_MIN = 320;

    /**
     * A row of the table.
     *
     * @param batchOperationsMax the maximum number of operations in a batch
     * @param operationsPerBatch the average number of operations in a batch
     * @param agreementMessages the measured number of PROPOSAL, PREPARE and COMMIT messages per batch
     * @param predictedMessages the number of those messages that the paper predicts
     * @param messagesPerOperation the number of messages of all types per operation
     * @param bytesPerOperation the number of bytes per operation
     */
    public record Row(
            int replicas,
            int batchOperationsMax,
            double operationsPerBatch,
            double operationsPerSecond,
            double medianMillis,
            double p99Millis,
            double agreementMessages,
            double predictedMessages,
            double messagesPerOperation,
            double bytesPerOperation) {}

    private ScalingMeasurement() {}

    /**
     * Measures one row.
     *
     * @throws IllegalStateException if the run fails a check or has a view change
     */
    public static Row measure(int replicas, int batch, Topology topology, long seed) {
        SimOptions.Builder options =
                new SimOptions.Builder().seed(seed).replicas(replicas).clients(CLIENTS);
        options.operationCount = Math.max(OPERATIONS_MIN, OPERATIONS_PER_BATCH_SIZE * batch);
        options.readShare = 0;
        options.thinkTimeMicros = 0;
        options.topology = topology;
        options.useWireCodec = true;
        options.parameters = parameters(batch);
        SimResult result = Simulation.run(options.build(), false);
        if (result.verdict() != SimResult.Verdict.OK || result.highestView() > 0) {
            throw new IllegalStateException("the run failed or had a view change: " + result.reproduceCommand());
        }
        return row(result, batch);
    }

    /** Uses timeouts far above the longest WAN latency, and a window that never stalls the pipeline. */
    private static ProtocolParameters parameters(int batch) {
        ProtocolParameters p = SimOptions.DEFAULT_PARAMETERS;
        return new ProtocolParameters(
                64,
                256,
                4,
                batch,
                p.batchBytesMax(),
                p.tickMillis(),
                20_000,
                p.disconnectedTimeoutMillis(),
                60_000,
                20_000,
                60_000,
                1_000,
                p.clockSkewMillis(),
                p.sessionWindow(),
                p.sessionsPerClient(),
                p.resultBytesMax(),
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
    }

    private static Row row(SimResult result, int batch) {
        SortedMap<MessageType, Traffic> traffic = result.traffic();
        int n = result.options().replicas();
        double operations = result.executedOperations();
        // The primary sends each batch once to each backup.
        double batches = (double) messageCount(traffic, MessageType.PROPOSAL) / (n - 1);
        long agreement = messageCount(traffic, MessageType.PROPOSAL)
                + messageCount(traffic, MessageType.PREPARE)
                + messageCount(traffic, MessageType.COMMIT);
        long all = 0;
        long bytes = 0;
        for (Traffic of : traffic.values()) {
            all += of.messageCount();
            bytes += of.bytes();
        }
        return new Row(
                n,
                batch,
                operations / batches,
                operations * 1_000 / result.virtualMillis(),
                result.latencyMillis(50),
                result.latencyMillis(99),
                agreement / batches,
                predictedMessages(result.options().quorum()),
                all / operations,
                bytes / operations);
    }

    private static long messageCount(SortedMap<MessageType, Traffic> traffic, MessageType type) {
        return traffic.getOrDefault(type, new Traffic(0, 0)).messageCount();
    }

    /**
     * Returns the number of messages per batch in the normal case (OSDI'99, section 4.2). The primary sends a
     * PRE-PREPARE to n - 1 backups, each backup broadcasts a PREPARE, and each replica broadcasts a COMMIT, for a total
     * of 2n(n - 1).
     */
    static long predictedMessages(Quorum quorum) {
        long n = quorum.replicas();
        return (n - 1) + (n - 1) * (n - 1) + n * (n - 1);
    }
}
