package io.pbft.replica.driver;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.timer.TimerTable;
import java.util.List;
import java.util.Optional;
import java.util.ServiceConfigurationError;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToIntBiFunction;
import org.jspecify.annotations.Nullable;

/** Selects the code of the services that the replicated state names, and activates new versions. Not thread-safe. */
final class ServiceVersions {
    private final StateMachine stateMachine;
    private final ActiveSettings settings;
    private final @Nullable PinnedServices pinned;

    /** Returns true once a missing jar may have arrived, or false to halt. */
    private Predicate<MissingJarError> awaitJar = missing -> false;

    ServiceVersions(StateMachine stateMachine, ActiveSettings settings) {
        this.stateMachine = stateMachine;
        this.settings = settings;
        this.pinned = PinnedServices.of(stateMachine).orElse(null);
    }

    /** Lets a replay wait for a missing jar. A replica cannot wait here, because it would block its network. */
    void setJarWaiter(Predicate<MissingJarError> waiter) {
        awaitJar = waiter;
    }

    /**
     * Loads the pinned jars that the state names. Only calls that can reach a service need them, so administrators can retire
     * a jar that is lost or no longer starts.
     *
     * @throws MissingJarError if this machine lacks one
     */
    void useActiveJars() {
        if (pinned != null || !settings.jars().isEmpty()) {
            retryWithJar(() -> {
                requirePinnedServices().use(settings.jars(), settings.rules());
                requirePinnedServices()
                        .setFeatures(
                                settings.isActive(Feature.JAR_BUNDLES), settings.isActive(Feature.SUSPENSION_TEXT));
                return true;
            });
        }
    }

    private PinnedServices requirePinnedServices() {
        if (pinned == null) {
            throw new ConfigException(
                    "this build",
                    "",
                    "the cluster uses pinned jars, but this state machine cannot run them. Build it with"
                            + " Services.withJars, and let each layer around that implement"
                            + " io.pbft.replica.service.Layer");
        }
        return pinned;
    }

    /**
     * Runs {@code work}, and repeats it whenever a missing jar may have arrived. The work must not change anything
     * before it throws a {@link MissingJarError}, because a retry does not undo the earlier attempt.
     */
    private <T> T retryWithJar(Supplier<T> work) {
        while (true) {
            try {
                return work.get();
            } catch (MissingJarError missing) {
                if (!awaitJar.test(missing)) {
                    throw missing;
                }
            }
        }
    }

    /**
     * Returns a function that activates the jar and returns its version. This method checks beforehand that the state
     * machine can run jars at all, and otherwise throws, which halts the replica. An exception inside the function
     * would become the operation's result instead, and this replica would diverge from peers that activate the jar.
     */
    ToIntBiFunction<State, OperationView> jarActivation(Operation context, Action.ChangeJar change) {
        PinnedServices services = requirePinnedServices();
        ServiceCallTracker.ofThisThread().beginMigration(change.next().service());
        return (view, base) -> {
            Runnable onDataChanged =
                    () -> endWatches(base, Service.prefix(change.next().service()));
            Optional<JarRules> rules = settings.rulesFor(change);
            retryFailedTimers(view, change.next().service()::equals);
            try {
                settings.setJars(retryWithJar(() -> services.change(
                        settings.jars(), settings.rules(), change, rules, context, view, onDataChanged)));
            } catch (ServiceConfigurationError e) {
                throw new Releases.MissingReleaseError(String.valueOf(e.getMessage()));
            }
            rules.ifPresent(recorded -> settings.setRules(change.next().service(), recorded));
            return change.next().version();
        };
    }

    private void endWatches(OperationView base, Bytes service) {
        if (settings.isActive(Feature.MIGRATION_GAPS)) {
            base.addGap(service);
        }
    }

    /**
     * Activates a version of a service for an administrator, or reads the active version.
     *
     * @param base the view that {@code view} extends with timers
     */
    int activate(ServiceChange change, State view, OperationView base) {
        ServiceCallTracker.ofThisThread().beginMigration(change.service());
        if (change.fromVersion() == 0 && !(stateMachine instanceof Releases)) {
            // This is the version query of a 0.2.0 client. Replicas of 0.2.0 fail it unless the outermost state machine
            // is a Releases. The error is a replicated result, so this release must fail it too, or the replicas would
            // diverge during a rolling upgrade. See ServiceChange.activeVersionQuery.
            throw VersionedService.unversionedException();
        }
        if (namesActivation(change, FeatureLevel.SERVICE) && settings.applyLevelChange(change)) {
            return settings.featureLevel();
        }
        if (namesActivation(change, LayerChecks.SERVICE) && settings.applyLayerChange(change)) {
            return LayerChecks.CHECKED_VERSION;
        }
        if (namesActivation(change, OutcomeConfirmation.SERVICE) && settings.isActive(Feature.CONFIRMED_SERVICES)) {
            return settings.applyConfirmationChange(change);
        }
        if (!change.isVersionQuery()) {
            if (settings.refusesEmbedded()
                    && !EmbeddedCode.isBuiltIn(change.service())
                    && JarVersion.find(settings.jars(), change.service()).isEmpty()) {
                throw EmbeddedCode.refusal();
            }
            // The new version may fix the bug that made a timer fail, so failed timers fire once more. The name in the
            // change does not identify the affected services, because a Releases has its own name and may wrap several.
            // Retry the timers of all services that have no pinned jar.
            retryFailedTimers(
                    view, name -> JarVersion.find(settings.jars(), name).isEmpty());
        }
        int version = VersionedService.find(unpinnedServices(), change.service())
                .activation()
                .activate(change.fromVersion(), change.toVersion(), view);
        // A Releases may wrap several services, so only the written keys identify those that it has migrated.
        base.writtenKeys().stream()
                .filter(ServiceVersions::isServiceData)
                .map(key -> key.slice(0, key.size() - Service.withoutPrefix(key).size()))
                .distinct()
                .forEach(service -> endWatches(base, service));
        return version;
    }

    private static boolean isServiceData(Bytes key) {
        Bytes own = Service.withoutPrefix(key);
        return !own.equals(VersionedService.ACTIVE_VERSION_KEY) && !own.startsWith(TimerTable.KEY_PREFIX);
    }

    private static void retryFailedTimers(State view, Predicate<String> services) {
        if (view.timers() instanceof TimerSchedule schedule) {
            FailedTimers.retry(schedule.state(), services);
        }
    }

    /**
     * Returns the versioned services that have not moved to a pinned jar. After such a move, operators may remove the
     * old code from some replicas but not from others. If an activation could still find that code, it would have
     * different results on those replicas.
     */
    private List<VersionedService> unpinnedServices() {
        return stateMachine.versionedServices().stream()
                .filter(service ->
                        JarVersion.find(settings.jars(), service.name()).isEmpty())
                .toList();
    }

    private boolean namesActivation(ServiceChange change, String service) {
        return change.service().equals(service)
                && stateMachine.versionedServices().stream()
                        .noneMatch(own -> own.name().equals(service));
    }
}
