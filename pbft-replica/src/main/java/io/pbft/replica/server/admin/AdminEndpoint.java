package io.pbft.replica.server.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.frontend.HostHeader;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.status.HealthReport;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves a replica's status to operators over HTTP. The endpoint always listens on an ephemeral loopback port, which it
 * records in {@code admin.json}, and optionally on a configured address. It requires no authentication, because it
 * exposes no secrets and changes no state. On a loopback address, all routes but the health checks verify the
 * {@link HostHeader}, so that web pages cannot read them.
 *
 * <pre>
 * /ui             the status page; also served at / on the configured address
 * /status         a {@link ReplicaStatus} as JSON
 * /cluster        all replicas as seen by this one, and the findings, as JSON
 * /activity       latency counters and recent events for the page, as JSON
 * /metrics        the metrics in the Prometheus text format
 * /checkpoint     loopback only: a {@link CertifiedCheckpoint} as JSON, for backups
 * /health/live    200 while the replica runs, 503 once it has halted
 * /health/ready   200 if it is connected to a quorum, caught up and voting; otherwise 503 with the reason
 * </pre>
 *
 * <p>Thread-safe.
 */
public final class AdminEndpoint implements AutoCloseable {
    public static final String FOREIGN_HOST =
            "the Host header must be 127.0.0.1, localhost or [::1]. Configure a proxy to send one of them";

    private static final Logger LOG = LoggerFactory.getLogger(AdminEndpoint.class);
    private static final int BACKLOG = 64;
    static final int CONCURRENT_REQUESTS_MAX = 32;
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final String TEXT_CONTENT_TYPE = "text/plain; charset=utf-8";

    /** The loopback server comes first. */
    private final List<HttpServer> servers;

    private final RequestThreads executor;
    private final Path addressFile;

    /** The content of {@code admin.json}. */
    public record Address(long pid, int port) {}

    /** The suppliers of the data that the routes serve. */
    public record Sources(
            Supplier<ReplicaStatus> status,
            Supplier<String> metrics,
            Supplier<HealthReport> healthReport,
            Supplier<ClusterHealth> clusterHealth,
            Supplier<CertifiedCheckpoint> checkpoint,
            Supplier<JsonNode> activity) {}

    private AdminEndpoint(List<HttpServer> servers, RequestThreads executor, Path addressFile) {
        this.servers = servers;
        this.executor = executor;
        this.addressFile = addressFile;
    }

    /**
     * Starts listening and writes the endpoint's address to {@code file}.
     *
     * @throws IOException if no loopback port is available or the file cannot be written
     */
    public static AdminEndpoint open(
            Path file, long pid, Optional<InetSocketAddress> configuredAddress, Sources sources) throws IOException {
        RequestThreads executor = new RequestThreads(CONCURRENT_REQUESTS_MAX, REQUEST_TIMEOUT);
        AdminEndpoint endpoint = new AdminEndpoint(new ArrayList<>(), executor, file);
        try {
            endpoint.listen(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), true, sources);
            if (configuredAddress.isPresent()) {
                endpoint.listenOnConfiguredAddress(configuredAddress.get(), sources);
            }
            writeAddressFile(file, new Address(pid, endpoint.port()));
        } catch (IOException | RuntimeException e) {
            endpoint.close();
            throw e;
        }
        return endpoint;
    }

    private void listenOnConfiguredAddress(InetSocketAddress address, Sources sources) {
        try {
            listen(new InetSocketAddress(address.getHostString(), address.getPort()), false, sources);
        } catch (IOException | UnresolvedAddressException e) {
            throw new ConfigException(
                    "--admin",
                    "",
                    "cannot listen on " + Addresses.format(address) + ": " + e.getMessage()
                            + "; use an address of this machine and a free port");
        }
    }

    private void listen(InetSocketAddress address, boolean isEphemeral, Sources sources) throws IOException {
        HttpServer server = HttpServer.create(address, BACKLOG);
        servers.add(server);
        server.setExecutor(executor);
        addRoute(server, address, "/status", jsonResponse(sources.status()));
        if (isEphemeral) {
            addRoute(server, address, "/checkpoint", jsonResponse(sources.checkpoint()));
        }
        addRoute(server, address, "/cluster", jsonResponse(sources.clusterHealth()));
        addRoute(server, address, "/activity", jsonResponse(sources.activity()));
        addRoute(
                server,
                address,
                "/metrics",
                () -> ok(
                        "text/plain; version=0.0.4; charset=utf-8",
                        sources.metrics().get().getBytes(StandardCharsets.UTF_8)));
        addRoute(server, address, "/health/live", () -> {
            String halted = sources.status().get().halted();
            return healthResponse(halted == null ? "" : halted, "live");
        });
        addRoute(
                server,
                address,
                "/health/ready",
                () -> healthResponse(sources.healthReport().get().notReady(), "ready"));
        addRoute(server, address, "/ui", () -> ok("text/html; charset=utf-8", readStatusPage()));
        if (isEphemeral) {
            server.createContext("/", exchange -> {
                try (exchange) {
                    discardBody(exchange);
                    exchange.sendResponseHeaders(404, -1);
                }
            });
        } else {
            addRoute(server, address, "/", () -> ok("text/html; charset=utf-8", readStatusPage()));
        }
        server.start();
    }

    private static void addRoute(HttpServer server, InetSocketAddress address, String path, ResponseBuilder body) {
        server.createContext(path, exchange -> handleRequest(exchange, address, path, body));
    }

    private static ResponseBuilder jsonResponse(Supplier<?> source) {
        return () -> ok("application/json", JSON.writeValueAsBytes(source.get()));
    }

    private static Response ok(String type, byte[] bytes) {
        return new Response(200, type, Bytes.wrap(bytes));
    }

    private static Response healthResponse(String problem, String label) {
        return problem.isEmpty()
                ? ok(TEXT_CONTENT_TYPE, (label + "\n").getBytes(StandardCharsets.UTF_8))
                : new Response(503, TEXT_CONTENT_TYPE, Bytes.utf8("not " + label + ": " + problem + "\n"));
    }

    private static byte[] readStatusPage() throws IOException {
        try (InputStream in = AdminEndpoint.class.getResourceAsStream("page.html")) {
            if (in == null) {
                throw new IOException("the page is not in this build");
            }
            return in.readAllBytes();
        }
    }

    /**
     * Reads the address of a running replica's endpoint from its {@code admin.json}.
     *
     * @throws IOException if the file is malformed or missing, as it is when the replica is not running
     */
    public static Address readAddress(Path file) throws IOException {
        return JSON.readValue(Files.readAllBytes(file), Address.class);
    }

    public int port() {
        return servers.get(0).getAddress().getPort();
    }

    @Override
    public void close() {
        // HttpServer.stop would discard the caller's interrupt.
        boolean interrupted = Thread.interrupted();
        servers.forEach(server -> server.stop(0));
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        executor.close();
        try {
            Files.deleteIfExists(addressFile);
        } catch (IOException e) {
            LOG.warn("cannot remove {}: {}; the port in that file is now stale", addressFile, e.toString());
        }
    }

    /** Builds a response. */
    private interface ResponseBuilder {
        Response build() throws IOException;
    }

    private record Response(int code, String type, Bytes bytes) {}

    private static void handleRequest(
            HttpExchange exchange, InetSocketAddress address, String path, ResponseBuilder body) throws IOException {
        try (exchange) {
            discardBody(exchange);
            if (!path.startsWith("/health/") && hasForeignHost(exchange, address)) {
                send(exchange, new Response(403, TEXT_CONTENT_TYPE, Bytes.utf8(FOREIGN_HOST + "\n")));
            } else if (!exchange.getRequestURI().getPath().equals(path)) {
                exchange.sendResponseHeaders(404, -1);
            } else if (!List.of("GET", "HEAD").contains(exchange.getRequestMethod())) {
                exchange.getResponseHeaders().set("Allow", "GET, HEAD");
                exchange.sendResponseHeaders(405, -1);
            } else {
                send(exchange, render(path, body));
            }
        }
    }

    /**
     * Reads the rest of a request, for at most the request's timeout. The JDK's server would otherwise close the connection
     * unannounced, and the resulting reset can destroy the response.
     */
    public static void discardBody(HttpExchange exchange) throws IOException {
        exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
    }

    /** Returns whether a server on a loopback address must refuse the request with {@link #FOREIGN_HOST}. */
    public static boolean hasForeignHost(HttpExchange exchange, InetSocketAddress address) {
        return address.getAddress().isLoopbackAddress()
                && !HostHeader.isOwn(exchange.getRequestHeaders().getFirst("Host"), address, List.of());
    }

    private static Response render(String path, ResponseBuilder body) {
        try {
            return body.build();
        } catch (IOException | RuntimeException e) {
            LOG.error("Cannot build the response to {}", path, e);
            return new Response(500, TEXT_CONTENT_TYPE, Bytes.utf8("internal error; see the replica's log\n"));
        }
    }

    private static void send(HttpExchange exchange, Response content) throws IOException {
        int length = content.bytes().size();
        exchange.getResponseHeaders().set("Content-Type", content.type());
        exchange.getResponseHeaders().set("Cache-Control", "no-store");
        exchange.getResponseHeaders().set("X-Content-Type-Options", "nosniff");
        if (exchange.getRequestMethod().equals("HEAD")) {
            exchange.getResponseHeaders().set("Content-Length", Integer.toString(length));
            exchange.sendResponseHeaders(content.code(), -1);
        } else {
            exchange.sendResponseHeaders(content.code(), length);
            exchange.getResponseBody().write(content.bytes().toByteArray());
        }
    }

    /** Writes the file atomically, so that readers never see partial content. */
    private static void writeAddressFile(Path file, Address address) throws IOException {
        DurableFiles.replace(file, JSON.writeValueAsBytes(Map.of("pid", address.pid(), "port", address.port())));
    }
}
