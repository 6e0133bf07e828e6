package io.pbft.cli.determinism;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.audit.determinism.JvmComparison;
import io.pbft.audit.determinism.Workload;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a service in real JVMs. Its operations reveal one property of the JVM each. */
@Tag("slow")
public class JvmComparisonTest {
    @TempDir
    private Path temp;

    public static class Probe implements ServiceProvider, StateMachine {
        private final List<String> samples;

        public Probe() {
            this("constant");
        }

        Probe(String... samples) {
            this.samples = List.of(samples);
        }

        @Override
        public String name() {
            return "probe";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            // Neither the order of these writes nor their repetition is a difference.
            Set.of("x", "y").forEach(key -> state.put(Bytes.utf8(key), Bytes.EMPTY));
            state.put(Bytes.utf8("seen"), query(operation, state));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(reveal(operation.payload().toUtf8()));
        }

        private static String reveal(String property) {
            return switch (property) {
                case "pair" -> String.join("", Set.of("a", "b"));
                case "orders" -> orders();
                case "surroundings" ->
                    String.join(
                            ";",
                            "I".toLowerCase(Locale.getDefault()).equals("i") ? "dotted" : "dotless",
                            Instant.EPOCH
                                    .atZone(ZoneId.systemDefault())
                                    .toLocalDate()
                                    .toString(),
                            Charset.defaultCharset().name());
                case "identity" -> Integer.toString(System.identityHashCode(DayOfWeek.MONDAY));
                case "halt" -> throw new OutOfMemoryError("planted");
                case "loop" -> {
                    while (true) {
                        LockSupport.park();
                    }
                }
                default -> "";
            };
        }

        private static String orders() {
            List<Collection<String>> all = new ArrayList<>();
            for (int size = 2; size <= 9; size++) {
                Map<String, Integer> map =
                        IntStream.range(0, size).boxed().collect(Collectors.toMap(i -> "" + (char) ('a' + i), i -> i));
                all.add(Set.copyOf(map.keySet()));
                all.add(Map.copyOf(map).keySet());
            }
            return all.stream().map(keys -> String.join("", keys)).collect(Collectors.joining(","));
        }

        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.of(Service.prefix(name()).concat(Bytes.utf8(samples.get((int) (number % samples.size())))));
        }
    }

    public static final class StoresAPair extends Probe {
        public StoresAPair() {
            super("constant", "pair");
        }
    }

    private Path jar(Class<?> provider, String attributes) throws IOException {
        Path file = Files.createTempFile(temp, "a probe", ".jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
            out.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            out.write(("Manifest-Version: 1.0\n" + attributes).getBytes(StandardCharsets.UTF_8));
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(provider.getName().getBytes(StandardCharsets.UTF_8));
        }
        return file;
    }

    private Path pinned(Class<?> provider, int version) throws IOException {
        return jar(provider, "Pbft-Service: probe\nPbft-Service-Version: " + version + "\n");
    }

    private JvmComparison compare(Duration stepTimeout, String... operations) throws Exception {
        Workload workload = new Workload(Digest.ZERO, List.of(), List.of(), List.of(), List.of(jar(Probe.class, "")));
        workload.addSamples(new Probe(operations), 1, 0, operations.length);
        Path work = Files.createTempDirectory(temp, "work");
        JvmComparison comparison = JvmComparison.run(workload, work, stepTimeout);
        assertThat(work).isEmptyDirectory();
        return comparison;
    }

    private List<String> storedValues(String operation) throws Exception {
        JvmComparison comparison = compare(JvmComparison.STEP_TIMEOUT, "constant", operation, "pair");
        assertThat(comparison.warnings()).isEmpty();
        String difference = comparison.difference().orElseThrow();
        assertThat(difference).startsWith("the operation \"" + operation + "\" (step 2) differs");
        return Pattern.compile("stored \"([^\"]*)\" under the key \"seen\"")
                .matcher(difference)
                .results()
                .map(match -> match.group(1))
                .toList();
    }

    @Test
    void setsAndMapsOfEverySizeIterateInOppositeOrders() throws Exception {
        List<String> values = storedValues("orders");
        List<String> mirrored = new ArrayList<>(
                List.of(new StringBuilder(values.get(1)).reverse().toString().split(",", -1)));
        Collections.reverse(mirrored);
        assertThat(values.get(0).split(",", -1)).hasSize(16).containsExactlyElementsOf(mirrored);
    }

    @Test
    void localeZoneAndCharsetDiffer() throws Exception {
        assertThat(storedValues("surroundings"))
                .containsExactly("dotted;1969-12-31;UTF-8", "dotless;1970-01-01;ISO-8859-1");
    }

    @Test
    void identityHashCodesDiffer() throws Exception {
        assertThat(storedValues("identity")).hasSize(2).doesNotHaveDuplicates();
    }

    @Test
    void haltedJvmIsAWarningThatNamesTheOperation() throws Exception {
        JvmComparison comparison = compare(JvmComparison.STEP_TIMEOUT, "constant", "halt");
        assertThat(comparison.difference()).isEmpty();
        assertThat(comparison.warnings()).singleElement().asString().contains("\"halt\" (step 2)", "planted");
    }

    @Test
    void unimplementedSamplesAreAWarning() {
        Workload workload = new Workload(Digest.ZERO, List.of(), List.of(), List.of(), List.of());
        Probe unfinished = new Probe() {
            @Override
            public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
                throw new Error("not implemented");
            }
        };
        workload.addSamples(unfinished, 1, 0, 1);
        assertThat(workload.warnings).singleElement().asString().contains("not implemented");
    }

    @Test
    void endlessOperationEndsTheComparison() throws Exception {
        JvmComparison comparison = compare(Duration.ofSeconds(1), "loop");
        assertThat(comparison.difference()).isEmpty();
        assertThat(comparison.warnings()).singleElement().asString().contains("\"loop\" (step 1)", "no progress");
    }

    @Test
    void simulationFailsForASetInALaterPinnedJar() throws IOException {
        // The providers come from the class path, so that Set.of is not replaced. Level 7 refuses such a jar.
        CommandRun run = CommandRun.of(
                "sim",
                "--feature-level=6",
                "--service",
                pinned(Probe.class, 1),
                "--service",
                pinned(StoresAPair.class, 2),
                "--ops",
                4,
                "--json");
        assertThat(run.exit()).as(run.toString()).isEqualTo(Exit.NEGATIVE_RESULT);
        JsonNode report = Json.parse(run.out());
        assertThat(report.path("verdict").asText()).isEqualTo("safety");
        assertThat(report.path("jvmDifference").asText())
                .contains("the operation \"pair\" (step 203)", "\"ab\" under the key \"seen\"", "\"ba\"");
    }

    @Test
    void campaignFailsForASetInAJarWithReleases() throws IOException {
        CommandRun run = CommandRun.of(
                "sim", "campaign", "--service", jar(StoresAPair.class, ""), "--seeds", "1..1", "--plain", "--ops", 4);
        assertThat(run.exit()).as(run.toString()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run.out()).contains("Fault: the operation \"pair\" (step 2)");
    }
}
