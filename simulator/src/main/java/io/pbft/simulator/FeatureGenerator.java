package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.simulator.world.FaultPlan;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Combines the faults of one seed in five with a random subset of the optional features and the rarer faults: a ledger,
 * quotas, proactive recovery, a trusted replica, diverged states, a lost journal and altered transition proofs. Most of
 * these runs have administrative changes and several eras, and some follow {@link BoundaryScenario}. The choices come from a
 * separate random stream, so the other seeds are unaffected. For every seed, it also chooses the feature level and whether
 * replicas confirm outcomes. Not thread-safe.
 */
final class FeatureGenerator {
    /** Identifies the random stream. This value selects none of the seeds that tests and planted bugs had recorded. */
    private static final long STREAM = 139_387;

    /** Identifies the stream of the feature level. The seeds of the rarest planted bugs keep their recorded level. */
    private static final long LEVEL_STREAM = 30_826_452;

    /** Each higher level has a stream of its own. */
    private static final int LAST_LEVEL_OF_STREAM = 6;

    /** Identifies the stream of confirmations. It leaves the recorded seeds of the rarest planted bugs unchanged. */
    private static final long CONFIRMATION_STREAM = 6_126_535;

    private static final BehaviourSpec LIE_OUTCOME = new BehaviourSpec("lie-outcome", "", 0, Long.MAX_VALUE);
    private static final BehaviourSpec ALTER_PROOFS = new BehaviourSpec("alter-proofs", "", 0, Long.MAX_VALUE);

    private final KeyedRandom keyedRandom;
    private long drawCount;

    private FeatureGenerator(long seed) {
        this.keyedRandom = new KeyedRandom(seed, new FaultPlan());
    }

    /** Returns the options for {@code seed}. {@code swarm} adds the seed's ordinary faults to the given options. */
    static SimOptions extend(long seed, SimOptions base, UnaryOperator<SimOptions> swarm) {
        FeatureGenerator generator = new FeatureGenerator(seed);
        SimOptions.Builder options = base.toBuilder().seed(seed);
        if (options.featureLevel.isEmpty() && !base.parties().hasCharter()) {
            int lowest = base.confirmOutcomes() ? JarRules.FIRST_LEVEL + 1 : FeatureLevel.BASE;
            options.featureLevel = OptionalInt.of(generator.chooseLevel(lowest));
        }
        SimOptions drawn = generator.chance(20) && base.parties().isEmpty()
                ? generator.generate(options, swarm)
                : swarm.apply(options.build());
        return drawn.featureLevel() > JarRules.FIRST_LEVEL ? generator.addConfirmation(drawn.toBuilder()) : drawn;
    }

    /** Each later level takes an equal share of the seeds, so a new level leaves the other seeds unchanged. */
    private int chooseLevel(int lowest) {
        for (int level = FeatureLevel.NEWEST; level > LAST_LEVEL_OF_STREAM; level--) {
            if (choose(LEVEL_STREAM + level - LAST_LEVEL_OF_STREAM, lowest, level) == level) {
                return level;
            }
        }
        return choose(LEVEL_STREAM, lowest, LAST_LEVEL_OF_STREAM);
    }

    /** Confirms outcomes in two seeds of three. In one of the two, the Byzantine replicas also falsify their OUTCOMEs. */
    private SimOptions addConfirmation(SimOptions.Builder options) {
        int choice = choose(CONFIRMATION_STREAM, 0, 2);
        options.confirmOutcomes |= choice > 0;
        if (choice == 2) {
            options.byzantineReplicas.replaceAll((replica, specs) ->
                    Stream.concat(specs.stream(), Stream.of(LIE_OUTCOME)).toList());
        }
        return options.build();
    }

    private int choose(long stream, int min, int max) {
        return (int) keyedRandom.randomBetween(RandomDecisionKind.SWARM, 0, stream, min, max);
    }

    private long between(long min, long max) {
        return keyedRandom.randomBetween(RandomDecisionKind.SWARM, drawCount++, STREAM, min, max);
    }

    private boolean chance(int percent) {
        return between(0, 99) < percent;
    }

    private int oneOf(List<Integer> replicas) {
        return replicas.get((int) between(0, replicas.size() - 1L));
    }

    private SimOptions generate(SimOptions.Builder base, UnaryOperator<SimOptions> swarm) {
        boolean hasAdministrators = chance(85);
        if (hasAdministrators && base.administrators == 0) {
            base.administrators = (int) between(1, 3);
        }
        SimOptions.Builder options = base;
        if (hasAdministrators && chance(45) && hasFaultBudget(base)) {
            new BoundaryScenario(options, this::between).addFaults();
        } else {
            options = swarm.apply(base.build()).toBuilder();
            if (chance(45)) {
                addDivergence(options);
            }
        }
        if (chance(35)) {
            options.parameters = ParameterFields.withOverrides(options.parameters, Map.of("ledger", 1));
        }
        if (hasAdministrators && chance(25)) {
            addQuotas(options);
        }
        if (hasAdministrators && chance(30)) {
            addRecoveries(options);
        }
        if (chance(60) && hasFaultBudget(options)) {
            addJournalLoss(options);
        }
        if (options.build().eraChangeCount() > 0 && chance(70)) {
            options.byzantineReplicas.replaceAll((replica, specs) -> withAlteredProofs(specs));
        }
        if (chance(35)) {
            addTrustedReplica(options);
        }
        return options.build();
    }

    /** Returns a time at which clients are usually still active. */
    private long randomTime(SimOptions.Builder options) {
        return between(0, options.thinkTimeMicros * options.operationCount / options.clients);
    }

    private static boolean hasFaultBudget(SimOptions.Builder options) {
        SimOptions drawn = options.build();
        SortedSet<Integer> faulty = new TreeSet<>(drawn.faultyReplicas());
        faulty.addAll(drawn.permanentlyDownReplicas());
        return faulty.size() < drawn.quorum().faulty();
    }

    private static List<Integer> correctReplicas(SimOptions.Builder options) {
        SortedSet<Integer> faulty = options.build().faultyReplicas();
        return IntStream.range(0, options.replicas)
                .filter(replica -> !faulty.contains(replica))
                .boxed()
                .toList();
    }

    /** Runs a wrong version on up to 2f + 1 replicas, so that either version may have a quorum, or neither. */
    private void addDivergence(SimOptions.Builder options) {
        long from = randomTime(options);
        long first = between(0, options.replicas - 1L);
        for (long i = between(1, options.build().quorum().quorum()); i > 0; i--) {
            long until = from + randomTime(options) + between(1_000, 500_000);
            options.addFault(NodeFault.Kind.DIVERGE, (int) ((first + i) % options.replicas), from, until);
        }
    }

    private void addQuotas(SimOptions.Builder options) {
        for (int client = 0; client < options.build().initialClientCount(); client++) {
            if (client == 0 || chance(50)) {
                options.addFault(NodeFault.Kind.SET_QUOTA, client, chance(50) ? 0 : randomTime(options));
            }
        }
    }

    /** Recovers one or two replicas. An attacker may have stolen their keys, which are too few for a quorum. */
    private void addRecoveries(SimOptions.Builder options) {
        for (long i = between(1, 2); i > 0; i--) {
            int replica = (int) between(0, options.replicas - 1L);
            long at = randomTime(options);
            if (chance(30)) {
                options.addFault(NodeFault.Kind.BREAK_IN, replica, between(0, at));
            }
            if (chance(30)) {
                options.addFault(NodeFault.Kind.STEAL_RECOVERY_KEY, replica, between(0, at));
            }
            options.addFault(NodeFault.Kind.RECOVER_REPLICA, replica, at);
        }
    }

    /** Erases a journal. With a small window and lost proofs of checkpoints, the state then stays above the window. */
    private void addJournalLoss(SimOptions.Builder options) {
        long first = randomTime(options);
        long at = Math.max(first, randomTime(options));
        options.addFault(NodeFault.Kind.LOSE_JOURNAL, oneOf(correctReplicas(options)), at);
        if (chance(70)) {
            options.parameters = ParameterFields.withOverrides(
                    options.parameters, Map.of("checkpointInterval", 3, "window", 8, "pipelineDepth", 2));
            options.dropRateByType.put(MessageType.STABLE_PROOF, between(80, 100) / 100.0);
            options.dropRateByType.put(MessageType.CHECKPOINT, between(30, 70) / 100.0);
            options.gstMicros = Math.max(options.gstMicros, at + 10_000L * options.parameters.statusIntervalMillis());
        }
    }

    private static List<BehaviourSpec> withAlteredProofs(List<BehaviourSpec> specs) {
        List<BehaviourSpec> more = new ArrayList<>(specs);
        if (!specs.contains(ALTER_PROOFS)) {
            more.add(0, ALTER_PROOFS);
        }
        return more;
    }

    /** Clients may trust a replica that lags, crashes or is removed, but a faulty one could report any result. */
    private void addTrustedReplica(SimOptions.Builder options) {
        List<Integer> correct = correctReplicas(options);
        if (!correct.isEmpty()) {
            options.addFault(NodeFault.Kind.TRUST_REPLICA, oneOf(correct), 0);
        }
    }
}
