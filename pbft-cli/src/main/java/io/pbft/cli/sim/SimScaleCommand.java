package io.pbft.cli.sim;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.ScalingMeasurement;
import io.pbft.simulator.world.Topology;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft sim scale}: reports the protocol's cost for a range of cluster sizes. */
@Command(
        name = "scale",
        description = {
            "Measure messages, bytes and latency per operation for several cluster sizes.",
            "The simulation uses virtual time and ignores CPU cost."
        },
        footer = {"Example:", "  pbft sim scale --topology wan5     takes several minutes"})
final class SimScaleCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Option(names = "--topology", paramLabel = "lan|wan5", description = "The network topology (default: wan5).")
    private String topology = "wan5";

    @Option(
            names = "--replicas",
            split = ",",
            paramLabel = "N",
            description = "Cluster sizes (default: 4,7,10,13,19,31).")
    private List<Integer> clusterSizes = ScalingMeasurement.CLUSTER_SIZES;

    @Option(names = "--batch", split = ",", paramLabel = "B", description = "Maximum batch sizes (default: 1,8,64).")
    private List<Integer> batchSizes = ScalingMeasurement.BATCH_SIZES;

    @Option(names = "--seed", paramLabel = "S", description = "The random seed (default: 1).")
    private long seed = 1;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        Topology parsedTopology = SimArguments.parseTopology(topology);
        clusterSizes.forEach(n -> CliException.checkRange("--replicas", n, 4, 31));
        batchSizes.forEach(b -> CliException.checkRange("--batch", b, 1, 128));
        PrintWriter out = spec.commandLine().getOut();
        ObjectNode document = Json.object();
        document.put("topology", topology).put("seed", seed);
        ArrayNode rows = document.putArray("rows");
        if (!json) {
            out.println("| n | batch | in a batch | operations/s | median ms | p99 ms | agreement messages a batch |"
                    + " 2n(n-1) | messages an operation | bytes an operation |");
            out.println("|---|---|---|---|---|---|---|---|---|---|");
        }
        for (int n : clusterSizes) {
            for (int batch : batchSizes) {
                ScalingMeasurement.Row row = ScalingMeasurement.measure(n, batch, parsedTopology, seed);
                if (json) {
                    addJsonRow(rows, row);
                } else {
                    print(out, row);
                }
            }
        }
        if (json) {
            Json.print(out, document);
        }
        out.flush();
        return Exit.OK;
    }

    private static void print(PrintWriter out, ScalingMeasurement.Row row) {
        out.println(String.format(
                Locale.ROOT,
                "| %d | %d | %.1f | %.0f | %.0f | %.0f | %.1f | %.0f | %.1f | %.0f |",
                row.replicas(),
                row.batchOperationsMax(),
                row.operationsPerBatch(),
                row.operationsPerSecond(),
                row.medianMillis(),
                row.p99Millis(),
                row.agreementMessages(),
                row.predictedMessages(),
                row.messagesPerOperation(),
                row.bytesPerOperation()));
        out.flush();
    }

    private static void addJsonRow(ArrayNode rows, ScalingMeasurement.Row row) {
        rows.addObject()
                .put("replicas", row.replicas())
                .put("batch", row.batchOperationsMax())
                .put("operationsPerBatch", row.operationsPerBatch())
                .put("operationsPerSecond", row.operationsPerSecond())
                .put("medianMillis", row.medianMillis())
                .put("p99Millis", row.p99Millis())
                .put("agreementMessagesPerBatch", row.agreementMessages())
                .put("formula", row.predictedMessages())
                .put("messagesPerOperation", row.messagesPerOperation())
                .put("bytesPerOperation", row.bytesPerOperation());
    }
}
