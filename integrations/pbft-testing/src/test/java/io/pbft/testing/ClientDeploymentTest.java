package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.argThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.PbftClient;
import io.pbft.client.Receipt;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.transport.dial.NameResolver;
import java.io.File;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.LoggerFactory;

/** Tests the client under the conditions of application servers and replicated applications. */
@Timeout(180)
class ClientDeploymentTest {
    private static final Bytes KEY = Bytes.utf8("count");

    @Test
    void asManyProcessesAsSessionsShareAKeyWithoutLosingConnections() {
        Logger logger = (Logger) LoggerFactory.getLogger("io.pbft.transport.ConnectionRegistry");
        Appender<ILoggingEvent> log = mock();
        logger.addAppender(log);
        int sessions = 8;
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                        .withParameters(ProtocolParameters.builder()
                                .sessionsPerClient(sessions)
                                .build())
                        .start();
                ClientThreads threads = ClientThreads.of(1)) {
            Runnable addProcess =
                    () -> new KvClient(PbftClient.connect(cluster.clientConfig(0), threads)).increment(KEY, 1);
            IntStream.range(0, sessions).forEach(i -> addProcess.run());
            verify(log, never()).doAppend(argThat(event -> event.getLevel().equals(Level.WARN)));

            IntStream.range(0, 5).forEach(i -> PbftClient.connect(cluster.clientConfig(0), threads));
            verify(log, timeout(120_000).atLeastOnce())
                    .doAppend(
                            argThat(event -> event.getFormattedMessage().matches(".*limit of 12 .*sessionsPerClient")));
        } finally {
            logger.detachAppender(log);
        }
    }

    /** A separate JVM is needed, because the test's JVM has initialized Netty, and keeps Jackson's soft references. */
    @Test
    void closedClientLetsItsClassLoaderBeCollected() throws Exception {
        try (TestCluster cluster = TestCluster.start(KvStateMachine::new)) {
            Process server = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-XX:TieredStopAtLevel=1",
                            "-XX:SoftRefLRUPolicyMSPerMB=0",
                            "-cp",
                            System.getProperty("java.class.path"),
                            Server.class.getName(),
                            Application.class.getName(),
                            cluster.directory().toString())
                    .redirectErrorStream(true)
                    .start();
            try {
                String output = new String(server.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                assertThat(server.waitFor()).as(output).isZero();
            } finally {
                server.destroyForcibly();
            }
        }
    }

    /** Runs an application in its own class loader, on a thread that outlives it. */
    public static final class Server {
        private Server() {}

        public static void main(String[] args) throws Exception {
            ReferenceQueue<ClassLoader> collected = new ReferenceQueue<>();
            WeakReference<ClassLoader> loader = deploy(args[0], args[1], collected);
            for (int i = 0; i < 100 && collected.remove(300) == null; i++) {
                System.gc();
            }
            if (!loader.refersTo(null)) {
                throw new IllegalStateException("The class loader is still reachable");
            }
        }

        private static WeakReference<ClassLoader> deploy(
                String application, String directory, ReferenceQueue<ClassLoader> collected) throws Exception {
            List<URL> path = new ArrayList<>();
            for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
                path.add(Path.of(entry).toUri().toURL());
            }
            ClassLoader loader = new URLClassLoader(path.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
            Thread.currentThread().setContextClassLoader(loader);
            loader.loadClass(application).getMethod("run", String.class).invoke(null, directory);
            Thread.currentThread().setContextClassLoader(null);
            return new WeakReference<>(loader, collected);
        }
    }

    /** Uses every part of the client that has a thread or a thread-local value. */
    public static final class Application {
        private Application() {}

        public static void run(String directory) {
            ClientConfig config = ClientConfig.fromDirectory(Path.of(directory), 0);
            try (PbftClient client = PbftClient.connect(config)) {
                KvClient kv = new KvClient(client);
                kv.increment(KEY, 1);
                Receipt receipt = kv.incrementAsync(KEY, 1).join().receipt().orElseThrow();
                if (!Receipt.verify(config.cluster(), new Ed25519(), receipt.encode())
                        .valid()) {
                    throw new IllegalStateException("invalid receipt");
                }
                NameResolver.SYSTEM.resolve("localhost").join();
            }
        }
    }
}
