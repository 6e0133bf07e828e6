package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.audit.determinism.JarScan;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.service.Query;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Activates jars that use classes of pbft outside the service API. */
class JarLinksTest {
    @TempDir
    private Path temp;

    private Path jarWith(String members) throws IOException {
        return TableJars.write(temp, 1, "/*members*/", members);
    }

    private static Optional<String> failureAt(int level, Path file) throws IOException {
        PinnedJar jar = PinnedJar.read(file);
        return new ActivationTrial(
                        ClusterIds.withGeneration(Digest.ZERO, level),
                        List.of(),
                        List.of(),
                        new MemoryStateStore(new MemoryStateStore.Disk()),
                        Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar)))
                .activate(jar.version(), Optional.empty())
                .failure()
                .map(Exception::getMessage);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        Object f = io.pbft.replica.host.limits.WorkMeter.class;       | replica.host.limits.WorkMeter | Shop
        Object f = new io.pbft.client.PbftClient[0][];                | client.PbftClient             | Shop
        Object f() { return JarHost.get(); }                          | replica.service.JarHost       | Shop
        List<A> list; record A() { static Object a = JarStore.of(); } | replica.service.JarStore      | Shop > Shop$A
        """)
    void activationNamesTheClassFromLevel7On(String members, String type, String path) throws IOException {
        Path jar = jarWith(members);

        assertThat(failureAt(7, jar).orElseThrow())
                .contains("the class io.pbft." + type + ",")
                .endsWith("is " + path);
        assertThat(failureAt(6, jar)).isEmpty();
    }

    @Test
    void clientCodeAndSignaturesOfTheApiAreAccepted() throws IOException {
        assertThat(failureAt(7, jarWith("""
            static class Client { Object type = io.pbft.client.PbftClient.class; }
            public static void main(String[] args) { Runnable run = () -> new Client(); }
            static void main() { new Client(); }
            static void main$lambda$0() { new Client(); }
            Object owners(Operation operation) { return operation.ownership(); }
            """))).isEmpty();
    }

    @Test
    void reviewRefusesTheJarOfAGenesis() throws IOException {
        Path jar = jarWith("Object f() { return JarHost.get(); }");

        assertThatThrownBy(() -> JarScan.review(jar, 7))
                .isInstanceOf(CliException.class)
                .hasMessageContaining("io.pbft.replica.service.JarHost");
        assertThat(JarScan.review(jar, 6).risks()).isEmpty();
    }

    public record Ask() implements Query<String> {}

    public static final class Unlimited extends TypedService {
        public Unlimited() {
            super("unlimited");
            onQuery(Ask.class, (ask, view) -> WorkMeter.class.getName());
        }
    }

    public static final class Calling extends TypedService {
        public Calling() {
            super("calling");
            onQuery(Ask.class, (ask, view) -> PbftClient.class.getName());
        }
    }

    @Test
    void unitTestRefusesTheSameClasses() {
        assertThatThrownBy(PinnedJar.ofClass("calling", 1, Calling.class)::newProvider)
                .hasMessageContaining("the class " + PbftClient.class.getName() + ",");
        assertThatThrownBy(PinnedJar.ofClass("unlimited", 1, Unlimited.class)::newProvider)
                .hasMessageContaining("the class " + WorkMeter.class.getName());
    }
}
