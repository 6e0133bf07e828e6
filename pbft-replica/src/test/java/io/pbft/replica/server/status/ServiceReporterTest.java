package io.pbft.replica.server.status;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypeSchema;
import io.pbft.replica.Releases;
import io.pbft.replica.VersionedService;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.table.TableChanges;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ServiceReporterTest {
    private static MemoryStateStore storeAfterActivation(String service, String... tables) {
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        Map<String, Map<Integer, TypeSchema>> types = new TreeMap<>();
        Stream.of(tables).forEach(table -> types.put(table, Map.of()));
        new ServiceSchema(0, types, Optional.empty()).write(store.state(), service);
        return store;
    }

    /** Clients may choose the keys of such a service, and could make every refresh read gigabytes of values. */
    @Test
    void keysOfAServiceWithoutTablesCountOnlyWhileItDropsOne() {
        MemoryStateStore store = storeAfterActivation("bank");
        Bytes bank = Service.prefix("bank");
        store.state().put(bank.concat(Bytes.utf8("_work#rows#")), Bytes.fromHex("440000000000000007"));
        store.state().put(bank.concat(Bytes.utf8("_duplicate#rows#due#monday#")), Bytes.EMPTY);
        List<JarVersion> pinned = List.of(new JarVersion("bank", 2, Digest.of(bank)));
        ServiceReporter reporter = new ServiceReporter(JarServices.of(new KvStateMachine()));

        reporter.readConditions(store, pinned);
        assertThat(reporter.report(pinned, Map.of(), FeatureLevel.NEWEST).conditions())
                .isEmpty();

        new TimerSchedule(store.state())
                .within(bank.concat(TableChanges.ROUTE))
                .set(TableChanges.TIMER_NAME, 0, Bytes.EMPTY);
        reporter.readConditions(store, pinned);
        assertThat(reporter.report(pinned, Map.of(), FeatureLevel.NEWEST).conditions())
                .extracting(ServiceCondition::kind)
                .contains("dropping");
    }

    @Test
    void tableChangeIsReportedWithoutTheKeysOfItsFailedRows() {
        MemoryStateStore store = storeAfterActivation("bank", "rows");
        Bytes bank = Service.prefix("bank");
        store.state().put(bank.concat(Bytes.utf8("_work#rows#")), Bytes.fromHex("430000000000000007"));
        store.state().put(bank.concat(Bytes.utf8("_check#rows#total#")), Bytes.fromHex("460000000000000009"));
        store.state().put(bank.concat(Bytes.utf8("_failed#rows##alice#")), Bytes.utf8("alice: invalid"));
        store.state().put(bank.concat(Bytes.utf8("_check#rows#mismatch#due#")), Bytes.utf8("rows#alice#"));
        store.state().put(bank.concat(Bytes.utf8("_duplicate#rows#due#monday#")), Bytes.EMPTY);
        List<JarVersion> pinned = List.of(new JarVersion("bank", 2, Digest.of(bank)));
        ServiceReporter reporter = new ServiceReporter(JarServices.of(new KvStateMachine()));

        reporter.readConditions(store, pinned);

        assertThat(reporter.report(pinned, Map.of(), FeatureLevel.NEWEST).conditions())
                .extracting(ServiceCondition::describe)
                .containsExactly(
                        "is converting the table rows (7 of about 9 rows and index entries so far)",
                        "is correcting a stale index of the table rows, so earlier queries may have omitted rows",
                        "has at least 1 failed row in the table rows",
                        "has at least 1 duplicate key in the unique indexes of the table rows");
    }

    @Test
    void totalIsConfirmedSeparatelyAndIsUnknownForAnEarlierRelease() throws Exception {
        String released = """
                {"service": "bank", "kind": "building", "table": "rows", "count": 9}""";
        List<ServiceReport> reports = Stream.of(
                        new ObjectMapper().readValue(released, ServiceCondition.class),
                        new ServiceCondition("bank", "building", "rows", 8, 1_000_000),
                        new ServiceCondition("bank", "building", "rows", 7, 20))
                .map(each ->
                        new ServiceReport(List.of(), List.of(), true, List.of(), List.of(each), Map.of(), List.of()))
                .toList();

        assertThat(ServiceCondition.confirmed(reports, 2))
                .containsExactly(new ServiceCondition("bank", "building", "rows", 8, 20));
        assertThat(reports.getFirst().conditions().getFirst().describe()).contains("(9 rows and");
    }

    @Test
    void oneSlowReadDoesNotFreezeTheProgress() {
        MemoryStateStore store = storeAfterActivation("bank", "rows");
        Bytes pass = Service.prefix("bank").concat(Bytes.utf8("_work#rows#"));
        List<JarVersion> pinned = List.of(new JarVersion("bank", 2, Digest.of(pass)));
        ServiceReporter reporter = new ServiceReporter(JarServices.of(new KvStateMachine()));
        AtomicLong seconds = new AtomicLong();
        store.state().put(pass, Bytes.fromHex("430000000000000000"));
        reporter.refresh(store, pinned, Map.of(), () -> SECONDS.toNanos(seconds.incrementAndGet()));

        store.state().put(pass, Bytes.fromHex("430000000000000007"));
        reporter.refresh(store, pinned, Map.of(), () -> SECONDS.toNanos(seconds.get() + 2));
        assertThat(reporter.report(pinned, Map.of(), FeatureLevel.NEWEST).conditions())
                .extracting(ServiceCondition::count)
                .containsExactly(7L);
    }

    @Test
    void slowStartOfAJarDelaysOnlyItsOwnRetry() {
        AtomicLong nanos = new AtomicLong();
        AtomicInteger starts = new AtomicInteger();
        PinnedJar slow = PinnedJar.of("slow", 1, () -> {
            nanos.addAndGet(SECONDS.toNanos(8));
            throw new IllegalStateException("start " + starts.incrementAndGet() + " has failed");
        });
        ServiceReporter reporter = new ServiceReporter(JarServices.of(
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(slow))));
        MemoryStateStore store = storeAfterActivation("slow", "rows");
        List<JarVersion> pinned = List.of(slow.version());
        assertThat(reporter.refresh(store, pinned, Map.of(), nanos::get)).isEqualTo(8_000);

        store.state()
                .put(Service.prefix("slow").concat(Bytes.utf8("_work#rows#")), Bytes.fromHex("430000000000000007"));
        nanos.addAndGet(SECONDS.toNanos(1));
        assertThat(reporter.refresh(store, pinned, Map.of(), nanos::get)).isZero();
        assertThat(reporter.report(pinned, Map.of(), FeatureLevel.NEWEST).conditions())
                .hasSize(1);
        assertThat(starts).hasValue(1);

        nanos.addAndGet(SECONDS.toNanos(160));
        reporter.refresh(store, pinned, Map.of(), nanos::get);
        assertThat(starts).hasValue(2);
    }

    /** A pinned jar may let clients write any key, including the one in which its predecessor stored the version. */
    @Test
    void dataOfAPinnedServiceNeitherHaltsTheReplicaNorHidesOtherServices() {
        State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        state.put(Service.prefix("bank").concat(VersionedService.ACTIVE_VERSION_KEY), Bytes.utf8("x"));
        JarVersion pinned = new JarVersion("bank", 2, Digest.of(Bytes.utf8("jar")));
        ServiceReporter reporter = new ServiceReporter(JarServices.of(Services.of(new KvStateMachine())
                .with("bank", Releases.of("bank", 1, new KvStateMachine()))
                .with("shop", Releases.of("shop", 3, new KvStateMachine()))));

        reporter.readVersions(state);

        assertThat(reporter.report(List.of(pinned), Map.of(), FeatureLevel.BASE).active())
                .containsExactly(Entry.of(pinned), new Entry("shop", 3, "releases", ""));
    }
}
