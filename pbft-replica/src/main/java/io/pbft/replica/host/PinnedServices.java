package io.pbft.replica.host;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.host.limits.JarCode;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.service.JarHost;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Migrations;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.ServiceState;
import io.pbft.replica.service.Services;
import io.pbft.replica.table.TableChanges;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceConfigurationError;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Runs the pinned jars that the replicated state names, for one replica or replay.
 *
 * <p>No result depends on the content of the {@link JarStore}, because a missing jar stops execution. The messages of all
 * {@link IllegalStateException}s become replicated results, so they must not change.
 */
public final class PinnedServices implements JarHost.ActiveJars {
    private final HostedJarStore store;
    private final AtomicBoolean claimed = new AtomicBoolean();

    /** The loaded services by prefix. A replaced version becomes unreachable together with its class loader. */
    private Map<Bytes, LoadedService> services = Map.of();

    /** The jars by service, which an activation may need although an operator has replaced the file with its successor. */
    private final Map<String, HostedJar> lastLoaded = new TreeMap<>();

    /** The jars whose last start has failed here, with the number of calls of {@link #preload} since the first failure. */
    private final Map<JarVersion, Long> broken = new ConcurrentHashMap<>();

    private volatile Optional<JarArchive> archive = Optional.empty();
    private volatile List<JarVersion> jarsInUse = List.of();

    private volatile boolean refusesJars;

    private Map<String, JarRules> rulesInUse = Map.of();

    private boolean bundlesActive = true;
    private boolean suspensionTextActive;

    PinnedServices(HostedJarStore store) {
        this.store = store;
    }

    /** Returns the part of a state machine that runs pinned jars, if it was built with {@link Services#withJars}. */
    public static Optional<PinnedServices> of(StateMachine machine) {
        return Services.find(machine).flatMap(Services::activeJars).map(PinnedServices.class::cast);
    }

    /** Returns the jars that can run here, including loaded or active jars whose files are gone. Thread-safe. */
    public List<JarVersion> availableJars(List<JarVersion> active) {
        List<JarVersion> stored = store.versions();
        archive.ifPresent(store::copyTo);
        List<JarVersion> loaded = jarsInUse;
        // A jar is loaded only some time after its activation, and an operator may have overwritten its file by then.
        Stream<JarVersion> kept = active.stream()
                .filter(jar -> !jar.isRetired() && !loaded.contains(jar) && !stored.contains(jar) && holds(jar));
        return Stream.of(loaded.stream().filter(jar -> !jar.isRetired()), kept, stored.stream())
                .flatMap(jars -> jars)
                .filter(jar -> !refusesJars && !broken.containsKey(jar))
                .distinct()
                .toList();
    }

    /** Returns whether the store holds this jar now. Thread-safe. */
    public boolean holds(JarVersion jar) {
        return !refusesJars && find(jar).isPresent();
    }

    private Optional<PinnedJar> find(JarVersion jar) {
        Optional<PinnedJar> found = store.find(jar.digest());
        archive.ifPresent(store::copyTo);
        return found.or(() -> archive.flatMap(kept -> kept.find(jar.digest())));
    }

    private HostedJar require(JarVersion jar) {
        if (refusesJars) {
            throw new MissingJarError(jar, ". It cannot run here, because " + CompilerBug.ADVICE);
        }
        return (HostedJar) find(jar).orElseGet(() -> store.require(jar));
    }

    /** Returns whether the store has a jar, or a location in which one can appear. */
    public boolean hasJarSource() {
        return store.hasSource();
    }

    /** Treats every jar as missing because of the {@link CompilerBug}, even if it is added to the store later. */
    public void refuseJars() {
        refusesJars = true;
    }

    /** Until {@link #release}, copies each jar file to this directory before the replica reports or runs it. */
    public void keepJarsIn(Path directory) {
        archive = Optional.of(new JarArchive(directory));
    }

    /** Prevents two running replicas from sharing this object, because they may be at different versions. */
    public void claim() {
        if (!claimed.compareAndSet(false, true)) {
            throw new IllegalArgumentException(
                    "a running replica already uses this state machine. Call Services.withJars once for each replica");
        }
    }

    /** Reverses {@link #claim}. */
    public void release() {
        archive = Optional.empty();
        claimed.set(false);
    }

    /**
     * Routes operations to the given jars, which must be those of the current state.
     *
     * @throws MissingJarError if the store lacks one of them
     * @throws ConfigException if one of them cannot create its state machine
     */
    public void use(List<JarVersion> active, Map<String, JarRules> rules) {
        if (active.equals(jarsInUse) && rules.equals(rulesInUse)) {
            return;
        }
        Map<Bytes, LoadedService> next = new TreeMap<>();
        for (JarVersion jar : active) {
            Bytes prefix = Service.prefix(jar.service());
            LoadedService known = services.get(prefix);
            Optional<JarRules> own = Optional.ofNullable(rules.get(jar.service()));
            boolean isLoaded =
                    known != null && known.jar().equals(jar) && known.rules().equals(own);
            next.put(prefix, isLoaded ? known : start(jar, own));
        }
        services = next;
        active.forEach(broken::remove);
        jarsInUse = active;
        rulesInUse = rules;
    }

    /** Starts the active jars, so that the status omits a broken jar before an activation needs it. */
    public void preload(List<JarVersion> active, Map<String, JarRules> rules) {
        for (JarVersion jar : active) {
            // A failure may be transient, but each start delays the core, so the interval between retries doubles.
            Long calls = broken.computeIfPresent(jar, (same, count) -> count + 1);
            if (jarsInUse.contains(jar) || (calls != null && Long.bitCount(calls) > 1)) {
                continue;
            }
            try {
                use(
                        active.stream()
                                .filter(other -> other.equals(jar) || jarsInUse.contains(other))
                                .toList(),
                        rules);
            } catch (MissingJarError e) {
                // The status already reports a missing jar.
            } catch (ConfigException | VirtualMachineError e) {
                broken.putIfAbsent(jar, 1L);
                LoggerFactory.getLogger(PinnedServices.class).warn("Cannot start {}", jar.describe(), e);
            }
        }
    }

    /** Sets whether {@link Services} executes the bundles for these jars, and whether errors mention repairs. */
    public void setFeatures(boolean bundles, boolean suspensionText) {
        bundlesActive = bundles;
        suspensionTextActive = suspensionText;
    }

    /** Is false until the first activation, so that replicas can add {@link Services#withJars} one at a time. */
    @Override
    public boolean runsBundles() {
        return bundlesActive && !services.isEmpty();
    }

    private LoadedService start(JarVersion version, Optional<JarRules> rules) {
        int level = rules.map(JarRules::level).orElse(FeatureLevel.BASE);
        return new LoadedService(version, rules, WorkMeter.runStart(level, () -> load(version, rules)));
    }

    private StateMachine load(JarVersion version, Optional<JarRules> rules) {
        if (version.isRetired()) {
            return new RetiredMachine(version.service());
        }
        HostedJar jar = require(version);
        lastLoaded.put(version.service(), jar);
        try {
            ServiceProvider provider = newProvider(jar, rules);
            ClassLoader loader = provider.getClass().getClassLoader();
            StateMachine machine = JarCode.run(loader, () -> create(version, jar, provider));
            return new JarMachine(machine, rules.orElse(null), provider, loader);
        } catch (RuntimeException e) {
            // The jar has worked at its activation, so the cause may be local and must not become a result.
            throw new ConfigException("--service", "", describeFailedStart(version, e));
        }
    }

    private static String describeFailedStart(JarVersion version, RuntimeException e) {
        return "cannot start " + version.describe() + ": " + (e.getCause() == null ? e : e.getCause());
    }

    /** A jar from a file sets its own class loader, which does not exist before this call. */
    private static ServiceProvider newProvider(HostedJar jar, Optional<JarRules> rules) {
        int level = rules.map(JarRules::level).orElse(FeatureLevel.BASE);
        return JarCode.run(PinnedServices.class.getClassLoader(), () -> jar.newProvider(level));
    }

    private static StateMachine create(JarVersion version, HostedJar jar, ServiceProvider provider) {
        if (!jar.version().equals(version) || !version.service().equals(provider.name())) {
            throw new IllegalStateException("the jar's manifest or provider does not match " + version.describe());
        }
        StateMachine machine = provider.create();
        if (!machine.versionedServices().isEmpty()) {
            throw new IllegalStateException("a pinned jar has one version, so it must not use Releases");
        }
        return machine;
    }

    @Override
    public @Nullable StateMachine machineFor(Bytes prefix) {
        LoadedService service = services.get(prefix);
        return service == null ? null : service.machine();
    }

    /**
     * Checks an approved change against the active jars, runs its migration, and returns the jars that are then
     * active. If it throws an exception, the caller must roll back the state.
     *
     * @param context supplies the time, the organizations and the random values of a typed migration
     * @param state the state of all services
     * @param onDataChanged see {@link Activation#run}
     * @throws MissingJarError if the change is valid but the store lacks a jar that it needs. The state is then unchanged
     * @throws ServiceConfigurationError if the change needs the replaced jar, which does not start here
     */
    public List<JarVersion> change(
            List<JarVersion> active,
            Map<String, JarRules> activeRules,
            Action.ChangeJar change,
            Optional<JarRules> rules,
            Operation context,
            State state,
            Runnable onDataChanged) {
        JarVersion next = change.next();
        State own = ServiceState.ofService(state, Service.prefix(next.service()), false);
        Optional<JarVersion> before = JarVersion.find(active, next.service());
        int previous = before.map(JarVersion::version).orElseGet(() -> unpinnedVersion(own));
        if ((previous > 0 && previous != change.previousVersion())
                || !change.replaced().equals(before.map(JarVersion::digest).orElse(Digest.ZERO))
                || before.equals(Optional.of(next))) {
            throw new IllegalStateException("the change does not apply, because the service " + next.service()
                    + (previous == 0 ? " does not exist" : " is at version " + previous)
                    + before.map(jar -> jar.isRetired()
                                    ? " and retired"
                                    : " with the jar " + jar.digest().toHex())
                            .orElse(""));
        }
        if (before.isEmpty() && active.size() == JarVersion.SERVICES_MAX) {
            throw new IllegalStateException(
                    "a cluster has at most " + JarVersion.SERVICES_MAX + " services with pinned jars");
        }
        HostedJar jar = next.isRetired() ? null : require(next);
        if (jar != null) {
            rules.flatMap(known -> jar.forbiddenLink(known.level())).ifPresent(reason -> {
                throw new IllegalStateException(reason);
            });
        }
        if (before.isEmpty()) {
            own.delete(VersionedService.ACTIVE_VERSION_KEY);
        }
        if (jar != null && rules.isPresent() && rules.get().has(Feature.JAR_LEVELS)) {
            Optional<ServiceSchema> stored = ServiceSchema.read(state, next.service());
            Optional<JarRules> oldRules = Optional.ofNullable(activeRules.get(next.service()));
            Optional<ServiceSchema> known = stored.or(
                    () -> before.flatMap(old -> predecessorSchema(old, oldRules, next, jar, rules.get(), own)));
            ServiceSchema schema = withProvider(
                    next,
                    jar,
                    rules.get(),
                    provider -> previous == 0
                            ? Activation.runFirst(provider, next.version(), own)
                            : Activation.run(provider, next.version(), known, context, own, onDataChanged));
            if (stored.isPresent() || schema.hasTypes()) {
                schema.write(state, next.service());
            }
        } else if (jar != null && rules.isPresent()) {
            WorkMeter.runMigration(rules.get(), () -> migrate(next, jar, rules, previous, MeteredState.of(own)));
        } else if (jar != null) {
            migrate(next, jar, rules, previous, own);
        }
        return Stream.concat(active.stream().filter(other -> !other.service().equals(next.service())), Stream.of(next))
                .sorted(Comparator.comparing(JarVersion::service))
                .toList();
    }

    /** Derives the schema of a jar that stored none, because it belongs to the genesis or to a level below 5. */
    private Optional<ServiceSchema> predecessorSchema(
            JarVersion old,
            Optional<JarRules> oldRules,
            JarVersion next,
            HostedJar nextJar,
            JarRules rules,
            StateView data) {
        if (old.isRetired()
                || !(withProvider(next, nextJar, rules, Activation::schemaOf).hasTypes()
                        || TableChanges.hasLayouts(data))) {
            // The types are unknown, but no migration has run below level 5.
            return oldRules.filter(own -> own.has(Feature.JAR_LEVELS)).isPresent()
                    ? Optional.empty()
                    : Optional.of(new ServiceSchema(0, Map.of(), Optional.empty()));
        }
        HostedJar loaded = lastLoaded.get(old.service());
        HostedJar jar = loaded != null && loaded.version().equals(old) ? loaded : require(old);
        ServiceProvider provider;
        try {
            provider = newProvider(jar, oldRules);
            JarCode.run(provider.getClass().getClassLoader(), () -> create(old, jar, provider));
        } catch (RuntimeException e) {
            // As in load, the cause may be local and must not change the result.
            throw new ServiceConfigurationError(describeFailedStart(old, e), e);
        }
        ClassLoader loader = provider.getClass().getClassLoader();
        return Optional.of(
                WorkMeter.runMigration(rules, () -> JarCode.run(loader, () -> Activation.schemaOf(provider))));
    }

    /** Runs work within the limits of a migration, with classes that are discarded afterwards. */
    private static <T> T withProvider(
            JarVersion version, HostedJar jar, JarRules rules, Function<ServiceProvider, T> work) {
        return WorkMeter.runMigration(rules, () -> {
            Migrations.forgetDeclared();
            ServiceProvider provider = newProvider(jar, Optional.of(rules));
            return JarCode.run(provider.getClass().getClassLoader(), () -> {
                create(version, jar, provider);
                Migrations.requireNotHidden(provider, version.version());
                return work.apply(provider);
            });
        });
    }

    /** Activates a jar below feature level 5. */
    private static StateMachine migrate(
            JarVersion next, HostedJar jar, Optional<JarRules> rules, int previous, State own) {
        // These classes are discarded, so a replica that has restarted since has the same static fields.
        ServiceProvider provider = newProvider(jar, rules);
        return JarCode.run(provider.getClass().getClassLoader(), () -> {
            StateMachine machine = create(next, jar, provider);
            if (previous > 0) {
                provider.migrate(own);
            }
            // Only an activation that replicas of release 0.5.0 cannot execute has rules.
            if (rules.isPresent()) {
                provider.tables().migrate(own);
            }
            return machine;
        });
    }

    /** Returns the version whose data a service without a pinned jar has, or 0 if it has none. It consults no code. */
    private static int unpinnedVersion(StateView state) {
        return state.get(VersionedService.ACTIVE_VERSION_KEY)
                .filter(value -> value.size() == Integer.BYTES)
                .map(value -> Math.max(1, value.asReadOnlyBuffer().getInt()))
                .orElseGet(() -> state.scan(Bytes.EMPTY, Bytes.EMPTY, 1).size());
    }

    private record LoadedService(JarVersion jar, Optional<JarRules> rules, StateMachine machine) {}

    /** Fails every call. The state does not record whether a proposal or a repair has retired the service. */
    private final class RetiredMachine implements JarHost.Machine {
        private final String service;

        RetiredMachine(String service) {
            this.service = service;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            throw new IllegalArgumentException("the service " + service + " was retired"
                    + (suspensionTextActive
                            ? ", or a repair has suspended it until its next version is activated"
                            : ""));
        }
    }
}
