package io.pbft.cli.demo;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Repeatedly kills the primary under steady load, and measures the outage and the throughput before and after it. It
 * can also kill the primary's successors at the same time, so that consecutive view changes fail.
 */
final class FailoverBenchmark implements AutoCloseable {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long STEP_SECONDS_MAX = 120;

    /** The measurements of one kill. */
    record KillResult(
            List<Integer> replicas,
            long viewBefore,
            long viewAfter,
            double pauseMillis,
            double perSecondBefore,
            double perSecondAfter) {}

    private final DemoCluster cluster;
    private final List<PbftClient> clients = new ArrayList<>();
    private final PauseMeter pauseMeter = new PauseMeter();
    private final AtomicLong completedCount = new AtomicLong();
    private final AtomicLong failedCount = new AtomicLong();
    private final Consumer<String> progress;
    private final int measureSeconds;
    private volatile boolean stopping;

    FailoverBenchmark(DemoCluster cluster, int measureSeconds, Consumer<String> progress) {
        this.cluster = cluster;
        this.measureSeconds = measureSeconds;
        this.progress = progress;
    }

    /** @param atOnce the number of consecutive primaries to kill together */
    List<KillResult> run(int identities, int kills, int atOnce) throws InterruptedException {
        cluster.config().replicas().forEach(replica -> cluster.start(replica.id()));
        await("all replicas to be up", () -> cluster.queryStatus().stream().allMatch(StatusResult::isRunning));
        for (int i = 0; i < identities; i++) {
            PbftClient client = PbftClient.connect(ClientConfig.of(
                    cluster.config(),
                    i,
                    cluster.clusterDirectory().clientDirectory(i).resolve("key.pem")));
            clients.add(client);
        }
        for (int i = 0; i < identities; i++) {
            submitInLoop(clients.get(i), new KvOperation.Increment(Bytes.utf8("failover/" + i), 1).encode());
        }
        progress.accept(identities + " clients with one operation outstanding each; warming up");
        TimeUnit.SECONDS.sleep(2L * measureSeconds);
        List<KillResult> done = new ArrayList<>();
        for (int i = 0; i < kills; i++) {
            KillResult kill = killAndMeasure(atOnce);
            done.add(kill);
            progress.accept(String.format(
                    Locale.ROOT,
                    "kill %d of %d: replicas %s, view %d to %d, downtime %.0f ms; %.0f/s before," + " %.0f/s after",
                    i + 1,
                    kills,
                    kill.replicas(),
                    kill.viewBefore(),
                    kill.viewAfter(),
                    kill.pauseMillis(),
                    kill.perSecondBefore(),
                    kill.perSecondAfter()));
        }
        stopping = true;
        return done;
    }

    private void submitInLoop(PbftClient client, Bytes operation) {
        var unused = client.submit(operation).whenComplete((reply, error) -> {
            if (error != null) {
                failedCount.incrementAndGet();
                return;
            }
            pauseMeter.recordReply();
            completedCount.incrementAndGet();
            if (!stopping) {
                submitInLoop(client, operation);
            }
        });
    }

    private KillResult killAndMeasure(int atOnce) throws InterruptedException {
        List<StatusResult> rows = cluster.queryStatus();
        int n = rows.size();
        long view = rows.stream()
                .filter(StatusResult::isRunning)
                .mapToLong(row -> row.requireStatus().view())
                .max()
                .orElseThrow();
        double before = measureThroughput();
        List<Integer> victims = new ArrayList<>();
        pauseMeter.reset();
        for (int i = 0; i < atOnce; i++) {
            int victim = (int) ((view + i) % n);
            victims.add(victim);
            cluster.kill(victim);
        }
        long seen = completedCount.get();
        await("an answer after the kill", () -> completedCount.get() > seen + clients.size());
        double after = measureThroughput();
        double pause = pauseMeter.longestMillis();
        List<ReplicaStatus> now = new ArrayList<>();
        cluster.queryStatus().stream().filter(StatusResult::isRunning).forEach(row -> now.add(row.requireStatus()));
        long viewAfter = now.stream().mapToLong(ReplicaStatus::view).max().orElse(-1);
        long goal = now.stream().mapToLong(ReplicaStatus::lastExecuted).max().orElse(0);
        victims.forEach(cluster::start);
        await(
                "replicas " + victims + " to catch up",
                () -> victims.stream().allMatch(victim -> {
                    StatusResult row = StatusResult.query(cluster.clusterDirectory(), victim);
                    return row.isRunning() && row.requireStatus().lastExecuted() >= goal;
                }));
        TimeUnit.SECONDS.sleep(measureSeconds);
        return new KillResult(victims, view, viewAfter, pause, before, after);
    }

    private double measureThroughput() throws InterruptedException {
        long startNanos = System.nanoTime();
        long count = completedCount.get();
        TimeUnit.SECONDS.sleep(measureSeconds);
        return (completedCount.get() - count) / ((System.nanoTime() - startNanos) / 1e9);
    }

    private void await(String description, BooleanSupplier condition) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(STEP_SECONDS_MAX);
        while (!condition.getAsBoolean()) {
            if (failedCount.get() > 0) {
                throw CliException.failed(failedCount.get() + " operations failed while waiting for " + description);
            }
            if (System.nanoTime() - deadline > 0) {
                throw CliException.unreachable("timed out waiting for " + description);
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    static ObjectNode toJson(List<KillResult> kills) {
        ObjectNode document = Json.object();
        double[] pauses =
                kills.stream().mapToDouble(KillResult::pauseMillis).sorted().toArray();
        document.putObject("pauseMillis")
                .put("min", pauses[0])
                .put("median", pauses[pauses.length / 2])
                .put("p90", pauses[Math.min(pauses.length - 1, pauses.length * 9 / 10)])
                .put("max", pauses[pauses.length - 1]);
        ArrayNode rows = document.putArray("kills");
        for (KillResult kill : kills) {
            ObjectNode row = rows.addObject();
            ArrayNode replicas = row.putArray("replicas");
            kill.replicas().forEach(replicas::add);
            row.put("viewBefore", kill.viewBefore());
            row.put("viewAfter", kill.viewAfter());
            row.put("pauseMillis", kill.pauseMillis());
            row.put("perSecondBefore", kill.perSecondBefore());
            row.put("perSecondAfter", kill.perSecondAfter());
        }
        return document;
    }

    @Override
    public void close() {
        stopping = true;
        clients.forEach(PbftClient::close);
    }
}
