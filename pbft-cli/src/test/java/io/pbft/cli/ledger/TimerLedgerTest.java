package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.zip.ZipEntry;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows the timers of a pinned jar through an idle cluster, its events and its ledger. */
@Tag("slow")
class TimerLedgerTest {
    private static final Service<String, String> ESCROW =
            Service.of(Format.text(), Format.text()).named("escrow");

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    /** The test copies this class into a jar. */
    public static final class Escrow implements ServiceProvider, StateMachine {
        @Override
        public String name() {
            return "escrow";
        }

        @Override
        public StateMachine create() {
            return Timers.over(this);
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            String text = operation.payload().toUtf8();
            if (text.equals("fail")) {
                throw new IllegalArgumentException("the deposit is gone");
            }
            if (text.equals("repeat")) {
                state.timers().set("repeat", operation.timeMillis() + 200, operation.payload());
            }
            if (text.equals("open")) {
                state.timers().set("deadline", operation.timeMillis() + 200, Bytes.utf8("expired"));
                state.timers().set("far", operation.timeMillis() + 86_400_000, Bytes.EMPTY);
            } else {
                state.put(Bytes.utf8(text), Bytes.utf8("by a timer: " + operation.isTimer()));
                state.emit(Bytes.utf8(text), Bytes.EMPTY);
            }
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    @Test
    void idleClusterFiresTimersAndItsLedgerAndEventsShowThem() throws IOException {
        Path dir = temp.resolve("cluster");
        Path jar = writeJar();
        create(dir, jar);
        Path genesis = Files.copy(dir.resolve("cluster.json"), temp.resolve("genesis.json"));
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            ServiceClient<String, String> escrow = new ServiceClient<>(client, ESCROW);
            escrow.call("open");
            setTimer(client, "rent", Duration.ofMillis(200), "paid");
        }

        assertThat(run("watch", "--dir", dir, "--service=escrow", "--json", "--after=0", "--limit=2")
                        .lines())
                .hasSize(2)
                .allMatch(line -> line.contains("\"timer\":true"));
        assertThat(run("timer", "list", "--dir", dir).lines())
                .singleElement()
                .asString()
                .startsWith("service\tfar\tWAITING");
        run("backup", "--dir", dir, temp.resolve("backup"));
        Path ledger = dir.resolve("replica-0/ledger");
        Eventually.holds(
                "the timers are certified",
                () -> CommandRun.of("ledger", "show", ledger, "--genesis", genesis)
                                .out()
                                .split("  timer  EXECUTED")
                                .length
                        == 3);
        replicas.stopAll();

        assertThat(run("ledger", "verify", ledger, "--genesis", genesis)).contains("The ledger is valid");
        assertThat(run("ledger", "show", ledger, "--genesis", genesis, "--service", jar, "--key", "expired"))
                .contains("  timer  EXECUTED", "fired \"deadline\" of service \"escrow\"", "by a timer: true");
        assertThat(run("ledger", "show", ledger, "--genesis", genesis, "--service", jar, "--key", "paid"))
                .contains("  timer  EXECUTED", "rent of client 0", "by a timer: false");
    }

    @Test
    void restoredClusterFiresTimersWithoutARequest() throws IOException {
        Path dir = temp.resolve("cluster");
        Path jar = writeJar();
        create(dir, jar);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            new ServiceClient<>(client, ESCROW).call("repeat");
        }
        run("backup", "--dir", dir, temp.resolve("backup"));
        replicas.stopAll();

        Path restored = temp.resolve("restored");
        assertThat(restore(restored, jar).exit()).isZero();
        start(restored, jar);

        assertThat(run("watch", "--dir", restored, "--service=escrow", "--json", "--limit=1"))
                .contains("\"timer\":true");
    }

    @Test
    void restoreKeepsOnlyTheClientTimersThatTheOperatorChooses() throws IOException {
        Path dir = temp.resolve("cluster");
        Path jar = writeJar();
        create(dir, jar);
        for (int id = 0; id < 2; id++) {
            try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, id))) {
                setTimer(client, "rent" + id, Duration.ofDays(1 + id), "paid");
            }
        }
        run("backup", "--dir", dir, temp.resolve("backup"));
        replicas.stopAll();

        Path restored = temp.resolve("restored");
        assertThat(restore(temp.resolve("default"), jar).out())
                .contains("Restored")
                .doesNotContain("timers of");
        assertThat(restore(restored, jar, "--keep-timers-of=1", "--cancel-timers")
                        .out())
                .contains("the old clients [0] are cancelled");
        start(restored, jar);

        assertThat(run("timer", "list", "--dir", restored).lines())
                .singleElement()
                .asString()
                .startsWith("1\trent1\tWAITING");
        run("backup", "--dir", restored, temp.resolve("second"));
        assertThat(Files.readString(temp.resolve("second"), StandardCharsets.ISO_8859_1))
                .as("the entries, the index and the alarm")
                .contains("rent1 of client 1")
                .doesNotContain("rent0");
    }

    private CommandRun restore(Path restored, Path jar, String... options) {
        List<Object> words = new ArrayList<>(List.of(
                "restore",
                "--config",
                temp.resolve("cluster/cluster.json"),
                "--dir",
                restored,
                "--replay-service",
                jar,
                temp.resolve("backup")));
        words.addAll(List.of(options));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> words.add("--replica=127.0.0.1:" + port));
        return CommandRun.of(words.toArray());
    }

    @Test
    void metricsCountAFailedTimerButNoFailedOperation() throws IOException {
        Path dir = temp.resolve("cluster");
        create(dir, writeJar());
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            ServiceClient<String, String> escrow = new ServiceClient<>(client, ESCROW);
            assertThatThrownBy(() -> escrow.call("fail")).hasMessageContaining("the deposit is gone");
            setTimer(client, "rent", Duration.ofMillis(1), "fail");
        }
        Eventually.holds(
                "the timer fails", () -> run("timer", "list", "--dir", dir).contains("FAILED"));
        Eventually.holds("the metric has one failure", () -> metrics().contains("pbft_timers_failed_total 1.0"));
    }

    private String metrics() {
        try {
            return LocalAdminClient.getText(replicas.get(0).adminPort(), "/metrics", Duration.ofMinutes(1));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void create(Path dir, Path jar) throws IOException {
        NewCluster.local(4)
                .withClients(2)
                .withParameters(ProtocolParameters.builder()
                        .ledger(1)
                        .checkpointInterval(4)
                        .window(16)
                        .eventBytesMax(100_000)
                        .build())
                .in(dir);
        start(dir, jar);
        run("service", "activate", "--dir", dir, jar);
    }

    private void start(Path dir, Path jar) throws IOException {
        ClusterConfig config = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        for (int id = 0; id < 4; id++) {
            JarStore jars = JarStore.of().add(PinnedJar.read(jar));
            replicas.start(dir, id, BuiltInServices.of(config).withJars(jars));
        }
    }

    private static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out();
    }

    private Path writeJar() throws IOException {
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().putValue("Pbft-Service", "escrow");
        manifest.getMainAttributes().putValue("Pbft-Service-Version", "1");
        Path jar = temp.resolve("escrow.jar");
        String entry = Escrow.class.getName().replace('.', '/') + ".class";
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest);
                InputStream in = Escrow.class.getResourceAsStream("/" + entry)) {
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(Bytes.utf8(Escrow.class.getName()).toByteArray());
            out.putNextEntry(new ZipEntry(entry));
            in.transferTo(out);
        }
        return jar;
    }

    private static void setTimer(PbftClient client, String name, Duration after, String operation) {
        new ServiceClient<>(client, Timer.SERVICE.named(ESCROW.name()))
                .call(new Timer.Set(name, after, ESCROW.operations().encode(operation)));
    }
}
