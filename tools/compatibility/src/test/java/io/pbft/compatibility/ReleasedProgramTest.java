package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a program compiled against the first release runs with the current jars. */
@Timeout(300)
class ReleasedProgramTest {
    private static final Path PROGRAMS = Path.of("src/released/java");

    @TempDir
    private Path folder;

    /** Starts the program without JVM flags, as a user would. */
    @Test
    @Tag("slow")
    void aProgramCompiledAgainstTheFirstReleaseRuns() throws Exception {
        Path released = folder.resolve("api.jar");
        Files.write(released, ApiRecord.jar(ApiRecord.recorded("0.1.0")));
        compile(released.toString());
        Path output = folder.resolve("output");
        Process program = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        folder.resolve("classes") + File.pathSeparator + System.getProperty("java.class.path"),
                        "io.pbft.compatibility.Program",
                        Files.createDirectory(folder.resolve("cluster")).toString())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(program.waitFor()).as(Files.readString(output)).isZero();
        } finally {
            program.destroyForcibly();
        }
    }

    @Test
    void programCompilesAgainstTheCurrentApi() throws IOException {
        compile(System.getProperty("java.class.path"));
    }

    private void compile(String classPath) throws IOException {
        List<String> words = new ArrayList<>(List.of(
                "-proc:none",
                "--release",
                "17",
                "-cp",
                classPath,
                "-d",
                folder.resolve("classes").toString()));
        try (Stream<Path> files = Files.walk(PROGRAMS)) {
            files.map(Path::toString).filter(file -> file.endsWith(".java")).forEach(words::add);
        }
        StringWriter said = new StringWriter();
        PrintWriter out = new PrintWriter(said);
        int code = ToolProvider.findFirst("javac").orElseThrow().run(out, out, words.toArray(String[]::new));
        assertThat(code).as(said.toString()).isZero();
    }
}
