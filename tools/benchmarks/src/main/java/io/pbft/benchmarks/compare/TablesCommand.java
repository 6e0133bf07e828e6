package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.ServiceJar;
import io.pbft.benchmarks.compare.AccountVersions.Balance;
import io.pbft.benchmarks.compare.AccountVersions.Put;
import io.pbft.benchmarks.compare.AccountVersions.Total;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.Main;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run tables}. */
@Command(
        name = "tables",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Index, convert and drop a table under load, and kill a backup during each change."
                + " Exits with 1 after a view change, a pause of more than one second,"
                + " or a failed read of the existing index.")
public final class TablesCommand implements Callable<Integer> {
    private static final List<String> CHANGES = List.of("index", "convert", "drop");
    private static final int ROWS_PER_PUT = 500;
    private static final int READ_PAUSE_MILLIS = 20;

    /** The replicas index at most 5,120 rows per second, so the kill precedes the middle of the change. */
    private static final int ROWS_PER_MILLI_BEFORE_KILL = 12;

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(names = "--rows", paramLabel = "N", description = "The rows of the table.")
    private int rows = 1_000_000;

    @Option(names = "--rate", paramLabel = "N", description = "The writes per second during the changes.")
    private int rate = 100;

    @Override
    public Integer call() {
        return Verdict.print(directory, this::measure);
    }

    private Verdict measure() throws IOException, InterruptedException {
        Path jars = Files.createDirectory(directory.resolve("jars"));
        for (int version = 1; version <= 4; version++) {
            ServiceJar.write(jar(version), "accounts", version, AccountVersions.ALL.get(version - 1));
        }
        Path cluster = directory.resolve("cluster");
        try (PbftService replicas = PbftService.start(cluster, 2, List.of("--service=" + jars), "--ledger");
                PbftClient client = PbftClient.connect(
                        ClientConfig.fromDirectory(cluster, 1).withDeadline(Duration.ofMinutes(2)));
                PbftClient second = PbftClient.connect(ClientConfig.fromDirectory(cluster, 0))) {
            TypedClient accounts = new TypedClient(client, "accounts");
            activate(1);
            for (int from = 0; from < rows; from += ROWS_PER_PUT) {
                accounts.call(new Put(from, Math.min(ROWS_PER_PUT, rows - from)));
            }
            List<Verdict> verdicts = new ArrayList<>();
            for (int version = 2; version <= 4; version++) {
                verdicts.add(change(version, replicas, accounts, new IndexReader(new TypedClient(second, "accounts"))));
                System.out.println(verdicts.get(version - 2).figures());
            }
            return Verdict.all(rows + " rows", verdicts);
        }
    }

    private Verdict change(int version, PbftService replicas, TypedClient accounts, IndexReader reader)
            throws IOException, InterruptedException {
        int primary = replicas.leader();
        int backup = (primary + version - 1) % PbftService.REPLICAS;
        long view =
                replicas.awaitStatus(primary, "report its status", any -> true).view();
        long start = System.nanoTime();
        Load load = new Load(accounts);
        ScheduledExecutorService clients = Executors.newScheduledThreadPool(2);
        Future<?> writing = clients.scheduleAtFixedRate(load::write, 0, 1_000_000 / rate, TimeUnit.MICROSECONDS);
        // The last change drops the index together with its table.
        Future<?> reading = clients.scheduleWithFixedDelay(
                version < 4 ? reader::read : () -> {}, 0, READ_PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        boolean killedInTime;
        try {
            activate(version);
            Thread.sleep(rows / ROWS_PER_MILLI_BEFORE_KILL);
            List<String> command = replicas.commandLine(backup);
            replicas.kill(backup);
            killedInTime = !isComplete(version, accounts, 0);
            replicas.restart(command);
            Poll.everyMillis(1_000, Duration.ofHours(1))
                    .until("the change is complete", () -> isComplete(version, accounts, 0));
        } finally {
            writing.cancel(false);
            reading.cancel(false);
            clients.shutdown();
        }
        long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds();
        boolean readAll = clients.awaitTermination(2, TimeUnit.MINUTES) && reader.failures.isEmpty();
        long[] millis =
                load.writes.stream().mapToLong(CompletableFuture::join).sorted().toArray();
        ReplicaStatus end = replicas.awaitStatus(primary, "report its status", any -> true);
        replicas.awaitStatus(backup, "catch up", status -> status.lastExecuted() >= end.lastExecuted());
        boolean complete = IntStream.range(0, 100).allMatch(i -> isComplete(version, accounts, 99 * i));
        return new Verdict(
                complete && readAll && killedInTime && end.view() == view && load.pauseMillis() <= 1_000,
                CHANGES.get(version - 2) + " " + seconds + " s, " + (end.view() - view)
                        + " view changes, longest pause "
                        + load.pauseMillis() + " ms, latency p50 " + millis[millis.length / 2] + " ms, max "
                        + millis[millis.length - 1] + " ms, " + reader.describe()
                        + (killedInTime ? "" : ", ended before the kill"));
    }

    /** Throws if the index gives an incomplete answer. */
    private boolean isComplete(int version, TypedClient accounts, int owner) {
        try {
            long total = accounts.call(new Total(owner));
            long euros = LongStream.iterate(owner, id -> id < rows, id -> id + AccountVersions.OWNERS)
                    .sum();
            if (version < 4 && total != 100 * euros) {
                throw new IllegalStateException("The index returned " + total + " cents for " + euros + " euros");
            }
            return version < 4 || total == 0;
        } catch (OperationFailedException e) {
            if (String.valueOf(e.getMessage()).contains("INDEX_BUILDING")) {
                return false;
            }
            throw e;
        }
    }

    /** Reads random rows through the existing index, without retries. */
    private final class IndexReader {
        final Queue<String> failures = new ConcurrentLinkedQueue<>();
        private final TypedClient accounts;
        private long reads;

        IndexReader(TypedClient accounts) {
            this.accounts = accounts;
        }

        synchronized void read() {
            long id = ThreadLocalRandom.current().nextInt(rows);
            reads++;
            try {
                if (accounts.query(new Balance(id)) != 100 * id) {
                    failures.add("a wrong balance of account " + id);
                }
            } catch (RuntimeException e) {
                failures.add(e.toString());
            }
        }

        synchronized String describe() {
            return failures.size() + " of " + reads + " index reads failed"
                    + (failures.isEmpty() ? "" : ", the first with " + failures.peek());
        }
    }

    /** Overwrites random rows, and measures the longest time without a reply. */
    private final class Load {
        final Queue<CompletableFuture<Long>> writes = new ConcurrentLinkedQueue<>();
        private final TypedClient accounts;
        private long lastReplyNanos = System.nanoTime();
        private long pauseNanos;

        Load(TypedClient accounts) {
            this.accounts = accounts;
        }

        void write() {
            long sent = System.nanoTime();
            Put put = new Put(ThreadLocalRandom.current().nextInt(rows), 1);
            writes.add(accounts.submit(put).thenApply(done -> onReply(sent)));
        }

        private synchronized long onReply(long sent) {
            long now = System.nanoTime();
            pauseNanos = Math.max(pauseNanos, now - lastReplyNanos);
            lastReplyNanos = now;
            return (now - sent) / 1_000_000;
        }

        synchronized long pauseMillis() {
            return pauseNanos / 1_000_000;
        }
    }

    private void activate(int version) throws IOException {
        StringWriter text = new StringWriter();
        String[] command = {
            "service",
            "activate",
            "--dir=" + directory.resolve("cluster"),
            jar(version).toString()
        };
        if (Main.run(new PrintWriter(text), new PrintWriter(text), command) != 0) {
            throw new IOException("Cannot activate version " + version + ": " + text);
        }
    }

    private Path jar(int version) {
        return directory.resolve("jars/accounts-" + version + ".jar");
    }
}
