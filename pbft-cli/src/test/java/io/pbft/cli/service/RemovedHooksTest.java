package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.jar.JarFile;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs a jar of release 0.9.0 whose layer overrides the methods that {@code StateMachine} has since lost. */
class RemovedHooksTest {
    private static final String RELEASED_API = "../tools/compatibility/releases/api-0.9.0.jar";
    private static final String SOURCE = """
            import io.pbft.checkpoint.*;
            import io.pbft.crypto.Bytes;
            import io.pbft.replica.*;
            import io.pbft.replica.service.*;
            import java.util.*;

            public class Log implements ServiceProvider, StateMachine {
                public String name() { return "log"; }
                public StateMachine create() { return new Layer(Guard.over(this)); }
                public Bytes apply(Operation operation, State state) {
                    state.put(Bytes.utf8("all"), query(operation, state).concat(operation.payload()));
                    return query(operation, state);
                }
                public Bytes query(Operation operation, StateView state) {
                    return state.get(Bytes.utf8("all")).orElse(Bytes.EMPTY);
                }
            }

            record Layer(StateMachine inner) implements StateMachine {
                public Bytes apply(Operation operation, State state) {
                    return inner.apply(operation.withPayload(operation.payload().concat(Bytes.utf8(";"))), state);
                }
                public Bytes query(Operation operation, StateView state) { return inner().query(operation, state); }
                @Override public Optional<PinnedServices> pinnedServices() { return inner.pinnedServices(); }
                @Override public List<VersionedService> versionedServices() { return inner.versionedServices(); }
                public List<String> classPathServiceNames() { return List.of("log"); }
            }
            """;

    private static PinnedJar jar;

    @BeforeAll
    static void buildJar(@TempDir Path temp) throws IOException {
        Path source = Files.writeString(temp.resolve("Log.java"), SOURCE);
        String[] arguments = {"--release=17", "-proc:none", "-cp", RELEASED_API, source.toString()};
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments))
                .isZero();
        Map<String, String> entries = new TreeMap<>();
        entries.put(JarFile.MANIFEST_NAME, "Pbft-Service: log\nPbft-Service-Version: 1\n");
        entries.put(TestJars.PROVIDERS, "Log");
        for (String name : List.of("Log.class", "Layer.class")) {
            entries.put(name, Files.readString(temp.resolve(name), StandardCharsets.ISO_8859_1));
        }
        jar = PinnedJar.read(TestJars.write(temp.resolve("log.jar"), entries));
    }

    /** Release 0.9.0 has computed these results and steps. */
    @ParameterizedTest
    @CsvSource({"3, 0", "4, 2339", "5, 2339", "6, 2339"})
    void storedJarKeepsItsResultsAndSteps(int level, long steps) {
        Services services =
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar));
        Map<String, JarRules> rules =
                level < JarRules.FIRST_LEVEL ? Map.of() : Map.of("log", JarRules.atLevel(level, WorkLimits.DEFAULT));
        PinnedServices.of(services).orElseThrow().use(List.of(jar.version()), rules);
        State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();

        CallWork.ofThisThread().reset();
        assertThat(services.apply(call("a"), state).toUtf8()).isEqualTo("a;");
        assertThat(services.apply(call("b"), state).toUtf8()).isEqualTo("a;b;");
        assertThat(services.query(call(""), state).toUtf8()).isEqualTo("a;b;");
        assertThat(CallWork.ofThisThread().meteredSteps()).isEqualTo(steps);
    }

    private static Operation call(String text) {
        return Operation.of(Service.prefix("log").concat(Bytes.utf8(text)));
    }
}
