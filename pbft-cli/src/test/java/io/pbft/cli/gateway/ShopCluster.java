package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;

import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Payloads;
import io.pbft.gateway.testing.ShopServices;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** A chartered cluster in this JVM. The directory {@link #shop} has only the genesis and the key of client 1. */
final class ShopCluster implements AutoCloseable {
    final Path shop;
    final Path acme;

    final ShopServices services = new ShopServices();

    private final Path root;
    private final Replicas replicas = new Replicas();
    private int proposals;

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
                        sources.isEmpty() ? List.of("--services=embedded") : sources,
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
        replicas.startFour(acme, this::machine);
    }

    private StateMachine machine() {
        return services.create().with("agenda", new Agenda().create());
    }

    /** Registers the next client, whose key is in a new directory. */
    void addClient(Path dir, int id, String options) throws IOException {
        String key = run("key", "generate", "--dir", dir);
        Files.copy(shop.resolve("cluster.json"), dir.resolve("cluster.json"));
        pass("client add --accept-risks " + options + " --public-key " + key);
        run("key", "install", "--dir", dir, "client-" + id);
    }

    /** Stops the primary, and returns its ID. */
    int stopPrimary() {
        int primary = replicas.ids().stream()
                .filter(id -> replicas.status(id).role().equals("primary"))
                .findFirst()
                .orElseThrow();
        replicas.stop(primary);
        return primary;
    }

    /** Replaces a stopped replica with replica 4, which starts era 1. */
    void replace(int id) throws IOException {
        int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        String key = run("key", "generate", "--dir", acme);
        pass("member replace " + id + " --accept-risks --port " + port + " --public-key " + key);
        run("org", "join", "--dir", acme, root.resolve("proposal-" + (proposals - 1)));
        replicas.start(acme, 4, machine());
        replicas.awaitEra(1);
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

    @Override
    public void close() {
        services.gate.complete(null);
        replicas.stopAll();
    }
}
