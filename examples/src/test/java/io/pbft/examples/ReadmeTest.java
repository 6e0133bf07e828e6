package io.pbft.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.Services;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the Java listings of both READMEs, and checks that they and the tutorial's listings match compiled sources. */
class ReadmeTest {
    private static final Pattern LISTING = Pattern.compile("```java\\n(.*?)```", Pattern.DOTALL);

    @Test
    @Timeout(180)
    void embeddedReplicasServeRequests(@TempDir Path temporary) {
        Path dir = temporary.resolve("theatre");
        List<ReplicaServer> servers = new ArrayList<>();
        NewCluster.local(4).in(dir);
        for (int id = 0; id < 4; id++) {
            Services services = Services.of(new KvStateMachine()).with("theatre", new Theatre().create());
            ReplicaServer replica = ReplicaServer.fromDirectory(dir, id, services);
            servers.add(replica);
        }
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            TypedClient theatre = new TypedClient(client, "theatre");
            assertThat(theatre.call(new Theatre.Book(7, "alice")).guest()).isEqualTo("alice");
        } finally {
            servers.forEach(ReplicaServer::close);
        }
    }

    @Test
    @Timeout(180)
    void theatrePrintsTheDocumentedOutput() {
        assertThat(printedBy(() -> Theatre.main(new String[0]))).containsExactly("alice", "alice");
    }

    @Test
    @Timeout(180)
    void embeddedClientReadsItsWrite(@TempDir Path temporary) {
        Path dir = temporary.resolve("my-cluster");
        NewCluster.local(4).in(dir);
        List<ReplicaServer> servers = IntStream.range(0, 4)
                .mapToObj(id -> ReplicaServer.fromDirectory(dir, id, new KvStateMachine()))
                .toList();
        try {
            assertThat(printedBy(() -> greet(dir))).containsExactly("hello");
        } finally {
            servers.forEach(ReplicaServer::close);
        }
    }

    private static void greet(Path dir) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            KvClient kv = new KvClient(client);
            kv.put(Bytes.utf8("greeting"), Bytes.utf8("hello"));
            System.out.println(kv.get(Bytes.utf8("greeting")).orElseThrow().toUtf8());
        }
    }

    private static List<String> printedBy(Runnable program) {
        PrintStream before = System.out;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
        try {
            program.run();
        } finally {
            System.setOut(before);
        }
        return printed.toString(StandardCharsets.UTF_8).lines().toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"README.md", "examples/README.md", "docs/tutorial/first-service.md"})
    void everyListingOccursInACompiledSource(String page) throws IOException {
        String sources;
        try (Stream<Path> files = Files.walk(Path.of("src"))) {
            sources = files.filter(file -> file.toString().endsWith(".java"))
                    .map(ReadmeTest::read)
                    .collect(Collectors.joining("\n"));
        }
        sources += withoutIndentation(Starter.source("api") + Starter.source("service"));
        Matcher listings = LISTING.matcher(read(Path.of("..", page)));
        int count = 0;
        while (listings.find()) {
            assertThat(sources).contains(withoutIndentation(listings.group(1)));
            count++;
        }
        assertThat(count).isPositive();
    }

    /** A service from {@code new} or {@code PinnedJar.of} sees the machine's defaults, so its tests can mislead. */
    @Test
    void listingsLoadServicesAsAReplicaDoes() throws IOException {
        try (Stream<Path> files = Files.walk(Path.of("../docs"))) {
            List<Path> pages = Stream.concat(files, Stream.of(Path.of("README.md"), Path.of("../README.md")))
                    .filter(file -> file.toString().endsWith(".md"))
                    .toList();
            assertThat(pages)
                    .isNotEmpty()
                    .allSatisfy(page -> assertThat(read(page))
                            .doesNotContainPattern(
                                    "PinnedJar\\.of\\(|\\.call\\(new \\w+\\(\\),|= new \\w+Service\\(\\);"));
        }
    }

    private static String read(Path file) {
        try {
            return withoutIndentation(Files.readString(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String withoutIndentation(String text) {
        return text.lines().map(String::strip).collect(Collectors.joining("\n"));
    }
}
