package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Main;
import io.pbft.cli.PbftProcess;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.CompilerBug;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Starts JVMs without the launcher, because the tests' own JVM has the pass turned off. */
@Tag("slow")
class CompilerBugTest {
    private static final String OPTIONS = String.join(" ", CompilerBug.OPTIONS);

    @TempDir
    private Path temp;

    /** Correct code, in which allocations meet after a condition. Each method provokes one of the two known failures. */
    public static final class HotMethods {
        private record Box(Long value) {}

        private record Crate(Box box) {}

        private HotMethods() {}

        private static long unpack(int index) {
            Box box = null;
            if (index % 5 != 0) {
                box = new Box((long) index);
                box = new Crate(box).box();
            }
            return box == null ? -1 : box.value();
        }

        private static long pick(int index, int floor) {
            Optional<Long> left = Optional.of(5_000L + index);
            Optional<Long> right = Optional.of(7_000L + index);
            return ((index & 1) == 0 ? left : right).filter(_ -> floor > 0).orElse(0L) + left.get() + right.get();
        }

        public static void main(String[] args) {
            long sum = 0;
            for (int round = 0; round < 200_000; round++) {
                // The last rounds take a branch that the compiled code lacks.
                sum += unpack(round % 1_000) + pick(round % 1_000, round < 199_990 ? 1 : 0);
            }
            System.out.print(sum);
        }
    }

    @Test
    void jdkStillNeedsTheOptions() throws Exception {
        assertThat(java("-Xbatch " + OPTIONS, HotMethods.class).out()).isEqualTo("3979590055");
        assertThat(java("-Xbatch", HotMethods.class).err())
                .as(
                        "Java %s compiles these methods correctly. If it has the fixes of JDK-8385993 and JDK-8394840,"
                                + " exempt it in CompilerBug, and delete the options once no supported JDK needs them",
                        Runtime.version())
                .contains("NullPointerException");
    }

    public static final class Detection {
        private Detection() {}

        public static void main(String[] args) {
            System.out.print(CompilerBug.threatensServices());
        }
    }

    @ParameterizedTest
    @CsvSource({
        "'', true",
        "-XX:+UnlockDiagnosticVMOptions, true",
        "-XX:-TieredCompilation -XX:TieredStopAtLevel=1, true",
        "-XX:+UnlockDiagnosticVMOptions -XX:-ReduceAllocationMerges -XX:+ReduceAllocationMerges, true",
        "-XX:+UnlockDiagnosticVMOptions -XX:-ReduceAllocationMerges, false",
        "-XX:TieredStopAtLevel=3, false",
        "-XX:CompilationMode=quick-only, false",
        "-XX:-DoEscapeAnalysis, false",
        "-Xint, false"
    })
    void detectionFollowsTheOptions(String options, String threatens) throws Exception {
        assertThat(java(options, Detection.class).out()).isEqualTo(threatens);
    }

    /** An application that embeds replicas, and prints the outcome of each start. */
    public static final class Application {
        private Application() {}

        private static void start(String name, Path dir, StateMachine machine) {
            try {
                ReplicaServer.fromDirectory(dir, 0, machine).close();
                System.out.println(name + " starts");
            } catch (ConfigException e) {
                System.out.println(name + (e.getMessage().contains(OPTIONS) ? " is refused" : ": " + e));
            }
        }

        public static void main(String[] args) throws Exception {
            Path dir = Path.of(args[0]);
            PinnedJar jar = PinnedJar.read(Path.of(args[1]));
            start(
                    "embedded",
                    dir,
                    Services.of(new KvStateMachine())
                            .with("echo", jar.newProvider().create()));
            start("directory", dir, Services.of(new KvStateMachine()).withJars(JarStore.of(dir)));

            JarStore store = JarStore.of();
            StateMachine machine = Services.of(new KvStateMachine()).withJars(store);
            start("built-in", dir, machine);
            store.add(jar);
            PinnedServices jars = PinnedServices.of(machine).orElseThrow();
            try {
                jars.use(List.of(jar.version()), Map.of());
                System.out.println("late jar runs");
            } catch (MissingJarError e) {
                System.out.println("late jar is refused, and offers " + jars.availableJars(List.of(jar.version())));
            }

            Files.createDirectories(ReplicaFolder.of(dir, 0).keptJars());
            start("kept jar", dir, Services.of(new KvStateMachine()).withJars(JarStore.of()));
            try (TestCluster cluster = TestCluster.ofJars(jar).start()) {
                System.out.println("test cluster returns "
                        + cluster.client().call(TestJars.CALL).result().toUtf8());
            }
            System.exit(0);
        }
    }

    @Test
    void embeddedReplicaRunsOnlyBuiltInServicesWithoutTheOptions() throws Exception {
        Path dir = temp.resolve("cluster");
        ClusterFixture.create(dir, 1);

        PbftProcess.Result result = java("", Application.class, dir, TestJars.pinned(temp, 1, "one"));

        assertThat(result.out().lines())
                .as(result.err())
                .containsSubsequence(
                        "embedded is refused",
                        "directory is refused",
                        "built-in starts",
                        "late jar is refused, and offers []",
                        "kept jar is refused",
                        "test cluster returns one");
    }

    @Test
    void commandWithoutTheLauncherRefusesAJarAndNamesTheOptions() throws Exception {
        Path dir = temp.resolve("cluster");
        ClusterFixture.create(dir, 1);

        PbftProcess.Result result =
                java("", Main.class, "replica --id 0 --dir", dir, "--service", TestJars.pinned(temp, 1, "one"));

        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.err()).contains("cannot run your service", OPTIONS);
        assertThat(ReplicaFolder.of(dir, 0).neverStartedMarker()).exists();
    }

    private static PbftProcess.Result java(String options, Class<?> main, Object... arguments) throws Exception {
        StringBuilder command = new StringBuilder("exec '%s/bin/java' -XX:+UseSerialGC %s -cp '%s' '%s'"
                .formatted(
                        System.getProperty("java.home"),
                        options,
                        System.getProperty("java.class.path"),
                        main.getName()));
        for (Object argument : arguments) {
            command.append(argument instanceof Path ? " '" + argument + "'" : " " + argument);
        }
        try (PbftProcess process = PbftProcess.shell(command.toString())) {
            return process.result();
        }
    }
}
