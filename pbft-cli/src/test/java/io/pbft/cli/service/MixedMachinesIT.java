package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.service.Command;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs a service that ignores the rules of determinism on replicas whose machines differ. The profile {@code long} downloads
 * the Kotlin compiler and the service's libraries.
 */
@Tag("long")
class MixedMachinesIT {
    private static final Path SOURCES = Path.of("src/test/resources/mixed-machines");
    private static final Path LIBRARIES = Path.of("target/mixed-machines");
    private static final Path JDK = Path.of(System.getProperty("java.home"));
    private static final String PBFT = System.getProperty("pbft.jar");

    private record Machine(String language, String zone, String charset, String logLevel, String options) {}

    /** The four replicas, followed by the auditor. Those with an odd index have the second JDK, if one is installed. */
    private static final List<Machine> MACHINES = List.of(
            new Machine("en", "America/Los_Angeles", "UTF-8", "info", ""),
            new Machine("de", "Europe/Berlin", "ISO-8859-1", "warn", ""),
            new Machine("tr", "Pacific/Chatham", "ISO-8859-9", "info,shop=debug", "-Dline.separator='\r\n'"),
            new Machine("ja", "Asia/Tokyo", "Shift_JIS", "info,shop=trace", ""),
            new Machine("fr", "Asia/Kolkata", "US-ASCII", "error", ""));

    public record Fill(long from) implements Command<String> {}

    public record Pay(String currency, String key, String signature) implements Command<String> {}

    public record Count(String date) implements Command<Integer> {}

    private final Map<Integer, PbftProcess> replicas = new TreeMap<>();

    @TempDir
    private Path temp;

    private Path dir;
    private Path secondJdk;

    @AfterEach
    void stop() {
        replicas.values().forEach(PbftProcess::close);
    }

    @Test
    void replicasAndAnAuditorAgreeThroughRestartsAndAnIndexBuild() throws Exception {
        secondJdk = findSecondJdk().orElse(JDK);
        Map<String, String> classes = compile();
        List<Path> jars = List.of(writeJar(classes, 1), writeJar(classes, 2));
        dir = temp.resolve("cluster");
        ClusterFixture.run("init", "--dir", dir, "--ledger", "--base-port", ClusterFixture.reserveFourPorts());
        restart(0, 1, 2, 3);
        ClusterFixture.run("service", "activate", "--strict", "--dir", dir, jars.get(0));
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            TypedClient shop = new TypedClient(client, "shop");
            trade(shop, 0);
            trade(shop, 800);
            restart(1);
            trade(shop, 1_600);
            ClusterFixture.run("service", "activate", "--strict", "--dir", dir, jars.get(1));
            Eventually.holds("the index is built", () -> catchThrowable(() -> shop.call(new Count(""))) == null);
            assertThat(shop.call(new Count("1970-01-01"))).isEqualTo(24);
            trade(shop, 2_400);
            restart(2);
            long last = trade(shop, 3_200);
            assertThat(CommandRun.of("doctor", "--strict", "--dir", dir).out().contains("JAVA_MISMATCH"))
                    .as("whether the doctor reports different JDKs")
                    .isEqualTo(!secondJdk.equals(JDK));
            // A replay ends at the last certified checkpoint.
            Eventually.holds("a checkpoint covers all trades", () -> {
                shop.call(new Count(""));
                return StatusResult.query(new ClusterDirectory(dir), 0)
                                .requireStatus()
                                .stableCheckpoint()
                        >= last;
            });
            Eventually.holds("the replay covers all trades", () -> Assertions.assertDoesNotThrow(this::replay) >= last);
        }
    }

    /** Returns the sequence number of the last call, once all replicas have voted for the same outcomes. */
    private long trade(TypedClient shop, long firstId) throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(256);
        KeyPair pair = generator.generateKeyPair();
        Signature signer = Signature.getInstance("SHA256withECDSA");
        signer.initSign(pair.getPrivate());
        signer.update("EUR".getBytes(StandardCharsets.UTF_8));
        String signature = Bytes.wrap(signer.sign()).toHex();
        String key = Bytes.wrap(pair.getPublic().getEncoded()).toHex();

        assertThat(shop.call(new Pay("EUR", key, signature))).isEqualTo("paid");
        assertThat(shop.call(new Pay("USD", key, signature))).isEqualTo("forged");
        assertThatThrownBy(() -> shop.call(new Pay("XXX", key, signature)))
                .hasMessageContaining("[EUR, USD, CHF, JPY, GBP]");
        var report = PbftClient.await(shop.submit(new Fill(firstId)));
        assertThat(report.value()).contains("MONDAY=11", "true false", "INVOICE\n1970-01-01 00:00\n7 bytes\n");
        long seq = report.seq();
        Eventually.holds("all outcomes match", () -> probe().stream().allMatch(seen -> hasMatchingPeers(seen, seq)));
        return seq;
    }

    private List<ProbeResult> probe() {
        ClusterDirectory directory = new ClusterDirectory(dir);
        return StatusCollector.collect(directory, directory.readNewestConfig()).replicas();
    }

    private static boolean hasMatchingPeers(ProbeResult seen, long seq) {
        assertThat(seen.reportsDifferentOutcome()).as("%s", seen).isFalse();
        return seen.reportsRunning()
                && seen.report().votes().observations().stream()
                                .filter(vote -> vote.type() == MessageType.OUTCOME
                                        && vote.result() == VoteReport.Result.MATCHED
                                        && vote.seq() >= seq)
                                .count()
                        == 3;
    }

    private long replay() throws Exception {
        String out = outputOf(
                start(4, "ledger replay cluster/replica-0/ledger --genesis cluster/cluster.json --work-dir ."));
        Matcher end = Pattern.compile("Reproduced the certified state root \\w+ at sequence number (\\d+)")
                .matcher(out);
        return end.find() ? Long.parseLong(end.group(1)) : 0;
    }

    private void restart(int... ids) throws IOException {
        for (int id : ids) {
            Optional.ofNullable(replicas.remove(id)).ifPresent(PbftProcess::close);
            replicas.put(id, start(id, "replica --dir cluster --id " + id));
        }
        Eventually.holds(
                "all replicas are connected",
                () -> IntStream.range(0, 4)
                        .mapToObj(id -> StatusResult.query(new ClusterDirectory(dir), id))
                        .allMatch(row -> row.isServing()
                                && row.requireStatus().connectedReplicas().size() == 3));
    }

    private PbftProcess start(int index, String command) throws IOException {
        Machine machine = MACHINES.get(index);
        return PbftProcess.shell("cd '" + temp + "'; export PBFT_LOG=" + machine.logLevel() + "; "
                + java(index % 2 == 0 ? JDK : secondJdk) + machine.options() + " -Duser.language=" + machine.language()
                + " -Duser.timezone=" + machine.zone() + " -Dfile.encoding=" + machine.charset() + " -jar '" + PBFT
                + "' " + command + " --service .");
    }

    private static String java(Path jdk) {
        return "exec '" + jdk + "/bin/java' -XX:TieredStopAtLevel=1 -XX:+UseSerialGC ";
    }

    private static String outputOf(PbftProcess process) throws Exception {
        try (process) {
            PbftProcess.Result result = process.result();
            assertThat(result.exit()).as("%s", result).isZero();
            return result.out();
        }
    }

    /** Returns a neighbor of this JDK that has a different release and can run a replica. */
    private static Optional<Path> findSecondJdk() throws IOException {
        Pattern different =
                Pattern.compile("JAVA_VERSION=\"(?!" + Runtime.version().feature() + ")(2[5-9]|[3-9]\\d)");
        for (File home : JDK.getParent().toFile().listFiles()) {
            Path release = home.toPath().resolve("release");
            if (Files.exists(release)
                    && different.matcher(Files.readString(release)).find()) {
                return Optional.of(home.toPath());
            }
        }
        return Optional.empty();
    }

    /** Returns the entries of the service and its libraries. */
    private Map<String, String> compile() throws Exception {
        List<String> bundled = Stream.of("kotlin-stdlib", "guava", "commons-lang3", "bcprov-jdk18on")
                .map(name -> LIBRARIES.resolve(name + ".jar").toString())
                .toList();
        Path out = Files.createDirectory(temp.resolve("classes"));
        String path = String.join(":", bundled) + ":" + PBFT + ":" + out;
        Path source = Files.copy(SOURCES.resolve("Reports.java.txt"), temp.resolve("Reports.java"));
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(
                                null,
                                null,
                                null,
                                "--release=25",
                                "-proc:none",
                                "-cp",
                                path,
                                "-d",
                                out.toString(),
                                source.toString()))
                .isZero();
        outputOf(PbftProcess.shell(java(JDK) + "-cp '" + LIBRARIES
                + "/*' org.jetbrains.kotlin.cli.jvm.K2JVMCompiler -no-stdlib -no-reflect -jvm-target 25 -cp '"
                + path + "' -d '" + out + "' " + SOURCES.resolve("Orders.kt")));
        Map<String, String> entries = new TreeMap<>();
        addFiles(out, entries);
        for (String library : bundled) {
            try (var zip = FileSystems.newFileSystem(Path.of(library))) {
                addFiles(zip.getPath("/"), entries);
            }
        }
        entries.keySet().removeIf(name -> name.startsWith("META-INF/"));
        return entries;
    }

    private static void addFiles(Path root, Map<String, String> entries) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                entries.put(root.relativize(file).toString(), Files.readString(file, StandardCharsets.ISO_8859_1));
            }
        }
    }

    private Path writeJar(Map<String, String> entries, int version) throws IOException {
        entries.put("META-INF/MANIFEST.MF", "Pbft-Service: shop\nPbft-Service-Version: " + version + "\n");
        entries.put(TestJars.PROVIDERS, "shop.Version" + version);
        return TestJars.write(temp.resolve("shop-" + version + ".jar"), entries);
    }
}
