package io.pbft.cli.bench;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.load.KeySpace;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.cli.support.ReadModeOption;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft bench}. */
@Command(
        name = "bench",
        description = {
            "Measure the throughput, latency and resource usage of a running cluster.",
            "By default, each client keeps a fixed number of operations in flight (closed loop)."
                    + " With --rate, operations start on a fixed schedule (open loop). Latency is then"
                    + " measured from the scheduled start, so it includes stalls."
        },
        footer = {
            "Examples:",
            "  pbft bench --dir D",
            "  pbft bench --dir D --clients 4 --outstanding 64 --size 1000 --seconds 30",
            "  pbft bench --dir D --read-share 0.9 --read fast --reply-size 1000 --json",
            "  pbft bench --dir D --rate 2000",
            "  pbft bench --dir D --keys 1000000 --outstanding 1000",
            "  pbft bench --dir D --keys 1000000 --no-load --distribution zipfian",
            "",
            "A write puts a value of B bytes; a read gets a value of R bytes. Progress goes to standard error.",
            "For each local replica, the report shows CPU time per 1000 operations; network bytes,"
                    + " fsyncs and context switches per operation; final resident memory; and, on Linux, the"
                    + " CPU time per operation of its busiest threads.",
            "If the primary is local, the report also shows the mean latency of each protocol stage."
        })
public final class BenchCommand implements Callable<Integer> {
    private static final double RATE_MAX = 1e6;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(
            names = "--clients",
            paramLabel = "C",
            defaultValue = "1",
            description = "Number of clients from cluster.json to use (${DEFAULT-VALUE}).")
    private int clientCount;

    @Option(
            names = "--outstanding",
            paramLabel = "O",
            defaultValue = "16",
            description = "Operations in flight per client (${DEFAULT-VALUE}).")
    private int inFlightPerClient;

    @Option(
            names = "--size",
            paramLabel = "B",
            defaultValue = "100",
            description = "Size of written values in bytes (${DEFAULT-VALUE}).")
    private int writeValueBytes;

    @Option(
            names = "--reply-size",
            paramLabel = "R",
            defaultValue = "100",
            description = "Size of read values in bytes (${DEFAULT-VALUE}).")
    private int readValueBytes;

    @Option(
            names = "--seconds",
            paramLabel = "S",
            defaultValue = "10",
            description = "Seconds to measure (${DEFAULT-VALUE}).")
    private int seconds;

    @Option(
            names = "--warm-up",
            paramLabel = "S",
            defaultValue = "3",
            description = "Seconds of load before the measurement starts (${DEFAULT-VALUE}).")
    private int warmUp;

    @Option(
            names = "--read-share",
            paramLabel = "P",
            defaultValue = "0",
            description = "Fraction of operations that are reads, from 0 to 1 (${DEFAULT-VALUE}).")
    private double readShare;

    @Mixin
    private ReadModeOption read;

    @Option(
            names = "--rate",
            paramLabel = "R",
            defaultValue = "0",
            description = "Total operations to start per second, or 0 for a closed loop (${DEFAULT-VALUE}).")
    private double rate;

    @Option(
            names = "--spread",
            paramLabel = "B",
            defaultValue = "0",
            description = "Broadcast requests of B bytes or more to all replicas instead of sending them through"
                    + " the primary; 0 disables this (${DEFAULT-VALUE}).")
    private int spreadThresholdBytes;

    @Option(
            names = "--keys",
            paramLabel = "N",
            description = "Write N keys with the prefix bench/, and then read and write random ones. All values have"
                    + " B bytes, and the keys stay in the cluster. By default, each operation in flight overwrites"
                    + " its own key.")
    private @Nullable Integer keyCount;

    @Option(
            names = "--distribution",
            paramLabel = "NAME",
            description = "Choose among the N keys with this distribution: uniform (default) or zipfian.")
    private KeySpace.@Nullable Distribution distribution;

    @Option(names = "--no-load", description = "Skip writing the N keys, because an earlier run wrote them.")
    private boolean noLoad;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws InterruptedException {
        NativeProvider.register();
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = directory.readNewestConfig();
        List<Integer> clientIds = clientIds(directory, cluster);
        CliException.checkRange("--outstanding", inFlightPerClient, 1, 1 << 16);
        CliException.checkRange("--size", writeValueBytes, 0, KvOperation.VALUE_BYTES_MAX);
        CliException.checkRange("--reply-size", readValueBytes, 0, KvOperation.VALUE_BYTES_MAX);
        CliException.checkRange("--spread", spreadThresholdBytes, 0, Limits.REQUEST_BYTES_MAX);
        CliException.checkRange("--seconds", seconds, 1, 86_400);
        CliException.checkRange("--warm-up", warmUp, 0, 86_400);
        if (!(readShare >= 0 && readShare <= 1)) {
            throw CliException.usage("--read-share: expected 0 to 1, found " + readShare);
        }
        if (!(rate >= 0 && rate <= RATE_MAX)) {
            throw CliException.usage("--rate: expected 0 to " + RATE_MAX + ", found " + rate);
        }
        Bench.Plan plan = new Bench.Plan(
                inFlightPerClient,
                writeValueBytes,
                readValueBytes,
                readShare,
                read.mode(false),
                rate,
                warmUp,
                seconds,
                keySpace(),
                !noLoad);
        PrintWriter err = spec.commandLine().getErr();
        err.println(Phrases.pluralize(clientCount, "client")
                + (rate > 0
                        ? ", " + Numbers.format(rate, 0) + " operations/s"
                        : " with " + inFlightPerClient + " outstanding each")
                + "; measuring " + seconds + " s after a warm-up of " + warmUp + " s");
        Bench.Result result;
        try (Bench bench = new Bench(directory, cluster, clientConfigs(directory, cluster, clientIds), plan, line -> {
            err.println(line);
            err.flush();
        })) {
            result = bench.run();
        }
        BenchReport report = new BenchReport(clientCount, plan, result);
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, report.toJson());
        } else {
            report.printTable(out);
        }
        out.flush();
        if (!result.measured().errorCounts().isEmpty()) {
            throw CliException.unreachable(
                    "some operations failed: " + result.measured().errorCounts());
        }
        return Exit.OK;
    }

    private Optional<KeySpace> keySpace() {
        if (keyCount == null) {
            if (distribution != null || noLoad) {
                throw CliException.usage((noLoad ? "--no-load" : "--distribution") + " requires --keys");
            }
            return Optional.empty();
        }
        CliException.checkRange("--keys", keyCount, 1, KeySpace.KEYS_MAX);
        return Optional.of(new KeySpace(keyCount, distribution == null ? KeySpace.Distribution.UNIFORM : distribution));
    }

    private List<Integer> clientIds(ClusterDirectory directory, ClusterConfig cluster) {
        List<Integer> ids = cluster.charter().exists()
                ? directory.localClientIds()
                : IntStream.range(0, cluster.clients().size()).boxed().toList();
        if (ids.isEmpty()) {
            throw CliException.usage(directory.path() + " has no client key. Use a client's directory");
        }
        CliException.checkRange("--clients", clientCount, 1, ids.size());
        return ids.subList(0, clientCount);
    }

    private List<ClientConfig> clientConfigs(ClusterDirectory directory, ClusterConfig cluster, List<Integer> ids) {
        List<ClientConfig> identities = new ArrayList<>();
        int most = rate > 0 ? LoadGenerator.OPEN_LOOP_IN_FLIGHT_MAX : inFlightPerClient;
        for (int id : ids) {
            ClientConfig identity = ClientConfig.of(
                            cluster, id, directory.clientDirectory(id).resolve("key.pem"))
                    .withSpreadBytes(spreadThresholdBytes);
            identities.add(identity.withOutstandingMax(
                    Math.max(most, identity.outstandingMax()), identity.outstandingBytesMax()));
        }
        return identities;
    }
}
