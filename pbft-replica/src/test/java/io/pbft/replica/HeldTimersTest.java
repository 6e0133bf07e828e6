package io.pbft.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.TimerHold;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.status.ServiceReporter;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.TableChanges;
import io.pbft.replica.table.Tables;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Fires timers during the build of an index. Each command has its own batch, one second after the previous one. */
class HeldTimersTest {
    record Row(int id) {}

    record Run() implements Command<Boolean> {}

    record Fire(String name) {}

    private static final Index<Row> BY_ID = Index.of("id", Integer.class, Row::id);
    private static final Table<Integer, Row> PLAIN = Table.of("rows", Row.class, Integer.class, Row::id);
    private static final Table<Integer, Row> INDEXED = Table.of("rows", Row.class, Integer.class, Row::id, BY_ID);

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final JarStore jars = JarStore.of();
    private final ActivationTrial replica = new ActivationTrial(
            Digest.ZERO,
            List.of(),
            List.of(),
            store,
            Services.of(new KvStateMachine()).withJars(jars));
    private final List<String> fired = new ArrayList<>();
    private Consumer<Transaction> command = tx -> {};
    private Consumer<Transaction> award = tx -> INDEXED.rowsBy(BY_ID, 1).list(tx);
    private boolean breaksBuild;

    private final class Auction extends TypedService {
        Auction(String name, Table<?, ?> table) {
            super(name, table);
            onCommand(Run.class, (run, tx) -> {
                command.accept(tx);
                return true;
            });
            onTimer(Fire.class, (fire, tx) -> {
                if (fire.name().equals("award")) {
                    award.accept(tx);
                }
                fired.add(fire.name());
            });
        }

        @Override
        public Tables tables() {
            require(!breaksBuild, "BUG", "the build fails");
            return super.tables();
        }
    }

    private void activate(String service, int version, Table<?, ?> table) {
        PinnedJar jar = PinnedJar.of(service, version, () -> new Auction(service, table));
        jars.add(jar);
        assertThat(replica.activate(jar.version(), Optional.empty()).failure()).isEmpty();
    }

    private String run(String service, Consumer<Transaction> work) {
        command = work;
        return replica.apply(Service.prefix(service).concat(TypedOperations.encode(new Run())))
                .result()
                .content()
                .toUtf8();
    }

    private void fire(String service, String name) {
        run(service, tx -> tx.setTimer(name, tx.now(), new Fire(name)));
        run(service, tx -> {});
    }

    private void fireDuringBuild(int jarLevel) {
        replica.activate("pbft-features", 3, jarLevel);
        activate("lots", 1, PLAIN);
        IntStream.range(0, 8)
                .forEach(part -> run(
                        "lots",
                        tx -> IntStream.range(0, 1_000).forEach(id -> PLAIN.put(tx, new Row(1_000 * part + id)))));
        activate("lots", 2, INDEXED);
        replica.activate("pbft-features", jarLevel, 6);
        List.of("remind", "award", "lapse").forEach(name -> fire("lots", name));
    }

    private void finishBuild() {
        assertThat(replica.finishBuilds("lots", () -> {})).isEmpty();
        run("lots", tx -> {});
    }

    @Test
    void timersKeepTheirOrderWhileTheBuildAndOtherServicesContinue() {
        fireDuringBuild(6);
        activate("other", 1, PLAIN);
        fire("other", "other");
        assertThat(TimerHold.isActiveFor(store.state(), "lots")).isTrue();
        assertThat(FailedTimers.all(store.state())).isEmpty();
        assertThat(new TimerSchedule(store.state())
                        .earliest(service -> false)
                        .orElseThrow()
                        .name())
                .isEqualTo(TableChanges.TIMER_NAME);
        ServiceReporter reporter = new ServiceReporter(new JarServices(new KvStateMachine(), List.of(), false));
        List<JarVersion> active = List.of(replica.activeJar("lots").orElseThrow());
        reporter.readConditions(store, active);
        assertThat(reporter.report(active, Map.of(), 6).conditions())
                .anyMatch(each -> each.describe().contains("holds its timers"));

        activate("lots", 3, INDEXED);
        finishBuild();
        assertThat(fired).containsExactly("remind", "other", "award", "lapse");
        assertThat(store.state().scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, 1)).isEmpty();
    }

    @Test
    void earlyStepsKeepTheHeldTimersInOrder() {
        fireDuringBuild(8);
        finishBuild();
        assertThat(fired).containsExactly("remind", "award", "lapse");
    }

    @Test
    void jarOfLevel5KeepsItsReleasedOrder() {
        fireDuringBuild(5);
        finishBuild();
        assertThat(fired).containsExactly("remind", "lapse", "award");
    }

    @Test
    void versionThatNeedsNoIndexReleasesTheTimers() {
        fireDuringBuild(6);
        award = tx -> {};
        activate("lots", 3, INDEXED);
        run("lots", tx -> {});
        assertThat(fired).containsExactly("remind", "award", "lapse");
    }

    @Test
    void holdEndsIfTheBuildFails() {
        fireDuringBuild(6);
        assertThat(fired).containsExactly("remind");
        breaksBuild = true;
        run("lots", tx -> {});
        assertThat(fired).containsExactly("remind", "lapse");
    }

    @Test
    void indexWithoutABuildInvitesNoRetry() {
        replica.activate("pbft-features", 3, 6);
        activate("lots", 1, PLAIN);
        assertThat(run("lots", award)).startsWith("[INDEX_INCOMPLETE]").contains("no build is running");
    }
}
