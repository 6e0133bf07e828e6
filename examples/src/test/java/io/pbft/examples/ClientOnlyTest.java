package io.pbft.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.examples.bank.BankService;
import io.pbft.examples.registry.Registry;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.testing.TestCluster;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Calls a real cluster from a JVM that has only {@code pbft-client}, its dependencies and the services' classes. */
@Timeout(180)
class ClientOnlyTest {
    private static final String CLASS_PATH = System.getProperty("java.class.path");
    private static final Pattern CLIENT_ENTRY =
            Pattern.compile("/(pbft-client|transport|protocol|crypto|examples)/target/[^/]+$"
                    + "|/(pbft-(client|transport|protocol|crypto)|netty|jackson|bc[a-z]+|slf4j)-[^/]+$");
    private static final String OUTCOMES = """
            replica: null
            Note[id=first, author=acme, text=hello]
            Note[id=first, author=acme, text=hello]
            cluster: NOT_FOUND
            constructor: EMPTY_NOTE
            Account[id=alice, owner=acme, balance=600]
            Page[rows=[Account[id=alice, owner=acme, balance=600]], next=Optional.empty]
            constructor: INVALID_ID
            Asset[id=gold, owner=acme]
            Asset[id=gold, owner=acme]
            alice
            command: true
            page: true
            event: true
            """;

    @TempDir
    private Path temp;

    @Test
    void clientCallsTheStarterAndTheExamples() throws Exception {
        String client = Stream.of(CLASS_PATH.split(File.pathSeparator))
                .filter(CLIENT_ENTRY.asPredicate())
                .collect(Collectors.joining(File.pathSeparator, temp + File.pathSeparator, ""));
        compile(
                CLASS_PATH,
                Files.writeString(temp.resolve("NotesApi.java"), Starter.source("api")),
                Files.writeString(temp.resolve("NotesService.java"), Starter.source("service")));
        compile(client, Path.of("src/consumer/java/io/pbft/examples/consumer/Caller.java"));

        try (URLClassLoader starter = new URLClassLoader(new URL[] {temp.toUri().toURL()});
                TestCluster cluster = start(starter.loadClass("com.example.NotesService"))) {
            assertThat(runCaller(client, cluster.directory())).isEqualTo(OUTCOMES);
        }
    }

    private static TestCluster start(Class<?> starter) throws ReflectiveOperationException {
        TypedService notes = (TypedService) starter.getConstructor().newInstance();
        PinnedJar[] jars = Stream.of(notes, new BankService(), new Registry(), new Theatre(), new NestedService())
                .map(service -> PinnedJar.of(service.name(), 1, () -> service))
                .toArray(PinnedJar[]::new);
        return TestCluster.ofJars(jars)
                .withOrganizations("acme", "birch", "cedar", "delta")
                .start();
    }

    private void compile(String classPath, Path... sources) {
        List<String> arguments =
                new ArrayList<>(List.of("-proc:none", "-encoding", "UTF-8", "-cp", classPath, "-d", temp.toString()));
        Stream.of(sources).map(Path::toString).forEach(arguments::add);
        ToolProvider javac = ToolProvider.findFirst("javac").orElseThrow();
        assertThat(javac.run(System.out, System.err, arguments.toArray(String[]::new)))
                .isZero();
    }

    private String runCaller(String classPath, Path cluster) throws Exception {
        String java = System.getProperty("java.home") + "/bin/java";
        String main = "io.pbft.examples.consumer.Caller";
        Path out = temp.resolve("out");
        Path err = temp.resolve("err");
        Process caller = new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-cp", classPath, main, cluster.toString())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile())
                .start();
        try {
            assertThat(caller.waitFor()).as(Files.readString(err)).isZero();
            return Files.readString(out);
        } finally {
            caller.destroyForcibly();
        }
    }
}
