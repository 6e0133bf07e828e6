package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Payloads;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Rejection;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * A chartered cluster in this JVM. The directory {@link #shop} has only the genesis and the key of client 1. The service
 * "count" returns how often it has executed a payload P, which the query [P] reads. "echo" returns and emits its payload.
 */
final class ShopCluster implements AutoCloseable {
    private static final HttpClient HTTP = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .build();

    final Path shop;
    final Path acme;

    /** The replicas execute operations of "count" only once this future is complete. */
    volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);

    private final Path root;
    private final Replicas replicas = new Replicas();
    private int proposals;

    private final class Count implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().get(0) == '[') {
                return query(operation, state);
            }
            gate.join();
            String code = operation.payload().toUtf8().replace("\"", "");
            if (code.matches("SUSPENDED_BY_REPAIR|INDEX_BUILDING")
                    && state.get(Bytes.utf8("end " + code)).isEmpty()) {
                throw new Rejection(code, "retry later");
            }
            Bytes count = Bytes.utf8(Integer.toString(
                    Integer.parseInt(countOf(operation.payload(), state).toUtf8()) + 1));
            state.put(operation.payload(), count);
            return count;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return countOf(operation.payload().slice(1, operation.payload().size() - 1), state);
        }

        private Bytes countOf(Bytes payload, StateView state) {
            return state.get(payload).orElse(Bytes.utf8("0"));
        }
    }

    private static final class Echo implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes payload = query(operation, state);
            if (payload.equals(Bytes.utf8("\"later\"")) && !operation.isTimer()) {
                state.timers().set("echo", operation.timeMillis(), payload);
            }
            state.emit(payload.slice(0, Math.min(4, payload.size())), payload);
            return payload;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            if (operation.payload().toUtf8().equals("{\"type\":\"Suspended\"}")) {
                throw new Rejection("SUSPENDED_BY_REPAIR", "a repair has suspended it");
            }
            if (operation.payload().equals(Bytes.utf8("false"))) {
                throw new IllegalArgumentException("that is not true");
            }
            return operation.payload();
        }
    }

    ShopCluster(Path root) throws IOException {
        this(root, List.of());
        pass("client add --accept-risks --name other --public-key " + ClusterDirectory.placeholderKey());
        pass("client add --accept-risks --name shop --public-key " + run("key", "generate", "--dir", shop));
        run("key", "install", "--dir", shop, "client-1");
    }

    /** @param sources the options that name a predecessor */
    private ShopCluster(Path root, List<Object> sources) throws IOException {
        this.root = root;
        shop = root.resolve("shop");
        acme = root.resolve("acme");
        List<Object> create = new ArrayList<>(List.of("org", "create", "--dir", acme, "--name", "acme"));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> create.addAll(List.of("--replica", "127.0.0.1:" + port)));
        Path descriptor = save("descriptor", create.toArray());
        Path genesis = save(
                "genesis",
                with(
                        sources,
                        "genesis",
                        "build",
                        "--accept-risks",
                        "--threshold",
                        1,
                        "--parameter",
                        "eventBytesMax=1048576",
                        descriptor));
        Path approval = save("approval", with(sources, "genesis", "approve", "--accept-risks", "--dir", acme, genesis));
        run(with(sources.stream().limit(2).toList(), "genesis", "install", "--dir", acme, genesis, approval));
        run("genesis", "install", "--dir", shop, genesis, approval);
        replicas.startFour(
                acme,
                () -> Services.of(new KvStateMachine())
                        .with("count", new Count())
                        .with("echo", new Echo())
                        .with("agenda", new Agenda().create()));
    }

    private static Object[] with(List<Object> options, Object... command) {
        return Stream.concat(Stream.of(command), options.stream()).toArray();
    }

    /** Stops this cluster and founds its successor in a new directory. The shop gets only its client key. */
    ShopCluster succeed(Path next, Path backup) throws IOException {
        close();
        copy(acme.resolve("approval"), next.resolve("acme/approval"));
        ShopCluster successor = new ShopCluster(
                next, List.of("--backup", backup, "--predecessor-genesis", acme.resolve("cluster.json")));
        copy(shop.resolve("client-1"), successor.shop.resolve("client-1"));
        return successor;
    }

    /** Copies the files of a directory, without its subdirectories. */
    static void copy(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> files = Files.list(from)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Files.copy(file, to.resolve(file.getFileName()), StandardCopyOption.COPY_ATTRIBUTES);
            }
        }
    }

    private Path save(String name, Object... command) throws IOException {
        return Files.writeString(root.resolve(name), run(command));
    }

    /** Proposes, approves and submits a change. */
    void pass(String command) throws IOException {
        Path proposal = root.resolve("proposal-" + proposals++);
        List<Object> words = new ArrayList<>(List.of(command.split(" ")));
        words.addAll(List.of("--dir", acme, "--propose", proposal));
        run(words.toArray());
        String accepted = "--accept-risks=" + command.contains("--accept-risks");
        run(
                "proposal",
                "submit",
                accepted,
                "--dir",
                acme,
                proposal,
                save("approval", "proposal", "approve", accepted, "--dir", acme, proposal));
    }

    /** Returns the configuration of an era once a client has learned it. */
    ClusterConfig awaitEra(long era) {
        replicas.awaitEra(era);
        try (PbftClient client = PbftClient.connect(client())) {
            client.call(Payloads.prefix("echo").concat(Bytes.utf8("1")));
            Eventually.holds(
                    "the client learns the era", () -> client.cluster().era().number() == era);
            return client.cluster();
        }
    }

    ClientConfig client() {
        return ClientConfig.fromDirectory(shop, 1);
    }

    /** Posts JSON to a path below {@code /v1/services}. */
    static CompletableFuture<HttpResponse<String>> post(int port, String path, String body, String... headers) {
        HttpRequest.Builder request = request(port, path)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body));
        for (int i = 0; i < headers.length; i += 2) {
            request.setHeader(headers[i], headers[i + 1]);
        }
        return send(request, HttpResponse.BodyHandlers.ofString());
    }

    static HttpRequest.Builder request(int port, String path) {
        return TestToken.request(URI.create("http://127.0.0.1:" + port + "/v1/services/" + path));
    }

    static <T> CompletableFuture<HttpResponse<T>> send(HttpRequest.Builder request, HttpResponse.BodyHandler<T> body) {
        return HTTP.sendAsync(request.build(), body);
    }

    @Override
    public void close() {
        gate.complete(null);
        replicas.stopAll();
    }
}
