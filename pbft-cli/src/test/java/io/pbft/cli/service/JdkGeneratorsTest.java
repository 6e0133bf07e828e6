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
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

    /** A jar of level 5 computed these values on Java 17. On that JDK, earlier jars found only three generators. */
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 7})
    void jarFindsAllGeneratorsWithTheValuesOfJava17(int level, @TempDir Path temp) throws IOException {
        PinnedJar jar = PinnedJar.read(TestJars.withNestedClasses(temp, DiceService.class, "dice", 1));
        assertThat(results(jar, level)).containsExactly("398", "L64X128MixRandom", "L32X64MixRandom", "13", "130");
    }
}
