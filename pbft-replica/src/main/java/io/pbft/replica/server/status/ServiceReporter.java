package io.pbft.replica.server.status;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.TimerHold;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.Services;
import io.pbft.replica.table.DuplicateKeys;
import io.pbft.replica.table.TableChanges;
import io.pbft.replica.table.TableProgress;
import java.time.zone.ZoneRulesProvider;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Describes a replica's services and jars for its status. Thread-safe. */
public final class ServiceReporter {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceReporter.class);

    /** Bounds the size of the status, which peers poll. */
    private static final int JARS_MAX = 256;

    private static final int CONDITIONS_MAX = 256;

    private static final String PLATFORM = "Java " + Runtime.version().feature() + " with time zone data "
            + ZoneRulesProvider.getVersions("UTC").lastKey();

    /** One read can be slow because it loads classes or is preempted, which must not freeze the reported progress. */
    private static final long READ_PAUSE_NANOS_MAX = 2_000_000_000;

    private final JarServices machine;
    private final Pacer jarStarts = new Pacer(Long.MAX_VALUE);
    private final Pacer conditionReads = new Pacer(READ_PAUSE_NANOS_MAX);
    private volatile List<Entry> releases = List.of();
    private volatile List<ServiceCondition> conditions = List.of();

    public ServiceReporter(JarServices machine) {
        this.machine = machine;
    }

    /** Reads the active versions of all {@link io.pbft.replica.Releases}, so it runs on the core's thread or before it. */
    public void readVersions(State state) {
        List<Entry> found = new ArrayList<>();
        for (VersionedService service : machine.versionedServices()) {
            try {
                found.add(describe(service, state));
            } catch (RuntimeException e) {
                // The status must not halt the replica. The record may be waiting to be refetched, or belong to a
                // pinned jar by now.
                LOG.debug("Cannot read the active version of {}", service.name(), e);
            }
        }
        releases = List.copyOf(found);
    }

    /**
     * Finds the active jars that do not start, and reads the conditions. The two tasks are paced separately, so that the
     * slow start of a jar does not delay later conditions. It runs on the core's thread.
     *
     * @return the milliseconds that the jars took to start
     */
    public long refresh(
            StateStore store, List<JarVersion> pinned, Map<String, JarRules> rules, LongSupplier nanoClock) {
        long nanos = jarStarts.runIfDue(
                nanoClock, () -> PinnedServices.of(machine).ifPresent(jars -> jars.preload(pinned, rules)));
        conditionReads.runIfDue(nanoClock, () -> readConditions(store, pinned));
        return nanos / 1_000_000;
    }

    /** Limits a recurring task to 5% of its thread's time, unless that needs a longer pause than allowed. Not thread-safe. */
    private static final class Pacer {
        private final long pauseNanosMax;
        private long startedNanos;
        private long periodNanos;

        Pacer(long pauseNanosMax) {
            this.pauseNanosMax = pauseNanosMax;
        }

        /** Returns the nanoseconds that the task took. */
        long runIfDue(LongSupplier nanoClock, Runnable task) {
            long now = nanoClock.getAsLong();
            if (periodNanos == 0 || now - startedNanos >= periodNanos) {
                task.run();
                startedNanos = now;
                long elapsed = nanoClock.getAsLong() - now;
                periodNanos = elapsed + Math.min(19 * elapsed, pauseNanosMax);
                return elapsed;
            }
            return 0;
        }
    }

    /** Reads the conditions from a state at feature level 5 or later. It runs on the core's thread. */
    public void readConditions(StateStore store, List<JarVersion> pinned) {
        try {
            List<ServiceCondition> found = new ArrayList<>();
            // A repair ends with a checkpoint, but the activation that ends the suspension may be more recent.
            StoredSettings stored = store.systemEntry(StoredSettings.KEY)
                    .map(StoredSettings::decode)
                    .orElseGet(() -> StoredSettings.initial(Digest.ZERO, List.of()));
            stored.suspended().stream()
                    .filter(pinned::contains)
                    .forEach(jar -> found.add(new ServiceCondition(jar.service(), ServiceCondition.SUSPENDED, "", 0)));
            Map<String, Long> timers = new TreeMap<>();
            FailedTimers.all(store.state()).forEach(each -> timers.merge(each.service(), each.count(), Long::sum));
            pinned.stream().filter(JarVersion::isRetired).forEach(jar -> timers.remove(jar.service()));
            timers.forEach(
                    (name, count) -> found.add(new ServiceCondition(name, ServiceCondition.FAILED_TIMERS, "", count)));
            for (JarVersion jar : pinned) {
                JarRules rules = stored.rules().get(jar.service());
                boolean isEarlier = stored.jars().contains(jar) && (rules == null || !rules.has(Feature.JAR_LEVELS));
                if (!jar.isRetired() && !isEarlier && hasTables(store.state(), jar.service())) {
                    TableProgress.read(store.state(), jar.service()).forEach(table -> addTable(table, found));
                    DuplicateKeys.count(store.state(), jar.service())
                            .forEach((table, count) -> found.add(new ServiceCondition(
                                    jar.service(), ServiceCondition.DUPLICATE_KEYS, table, count)));
                    if (TimerHold.isActiveFor(store.state(), jar.service())) {
                        found.add(new ServiceCondition(jar.service(), ServiceCondition.HELD_TIMERS, "", 0));
                    }
                }
            }
            conditions = found.stream().limit(CONDITIONS_MAX).toList();
        } catch (RuntimeException e) {
            // The status must not halt the replica, because a corrupt record can be refetched.
            LOG.debug("Cannot read the conditions of the services", e);
        }
    }

    /**
     * Returns whether the last activation listed a table, or is still dropping one. Otherwise clients may have chosen
     * the keys of a table's entries, with which they could forge conditions and keep the core's thread reading values.
     */
    private static boolean hasTables(State state, String service) {
        Timer.Standing work = new TimerSchedule(state)
                .within(Service.prefix(service).concat(TableChanges.ROUTE))
                .status(TableChanges.TIMER_NAME);
        return !work.equals(Timer.Standing.NONE)
                || ServiceSchema.read(state, service)
                        .filter(schema -> !schema.tables().isEmpty())
                        .isPresent();
    }

    private void addTable(TableProgress table, List<ServiceCondition> found) {
        if (!table.phase().equals("done")) {
            found.add(new ServiceCondition(
                    table.service(), table.phase(), table.table(), table.processed(), table.total()));
            if (table.staleIndexes() > 0 && found.size() < CONDITIONS_MAX) {
                ServiceCondition stale = new ServiceCondition(
                        table.service(), ServiceCondition.STALE_INDEXES, table.table(), table.staleIndexes());
                found.add(stale);
                if (!conditions.contains(stale)) {
                    LOG.warn("The service {} {}", table.service(), stale.describe());
                }
            }
        }
        if (table.failedRows() > 0 && found.size() < CONDITIONS_MAX) {
            ServiceCondition failed = new ServiceCondition(
                    table.service(), ServiceCondition.FAILED_ROWS, table.table(), table.failedRows());
            found.add(failed);
            if (!conditions.contains(failed)) {
                LOG.warn("The service {} {}. The debug level logs the first one", table.service(), failed.describe());
                // The key and the reason can quote stored values.
                LOG.debug("The first failed row is {}", table.firstFailure().replaceAll("\\p{C}", "?"));
            }
        }
    }

    private Entry describe(VersionedService service, State state) {
        // A state without a version reads as version 1, but an empty service starts at the earliest version of the
        // build.
        int version = Math.max(service.activeVersion(state), service.versions().get(0));
        Optional<String> digest = machine.builds().stream()
                .filter(build -> build.name().equals(service.name()))
                .map(ServiceBuild::digest)
                .findFirst();
        boolean builtIn = Stream.of(BuiltInService.values())
                .map(BuiltInService::serviceName)
                .anyMatch(service.name()::equals);
        return new Entry(
                service.name(), version, builtIn ? ServiceReport.BUILT_IN : ServiceReport.RELEASES, digest.orElse(""));
    }

    /** Reports the services, with the pinned jars, their rules and the feature level of the state. */
    public ServiceReport report(List<JarVersion> pinned, Map<String, JarRules> rules, int featureLevel) {
        Map<String, Entry> active = new TreeMap<>();
        if (featureLevel > FeatureLevel.BASE) {
            active.put(FeatureLevel.SERVICE, new Entry(FeatureLevel.SERVICE, featureLevel, ServiceReport.BUILT_IN, ""));
        }
        releases.forEach(service -> active.put(service.name(), service));
        pinned.forEach(jar -> active.put(jar.service(), Entry.of(jar)));
        List<Entry> jars =
                PinnedServices.of(machine).map(services -> services.availableJars(pinned)).orElse(List.of()).stream()
                        .filter(jar -> JarVersion.find(pinned, jar.service())
                                .map(now -> now.equals(jar) || now.version() < jar.version())
                                .orElse(true))
                        .limit(JARS_MAX)
                        .map(Entry::of)
                        .toList();
        List<String> withoutLimits = pinned.stream()
                .filter(jar -> !jar.isRetired() && !rules.containsKey(jar.service()))
                .map(JarVersion::service)
                .toList();
        return new ServiceReport(
                List.copyOf(active.values()),
                jars,
                PinnedServices.of(machine).isPresent(),
                withoutLimits,
                conditions,
                rules,
                Services.find(machine).map(Services::classPathServiceNames).orElse(List.of()),
                PLATFORM,
                EmbeddedCode.existsIn(machine));
    }
}
