package io.pbft.benchmarks.fairness;

import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.compare.Verdict;
import io.pbft.benchmarks.fairness.SumService.Sum;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.Main;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run fairness}. The replicas end with this JVM. */
@Command(
        name = "fairness",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Measure writes beside a client with expensive queries. Exits with 1 if they are too slow.")
public final class FairnessCommand implements Callable<Integer> {
    private static final int WRITE_INTERVAL_MILLIS = 20;

    enum Attack {
        /** Ordered queries that read until shortly before the work limit. */
        ORDERED,
        /** Ordered queries that compute until they exceed the work limit. */
        ENDLESS,
        /** Ordered queries that stay below the threshold of the budget. */
        SMALL,
        /** Stale queries that read until shortly before the work limit. */
        STALE,
        /** Ordered queries that only compute, in a loop that stays within the work limit. */
        COMPUTE
    }

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(names = "--seconds", paramLabel = "S", description = "The duration of each attack.")
    private int seconds = 20;

    @Option(names = "--burst", paramLabel = "N", description = "The queries that the attacker keeps in flight.")
    private int burst = 2_048;

    @Option(names = "--attacks", split = ",", paramLabel = "NAME", description = "Any of ${COMPLETION-CANDIDATES}.")
    private List<Attack> attacks = new ArrayList<>(List.of(Attack.values()));

    @Override
    public Integer call() {
        return Verdict.print(directory, this::measure);
    }

    private Verdict measure() throws IOException, InterruptedException {
        startCluster();
        int count = 0;
        long limitMillis;
        try (PbftClient client = connect(attacks.size() + 1)) {
            for (int bit = 1 << 16; bit >= 1 << 9; bit /= 2) {
                count += latencyMillis(client, count + bit) < 0 ? 0 : bit;
            }
            for (int i = 0; i < 1_000; i++) {
                latencyMillis(client, 1);
            }
            limitMillis = medianMillis(client, count) - medianMillis(client, 1);
        }
        long targetMillis = 250 + 2 * limitMillis;
        System.out.println("One work limit takes " + limitMillis + " ms.");
        List<Verdict> verdicts = new ArrayList<>();
        try (PbftClient writer = connect(0)) {
            for (int id = 1; id <= attacks.size(); id++) {
                PbftClient attacker = connect(id);
                verdicts.add(attack(attacks.get(id - 1), count, writer, attacker, targetMillis));
                System.out.println(verdicts.get(id - 1).figures());
                attacker.close(Duration.ZERO);
                // The revocation discards the attacker's backlog.
                run("client", "revoke", id);
            }
        }
        return Verdict.all("one work limit " + limitMillis + " ms, target " + targetMillis + " ms", verdicts);
    }

    /** Writes at a fixed rate, so that a stall affects as many writes as it would in an application. */
    private Verdict attack(Attack attack, int count, PbftClient writer, PbftClient attacker, long targetMillis)
            throws InterruptedException {
        KvClient store = new KvClient(writer);
        Bytes key = Bytes.utf8("key");
        store.putAsync(key, key).join();
        long view = writer.status().join().view();
        TypedClient sums = new TypedClient(attacker, "sums");
        Sum sum = switch (attack) {
            case ORDERED, STALE -> new Sum(count, true);
            case ENDLESS -> new Sum(Integer.MAX_VALUE, false);
            case SMALL -> new Sum(count / 800, true);
            case COMPUTE -> new Sum(count, false);
        };
        List<CompletableFuture<?>> queries = new ArrayList<>();
        List<CompletableFuture<Long>> writes = new ArrayList<>();
        while (writes.size() <= seconds * 1_000 / WRITE_INTERVAL_MILLIS) {
            queries.removeIf(CompletableFuture::isDone);
            while (queries.size() < burst) {
                queries.add(sums.read(sum, attack == Attack.STALE ? ReadMode.STALE : ReadMode.ORDERED));
            }
            long start = System.nanoTime();
            writes.add(store.putAsync(key, key).thenApply(done -> (System.nanoTime() - start) / 1_000_000));
            Thread.sleep(WRITE_INTERVAL_MILLIS);
        }
        long[] millis =
                writes.stream().mapToLong(CompletableFuture::join).sorted().toArray();
        long p99 = millis[millis.length * 99 / 100];
        long changes = writer.status().join().view() - view;
        return new Verdict(
                changes == 0 && p99 <= targetMillis,
                attack + " p50 " + millis[millis.length / 2] + " ms, p99 " + p99 + " ms, " + changes + " view changes");
    }

    private static long medianMillis(PbftClient client, int count) {
        return LongStream.generate(() -> latencyMillis(client, count))
                .limit(11)
                .sorted()
                .toArray()[5];
    }

    /** Returns -1 if the query fails. */
    private static long latencyMillis(PbftClient client, int count) {
        long start = System.nanoTime();
        return new TypedClient(client, "sums")
                .read(new Sum(count, true), ReadMode.ORDERED)
                .handle((sum, failure) -> failure == null ? (System.nanoTime() - start) / 1_000_000 : -1)
                .join();
    }

    private PbftClient connect(int id) {
        return PbftClient.connect(
                ClientConfig.fromDirectory(directory.resolve("cluster"), id).withDeadline(Duration.ofMinutes(10)));
    }

    private void startCluster() throws IOException, InterruptedException {
        Path jar = directory.resolve("sums.jar");
        writeJar(jar);
        int port = Ports.reserveConsecutive(4).get(0);
        run("init", "--services=kv", "--ledger", "--clients", attacks.size() + 2, "--base-port", port);
        for (int id = 0; id < 4; id++) {
            Path log = directory.resolve("replica-" + id + ".log");
            Path cluster = directory.resolve("cluster");
            Subprocess replica = Subprocess.startLogged(
                    Subprocess.pbftCommand("replica", "--dir", cluster, "--id", id, "--service", jar), log);
            Poll.everyMillis(200, Duration.ofMinutes(2)).until("a replica has started", () -> {
                replica.checkAlive();
                return Files.readString(log).contains(" serves");
            });
        }
        run("service", "activate", jar);
    }

    private void run(Object... words) throws IOException {
        String[] command = Stream.concat(Stream.of(words), Stream.of("--dir=" + directory.resolve("cluster")))
                .map(Object::toString)
                .toArray(String[]::new);
        StringWriter text = new StringWriter();
        if (Main.run(new PrintWriter(text), new PrintWriter(text), command) != 0) {
            throw new IOException("pbft " + String.join(" ", command) + " failed: " + text);
        }
    }

    private static void writeJar(Path file) throws IOException {
        try (ZipOutputStream jar = new ZipOutputStream(Files.newOutputStream(file))) {
            jar.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            jar.write("Pbft-Service: sums\nPbft-Service-Version: 1\n".getBytes(StandardCharsets.UTF_8));
            jar.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            jar.write(SumService.class.getName().getBytes(StandardCharsets.UTF_8));
            for (Class<?> type : List.of(SumService.class, Sum.class)) {
                String name = type.getName().replace('.', '/') + ".class";
                jar.putNextEntry(new ZipEntry(name));
                try (InputStream code = type.getResourceAsStream("/" + name)) {
                    code.transferTo(jar);
                }
            }
        }
    }
}
