package io.pbft.cli.gateway;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.pbft.cli.cluster.KnownEras;
import io.pbft.client.ClientConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.replica.server.admin.RequestThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;

/** Starts and stops the parts of an HTTP gateway. */
final class Gateway implements AutoCloseable {
    static final int CONNECTIONS_MAX = 1_024;

    /** The index needs about 140 bytes for a key, so it fills just over a quarter of the heap. */
    private static final int HEAP_BYTES_PER_KEY = 512;

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    /**
     * The files and limits of a gateway.
     *
     * @param configFile the {@code cluster.json}, next to which the configurations of earlier eras may be stored
     * @param data a directory that the caller has locked
     * @param requestTimeout the limit for a whole HTTP request, and for each write to an event stream
     */
    record Settings(
            Path configFile,
            Path data,
            Duration keyRetention,
            Optional<KeyInheritance.Choice> earlierKeys,
            Duration requestTimeout) {}

    /** These threads only deliver events, and each stream may block one. */
    private final ExecutorService callbacks = Executors.newCachedThreadPool(threads("gateway-events"));

    private final KeyedOperations operations;
    private final EraProofs eras;
    private final RequestThreads requestThreads;
    private final Routes routes;
    private final HttpServer server;

    /** @throws IOException if the address cannot be bound */
    Gateway(ClientConfig cluster, Access access, Settings settings) throws IOException {
        ClientConfig config = cluster.withCallbacks(callbacks)
                .withWhenFull(ClientConfig.WhenFull.FAIL_FAST)
                .withCloseTimeout(CLOSE_TIMEOUT);
        int keysMax = (int) Math.min(Integer.MAX_VALUE, Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_KEY);
        // Only the configuration of era 0 names the predecessor.
        Optional<Predecessor> predecessor =
                KnownEras.loadBeside(settings.configFile(), config.cluster()).configs().stream()
                        .flatMap(known -> known.era().predecessor().stream())
                        .findFirst();
        operations = new KeyedOperations(
                config,
                new KeyInheritance(predecessor, settings.earlierKeys()),
                settings.data(),
                settings.keyRetention(),
                keysMax,
                System::currentTimeMillis);
        try {
            server = bind(access);
        } catch (IOException e) {
            operations.close();
            throw e;
        }
        eras = new EraProofs(config, operations.client(), settings.configFile(), settings.data());
        // A connection's next request can start just before the thread of its previous request has finished.
        requestThreads = new RequestThreads(2 * CONNECTIONS_MAX, settings.requestTimeout());
        routes = new Routes(access, operations, eras, config.deadline(), requestThreads::restartTimeout);
        server.setExecutor(requestThreads);
        server.createContext("/", routes);
        server.start();
    }

    /** Sets the limits that the JDK's server reads from system properties when the process first uses it. */
    static void configureJdkServer() {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        System.setProperty("sun.net.httpserver.maxReqHeaderSize", "32768");
        System.setProperty("sun.net.httpserver.maxIdleConnections", Integer.toString(CONNECTIONS_MAX));
        System.setProperty("jdk.httpserver.maxConnections", Integer.toString(CONNECTIONS_MAX));
    }

    private static HttpServer bind(Access access) throws IOException {
        if (access.tls().isEmpty()) {
            return HttpServer.create(access.address(), CONNECTIONS_MAX);
        }
        HttpsServer server = HttpsServer.create(access.address(), CONNECTIONS_MAX);
        server.setHttpsConfigurator(new HttpsConfigurator(access.tls().get()));
        return server;
    }

    static ThreadFactory threads(String name) {
        return task -> {
            Thread thread = new Thread(task, name);
            thread.setDaemon(true);
            return thread;
        };
    }

    int port() {
        return server.getAddress().getPort();
    }

    boolean isIdle() {
        return routes.isIdle();
    }

    /** Returns a future that fails if the gateway can no longer store keys, or its client has stopped. */
    CompletableFuture<Void> failure() {
        return operations.failure();
    }

    /** Closes the client first, so that waiting requests still receive an answer. */
    @Override
    public void close() {
        operations.close();
        server.stop(isIdle() ? 0 : 1);
        requestThreads.close();
        eras.close();
        callbacks.shutdown();
    }
}
