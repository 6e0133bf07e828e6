package io.pbft.cli.service;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.legacy.NewApi;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.tree.ClassNode;

/** Compiles the versions that the guide to changing a service shows, and activates them on real replicas. */
@Tag("slow")
@Timeout(180)
class ChangeServiceGuideTest {
    private static final Path GUIDE = Path.of("../docs/how-to/change-a-service.md");
    private static final String CURRENT = System.getProperty("java.class.path");
    private static final String IMPORTS = "import io.pbft.protocol.service.*; import io.pbft.replica.service.*;"
            + " import io.pbft.replica.table.*; import java.time.*;";

    @AutoClose
    private final Replicas replicas = new Replicas();

    private final List<String> sources = new ArrayList<>();

    @TempDir
    private Path dir;

    @TempDir
    private Path jars;

    @TempDir
    private Path olderApi;

    record Hold(String id, long amount, Instant until) implements Command<Escrow> {}

    record Get(String id) implements Query<Escrow> {}

    record Escrow(long amount, Optional<String> currency) {}

    @BeforeEach
    void readGuide() throws IOException {
        Pattern.compile("(?s)```\\w+\n(.*?)\n```")
                .matcher(Files.readString(GUIDE))
                .results()
                .map(block -> block.group(1))
                .forEach(code -> sources.add(sources.isEmpty() ? code : patch(sources.get(sources.size() - 1), code)));
    }

    private static String patch(String source, String diff) {
        String result = source;
        for (String hunk : diff.split("\n\n", -1)) {
            String before = hunk.replaceAll("(?m)^(\\+.*|..)", "").strip();
            assertThat(result).containsOnlyOnce(before);
            result = result.replace(before, hunk.replaceAll("(?m)^(-.*|..)", ""));
        }
        return result;
    }

    @Test
    void serviceOfRelease060KeepsItsDataThroughFourVersions() throws IOException {
        createClusterAtLevel4();
        start();
        Path first = build(1, sources.get(0), classPathWithoutOnMigration());
        run("service", "activate", "--dir", dir, first);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            TypedClient escrows = new TypedClient(client, "escrows");
            escrows.call(new Hold("a", 5, Instant.parse("2100-01-01T00:00:00Z")));

            Path second = build(2, sources.get(1), CURRENT);
            assertThat(CommandRun.of("service", "activate", "--dir", dir, second)
                            .err())
                    .contains("Escrows.onMigration needs feature level 5");
            // This is the result on a replica of release 0.6.0, which lacks onMigration.
            try (AdminClient admin = AdminClient.fromDirectory(dir)) {
                JarVersion early = PinnedJar.read(second).version();
                assertThatThrownBy(() -> admin.activateJar(early)).hasMessageContaining("with a working constructor");
            }
            run("upgrade", "activate", "--dir", dir, "--service", "pbft-features=5");
            assertRefused(2, sources.get(1).replace("Expire", "Lapse"), "the record Expire was removed");
            run("service", "activate", "--dir", dir, second);
            assertThat(escrows.query(new Get("a"))).isEqualTo(new Escrow(500, Optional.empty()));

            replicas.stopAll();
            start();
            String unconverted = sources.get(2).replaceAll("\\.withRowVersion.*\n.*", ";");
            assertRefused(3, unconverted, "table escrows, because Escrow.currency is new and not optional");
            for (int version = 3; version <= 4; version++) {
                run("service", "activate", "--dir", dir, build(version, sources.get(version - 1), CURRENT));
                assertThat(escrows.query(new Get("a"))).isEqualTo(new Escrow(500, Optional.of("EUR")));
            }
            escrows.call(new Hold("b", 1, Instant.EPOCH));
            // The ID is free again only if the timer has fired.
            escrows.call(new Hold("b", 1, Instant.EPOCH));
        }
    }

    @Test
    void overwrittenJarsStayAvailableForReplaysAndRestarts() throws Exception {
        NewCluster.local(4)
                .withParameters(
                        ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build())
                .in(dir);
        start();
        Path file = build(1, sources.get(0), CURRENT);
        run("service", "activate", "--dir", dir, file);
        Files.move(
                build(2, sources.get(1).replace("onMigration(2", "onMigration(3"), CURRENT),
                file,
                StandardCopyOption.REPLACE_EXISTING);
        assertThat(CommandRun.of("service", "activate", "--dir", dir, file).err())
                .contains("would not run");
        Files.move(build(2, sources.get(1), CURRENT), file, StandardCopyOption.REPLACE_EXISTING);
        run("service", "activate", "--dir", dir, file);
        run("backup", "--dir", dir, "--id", 0, jars.resolve("forces-a-checkpoint"));
        replicas.stopAll();
        Files.delete(file);

        ReplicaFolder replica = ReplicaFolder.of(dir, 0);
        assertThat(replica.keptJars().toFile().list()).hasSize(3);
        start();
        run(
                "call",
                "--dir",
                dir,
                "--service=escrows",
                TypedOperations.encode(new Hold("a", 1, Instant.EPOCH)).toUtf8());
        Eventually.holds(
                "the ledger has a head", () -> Files.exists(replica.ledger().resolve("head")));
        replicas.stopAll();
        run(
                "ledger",
                "replay",
                replica.ledger(),
                "--genesis=" + dir.resolve("cluster.json"),
                "--service=" + replica.keptJars(),
                "--work-dir=" + jars);
    }

    @Test
    void bytecodeRevealsInheritedMethods() throws IOException {
        HostedJar versioned = HostedJar.load(build(2, sources.get(1), CURRENT));
        assertThat(versioned.hasUnversionedMigration()).isFalse();
        assertThat(versioned.firstUseOfNewApi(NewApi.LEVEL_5)).contains("Escrows.onMigration");

        String source = sources.get(1).replace("TypedService", "Base") + """
                class Base extends TypedService {
                    Base(String name, Table<?, ?> table) { super(name, table); }
                    void onMigration(int version, java.util.function.Consumer<Transaction> own) {}
                    public void migrate(io.pbft.checkpoint.State state) {}
                }
                """;
        HostedJar released = HostedJar.load(build(2, source, classPathWithoutOnMigration()));
        assertThat(released.hasUnversionedMigration()).isTrue();
        assertThat(released.firstUseOfNewApi(NewApi.LEVEL_5)).isEmpty();
        assertThat(released.newProvider().name()).isEqualTo("escrows");
    }

    /** Returns a class path whose {@code TypedService} lacks {@code onMigration}, as that of release 0.6.0 does. */
    private String classPathWithoutOnMigration() throws IOException {
        ClassNode type = new ClassNode();
        try (InputStream in = TypedService.class.getResourceAsStream("TypedService.class")) {
            new ClassReader(in).accept(type, ClassReader.SKIP_CODE);
        }
        type.methods.removeIf(method -> method.name.equals("onMigration"));
        ClassWriter writer = new ClassWriter(0);
        type.accept(writer);
        Path file = olderApi.resolve(type.name + ".class");
        Files.createDirectories(file.getParent());
        Files.write(file, writer.toByteArray());
        return olderApi + File.pathSeparator + CURRENT;
    }

    private void assertRefused(int version, String source, String reason) throws IOException {
        CommandRun refused = CommandRun.of("service", "activate", "--dir", dir, build(version, source, CURRENT));
        assertThat(refused.err()).contains(reason);
    }

    private void createClusterAtLevel4() throws IOException {
        String id = NewCluster.local(4).in(dir).clusterId().toHex();
        Path file = dir.resolve("cluster.json");
        Files.writeString(file, Files.readString(file).replace(id, id.substring(0, id.length() - 2) + "04"));
        for (int replica = 0; replica < 4; replica++) {
            ReplicaFolder.of(dir, replica).keepFirstCluster(ClusterConfig.read(file, new Ed25519()));
        }
    }

    private void start() {
        replicas.startFour(dir, () -> Services.of(new KvStateMachine()).withJars(JarStore.of(jars)));
        replicas.awaitEra(0);
    }

    private Path build(int version, String source, String classPath) throws IOException {
        Path classes = Files.createTempDirectory(jars, "escrows");
        Path file = Files.writeString(classes.resolve("Escrows.java"), IMPORTS + source);
        ToolProvider javac = ToolProvider.findFirst("javac").orElseThrow();
        assertThat(javac.run(System.out, System.err, "-proc:none", "-cp", classPath, file.toString()))
                .isZero();
        String manifest = "Pbft-Service: escrows\nPbft-Service-Version: " + version + "\n";
        Map<String, String> entries =
                new TreeMap<>(Map.of(JarFile.MANIFEST_NAME, manifest, TestJars.PROVIDERS, "Escrows"));
        try (Stream<Path> files = Files.list(classes)) {
            for (Path each : files.toList()) {
                entries.put(each.getFileName().toString(), Files.readString(each, StandardCharsets.ISO_8859_1));
            }
        }
        return TestJars.write(Path.of(classes + ".jar"), entries);
    }
}
