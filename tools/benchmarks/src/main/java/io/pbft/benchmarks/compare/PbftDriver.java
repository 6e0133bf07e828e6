package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.Driver;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Drives pbft clients. Each identity connects when it is first needed. */
public final class PbftDriver implements Driver {
    /** Whether futures complete on the library's default executor, or on the network thread as in the etcd driver. */
    public enum Callbacks {
        DEFAULT,
        DIRECT
    }

    /**
     * Limits how many identities connect concurrently. The deadline of each first write covers the handshakes of its whole
     * group, which are slow while the JVMs are new.
     */
    private static final int CONCURRENT_CONNECTS_MAX = 8;

    private final ClientThreads threads =
            ClientThreads.of(Math.max(1, Runtime.getRuntime().availableProcessors() / 2));
    private final List<PbftClient> clients = new ArrayList<>();
    private final Path directory;
    private final ClusterConfig cluster;
    private final Callbacks callbacks;
    private volatile int activeClientCount = 1;

    public PbftDriver(Path directory, Callbacks callbacks) {
        this.callbacks = callbacks;
        this.directory = directory;
        this.cluster = ClientConfig.fromDirectory(directory, 0).cluster();
    }

    @Override
    public void prepare(int workers, int activeClients) {
        while (clients.size() < activeClients) {
            connect(Math.min(CONCURRENT_CONNECTS_MAX, activeClients - clients.size()));
        }
        activeClientCount = activeClients;
        put(0, Bytes.EMPTY).join();
    }

    private void connect(int more) {
        List<CompletableFuture<?>> answered = new ArrayList<>();
        for (int i = 0; i < more; i++) {
            int id = clients.size();
            Path key = directory.resolve("client-" + id).resolve(ClientConfig.KEY_FILE);
            ClientConfig config = ClientConfig.of(cluster, id, key);
            if (callbacks == Callbacks.DIRECT) {
                config = config.withCallbacks(Runnable::run);
            }
            PbftClient client = PbftClient.connect(
                    config.withOutstandingMax(LoadGenerator.OPEN_LOOP_IN_FLIGHT_MAX, config.outstandingBytesMax()),
                    threads);
            clients.add(client);
            answered.add(client.submit(new KvOperation.Put(Driver.workerKey(id), Bytes.EMPTY).encode()));
        }
        CompletableFuture.allOf(answered.toArray(CompletableFuture[]::new)).join();
    }

    @Override
    public CompletableFuture<?> put(int worker, Bytes key, Bytes value) {
        return clients.get(worker % activeClientCount).submit(new KvOperation.Put(key, value).encode());
    }

    @Override
    public CompletableFuture<?> read(int worker, Bytes key) {
        return clients.get(worker % activeClientCount)
                .read(new KvOperation.Get(key).encode(), ReadMode.FAST_RESULT_ONLY);
    }

    @Override
    public void close() {
        clients.forEach(PbftClient::close);
        threads.close();
    }
}
