package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.world.FaultPlan;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Generates the faults of a run, and their intensity, from a seed. A random subset of faults finds more bugs than all
 * faults together, because one fault often masks another (Groce et al., "Swarm testing", ISSTA'12).
 *
 * <p>One seed in eight has only Byzantine clients. Of every ten others, six use a random subset, two use twins, one enables
 * everything, and one has only network faults and crashes. About a third of the six use {@link FaultScenarios}, which are
 * important combinations that rarely arise by chance. {@link FeatureGenerator} extends one seed in five.
 *
 * <p>The result is expressed as ordinary options, so a run can be reproduced and minimized without this class. At most
 * f replicas are faulty unless the caller requests more. Each seed uses its own instance. Not thread-safe.
 */
public final class SwarmGenerator {
    /** The kinds of generated run. */
    enum Style {
        SWARM,
        TWINS,
        EVERYTHING,
        NETWORK,
        CLIENTS
    }

    /** Identifies the random stream that selects {@link Style#CLIENTS}. It spares the recorded seeds of planted bugs. */
    private static final long CLIENTS_STREAM = 3_554;

    /** The maximum number of behaviours that {@link #addByzantineReplicas} assigns to one replica. */
    private static final int BEHAVIOURS_MAX = 3;

    /** The message types that are candidates for a higher loss rate. */
    private static final List<MessageType> LOSSY_MESSAGE_TYPES = List.of(
            MessageType.COMMIT,
            MessageType.COMMIT,
            MessageType.PREPARE,
            MessageType.PROPOSAL,
            MessageType.NEW_VIEW,
            MessageType.VIEW_CHANGE,
            MessageType.CHECKPOINT,
            MessageType.DECISION,
            MessageType.REQUEST,
            MessageType.REPLY,
            MessageType.STABLE_PROOF,
            MessageType.STATUS);

    /** The minimum result capacity at which each client's share can hold one registry entry. */
    private static final int ADMIN_RESULT_BYTES_MIN = 4 << 10;

    /** The session window for a greedy client, equal to the number of requests that a replica queues per client. */
    private static final int GREEDY_SESSION_WINDOW = 4_096;

    /** A behaviour that is selected together with administrative changes. */
    private static final String FORGE_REQUESTS_BEHAVIOUR = "own-keys";

    /** A behaviour that requires clients to spread requests. */
    private static final String FALSE_OUTLINES_BEHAVIOUR = "false-outlines";

    /** The behaviours that affect only clients. */
    private static final List<String> CLIENT_ATTACKS =
            List.of("other-cluster", "false-view", "refuse", "flood-clients");

    /** The behaviours that a replica can have on its own and that are not selected separately. */
    private static final List<String> STANDALONE_BEHAVIOURS = BehaviourSpec.REPLICA_BEHAVIOURS.stream()
            .filter(name -> !List.of(
                            "twin",
                            "collude",
                            "old-requests",
                            "lie-events",
                            "lie-outcome",
                            "beyond-border",
                            "deny-state",
                            "bad-boundary",
                            "alter-proofs",
                            FORGE_REQUESTS_BEHAVIOUR)
                    .contains(name))
            .filter(name -> !CLIENT_ATTACKS.contains(name) && !name.equals(FALSE_OUTLINES_BEHAVIOUR))
            .toList();

    private static final List<Workload> WORKLOADS = List.of(Workload.KV, Workload.APPEND, Workload.COUNTER);

    private final KeyedRandom keyedRandom;
    private final SimOptions baseOptions;
    private final SimOptions.Builder options;
    private final Style style;
    private final long faultPeriodMicros;
    private final SortedSet<Integer> faultyReplicas = new TreeSet<>();
    private final int faultyMax;
    private final boolean allowMoreThanFFaulty;
    private long drawCount;

    private SwarmGenerator(long seed, SimOptions baseOptions, boolean allowMoreThanFFaulty) {
        this.keyedRandom = new KeyedRandom(seed, new FaultPlan());
        this.baseOptions = baseOptions;
        this.options = baseOptions.toBuilder();
        options.seed(seed);
        Style drawn = style(randomUpTo(9));
        boolean onlyClients = keyedRandom.randomBetween(RandomDecisionKind.SWARM, 0, CLIENTS_STREAM, 0, 7) == 0;
        this.style = onlyClients ? Style.CLIENTS : drawn;
        this.faultyMax = baseOptions.quorum().faulty();
        this.allowMoreThanFFaulty = allowMoreThanFFaulty;
        this.faultPeriodMicros = 300_000 + randomUpTo(1_200_000);
    }

    /** Generates the options for {@code seed}. The cluster size, operation count and output come from {@code base}. */
    static SimOptions generate(long seed, SimOptions base) {
        return FeatureGenerator.extend(seed, base, options -> generateWithoutFeatures(seed, options, false));
    }

    /** Generates the options for {@code seed} without the additions of {@link FeatureGenerator}. */
    static SimOptions generateWithoutFeatures(long seed, SimOptions base, boolean allowMoreThanFFaulty) {
        if (base.parties().isEmpty()) {
            return new SwarmGenerator(seed, base, allowMoreThanFFaulty).generate();
        }
        // Random administrative changes would undo the restrictions, and a charter has no administrators.
        SimOptions.Builder plain = base.toBuilder();
        plain.parties = Parties.NONE;
        plain.administrators = 0;
        plain.spreadThresholdBytes = 0;
        plain.faults.removeIf(fault -> fault.kind().needsAdministrators());
        SimOptions.Builder drawn = new SwarmGenerator(seed, plain.build(), allowMoreThanFFaulty).generate().toBuilder();
        drawn.parties = base.parties();
        drawn.administrators = base.administratorsMin();
        drawn.spreadThresholdBytes = base.spreadThresholdBytes();
        drawn.clients = Math.max(drawn.clients, base.clients());
        drawn.faults.removeIf(fault -> fault.kind() == NodeFault.Kind.CONFIGURE);
        base.faults().stream()
                .filter(fault -> fault.kind().needsAdministrators())
                .forEach(drawn.faults::add);
        reserveAdminResults(drawn);
        return drawn.build();
    }

    private static void reserveAdminResults(SimOptions.Builder options) {
        if (options.parameters.resultBytesMax() < ADMIN_RESULT_BYTES_MIN) {
            options.parameters =
                    ParameterFields.withOverrides(options.parameters, Map.of("resultBytesMax", ADMIN_RESULT_BYTES_MIN));
        }
    }

    /**
     * Like {@link #generate}, but allows f + 1 faulty replicas if one of them has lost its disk and therefore cannot vote.
     * The cluster may then stall, but must remain safe.
     */
    public static SimOptions generateMoreThanF(long seed, SimOptions base) {
        return FeatureGenerator.extend(seed, base, options -> generateWithoutFeatures(seed, options, true));
    }

    /** Returns the kind of run that {@code seed} generates. */
    static Style style(long seed, SimOptions base) {
        return new SwarmGenerator(seed, base, false).style;
    }

    private static Style style(long digit) {
        return digit < 6 ? Style.SWARM : digit < 8 ? Style.TWINS : digit == 8 ? Style.EVERYTHING : Style.NETWORK;
    }

    private long randomUpTo(long max) {
        return keyedRandom.randomBetween(RandomDecisionKind.SWARM, drawCount++, 0, 0, max);
    }

    private long randomBetween(long min, long max) {
        return min + randomUpTo(max - min);
    }

    /** Returns true with the given probability, or always in the {@link Style#EVERYTHING} style. */
    private boolean shouldEnableFault(int percent) {
        boolean drawn = randomUpTo(99) < percent;
        return drawn || (style == Style.EVERYTHING && percent > 0);
    }

    private boolean chance(int percent) {
        return randomUpTo(99) < percent;
    }

    private SimOptions generate() {
        chooseWorkload();
        chooseParameters();
        if (style == Style.CLIENTS) {
            return generateByzantineClients();
        }
        chooseLatency();
        if (style == Style.SWARM && chance(35)) {
            addScenario();
            boolean calm = options.gstMicros == 0;
            if (!calm) {
                addOperatorActions();
            }
            addSubscribers();
            addAdminChanges(!calm);
            addSpreadRequests(calm);
            addPreferredPrimary();
            return options.build();
        }
        if (shouldEnableFault(style == Style.NETWORK ? 90 : 55)) {
            addNetworkFaults();
        }
        if (style == Style.TWINS) {
            addTwins();
        } else if (style != Style.NETWORK && shouldEnableFault(80)) {
            addByzantineReplicas();
        }
        if (shouldEnableFault(style == Style.NETWORK ? 70 : 35)) {
            addCrashes();
        }
        if (shouldEnableFault(25)) {
            addPauses();
        }
        if (style != Style.NETWORK && faultyReplicas.size() < faultyMax && chance(15)) {
            addPermanentFault();
        }
        if (shouldEnableFault(30)) {
            addClockFaults();
        }
        if (style != Style.NETWORK && chance(15)) {
            addByzantineClient();
        }
        chooseEncoding();
        // Add new random choices at the end, so that existing seeds keep their earlier choices.
        if (shouldEnableFault(20)) {
            addDiskFaults();
        }
        if (style != Style.NETWORK && chance(25)) {
            addCollusion();
        }
        if (style != Style.NETWORK && options.clients > 1 && chance(10)) {
            addHoardingClient();
        }
        if (style != Style.NETWORK && chance(8)) {
            addReplicaBehaviour("old-requests");
        }
        if (style != Style.NETWORK && chance(15)) {
            addReplicaBehaviour(CLIENT_ATTACKS.get((int) randomUpTo(CLIENT_ATTACKS.size() - 1L)));
        }
        addOperatorActions();
        addSubscribers();
        addAdminChanges(style != Style.NETWORK);
        if (style != Style.NETWORK && !baseOptions.hasAdministration() && options.clients > 1 && chance(5)) {
            addGreedyClient();
        }
        addSpreadRequests(style != Style.NETWORK && chance(40));
        addPreferredPrimary();
        return options.build();
    }

    /** The cluster stays healthy, so no view change is justified. */
    private SimOptions generateByzantineClients() {
        long timeoutMicros = 1_000L * options.parameters.requestTimeoutMillis();
        options.clients++;
        options.latencyMaxMicros = randomBetween(4_000, timeoutMicros / 12);
        options.latencyMinMicros = randomBetween(200, options.latencyMaxMicros);
        // Each executed operation restarts the request timers, so they can expire only if the clients pause.
        options.thinkTimeMicros = timeoutMicros * options.clients / (chance(70) ? 1 : 8);
        List<String> behaviours = BehaviourSpec.CLIENT_BEHAVIOURS;
        for (long i = Math.min(options.clients - 1L, randomBetween(1, 3)); i > 0; i--) {
            addClientBehaviour(behaviours.get((int) randomUpTo(behaviours.size() - 1L)));
        }
        Map<String, Integer> overrides = new TreeMap<>(Map.of("sessionWindow", GREEDY_SESSION_WINDOW));
        if (chance(75)) {
            // A backlog lasts only if the primary cannot propose all of it concurrently.
            overrides.putAll(Map.of("pipelineDepth", 1, "batchOperationsMax", (int) randomBetween(2, 8)));
        }
        options.parameters = ParameterFields.withOverrides(options.parameters, overrides);
        addSpreadRequests(false);
        return options.build();
    }

    /** Sometimes prefers a primary, which is often a Byzantine replica. */
    private void addPreferredPrimary() {
        if (chance(15)) {
            int preferred = !options.byzantineReplicas.isEmpty() && chance(50)
                    ? options.byzantineReplicas.keySet().iterator().next()
                    : (int) randomUpTo(baseOptions.replicas() - 1L);
            options.parameters =
                    ParameterFields.withOverrides(options.parameters, Map.of("preferredPrimary", preferred));
        }
    }

    /** In runs with administration, adds clients that spread requests and nodes that abuse this mechanism. */
    private void addSpreadRequests(boolean toSomeOnly) {
        if (!baseOptions.hasAdministration()) {
            return;
        }
        if (chance(30)) {
            // Makes even small requests count as large, so that PRE-PREPAREs reference them by digest.
            options.parameters = ParameterFields.withOverrides(
                    options.parameters, Map.of("batchBytesMax", (int) randomBetween(64, 1_000)));
        }
        if (!chance(35)) {
            return;
        }
        options.spreadThresholdBytes = chance(70) ? 1 : (int) randomBetween(10, 60);
        if (!options.byzantineReplicas.isEmpty() && chance(60)) {
            addReplicaBehaviour(FALSE_OUTLINES_BEHAVIOUR);
        }
        if (toSomeOnly && options.clients > 1) {
            addClientBehaviour("partial-spread");
        }
    }

    /** In runs with administration, adds administrative changes and possibly a primary that forges client requests. */
    private void addAdminChanges(boolean withByzantine) {
        if (!baseOptions.hasAdministration()) {
            return;
        }
        new OperatorActionGenerator(options, baseOptions.replicas(), faultPeriodMicros, this::randomBetween)
                .addAdminChanges();
        reserveAdminResults(options);
        if (chance(25)) {
            long after = randomBetween(1, options.parameters.window());
            options.adminActivationSeq = after % 2 == 0 ? after : GenesisRegistry.NOT_ACTIVATED;
        }
        SimOptions drawn = options.build();
        SortedSet<Integer> all = new TreeSet<>(drawn.faultyReplicas());
        all.addAll(drawn.permanentlyDownReplicas());
        faultyReplicas.addAll(all);
        if (withByzantine && chance(60)) {
            addReplicaBehaviour(FORGE_REQUESTS_BEHAVIOUR);
        }
        if (chance(50)) {
            new OperatorActionGenerator(options, baseOptions.replicas(), faultPeriodMicros, this::randomBetween)
                    .addEraChanges(faultyMax);
        }
        if (faultyMax > 0 && chance(15)) {
            useEraScenario();
        }
    }

    /** Replaces all generated faults with an era scenario, because an era boundary lasts only a few messages. */
    private void useEraScenario() {
        options.dropRateByType.clear();
        options.partitions.clear();
        options.linkCuts.clear();
        options.faults.clear();
        options.byzantineReplicas.clear();
        options.byzantineClients.clear();
        options.dropRate = 0;
        options.adminActivationSeq = 0;
        options.clients = (int) randomBetween(2, 4);
        FaultScenarios scenarios = new FaultScenarios(options, baseOptions.replicas(), this::randomBetween);
        if (chance(30)) {
            options.gstMicros = scenarios.loseDiskAfterBoundary(faultPeriodMicros);
        } else {
            options.gstMicros = scenarios.missEraBoundary(faultPeriodMicros);
        }
    }

    /** Adds event subscribers, sometimes with little retention, and possibly a replica that sends them false events. */
    private void addSubscribers() {
        if (chance(30)) {
            int capacity = (int) (chance(50) ? randomBetween(300, 2_000) : randomBetween(8 << 10, 64 << 10));
            options.parameters = ParameterFields.withOverrides(options.parameters, Map.of("eventBytesMax", capacity));
            if (!options.byzantineReplicas.isEmpty() && chance(60)) {
                addReplicaBehaviour("lie-events");
            }
        }
    }

    /** Adds operator actions: restarts, clock changes, configuration changes and bulk writes. */
    private void addOperatorActions() {
        if (chance(40) && options.faults.isEmpty() && options.byzantineReplicas.isEmpty()) {
            FaultScenarios scenarios = new FaultScenarios(options, baseOptions.replicas(), this::randomBetween);
            long end = chance(50)
                    ? scenarios.restartPeersDuringTransfer(faultPeriodMicros)
                    : scenarios.restartAfterLostVotes(faultPeriodMicros);
            options.gstMicros = Math.max(options.gstMicros, end);
            return;
        }
        OperatorActionGenerator operators =
                new OperatorActionGenerator(options, baseOptions.replicas(), faultPeriodMicros, this::randomBetween);
        if (shouldEnableFault(25)) {
            operators.addRestarts();
        }
        if (shouldEnableFault(25)) {
            boolean forEver = style != Style.NETWORK && faultyReplicas.size() < faultyMax && chance(30);
            operators.addClockChanges(forEver ? chooseNewFaultyReplica() : -1);
        }
        if (shouldEnableFault(20)) {
            operators.addClientRestarts();
        }
        if (chance(10)) {
            operators.addOfflineReconfiguration();
        }
        if (chance(10)) {
            options.workload = Workload.BULK;
        }
    }

    private void addScenario() {
        FaultScenarios scenarios = new FaultScenarios(options, baseOptions.replicas(), this::randomBetween);
        long end = switch ((int) randomUpTo(10)) {
            case 0 -> scenarios.isolateOneAtATime(faultPeriodMicros);
            case 1 -> scenarios.staleReads(faultPeriodMicros);
            case 2 -> scenarios.diskLoss(faultPeriodMicros, allowMoreThanFFaulty || faultyMax > 1);
            case 3 -> scenarios.longOutage();
            case 4 -> scenarios.laggingReplica(faultPeriodMicros);
            case 5 -> scenarios.restartAndReplay(faultPeriodMicros);
            case 6 -> scenarios.staleReads(faultPeriodMicros / 2);
            case 7 -> scenarios.crashDuringViewChange(faultPeriodMicros);
            case 8 -> scenarios.returnToByzantinePrimary(faultPeriodMicros);
            case 9 -> scenarios.crashDuringTransfer(faultPeriodMicros);
            default -> scenarios.faultFree();
        };
        options.gstMicros = Math.max(options.gstMicros, end);
        if (end > 0 && chance(40)) {
            addCrashes();
        }
        if (end > 0
                && options.byzantineReplicas.isEmpty()
                && options.faults.stream().noneMatch(SwarmGenerator::losesDisk)
                && chance(50)) {
            addByzantineReplicas();
        }
    }

    private static boolean losesDisk(NodeFault fault) {
        return fault.kind() == NodeFault.Kind.LOSE_DISK;
    }

    private void chooseWorkload() {
        options.workload = WORKLOADS.get((int) randomUpTo(WORKLOADS.size() - 1L));
        options.clients = (int) randomBetween(1, 4);
        options.readShare = randomUpTo(60) / 100.0;
        options.thinkTimeMicros =
                Math.max(1_000, faultPeriodMicros * options.clients / Math.max(1, baseOptions.operationCount()));
    }

    private void chooseParameters() {
        int interval = (int) randomBetween(3, 16);
        int window = (int) randomBetween(2L * interval, 4L * interval);
        int request = (int) randomBetween(15, 40) * 10;
        // Java evaluates arguments from left to right, so reordering these entries changes the options of each seed.
        options.parameters = ParameterFields.withOverrides(
                baseOptions.parameters(),
                Map.ofEntries(
                        Map.entry("checkpointInterval", interval),
                        Map.entry("window", window),
                        Map.entry("pipelineDepth", (int) randomBetween(1, Math.min(8, window))),
                        Map.entry("batchOperationsMax", (int) randomBetween(1, 16)),
                        Map.entry("requestTimeoutMillis", request),
                        Map.entry("disconnectedTimeoutMillis", Math.min(request, 100)),
                        Map.entry("fairnessTimeoutMillis", 4 * request),
                        Map.entry("viewChangeTimeoutMillis", (int) randomBetween(15, 60) * 10),
                        Map.entry("viewChangeTimeoutMaxMillis", (int) randomBetween(15, 40) * 100),
                        Map.entry("statusIntervalMillis", (int) randomBetween(5, 20) * 10)));
    }

    private void chooseLatency() {
        long kind = randomUpTo(9);
        if (kind < 6) {
            options.latencyMinMicros = 200;
            options.latencyMaxMicros = randomBetween(1_000, 8_000);
        } else if (kind < 9) {
            options.latencyMinMicros = 1_000;
            options.latencyMaxMicros = randomBetween(10_000, 60_000);
        } else if (chance(30)) {
            options.topology = Topology.WAN5;
        } else {
            // Exceeds the initial timeouts, so the cluster can make progress only through backoff.
            options.latencyMinMicros = 50_000;
            options.latencyMaxMicros = randomBetween(150_000, 400_000);
        }
        options.diskMaxMicros = chance(20) ? 20_000 : 500;
    }

    private void addNetworkFaults() {
        options.gstMicros = randomBetween(faultPeriodMicros / 4, faultPeriodMicros * 3 / 2);
        if (shouldEnableFault(50)) {
            options.dropRate = randomBetween(1, 20) / 100.0;
        }
        if (shouldEnableFault(40)) {
            // View changes are most likely to fail if only some replicas have prepared or committed a batch.
            for (long i = randomBetween(1, 2); i > 0; i--) {
                MessageType type = LOSSY_MESSAGE_TYPES.get((int) randomUpTo(LOSSY_MESSAGE_TYPES.size() - 1L));
                options.dropRateByType.put(type, randomBetween(30, 90) / 100.0);
            }
        }
        if (shouldEnableFault(40)) {
            options.duplicateRate = randomBetween(1, 20) / 100.0;
        }
        if (shouldEnableFault(50)) {
            options.reorderRate = randomBetween(1, 30) / 100.0;
        }
        if (shouldEnableFault(25)) {
            options.tailLatencyRate = randomBetween(1, 10) / 100.0;
        }
        if (shouldEnableFault(45)) {
            for (long i = randomBetween(1, 3); i > 0; i--) {
                addPartition();
            }
        }
        if (shouldEnableFault(25)) {
            for (long i = randomBetween(1, 4); i > 0; i--) {
                long from = randomUpTo(options.gstMicros);
                int a = randomReplica();
                int b = randomReplica();
                if (a != b) {
                    options.linkCuts.add(new LinkCut(from, randomBetween(from, options.gstMicros), a, b));
                }
            }
        }
    }

    private void addPartition() {
        List<SortedSet<Integer>> groups = List.of(new TreeSet<>(), new TreeSet<>());
        for (int i = 0; i < baseOptions.replicas(); i++) {
            groups.get((int) randomUpTo(1)).add(i);
        }
        if (!groups.get(0).isEmpty() && !groups.get(1).isEmpty()) {
            long from = randomUpTo(options.gstMicros);
            options.partitions.add(new Partition(from, randomBetween(from, options.gstMicros), groups));
        }
    }

    private int randomReplica() {
        return (int) randomUpTo(baseOptions.replicas() - 1L);
    }

    /** Marks a correct replica as faulty and returns it. The first primary is chosen most often. */
    private int chooseNewFaultyReplica() {
        int replica = chance(40) ? 0 : randomReplica();
        while (!faultyReplicas.add(replica)) {
            replica = (replica + 1) % baseOptions.replicas();
        }
        return replica;
    }

    private void addTwins() {
        while (faultyReplicas.size() < faultyMax && (faultyReplicas.isEmpty() || chance(70))) {
            List<BehaviourSpec> specs = new ArrayList<>();
            specs.add(new BehaviourSpec("twin", "", 0, Long.MAX_VALUE));
            if (chance(20)) {
                specs.add(randomBehaviour());
            }
            options.byzantineReplicas.put(chooseNewFaultyReplica(), specs);
        }
    }

    private void addByzantineReplicas() {
        while (faultyReplicas.size() < faultyMax && (faultyReplicas.isEmpty() || chance(70))) {
            List<BehaviourSpec> specs = new ArrayList<>();
            for (long i = randomBetween(1, BEHAVIOURS_MAX); i > 0; i--) {
                specs.add(randomBehaviour());
            }
            options.byzantineReplicas.put(chooseNewFaultyReplica(), specs);
        }
    }

    private BehaviourSpec randomBehaviour() {
        String name =
                chance(20) ? "random" : STANDALONE_BEHAVIOURS.get((int) randomUpTo(STANDALONE_BEHAVIOURS.size() - 1L));
        String argument = switch (name) {
            case "delay" -> OptionText.formatTime(randomBetween(5, 400) * 1_000);
            case "censor" -> Long.toString(randomUpTo(options.clients - 1L));
            case "selective" -> randomRecipients();
            default -> "";
        };
        if (chance(50)) {
            return new BehaviourSpec(name, argument, 0, Long.MAX_VALUE);
        }
        long from = randomUpTo(faultPeriodMicros) / 1_000 * 1_000;
        return new BehaviourSpec(name, argument, from, from + randomBetween(50, 1_000) * 1_000);
    }

    private String randomRecipients() {
        SortedSet<Integer> ids = new TreeSet<>();
        for (long i = randomBetween(1, baseOptions.replicas() - 1L); i > 0; i--) {
            ids.add(randomReplica());
        }
        return String.join(",", ids.stream().map(String::valueOf).toList());
    }

    /** Crashes and restarts any number of replicas, sometimes all of them simultaneously. */
    private void addCrashes() {
        if (chance(15)) {
            long at = randomUpTo(faultPeriodMicros);
            for (int i = 0; i < baseOptions.replicas(); i++) {
                addCrashAndRestart(i, at, at + 1_000 + randomUpTo(300_000));
            }
            return;
        }
        for (long i = randomBetween(1, 4); i > 0; i--) {
            long at = randomUpTo(faultPeriodMicros);
            addCrashAndRestart(randomReplica(), at, at + 1_000 + randomUpTo(800_000));
        }
    }

    private void addCrashAndRestart(int replica, long at, long back) {
        options.addFault(NodeFault.Kind.CRASH, replica, at);
        options.addFault(NodeFault.Kind.RESTART, replica, back);
    }

    private void addPauses() {
        for (long i = randomBetween(1, 3); i > 0; i--) {
            long from = randomUpTo(faultPeriodMicros);
            options.addPause(randomReplica(), from, from + randomBetween(20, 900) * 1_000);
        }
    }

    /** Makes a replica crash permanently, lose its disk, or restart with a corrupt disk. */
    private void addPermanentFault() {
        int replica = chooseNewFaultyReplica();
        long at = randomUpTo(faultPeriodMicros);
        switch ((int) randomUpTo(2)) {
            case 0 -> options.byzantine(replica, "crash@" + OptionText.formatTime(at / 1_000 * 1_000) + "..3600s");
            case 1 -> options.addFault(NodeFault.Kind.LOSE_DISK, replica, at);
            default -> {
                options.addFault(NodeFault.Kind.CORRUPT_DISK, replica, at);
                addCrashAndRestart(replica, at + 20_000, at + 60_000);
            }
        }
    }

    /** Adds temporary disk errors and slowdowns, and possibly a disk that misdirects writes. */
    private void addDiskFaults() {
        for (long i = randomBetween(1, 3); i > 0; i--) {
            long from = randomUpTo(faultPeriodMicros);
            NodeFault.Kind kind = chance(60) ? NodeFault.Kind.FAIL_DISK : NodeFault.Kind.SLOW_DISK;
            if (kind == NodeFault.Kind.SLOW_DISK && chance(50)) {
                kind = NodeFault.Kind.STALL_STATE;
            }
            options.addFault(kind, randomReplica(), from, from + randomBetween(1, 400) * 1_000);
        }
        if (style != Style.NETWORK && faultyReplicas.size() < faultyMax && chance(30)) {
            int replica = chooseNewFaultyReplica();
            long at = randomUpTo(faultPeriodMicros);
            options.addFault(NodeFault.Kind.MISDIRECT_DISK, replica, at);
            addCrashAndRestart(replica, at + 20_000 + randomUpTo(200_000), at + 300_000);
        }
    }

    /** Adds collusion to the behaviours of every Byzantine replica. */
    private void addCollusion() {
        options.byzantineReplicas.replaceAll((replica, specs) -> {
            List<BehaviourSpec> more = new ArrayList<>(specs);
            more.add(new BehaviourSpec("collude", "", 0, Long.MAX_VALUE));
            return more;
        });
    }

    /** Adds a behaviour to an existing Byzantine replica, or to a new one if the fault budget allows. */
    private void addReplicaBehaviour(String behaviour) {
        int replica;
        if (!options.byzantineReplicas.isEmpty()) {
            replica = options.byzantineReplicas.firstKey();
        } else if (faultyReplicas.size() < faultyMax) {
            replica = chooseNewFaultyReplica();
        } else {
            return;
        }
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantineReplicas.getOrDefault(replica, List.of()));
        specs.add(0, new BehaviourSpec(behaviour, "", 0, Long.MAX_VALUE));
        options.byzantineReplicas.put(replica, specs);
    }

    private void addClockFaults() {
        options.driftPpm = (int) randomUpTo(5_000);
        int skewMax = baseOptions.parameters().clockSkewMillis() / 4;
        for (int i = 0; i < baseOptions.replicas(); i++) {
            if (chance(50)) {
                options.skewMillis.put(i, (int) randomBetween(-skewMax, skewMax));
            }
        }
    }

    private void addByzantineClient() {
        if (options.clients < 2) {
            return;
        }
        List<BehaviourSpec> specs = new ArrayList<>();
        for (long i = randomBetween(1, 2); i > 0; i--) {
            String name = BehaviourSpec.CLIENT_BEHAVIOURS.get((int) randomUpTo(5));
            specs.add(new BehaviourSpec(name, "", 0, Long.MAX_VALUE));
        }
        options.byzantineClients.put((int) randomUpTo(options.clients - 1L), specs);
    }

    /** Adds a client that never acknowledges its large results, and reduces the result capacity. */
    private void addHoardingClient() {
        addClientBehaviour("hoard");
        int capacity = (int) randomBetween(1 << 10, 8 << 10);
        options.parameters = ParameterFields.withOverrides(options.parameters, Map.of("resultBytesMax", capacity));
    }

    /**
     * Adds a client that sends more than all other clients combined, and lets sessions and batches exceed its fair
     * share.
     */
    private void addGreedyClient() {
        addClientBehaviour("greedy");
        int capacity = (int) randomBetween(12, 48);
        options.parameters = ParameterFields.withOverrides(
                options.parameters, Map.of("batchOperationsMax", capacity, "sessionWindow", GREEDY_SESSION_WINDOW));
    }

    private void addClientBehaviour(String behaviour) {
        int client = (int) randomUpTo(options.clients - 1L);
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantineClients.getOrDefault(client, List.of()));
        specs.add(new BehaviourSpec(behaviour, "", 0, Long.MAX_VALUE));
        options.byzantineClients.put(client, specs);
    }

    private void chooseEncoding() {
        if (chance(10)) {
            options.useWireCodec = true;
            options.bitFlipRate = chance(50) ? randomBetween(1, 20) / 1_000.0 : 0;
        }
        options.realCrypto = options.realCrypto || chance(1);
    }
}
