package io.pbft.benchmarks.rival;

import io.pbft.benchmarks.Driver;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** Drives Apache ZooKeeper sessions through the asynchronous API, with one node per key. */
public final class ZooKeeperDriver implements Driver {
    private static final int SESSION_MILLIS = 60_000;
    private static final int CONNECT_SECONDS_MAX = 60;

    private final List<ZooKeeper> sessions = new ArrayList<>();
    private int createdNodeCount;
    private volatile int activeClientCount = 1;

    /** @param ports the client ports of the servers */
    public ZooKeeperDriver(List<Integer> ports, int activeClientCount) throws IOException, InterruptedException {
        String servers =
                String.join(",", ports.stream().map(port -> "127.0.0.1:" + port).toList());
        CountDownLatch connected = new CountDownLatch(activeClientCount);
        for (int i = 0; i < activeClientCount; i++) {
            sessions.add(new ZooKeeper(servers, SESSION_MILLIS, event -> {
                if (event.getState() == Watcher.Event.KeeperState.SyncConnected) {
                    connected.countDown();
                }
            }));
        }
        if (!connected.await(CONNECT_SECONDS_MAX, TimeUnit.SECONDS)) {
            throw new IOException("ZooKeeper's servers do not answer on " + servers + "; see their logs");
        }
    }

    @Override
    public void prepare(int workers, int among) throws InterruptedException, KeeperException {
        activeClientCount = among;
        for (; createdNodeCount < workers; createdNodeCount++) {
            sessions.get(0)
                    .create(
                            path(Driver.workerKey(createdNodeCount)),
                            new byte[0],
                            ZooDefs.Ids.OPEN_ACL_UNSAFE,
                            CreateMode.PERSISTENT);
        }
    }

    @Override
    public CompletableFuture<?> put(int worker, Bytes key, Bytes value) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        sessions.get(worker % activeClientCount)
                .setData(
                        path(key),
                        value.toByteArray(),
                        -1,
                        (code, path, context, stat) -> complete(done, code, path),
                        null);
        return done;
    }

    /** Reads from the server that the session is connected to, which is ZooKeeper's only read mode. */
    @Override
    public CompletableFuture<?> read(int worker, Bytes key, ReadConsistency mode) {
        if (mode != ReadConsistency.FAST) {
            throw new UnsupportedOperationException("ZooKeeper does not support ordered reads");
        }
        CompletableFuture<Void> done = new CompletableFuture<>();
        sessions.get(worker % activeClientCount)
                .getData(path(key), false, (code, path, context, data, stat) -> complete(done, code, path), null);
        return done;
    }

    @Override
    public CompletableFuture<?> insert(int worker, Bytes key, Bytes value) {
        return create(worker, path(key), value, CreateMode.PERSISTENT);
    }

    @Override
    public CompletableFuture<?> create(int worker, Bytes value) {
        return create(worker, path(Driver.workerKey(worker)) + "/n-", value, CreateMode.PERSISTENT_SEQUENTIAL);
    }

    private CompletableFuture<?> create(int worker, String node, Bytes value, CreateMode mode) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        sessions.get(worker % activeClientCount)
                .create(
                        node,
                        value.toByteArray(),
                        ZooDefs.Ids.OPEN_ACL_UNSAFE,
                        mode,
                        (code, path, context, name) -> complete(done, code, path),
                        null);
        return done;
    }

    private static void complete(CompletableFuture<Void> done, int code, String path) {
        if (code == KeeperException.Code.OK.intValue()) {
            done.complete(null);
        } else {
            done.completeExceptionally(KeeperException.create(KeeperException.Code.get(code), path));
        }
    }

    private static String path(Bytes key) {
        return "/" + new String(key.toByteArray(), StandardCharsets.UTF_8).replace('/', '-');
    }

    @Override
    public void close() throws IOException {
        try {
            for (ZooKeeper session : sessions) {
                session.close();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while sessions were closed");
        }
    }
}
