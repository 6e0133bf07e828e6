package io.pbft.cli.bench;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.load.KeySpace;
import io.pbft.cli.load.Load;
import io.pbft.cli.load.ProcessUsage;
import io.pbft.cli.support.CliException;
import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.HdrHistogram.Histogram;

/** Runs a {@link Load} against a cluster and measures the resource usage of the local replicas. */
final class Bench implements AutoCloseable {
    static final int WRITE = 0;
    static final int READ = 1;

    private static final Bytes READ_KEY = Bytes.utf8("bench/read");
    private static final int REPORT_SECONDS = 1;

    private final ClientThreads threads =
            ClientThreads.of(Math.max(1, Runtime.getRuntime().availableProcessors() / 2));
    private final ClusterDirectory clusterDirectory;
    private final ClusterConfig cluster;
    private final Plan plan;
    private final Consumer<String> progress;
    private final List<PbftClient> clients = new ArrayList<>();
    private final List<SplittableRandom> randoms = new ArrayList<>();
    private final List<Bytes> writes = new ArrayList<>();
    private final Bytes read = new KvOperation.Get(READ_KEY).encode();

    /**
     * @param outstanding operations in flight per client, in a closed loop
     * @param size size of a written value in bytes
     * @param replySize size of a read value in bytes
     * @param readShare fraction of operations that are reads, from 0 to 1
     * @param perSecond the open-loop rate, or 0 for a closed loop
     * @param keySpace the keys to read and write; if empty, each worker overwrites its own key
     * @param load whether to write every key of the key space before the warm-up
     */
    record Plan(
            int outstanding,
            int size,
            int replySize,
            double readShare,
            ReadMode readMode,
            double perSecond,
            int warmUpSeconds,
            int seconds,
            Optional<KeySpace> keySpace,
            boolean load) {}

    /**
     * @param replicas resource usage of the local replicas during the measurement
     * @param loaded the measurement of the load phase, if there was one
     */
    record Result(
            Load.IntervalResult measured,
            List<ReplicaCost> replicas,
            double clientCpuSeconds,
            StageTimes stages,
            Optional<Load.IntervalResult> loaded) {}

    Bench(
            ClusterDirectory clusterDirectory,
            ClusterConfig cluster,
            List<ClientConfig> identities,
            Plan plan,
            Consumer<String> progress) {
        this.clusterDirectory = clusterDirectory;
        this.cluster = cluster;
        this.plan = plan;
        this.progress = progress;
        identities.forEach(identity -> clients.add(PbftClient.connect(identity, threads)));
        byte[] bytes = new byte[plan.size()];
        new SplittableRandom(plan.size()).nextBytes(bytes);
        Bytes value = Bytes.wrap(bytes);
        for (int i = 0; i < workers(); i++) {
            Bytes key = Bytes.utf8("bench/" + i % clients.size() + "/" + i / clients.size());
            writes.add(new KvOperation.Put(key, value).encode());
            randoms.add(new SplittableRandom(i));
        }
    }

    private int workers() {
        return clients.size() * plan.outstanding();
    }

    Result run() throws InterruptedException {
        clients.get(0).call(new KvOperation.Put(READ_KEY, Bytes.wrap(new byte[plan.replySize()])).encode());
        Optional<Load.IntervalResult> loaded = plan.load() && plan.keySpace().isPresent()
                ? Optional.of(loadKeys(plan.keySpace().get().keys()))
                : Optional.empty();
        try (Load load = new Load(2, this::startOperation)) {
            if (plan.perSecond() > 0) {
                load.startOpen(plan.perSecond(), workers());
            } else {
                load.startClosed(workers());
            }
            runPhase(load, "warm-up", plan.warmUpSeconds());
            long answeredBefore = load.completedCount();
            List<ReplicaCost.Sample> before = ReplicaCost.sample(clusterDirectory, cluster);
            ProcessUsage own = ProcessUsage.of(ProcessHandle.current().pid());
            load.beginMeasuring();
            runPhase(load, "measured", plan.seconds());
            Load.IntervalResult measured = load.endMeasuring();
            ProcessUsage ownCost =
                    ProcessUsage.of(ProcessHandle.current().pid()).since(own);
            long answered = load.completedCount() - answeredBefore;
            List<ReplicaCost.Sample> after = ReplicaCost.sample(clusterDirectory, cluster);
            return new Result(
                    measured,
                    ReplicaCost.between(before, after, measured.operations()),
                    ownCost.cpuSeconds(),
                    stages(before, after, measured, answered),
                    loaded);
        }
    }

    /** Writes each key once. */
    private Load.IntervalResult loadKeys(int keys) throws InterruptedException {
        AtomicInteger next = new AtomicInteger();
        try (Load load = new Load(1, worker -> put(worker, KeySpace.key(next.getAndIncrement())))) {
            load.beginMeasuring();
            load.startClosed(workers(), keys);
            CountDownLatch ended = new CountDownLatch(1);
            var unused = load.ended().whenComplete((nothing, failure) -> ended.countDown());
            while (!ended.await(REPORT_SECONDS, TimeUnit.SECONDS)) {
                progress.accept("loaded " + load.completedCount() + "/" + keys + " keys");
            }
            Load.IntervalResult measured = load.endMeasuring();
            if (!measured.errors().isEmpty()) {
                throw CliException.unreachable("cannot load the keys, because some writes failed: " + measured.errors()
                        + ". Check the cluster with pbft doctor");
            }
            return measured;
        }
    }

    private Load.PendingOperation put(int worker, Bytes key) {
        Bytes operation = new KvOperation.Put(key, KeySpace.randomValue(plan.size())).encode();
        return new Load.PendingOperation(
                WRITE, clients.get(worker % clients.size()).submit(operation));
    }

    private StageTimes stages(
            List<ReplicaCost.Sample> before,
            List<ReplicaCost.Sample> after,
            Load.IntervalResult measured,
            long answered) {
        Histogram ordered = plan.readMode() == ReadMode.ORDERED
                ? measured.all()
                : measured.latencyMicros().get(WRITE);
        double share = (double) ordered.getTotalCount() / Math.max(1, measured.operations());
        return StageTimes.between(before, after, ordered, share * answered);
    }

    private void runPhase(Load load, String phase, int seconds) throws InterruptedException {
        long last = load.completedCount();
        for (int i = 0; i < seconds; i += REPORT_SECONDS) {
            TimeUnit.SECONDS.sleep(REPORT_SECONDS);
            long now = load.completedCount();
            progress.accept(phase + " " + (i + REPORT_SECONDS) + "/" + seconds + " s: " + (now - last) / REPORT_SECONDS
                    + " operations/s");
            last = now;
        }
    }

    private Load.PendingOperation startOperation(int worker) {
        PbftClient client = clients.get(worker % clients.size());
        boolean reads = plan.readShare() > 0 && randoms.get(worker).nextDouble() < plan.readShare();
        if (plan.keySpace().isPresent()) {
            Bytes key = plan.keySpace().get().randomKey();
            return reads
                    ? new Load.PendingOperation(READ, client.read(new KvOperation.Get(key).encode(), plan.readMode()))
                    : put(worker, key);
        }
        CompletableFuture<?> answer = reads ? client.read(read, plan.readMode()) : client.submit(writes.get(worker));
        return new Load.PendingOperation(reads ? READ : WRITE, answer);
    }

    @Override
    public void close() {
        clients.forEach(PbftClient::close);
        threads.close();
    }
}
