package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.Activation;
import io.pbft.replica.host.JarMachine;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.SplitMix64;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/** The pinned jars of consecutive versions of one service, and the schedule on which a run rolls them out. Not thread-safe. */
final class JarSeries {
    private final TreeMap<Integer, PinnedJar> jars = new TreeMap<>();

    /** For each version, providers from separate class loaders. They are created on first use and serve all runs. */
    private final Map<Integer, List<ServiceProvider>> providers = new TreeMap<>();

    /** The rules of the jars in the current run. */
    private JarRules rules = JarRules.newest(WorkLimits.DEFAULT);

    JarSeries(List<PinnedJar> given) {
        given.forEach(jar -> jars.put(jar.version().version(), jar));
        if (given.isEmpty()
                || jars.size() < given.size()
                || jars.lastKey() - jars.firstKey() >= jars.size()
                || given.stream().map(jar -> jar.version().service()).distinct().count() > 1) {
            throw new IllegalArgumentException("a simulation needs consecutive versions of one service, but has "
                    + given.stream()
                            .map(PinnedJar::version)
                            .sorted(Comparator.comparingInt(JarVersion::version))
                            .map(JarVersion::describe)
                            .toList());
        }
    }

    JarRules rules() {
        return rules;
    }

    List<PinnedJar> jars() {
        return List.copyOf(jars.values());
    }

    int firstVersion() {
        return jars.firstKey();
    }

    String service() {
        return jars().get(0).version().service();
    }

    /** Returns {@code 1 + ReloadedMachines.COPY_COUNT} providers of a version. */
    List<ServiceProvider> providers(int version) {
        return providers.computeIfAbsent(
                version,
                missing -> Stream.generate(jars().get(version - firstVersion())::newProvider)
                        .limit(1L + ReloadedMachines.COPY_COUNT)
                        .toList());
    }

    /** Runs a provider without the mechanism that selects jars, so that the checks do not depend on that mechanism. */
    StateMachine referenceMachine(ServiceProvider provider) {
        StateMachine machine = new JarMachine(provider.create(), rules, provider, null);
        return Services.of(new KvStateMachine()).with(service(), machine);
    }

    /** Upgrades the keys of the service to a version, as its activation does. */
    Bytes migrate(ServiceProvider provider, int version, Operation context, State state) {
        ServiceSchema before = Activation.schemaOf(providers(version - 1).get(0));
        Consumer<State> migration = own -> {
            if (rules.has(Feature.JAR_LEVELS)) {
                Activation.run(provider, version, Optional.of(before), context.withPayload(Bytes.EMPTY), own, () -> {});
            } else {
                provider.migrate(MeteredState.of(own));
                provider.tables().migrate(MeteredState.of(own));
            }
        };
        return WorkMeter.runMigration(rules, () -> {
            Services.migration(service(), migration).accept(state);
            return Bytes.EMPTY;
        });
    }

    /** Returns the providers of all versions for which {@code sample} finds one. */
    List<ServiceProvider> providersWith(Function<ServiceProvider, Optional<Bytes>> sample) {
        return jars.keySet().stream()
                .map(version -> providers(version).get(0))
                .filter(provider -> sample.apply(provider).isPresent())
                .toList();
    }

    /**
     * Selects the rules for a run.
     *
     * <p>Adds the activation of the last version, unless the options schedule one. Unless they also schedule installations,
     * one replica receives the jars after the activation is submitted, and its peers at different times before it.
     */
    SimOptions withRollout(SimOptions options) {
        rules = JarRules.atLevel(Math.max(JarRules.FIRST_LEVEL, options.featureLevel()), WorkLimits.DEFAULT);
        boolean isScheduled = options.faults().stream()
                .anyMatch(
                        fault -> fault.kind() == NodeFault.Kind.ACTIVATE_VERSION && fault.targetId() > firstVersion());
        if (jars.size() == 1 || isScheduled) {
            return options;
        }
        SplittableRandom random = new SplittableRandom(SplitMix64.mix(options.seed(), jars.lastKey()));
        long span = SimulatedCluster.workloadMicros(options);
        long at = random.nextLong(span + 1);
        SimOptions.Builder rolling = options.toBuilder().addFault(NodeFault.Kind.ACTIVATE_VERSION, jars.lastKey(), at);
        if (!options.hasFault(NodeFault.Kind.INSTALL_JARS)) {
            // Faults can delay the activation, so the late replica sometimes waits until they have ended.
            long earliest = Math.max(at, random.nextBoolean() ? options.faultsEndMicros() : 0);
            long late = earliest + 20 * options.latencyMaxMicros() + random.nextLong(span + 1);
            int lateReplica = random.nextInt(options.replicas());
            for (int id = 0; id < options.replicas(); id++) {
                rolling.addFault(NodeFault.Kind.INSTALL_JARS, id, id == lateReplica ? late : random.nextLong(at + 1));
            }
        }
        return rolling.build();
    }
}
