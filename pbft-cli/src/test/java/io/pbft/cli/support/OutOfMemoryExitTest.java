package io.pbft.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.pbft.transport.PeriodicTask;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

class OutOfMemoryExitTest {
    /** A server that waits until it is stopped, while one of its threads fails. */
    static final class Server {
        private static final List<long[]> RETAINED = new ArrayList<>();

        private Server() {}

        public static void main(String[] args) throws Exception {
            LogSetup.setUp(Level.INFO, false);
            ServerOutput.install();
            OutOfMemoryExit.install();
            CompletableFuture<Void> end = new CompletableFuture<>();
            ShutdownSignal.runWithStopHook(
                    () -> {
                        fail(args[0]);
                        end.join();
                        System.err.println("closed");
                        return null;
                    },
                    () -> end.complete(null));
        }

        private static void fail(String how) {
            switch (how) {
                case "full heap" -> new Thread(Server::fillHeap).start();
                case "direct memory" -> new PeriodicTask("A timer", () -> ByteBuffer.allocateDirect(1 << 30)).run();
                case "debug line" -> debug(new CompletionException(new OutOfMemoryError("Java heap space")));
                default -> {
                    debug(new OutOfMemoryError("unable to create native thread: possibly out of memory"));
                    Runtime.getRuntime().halt(OutOfMemoryExit.hasOccurred() ? 1 : 0);
                }
            }
        }

        private static void fillHeap() {
            while (RETAINED.add(new long[16])) {
                Thread.onSpinWait();
            }
        }

        private static void debug(Throwable error) {
            LoggerFactory.getLogger(Server.class).debug("Closing {}", "a connection", error);
        }
    }

    @ParameterizedTest
    @CsvSource({"full heap, 1, ''", "direct memory, 1, closed", "debug line, 1, larger -Xmx", "thread limit, 0, ''"})
    void serverExitsAfterItRanOutOfMemory(String failure, int exit, String output) throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        Process server = new ProcessBuilder(
                        java,
                        "-Xmx16m",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Server.class.getName(),
                        failure)
                .redirectErrorStream(true)
                .start();
        try {
            assertThat(server.waitFor(2, TimeUnit.MINUTES))
                    .as("the server exits")
                    .isTrue();
            String written = new String(server.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(server.exitValue()).as(written).isEqualTo(exit);
            assertThat(written).contains(output);
        } finally {
            server.destroyForcibly();
        }
    }
}
