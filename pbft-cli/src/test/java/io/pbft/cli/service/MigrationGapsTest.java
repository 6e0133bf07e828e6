package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Input;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which activations leave a gap in the event log. */
@Tag("slow")
class MigrationGapsTest {
    private static final Bytes SHOP = Service.prefix("shop");
    private static final String[] CONVERSION = {
        "/*table*/", ".withRowVersion(2).withConversion(1, Old.class, o -> row(o.id(), o.n() * 100))"
    };

    @TempDir
    Path temp;

    private final JarStore jars = JarStore.of();
    private ActivationTrial replica;
    private int version;

    private void start(int level, StateMachine machine) {
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        replica = new ActivationTrial(Digest.ZERO, List.of(), List.of(), store, machine);
        replica.activate("pbft-features", 3, level);
    }

    private List<Input.Event> activate(String... edits) throws IOException {
        PinnedJar jar = TableJars.of(temp, ++version, edits);
        jars.add(jar);
        ActivationTrial.Call call = replica.activate(jar.version(), Optional.empty());
        assertThat(call.failure()).isEmpty();
        return call.result().events();
    }

    @ParameterizedTest
    @ValueSource(ints = {7, 8})
    void jarLeavesAGapFromLevel8OnIfItMigratesOrConvertsData(int level) throws IOException {
        List<Input.Event> gap = level == 8 ? List.of(Input.Event.gap(SHOP)) : List.of();
        start(level, Services.of(new KvStateMachine()).withJars(jars));
        assertThat(activate()).isEmpty();
        replica.apply(SHOP.concat(Bytes.utf8("fill 0 10")));

        assertThat(activate()).as("same code").isEmpty();
        assertThat(activate("n % 7", "n % 5", "/*migration*/", "T.get(state, 1);"))
                .as("rebuilt index, and a migration that only reads")
                .isEmpty();
        assertThat(activate("/*migration*/", "T.put(state, row(1, 100));")).isEqualTo(gap);
        assertThat(activate("/*migration*/", "T.delete(state, 1);")).isEqualTo(gap);
        assertThat(activate(CONVERSION)).isEqualTo(gap);
        assertThat(activate(CONVERSION)).as("finished conversion").isEmpty();
    }

    @Test
    void releasesLeaveAGapForEachServiceThatTheirMigrationWrites() {
        Services services = Services.of(new KvStateMachine()).with("shop", new KvStateMachine());
        Consumer<State> write = state -> state.put(Bytes.utf8("key"), Bytes.EMPTY);
        start(
                8,
                Releases.of("all", 1, services)
                        .with(2, services, state -> {})
                        .with(3, services, Services.migration("shop", write))
                        .with(4, services, write)
                        .with(5, services, write.andThen(state -> {
                            throw new IllegalStateException("failed");
                        })));

        assertThat(replica.activate("all", 1, 2).result().events()).isEmpty();
        assertThat(replica.activate("all", 2, 3).result().events()).containsExactly(Input.Event.gap(SHOP));
        assertThat(replica.activate("all", 3, 4).result().events()).containsExactly(Input.Event.gap(Bytes.EMPTY));
        assertThat(replica.activate("all", 4, 5).result().events()).isEmpty();
    }
}
