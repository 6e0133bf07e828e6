package io.pbft.benchmarks.compare;

import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run sessions}. */
@Command(
        name = "sessions",
        mixinStandardHelpOptions = true,
        description = {
            "Measure the memory per session. Connects N clients in this process to four replica processes, and",
            "each client writes once. Reports the growth of the live heap per session, both while the clients",
            "are connected and after they have disconnected."
        },
        footer = {"Example:", "  tools/benchmarks/run sessions --dir /tmp/sessions --count 200"})
public final class SessionMemoryCommand implements Callable<Integer> {
    private static final Pattern HISTOGRAM_TOTAL_PATTERN = Pattern.compile("(?m)^Total\\s+\\d+\\s+(\\d+)");
    private static final int GC_RUNS = 3;

    @Option(
            names = "--dir",
            required = true,
            paramLabel = "DIR",
            description = "An empty or missing directory for the cluster.")
    private Path directory;

    @Option(names = "--count", paramLabel = "N", defaultValue = "200", description = "Sessions (${DEFAULT-VALUE}).")
    private int count;

    /** The live heap bytes of this process and of the average replica. */
    private record HeapUsage(long clientBytes, long replicaBytes) {
        static HeapUsage measure(List<Long> replicas) throws IOException, InterruptedException {
            long all = 0;
            for (long pid : replicas) {
                all += liveHeapBytes(pid);
            }
            return new HeapUsage(liveHeapBytes(), all / replicas.size());
        }

        private static long liveHeapBytes() {
            for (int i = 0; i < GC_RUNS; i++) {
                System.gc();
            }
            return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
        }

        /** Requesting a class histogram triggers a full collection in the target JVM. */
        private static long liveHeapBytes(long pid) throws IOException, InterruptedException {
            String jcmd =
                    Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
            Process process = new ProcessBuilder(jcmd, Long.toString(pid), "GC.class_histogram")
                    .redirectErrorStream(true)
                    .start();
            String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            process.waitFor();
            Matcher total = HISTOGRAM_TOTAL_PATTERN.matcher(said);
            if (!total.find()) {
                throw new IOException(jcmd + " reported no heap total for process " + pid + ": " + said.strip());
            }
            return Long.parseLong(total.group(1));
        }
    }

    @Override
    public Integer call() throws Exception {
        try (PbftService service = PbftService.start(PbftService.Variant.of("pbft"), directory, count + 1)) {
            ClusterConfig cluster = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519());
            List<PbftClient> clients = new ArrayList<>();
            try (ClientThreads threads = ClientThreads.of(1)) {
                // The first client allocates shared structures, so it is part of the baseline.
                clients.add(openSession(cluster, count, threads));
                HeapUsage before = HeapUsage.measure(service.pids());
                for (int id = 0; id < count; id++) {
                    clients.add(openSession(cluster, id, threads));
                }
                HeapUsage with = HeapUsage.measure(service.pids());
                clients.forEach(PbftClient::close);
                clients.clear();
                HeapUsage after = HeapUsage.measure(service.pids());
                print("with its connections", before, with);
                print("after its client has gone", before, after);
            }
        }
        return 0;
    }

    private PbftClient openSession(ClusterConfig cluster, int id, ClientThreads threads) {
        Path key = directory.resolve("client-" + id).resolve(ClientConfig.KEY_FILE);
        PbftClient client = PbftClient.connect(ClientConfig.of(cluster, id, key), threads);
        new KvClient(client).increment(Bytes.utf8("session/" + id), 1);
        return client;
    }

    private void print(String when, HeapUsage before, HeapUsage now) {
        System.out.printf(
                Locale.ROOT,
                "%d sessions, per session %s: %.1f KB in the client's process, %.1f KB in a replica%n",
                count,
                when,
                (now.clientBytes() - before.clientBytes()) / 1e3 / count,
                (now.replicaBytes() - before.replicaBytes()) / 1e3 / count);
    }
}
