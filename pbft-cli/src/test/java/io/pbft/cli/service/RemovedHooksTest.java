package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.released.ReleasedArchive;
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
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs a jar that was compiled against release 0.9.0, and whose layer overrides the methods that {@code StateMachine} has since
 * lost. The jar contains its source.
 */
class RemovedHooksTest {
    /** Release 0.9.0 has computed these results and steps. */
    @ParameterizedTest
    @CsvSource({"3, 0", "4, 2339", "5, 2339", "6, 2339"})
    void storedJarKeepsItsResultsAndSteps(int level, long steps) throws IOException {
        PinnedJar jar = PinnedJar.read(ReleasedArchive.DIRECTORY.resolve("layer-0.9.0.jar"));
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
