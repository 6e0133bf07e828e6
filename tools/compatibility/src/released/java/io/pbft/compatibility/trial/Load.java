package io.pbft.compatibility.trial;

import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A client that submits operations and checks every result until standard input is closed. Each worker increments its
 * own key, which immediately exposes a lost or duplicated increment, and a key shared by all clients. For each input
 * line, the client prints the highest latency since the previous line.
 *
 * <p>With the third argument {@code registry}, each round also registers an asset in the registry example. The service rejects a
 * second registration, so it exposes a duplicate. Each worker reads all its assets at the end.
 *
 * <p>{@code RollingUpgrade} compiles it against the previous release, and runs it with both the released and the current jar.
 */
public final class Load {
    private static final int WORKERS = 4;
    private static final Bytes ALL = Bytes.utf8("load/all");

    /** The bytes that address the service "registry". */
    private static final Bytes REGISTRY = Bytes.fromHex("ff08").concat(Bytes.utf8("registry"));

    /** Replicas store the texts of failures, so both builds must reject these operations with the same words. */
    private static final List<String> INVALID = List.of(
            "{\"type\":\"Transfer\",\"id\":\"missing\",\"to\":\"birch\"}",
            "{\"type\":\"Register\",\"id\":\"UPPER\"}",
            "{\"type\":\"Register\",\"id\":\"a\",\"colour\":1}",
            "{\"type\":\"Register\",\"id\":[]}",
            "{\"type\":\"Unknown\"}",
            "{\"type\":");

    private final PbftClient client;
    private final boolean withRegistry;
    private final KvClient kv;
    private final String name;
    private final AtomicLong rounds = new AtomicLong();
    private final AtomicLong wrong = new AtomicLong();
    private final AtomicLong slowestNanos = new AtomicLong();
    private volatile boolean done;

    private Load(PbftClient client, String name, boolean withRegistry) {
        this.client = client;
        this.withRegistry = withRegistry;
        this.kv = new KvClient(client);
        this.name = name;
    }

    /** Exits with status 1 if an operation failed or returned an incorrect result. */
    public static void main(String[] args) throws Exception {
        ClientConfig config = ClientConfig.fromDirectory(Path.of(args[0]), Integer.parseInt(args[1]))
                .withDeadline(Duration.ofMinutes(5));
        boolean right;
        try (PbftClient client = PbftClient.connect(config)) {
            Load load = new Load(client, "load/" + args[1], List.of(args).contains("registry"));
            load.run();
            right = load.wrong.get() == 0;
            System.out.println(load.rounds + " rounds in all");
        }
        System.exit(right ? 0 : 1);
    }

    private void run() throws InterruptedException, IOException {
        List<Thread> workers = new ArrayList<>();
        for (int i = 0; i < WORKERS; i++) {
            Bytes key = Bytes.utf8(name + "/" + i);
            Thread worker = new Thread(() -> work(key));
            worker.start();
            workers.add(worker);
        }
        for (int read = System.in.read(); read >= 0; read = System.in.read()) {
            if (read == '\n') {
                System.out.println("slowest " + TimeUnit.NANOSECONDS.toMillis(slowestNanos.getAndSet(0)) + " ms, "
                        + rounds + " rounds");
            }
        }
        done = true;
        for (Thread worker : workers) {
            worker.join();
        }
    }

    private void work(Bytes key) {
        long count = 0;
        try {
            while (!done) {
                count++;
                expect(key, count, timed(() -> kv.increment(key, 1)));
                timed(() -> kv.increment(ALL, 1));
                Optional<Bytes> read = timed(
                        () -> KvClient.await(kv.getAsync(key, ReadMode.FAST)).value());
                expect(key, count, read.map(Bytes::toUtf8).map(Long::valueOf).orElse(0L));
                if (withRegistry) {
                    register(key, count);
                }
                rounds.incrementAndGet();
            }
            for (long round = 1; withRegistry && round <= count; round++) {
                String id = assetId(key, round);
                expectAsset(id, client.query(request("Get", id), ReadMode.FAST));
            }
        } catch (RuntimeException e) {
            wrong.incrementAndGet();
            System.out.println("WRONG " + key.toUtf8() + " at " + count + ": " + e);
        }
    }

    private void register(Bytes key, long round) {
        String id = assetId(key, round);
        expectAsset(id, timed(() -> client.call(request("Register", id))));
        String invalid = INVALID.get((int) (round % INVALID.size()));
        try {
            timed(() -> client.call(REGISTRY.concat(Bytes.utf8(invalid))));
        } catch (OperationFailedException expected) {
            return;
        }
        throw new IllegalStateException("the registry accepted " + invalid);
    }

    private static String assetId(Bytes key, long round) {
        return key.toUtf8().replace('/', '-') + "-" + round;
    }

    private static Bytes request(String type, String id) {
        return REGISTRY.concat(Bytes.utf8("{\"type\":\"" + type + "\",\"id\":\"" + id + "\"}"));
    }

    private static void expectAsset(String id, Reply reply) {
        String found = reply.result().toUtf8();
        if (!found.equals("{\"id\":\"" + id + "\",\"owner\":\"acme\"}")) {
            throw new IllegalStateException("the asset " + id + " is " + found);
        }
    }

    private <T> T timed(java.util.function.Supplier<T> operation) {
        long begun = System.nanoTime();
        T result = operation.get();
        slowestNanos.accumulateAndGet(System.nanoTime() - begun, Math::max);
        return result;
    }

    private static void expect(Bytes key, long expected, long found) {
        if (expected != found) {
            throw new IllegalStateException(key.toUtf8() + " is " + found + ", expected " + expected);
        }
    }
}
