package io.pbft.trials.chaos;

import io.pbft.client.ClientConfig;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/** The clients' load, which checks its own history while it runs. */
final class Workload {
    private static final int WORKERS_PER_CLIENT = 3;
    private static final int THINK_MILLIS_MAX = 200;

    /** Makes a value of about 100 KB at most, so that a compare-and-set can carry two of them. */
    private static final int COPIES_MAX = 7_000;

    private static final List<Call.Kind> REGISTER_CALLS = List.of(
            Call.Kind.PUT,
            Call.Kind.PUT,
            Call.Kind.COMPARE_AND_SET,
            Call.Kind.COMPARE_AND_SET,
            Call.Kind.DELETE,
            Call.Kind.ORDERED_READ,
            Call.Kind.FAST_READ,
            Call.Kind.FAST_READ);
    private static final List<Call.Kind> COUNTER_CALLS =
            List.of(Call.Kind.INCREMENT, Call.Kind.INCREMENT, Call.Kind.FAST_READ);

    private final Settings settings;
    private final PauseCheck pauses;
    private final Problems problems;
    private final KeyPool registers = new KeyPool("register/");
    private final KeyPool counters = new KeyPool("counter/");
    private final KeyPool etcdKeys = new KeyPool("etcd/");
    private final List<Worker> workers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicLong checked = new AtomicLong();
    private final AtomicLong checkedOnEtcd = new AtomicLong();
    private final AtomicLong unknown = new AtomicLong();
    private final AtomicLong kvWrites = new AtomicLong();
    private volatile boolean stopping;
    private volatile boolean awaitingRepair;

    Workload(Settings settings, PauseCheck pauses, Problems problems) {
        this.problems = problems;
        this.settings = settings;
        this.pauses = pauses;
    }

    /** Writes the keys that only enlarge the state. The workers read samples of them. */
    void preload(KvClient client) throws InterruptedException {
        Deque<CompletableFuture<?>> window = new ArrayDeque<>();
        for (int i = 0; i < settings.keys() || !window.isEmpty(); i++) {
            if (window.size() == ClientConfig.OUTSTANDING_MAX / 2 || i >= settings.keys()) {
                try {
                    window.remove().get();
                } catch (ExecutionException e) {
                    throw new Violation(Violation.Check.PAUSE, "Cannot preload the keys: " + e.getCause());
                }
                kvWrites.incrementAndGet();
            }
            if (i < settings.keys()) {
                window.add(client.putAsync(Bytes.utf8(preloadedKey(i)), Bytes.utf8("v" + i)));
            }
        }
    }

    private static String preloadedKey(int index) {
        return String.format(Locale.ROOT, "preloaded/%010d", index);
    }

    /** Starts the workers of one client. */
    void start(String client, Store store) {
        pauses.onProgress(client);
        for (int i = 0; i < WORKERS_PER_CLIENT; i++) {
            Worker worker = new Worker(workers.size(), client, store);
            workers.add(worker);
            startThread(worker::step, worker.random);
        }
    }

    /** Starts a sequential load, whose steps check their own results and return whether the outcome is known. */
    void startSequential(String client, BooleanSupplier load) {
        pauses.onProgress(client);
        Problems.Step step = () -> {
            if (load.getAsBoolean()) {
                pauses.onProgress(client);
                checked.incrementAndGet();
            } else {
                unknown.incrementAndGet();
            }
        };
        startThread(step, new Random(settings.seed()));
    }

    private void startThread(Problems.Step step, Random random) {
        Thread thread = new Thread(() -> repeat(step, random), "worker-" + threads.size());
        thread.setUncaughtExceptionHandler((failed, cause) -> problems.add(cause));
        threads.add(thread);
        thread.start();
    }

    private void repeat(Problems.Step step, Random random) {
        try {
            while (!stopping) {
                problems.attempt(step);
                // Half of the operations follow each other at once, so that they overlap with those of other workers.
                Thread.sleep(random.nextBoolean() ? 0 : random.nextInt(2 * THINK_MILLIS_MAX));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Until the repair, a worker with a history pauses at its first failure. Sequential loads continue. */
    void setAwaitingRepair(boolean awaiting) {
        awaitingRepair = awaiting;
    }

    void stop() throws InterruptedException {
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Adds the final value of each remaining key to its history. */
    void readRemainingKeys() throws InterruptedException {
        for (KeyPool pool : List.of(registers, counters, etcdKeys)) {
            Worker reader = workers.stream()
                    .filter(worker -> worker.usesEtcd() == pool.equals(etcdKeys))
                    .findFirst()
                    .orElseThrow();
            for (KeyHistory history : pool.remaining()) {
                if (!reader.perform(history, Call.of(Call.Kind.FAST_READ))) {
                    throw new Violation(
                            Violation.Check.PAUSE, "Cannot read " + history.key() + " from a healthy cluster");
                }
            }
        }
    }

    void checkRemainingKeys() throws InterruptedException {
        for (KeyPool pool : List.of(registers, counters, etcdKeys)) {
            for (KeyHistory history : pool.remaining()) {
                problems.attempt(() -> check(pool, history));
            }
        }
    }

    private void check(KeyPool pool, KeyHistory history) {
        long operations = history.check();
        checked.addAndGet(operations);
        checkedOnEtcd.addAndGet(pool.equals(etcdKeys) ? operations : 0);
    }

    /** Returns the number of acknowledged writes to the key-value service, all of which the ledger must contain. */
    long kvWrites() {
        return kvWrites.get();
    }

    String describe() {
        return checked + " checked (" + checkedOnEtcd + " through etcd), " + unknown + " of unknown outcome";
    }

    private final class Worker {
        private final int id;
        private final String client;
        private final Store store;
        private final Random random;
        private long values;

        Worker(int id, String client, Store store) {
            this.id = id;
            this.client = client;
            this.store = store;
            this.random = new Random(new Random(31 * settings.seed() + id).nextLong());
        }

        boolean usesEtcd() {
            return store instanceof EtcdStore;
        }

        private void step() throws InterruptedException {
            if (!usesEtcd() && settings.keys() > 0 && random.nextInt(10) == 0) {
                readPreloaded(random.nextInt(settings.keys()));
                return;
            }
            KeyPool pool = usesEtcd() ? etcdKeys : random.nextInt(3) == 0 ? counters : registers;
            List<Call.Kind> kinds = pool.equals(counters) ? COUNTER_CALLS : REGISTER_CALLS;
            KeyHistory history = pool.pick(random);
            Call.Kind kind = kinds.get(random.nextInt(kinds.size()));
            perform(
                    history,
                    switch (kind) {
                        case PUT -> new Call(kind, "", newValue());
                        case COMPARE_AND_SET -> new Call(kind, history.lastValue(), newValue());
                        default -> Call.of(kind);
                    });
            Optional<KeyHistory> rested = pool.takeRested();
            if (rested.isPresent()) {
                for (Call.Kind last : List.of(Call.Kind.ORDERED_READ, Call.Kind.DELETE)) {
                    perform(rested.get(), Call.of(last));
                }
                check(pool, rested.get());
            }
        }

        private String newValue() {
            boolean large = !usesEtcd() && random.nextInt(20) == 0;
            return id + "." + values++ + (large ? "*" + (1 + random.nextInt(COPIES_MAX)) + ";" : "");
        }

        private void readPreloaded(int index) throws InterruptedException {
            Optional<String> value = store.execute(preloadedKey(index), Call.of(Call.Kind.FAST_READ));
            if (value.isPresent() && !value.get().equals("v" + index)) {
                throw new Violation(
                        Violation.Check.LINEARIZABILITY, preloadedKey(index) + " has the value '" + value.get() + "'");
            }
            (value.isPresent() ? checked : unknown).incrementAndGet();
        }

        /** Returns whether the operation has a result. */
        boolean perform(KeyHistory history, Call call) throws InterruptedException {
            int index = history.invoke(id, call);
            Optional<String> result = store.execute(history.key(), call);
            if (result.isEmpty()) {
                unknown.incrementAndGet();
                // A failure may be immediate, and each unknown write doubles the checker's search.
                do {
                    Thread.sleep(stopping ? 0 : 1_000);
                } while (awaitingRepair);
                return false;
            }
            history.complete(index, result.get());
            if (!call.isRead()) {
                pauses.onProgress(client);
                kvWrites.addAndGet(usesEtcd() ? 0 : 1);
            }
            return true;
        }
    }
}
