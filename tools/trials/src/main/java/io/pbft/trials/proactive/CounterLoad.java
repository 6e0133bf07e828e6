package io.pbft.trials.proactive;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/** Increments one counter in a closed loop. A lost increment repeats a result, and a duplicated one skips a result. */
final class CounterLoad implements AutoCloseable {
    private static final Bytes KEY = Bytes.utf8("counter");
    private static final int CLIENTS = 4;
    private static final int OUTSTANDING_PER_CLIENT = 25;

    private final List<PbftClient> clients = new ArrayList<>();
    private final CountDownLatch loopsEnded = new CountDownLatch(CLIENTS * OUTSTANDING_PER_CLIENT);
    private final BitSet seenValues = new BitSet();
    private long completedCount;
    private long lastReplyNanos = System.nanoTime();
    private long longestPauseNanos;
    private Optional<Throwable> failure = Optional.empty();
    private volatile boolean stopping;

    CounterLoad(Path directory) {
        for (int id = 0; id < CLIENTS; id++) {
            clients.add(PbftClient.connect(ClientConfig.fromDirectory(directory, id)));
            KvClient kv = new KvClient(clients.get(id));
            for (int i = 0; i < OUTSTANDING_PER_CLIENT; i++) {
                increment(kv);
            }
        }
    }

    private void increment(KvClient kv) {
        var unused = kv.incrementAsync(KEY, 1).whenComplete((answer, error) -> {
            if (error == null) {
                record(answer.value());
            } else {
                recordFailure(error);
            }
            if (error == null && !stopping) {
                increment(kv);
            } else {
                loopsEnded.countDown();
            }
        });
    }

    private synchronized void record(long result) {
        long now = System.nanoTime();
        longestPauseNanos = Math.max(longestPauseNanos, now - lastReplyNanos);
        lastReplyNanos = now;
        seenValues.set(Math.toIntExact(result));
        completedCount++;
    }

    private synchronized void recordFailure(Throwable error) {
        failure = Optional.of(error);
    }

    synchronized long completedCount() {
        return completedCount;
    }

    /** Returns the longest time without a completed write since the previous call, including an ongoing pause. */
    synchronized double takeLongestPauseMillis() {
        long longest = Math.max(longestPauseNanos, System.nanoTime() - lastReplyNanos);
        longestPauseNanos = 0;
        return longest / 1e6;
    }

    /** Stops the load, and returns a description of any failed, lost or duplicated operation. */
    Optional<String> stopAndCheck(KvClient reader) throws InterruptedException {
        stopping = true;
        loopsEnded.await();
        long stored = Long.parseLong(reader.get(KEY).orElseThrow().toUtf8());
        synchronized (this) {
            if (stored != completedCount || seenValues.nextClearBit(1) != completedCount + 1) {
                return Optional.of(completedCount + " increments had " + seenValues.cardinality()
                        + " different results, and the counter is " + stored);
            }
            return failure.map(error -> "an operation failed: " + error);
        }
    }

    @Override
    public void close() {
        stopping = true;
        clients.forEach(PbftClient::close);
    }
}
