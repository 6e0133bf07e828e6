package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No other test may use the JDK's generators by name, because the first use in a JVM decides which ones exist. */
class JdkGeneratorsTest {
    private static List<String> results(PinnedJar jar, int level) {
        ActivationTrial replica = new ActivationTrial(
                Digest.ZERO,
                List.of(),
                List.of(),
                new MemoryStateStore(new MemoryStateStore.Disk()),
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar)));
        replica.activate("pbft-features", 3, level);
        replica.activate(jar.version(), Optional.empty());
        return Stream.of("L64X128MixRandom", "reference", "default", "all", "Random")
                .map(how -> Service.prefix("dice").concat(TypedOperations.encode(new DiceService.Draw(how))))
                .map(query -> replica.query(query).result().content().toUtf8().replace("\"", ""))
                .toList();
    }

    @Test
    void onlyAJarOfLevel5GainsGenerators(@TempDir Path temp) throws IOException {
        PinnedJar jar = PinnedJar.read(TestJars.withNestedClasses(temp, DiceService.class, "dice", 1));
        List<String> released = results(jar, 4);
        if (Runtime.version().feature() == 17) {
            String start = "[REJECTED] No implementation of the random number generator algorithm ";
            String missing = start + "L64X128MixRandom is available";
            assertThat(released).containsExactly(missing, missing, start + "L32X64MixRandom is available", "3", "130");
        }
        List<String> current = results(jar, 5);
        assertThat(current).contains("L64X128MixRandom", "L32X64MixRandom", "13", "130");
        assertThat(current.get(0)).containsOnlyDigits();
        assertThat(results(jar, 4)).isEqualTo(released);
    }
}
