package io.pbft.cli.demo;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.Reply;
import io.pbft.client.core.Ignored;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Generates the demo's load and checks every result. Each worker owns its keys, so it can predict the exact results of
 * its compare-and-sets, increments, reads and scans. All workers also increment one shared counter. A lost or repeated
 * increment leaves a gap in the counter's results, and an increment of a stale value produces a duplicate.
 *
 * <p>{@link #start}, {@link #stop} and {@link #close} must be called from one thread. The other methods are
 * thread-safe.
 */
final class DemoWorkload implements AutoCloseable {
    static final Bytes COUNTER_KEY = Bytes.utf8("counter");

    private static final int KEYS_PER_WORKER = 8;
    private static final int PROBLEMS_MAX = 20;
    private static final long LATENCY_MICROS_MAX = 120_000_000;

    private final List<PbftClient> clients = new ArrayList<>();
    private final List<Worker> workers = new ArrayList<>();
    private final Queue<String> failedOperations = new ConcurrentLinkedQueue<>();
    private final Queue<String> incorrectResults = new ConcurrentLinkedQueue<>();
    private final AtomicLong completedCount = new AtomicLong();
    private final Histogram latencyMicros = new ConcurrentHistogram(LATENCY_MICROS_MAX, 3);
    private final PauseMeter pauseMeter = new PauseMeter();
    private volatile boolean stopping;

    DemoWorkload(List<ClientConfig> identities, int workersPerClient) {
        for (ClientConfig identity : identities) {
            PbftClient client = PbftClient.connect(identity);
            clients.add(client);
            for (int i = 0; i < workersPerClient; i++) {
                workers.add(new Worker(client, workers.size()));
            }
        }
    }

    void start() {
        pauseMeter.reset();
        workers.forEach(Worker::start);
    }

    /** Waits until every worker has completed its current operation. */
    void stop() throws InterruptedException {
        stopping = true;
        for (Worker worker : workers) {
            worker.join();
        }
    }

    @Override
    public void close() {
        stopping = true;
        clients.forEach(PbftClient::close);
    }

    long completedCount() {
        return completedCount.get();
    }

    /** Returns the total number of connections from the clients to the replicas. */
    int connectionCount() {
        return clients.stream()
                .mapToInt(client -> PbftClient.await(client.connectedReplicas()))
                .sum();
    }

    long outvotedReplies() {
        return clients.stream()
                .map(client -> PbftClient.await(client.report()).ignored())
                .mapToLong(ignored -> ignored.getOrDefault(Ignored.OUTVOTED, 0L))
                .sum();
    }

    PauseMeter pauseMeter() {
        return pauseMeter;
    }

    Histogram latencyMicros() {
        return latencyMicros;
    }

    /** Returns the operations that failed or timed out. */
    List<String> failedOperations() {
        return List.copyOf(failedOperations);
    }

    /** Returns the results that differed from the model. */
    List<String> incorrectResults() {
        return List.copyOf(incorrectResults);
    }

    boolean hasFailed() {
        return !failedOperations.isEmpty() || !incorrectResults.isEmpty();
    }

    /** Checks the shared counter after the load has stopped. Returns the problem, if any. */
    Optional<String> checkCounter() {
        BitSet seen = new BitSet();
        long increments = 0;
        for (Worker worker : workers) {
            for (long result : worker.counterResults) {
                if (result < 1 || result > Integer.MAX_VALUE || seen.get((int) result)) {
                    return Optional.of("the number " + result + " was given to two increments");
                }
                seen.set((int) result);
                increments++;
            }
        }
        long value = decodeNumber(clients.get(0).query(new KvOperation.Get(COUNTER_KEY).encode(), ReadMode.ORDERED));
        if (value != increments || seen.length() - 1 != Math.max(increments, 0)) {
            return Optional.of("the counter is " + value + " after " + increments
                    + " increments, and the highest result was " + (seen.length() - 1));
        }
        return Optional.empty();
    }

    /**
     * Compares the service's state with the workers' models after the load has stopped. Returns the first difference,
     * if any.
     */
    Optional<String> checkState() {
        for (Worker worker : workers) {
            Map<Bytes, Bytes> found = worker.scan(ReadMode.ORDERED);
            if (!found.equals(worker.expectedState)) {
                return Optional.of(worker.prefix + " should hold " + worker.expectedState + " and holds " + found);
            }
        }
        return Optional.empty();
    }

    /** Executes one more operation and returns its receipt. */
    Receipt putAndGetReceipt() {
        return clients.get(0)
                .call(new KvOperation.Put(Bytes.utf8("receipt"), Bytes.utf8("this was agreed on")).encode())
                .receipt()
                .orElseThrow(() -> new IllegalStateException("an ordered operation came back without a receipt"));
    }

    private static long decodeNumber(Reply reply) {
        KvResult.Value found = (KvResult.Value) KvResult.decode(reply.result());
        return found.value().map(bytes -> Long.parseLong(bytes.toUtf8())).orElse(0L);
    }

    private static void recordProblem(Queue<String> problems, String problem) {
        if (problems.size() < PROBLEMS_MAX) {
            problems.add(problem);
        }
    }

    /** Executes one operation at a time in a closed loop. */
    private final class Worker extends Thread {
        private final PbftClient client;
        private final SplittableRandom random;
        private final String prefix;
        private final Bytes sumKey;
        private final TreeMap<Bytes, Bytes> expectedState = new TreeMap<>();
        private final List<Long> counterResults = new ArrayList<>();
        private long expectedSum;
        private long lastCounterResult;
        private long nextValueNumber;

        Worker(PbftClient client, int number) {
            super("demo-worker-" + number);
            setDaemon(true);
            this.client = client;
            this.random = new SplittableRandom(number);
            this.prefix = "worker-" + number + "/";
            this.sumKey = Bytes.utf8(prefix + "sum");
        }

        @Override
        public void run() {
            while (!stopping && !hasFailed()) {
                try {
                    runRandomOperation();
                    completedCount.incrementAndGet();
                } catch (PbftException e) {
                    recordProblem(failedOperations, prefix + ": " + e.getMessage());
                } catch (RuntimeException e) {
                    recordProblem(incorrectResults, prefix + ": " + e);
                }
            }
        }

        private void runRandomOperation() {
            Bytes key = Bytes.utf8(prefix + "key-" + random.nextInt(KEYS_PER_WORKER));
            int roll = random.nextInt(100);
            if (roll < 30) {
                incrementSharedCounter();
            } else if (roll < 50) {
                incrementOwnSum(1 + random.nextInt(9));
            } else if (roll < 65) {
                compareAndSet(key, Optional.ofNullable(expectedState.get(key)), true);
            } else if (roll < 70) {
                compareAndSet(key, Optional.of(Bytes.utf8("never written")), false);
            } else if (roll < 80) {
                put(key);
            } else if (roll < 84) {
                KvResult.Deleted found = (KvResult.Deleted) write(new KvOperation.Delete(key));
                expect("delete " + key.toUtf8(), expectedState.remove(key) != null, found.existed());
            } else if (roll < 97) {
                ReadMode mode = roll < 94 ? ReadMode.FAST : ReadMode.ORDERED;
                KvResult.Value found = (KvResult.Value) read(new KvOperation.Get(key), mode);
                expect("get " + key.toUtf8(), Optional.ofNullable(expectedState.get(key)), found.value());
            } else {
                expect("scan " + prefix, expectedState, scan(ReadMode.FAST));
            }
        }

        private void incrementSharedCounter() {
            long result = ((KvResult.Incremented) write(new KvOperation.Increment(COUNTER_KEY, 1))).value();
            counterResults.add(result);
            if (result <= lastCounterResult) {
                recordProblem(
                        incorrectResults,
                        prefix + ": the shared counter went from " + lastCounterResult + " to " + result);
            }
            lastCounterResult = result;
        }

        private void incrementOwnSum(int by) {
            expectedSum += by;
            KvResult.Incremented result = (KvResult.Incremented) write(new KvOperation.Increment(sumKey, by));
            expect("incr " + sumKey.toUtf8(), expectedSum, result.value());
            expectedState.put(sumKey, Bytes.utf8(Long.toString(expectedSum)));
        }

        private void compareAndSet(Bytes key, Optional<Bytes> expected, boolean succeeds) {
            Bytes value = newValue();
            KvResult.Swapped result = (KvResult.Swapped) write(new KvOperation.CompareAndSet(key, expected, value));
            expect("cas " + key.toUtf8(), succeeds, result.done());
            if (succeeds) {
                expectedState.put(key, value);
            }
        }

        private void put(Bytes key) {
            Bytes value = newValue();
            expect("put " + key.toUtf8(), new KvResult.Done(), write(new KvOperation.Put(key, value)));
            expectedState.put(key, value);
        }

        private Bytes newValue() {
            return Bytes.utf8(prefix + nextValueNumber++);
        }

        private Map<Bytes, Bytes> scan(ReadMode mode) {
            KvOperation.Scan all =
                    new KvOperation.Scan(Bytes.utf8(prefix), Optional.empty(), KvOperation.SCAN_ENTRIES_MAX);
            Map<Bytes, Bytes> found = new TreeMap<>();
            ((KvResult.Entries) read(all, mode)).entries().forEach(entry -> found.put(entry.key(), entry.value()));
            return found;
        }

        private KvResult write(KvOperation operation) {
            KvResult result = callAndRecordLatency(() -> client.call(operation.encode()));
            pauseMeter.recordReply();
            return result;
        }

        private KvResult read(KvOperation operation, ReadMode mode) {
            return callAndRecordLatency(() -> client.query(operation.encode(), mode));
        }

        private KvResult callAndRecordLatency(java.util.function.Supplier<Reply> call) {
            long startNanos = System.nanoTime();
            KvResult result = KvResult.decode(call.get().result());
            latencyMicros.recordValue(Math.min(LATENCY_MICROS_MAX, (System.nanoTime() - startNanos) / 1_000));
            return result;
        }

        private void expect(String description, @Nullable Object predicted, @Nullable Object found) {
            if (predicted == null || !predicted.equals(found)) {
                recordProblem(incorrectResults, description + " should give " + predicted + " and gave " + found);
            }
        }
    }
}
