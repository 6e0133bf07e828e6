package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.FaultPlan;
import io.pbft.simulator.world.Keyed;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Generates the faults of a run, and their intensity, from a seed. A random subset of faults finds more bugs than all
 * faults together, because one fault often masks another (Groce et al., "Swarm testing", ISSTA'12).
 *
 * <p>Of every ten seeds, six use a random subset, two use twins, one enables everything, and one has only network
 * faults and crashes. About a third of the first group use {@link Scenarios}, which are important combinations that
 * rarely arise by chance.
 *
 * <p>The result is expressed as ordinary options, so a run can be reproduced and minimized without this class. At most
 * f replicas are faulty unless the caller requests more. Each seed uses its own instance. Not thread-safe.
 */
public final class Swarm {
    /** The kinds of generated run. */
    enum Style {
        SWARM,
        TWINS,
        EVERYTHING,
        NETWORK
    }

    /** The maximum number of behaviours that {@link #addByzantineReplicas} assigns to one replica. */
    private static final int BEHAVIOURS_MAX = 3;

    /** The message types that are candidates for a higher loss rate. */
    private static final List<MessageType> LOSSY_TYPES = List.of(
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
    private static final int GREEDY_WINDOW = 4_096;

    /** A behaviour that requires administrators. */
    private static final String OWN_KEYS = "own-keys";

    /** A behaviour that requires clients to broadcast requests. */
    private static final String FALSE_OUTLINES = "false-outlines";

    /** The behaviours that affect only clients. */
    private static final List<String> CLIENT_ATTACKS =
            List.of("other-cluster", "false-view", "refuse", "flood-clients");

    /** The behaviours that a replica can have on its own and that are not selected separately. */
    private static final List<String> STANDALONE_BEHAVIOURS = BehaviourSpec.REPLICA_BEHAVIOURS.stream()
            .filter(name -> !List.of(
                            "twin", "collude", "old-requests", "lie-events", "beyond-border", "deny-state", OWN_KEYS)
                    .contains(name))
            .filter(name -> !CLIENT_ATTACKS.contains(name) && !name.equals(FALSE_OUTLINES))
            .toList();

    private static final List<Workload> WORKLOADS = List.of(Workload.KV, Workload.APPEND, Workload.COUNTER);

    private final Keyed keyedRandom;
    private final SimOptions base;
    private final SimOptions.Builder options;
    private final Style style;
    private final long horizonMicros;
    private final SortedSet<Integer> faulty = new TreeSet<>();
    private final int faultyMax;
    private final boolean moreThanF;
    private long drawCount;

    private Swarm(long seed, SimOptions base, boolean moreThanF) {
        this.keyedRandom = new Keyed(seed, new FaultPlan());
        this.base = base;
        this.options = base.toBuilder();
        options.seed(seed);
        this.style = style(upTo(9));
        this.faultyMax = base.quorum().faulty();
        this.moreThanF = moreThanF;
        this.horizonMicros = 300_000 + upTo(1_200_000);
    }

    /** Generates the options for {@code seed}. The cluster size, operation count and output come from {@code base}. */
    static SimOptions generate(long seed, SimOptions base) {
        return new Swarm(seed, base, false).generate();
    }

    /**
     * Like {@link #generate}, but allows f + 1 faulty replicas if one of them has lost its disk and therefore cannot vote.
     * The cluster may then stall, but must remain safe.
     */
    public static SimOptions generateMoreThanF(long seed, SimOptions base) {
        return new Swarm(seed, base, true).generate();
    }

    /** Returns the kind of run that {@code seed} generates. */
    static Style style(long seed, SimOptions base) {
        return new Swarm(seed, base, false).style;
    }

    private static Style style(long digit) {
        return digit < 6 ? Style.SWARM : digit < 8 ? Style.TWINS : digit == 8 ? Style.EVERYTHING : Style.NETWORK;
    }

    private long upTo(long max) {
        return keyedRandom.between(DecisionKind.SWARM, drawCount++, 0, 0, max);
    }

    private long between(long min, long max) {
        return min + upTo(max - min);
    }

    /** Returns true with the given probability, or always in the {@link Style#EVERYTHING} style. */
    private boolean maybe(int percent) {
        boolean drawn = upTo(99) < percent;
        return drawn || (style == Style.EVERYTHING && percent > 0);
    }

    private boolean chance(int percent) {
        return upTo(99) < percent;
    }

    private SimOptions generate() {
        chooseWorkload();
        chooseParameters();
        chooseLatency();
        if (style == Style.SWARM && chance(35)) {
            addScenario();
            boolean calm = options.gstMicros == 0;
            if (!calm) {
                addOperatorActions();
            }
            addSubscribers();
            addAdminChanges(!calm);
            addRequestBroadcast(calm);
            return options.build();
        }
        if (maybe(style == Style.NETWORK ? 90 : 55)) {
            addNetworkFaults();
        }
        if (style == Style.TWINS) {
            addTwins();
        } else if (style != Style.NETWORK && maybe(80)) {
            addByzantineReplicas();
        }
        if (maybe(style == Style.NETWORK ? 70 : 35)) {
            addCrashes();
        }
        if (maybe(25)) {
            addPauses();
        }
        if (style != Style.NETWORK && faulty.size() < faultyMax && chance(15)) {
            addPermanentFault();
        }
        if (maybe(30)) {
            addClockFaults();
        }
        if (style != Style.NETWORK && chance(15)) {
            addByzantineClient();
        }
        chooseEncoding();
        // Add new random choices at the end, so that existing seeds keep their earlier choices.
        if (maybe(20)) {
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
            addReplicaBehaviour(CLIENT_ATTACKS.get((int) upTo(CLIENT_ATTACKS.size() - 1L)));
        }
        addOperatorActions();
        addSubscribers();
        addAdminChanges(style != Style.NETWORK);
        if (style != Style.NETWORK && base.administrators() == 0 && options.clients > 1 && chance(5)) {
            addGreedyClient();
        }
        addRequestBroadcast(style != Style.NETWORK && chance(40));
        return options.build();
    }

    /** In runs with administrators, adds clients that broadcast requests and nodes that abuse this mechanism. */
    private void addRequestBroadcast(boolean toSomeOnly) {
        if (base.administrators() == 0) {
            return;
        }
        if (chance(30)) {
            // Makes even small requests count as large, so that proposals reference them by digest.
            options.parameters =
                    ParameterFields.with(options.parameters, Map.of("batchBytesMax", (int) between(64, 1_000)));
        }
        if (!chance(35)) {
            return;
        }
        options.broadcastBytes = chance(70) ? 1 : (int) between(10, 60);
        if (!options.byzantine.isEmpty() && chance(60)) {
            addReplicaBehaviour(FALSE_OUTLINES);
        }
        if (toSomeOnly && options.clients > 1) {
            addClientBehaviour("partial-spread");
        }
    }

    /** In runs with administrators, adds administrative changes and possibly a primary that forges client requests. */
    private void addAdminChanges(boolean withLiars) {
        if (base.administrators() == 0) {
            return;
        }
        new OperatorActions(options, base.replicas(), horizonMicros, this::between).addAdminChanges();
        if (options.parameters.resultBytesMax() < ADMIN_RESULT_BYTES_MIN) {
            options.parameters =
                    ParameterFields.with(options.parameters, Map.of("resultBytesMax", ADMIN_RESULT_BYTES_MIN));
        }
        if (chance(25)) {
            long after = between(1, options.parameters.window());
            options.administratorsAfter = after % 2 == 0 ? after : GenesisRegistry.NOT_ACTIVATED;
        }
        SimOptions drawn = options.build();
        SortedSet<Integer> all = new TreeSet<>(drawn.faultyReplicas());
        all.addAll(drawn.permanentlyDown());
        faulty.addAll(all);
        if (withLiars && chance(60)) {
            addReplicaBehaviour(OWN_KEYS);
        }
        if (chance(50)) {
            new OperatorActions(options, base.replicas(), horizonMicros, this::between).addEraChanges(faultyMax);
        }
        if (faultyMax > 0 && chance(15)) {
            useEraScenario();
        }
    }

    /** Replaces all generated faults with an era scenario, because an era boundary lasts only a few messages. */
    private void useEraScenario() {
        options.dropTypes.clear();
        options.partitions.clear();
        options.cuts.clear();
        options.faults.clear();
        options.byzantine.clear();
        options.byzantineClients.clear();
        options.dropRate = 0;
        options.administratorsAfter = 0;
        options.clients = (int) between(2, 4);
        Scenarios scenarios = new Scenarios(options, base.replicas(), this::between);
        if (chance(30)) {
            options.gstMicros = scenarios.loseDiskAfterBoundary(horizonMicros);
        } else {
            options.gstMicros = scenarios.missEraBoundary(horizonMicros);
        }
    }

    /** Adds event subscribers, sometimes with little retention, and possibly a replica that sends them false events. */
    private void addSubscribers() {
        if (chance(30)) {
            int room = (int) (chance(50) ? between(300, 2_000) : between(8 << 10, 64 << 10));
            options.parameters = ParameterFields.with(options.parameters, Map.of("eventBytesMax", room));
            if (!options.byzantine.isEmpty() && chance(60)) {
                addReplicaBehaviour("lie-events");
            }
        }
    }

    /** Adds operator actions: restarts, clock changes, configuration changes and bulk writes. */
    private void addOperatorActions() {
        if (chance(40) && options.faults.isEmpty() && options.byzantine.isEmpty()) {
            Scenarios scenarios = new Scenarios(options, base.replicas(), this::between);
            long end = chance(50)
                    ? scenarios.restartPeersDuringTransfer(horizonMicros)
                    : scenarios.restartAfterLostVotes(horizonMicros);
            options.gstMicros = Math.max(options.gstMicros, end);
            return;
        }
        OperatorActions operators = new OperatorActions(options, base.replicas(), horizonMicros, this::between);
        if (maybe(25)) {
            operators.addRestarts();
        }
        if (maybe(25)) {
            boolean forEver = style != Style.NETWORK && faulty.size() < faultyMax && chance(30);
            operators.addClockChanges(forEver ? nextFaulty() : -1);
        }
        if (maybe(20)) {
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
        Scenarios scenarios = new Scenarios(options, base.replicas(), this::between);
        long end = switch ((int) upTo(10)) {
            case 0 -> scenarios.isolateOneAtATime(horizonMicros);
            case 1 -> scenarios.staleReads(horizonMicros);
            case 2 -> scenarios.diskLoss(horizonMicros, moreThanF || faultyMax > 1);
            case 3 -> scenarios.longOutage();
            case 4 -> scenarios.laggingReplica(horizonMicros);
            case 5 -> scenarios.restartAndReplay(horizonMicros);
            case 6 -> scenarios.staleReads(horizonMicros / 2);
            case 7 -> scenarios.crashDuringViewChange(horizonMicros);
            case 8 -> scenarios.returnToByzantinePrimary(horizonMicros);
            case 9 -> scenarios.crashDuringTransfer(horizonMicros);
            default -> scenarios.faultFree();
        };
        options.gstMicros = Math.max(options.gstMicros, end);
        if (end > 0 && chance(40)) {
            addCrashes();
        }
        if (end > 0
                && options.byzantine.isEmpty()
                && options.faults.stream().noneMatch(Swarm::losesDisk)
                && chance(50)) {
            addByzantineReplicas();
        }
    }

    private static boolean losesDisk(NodeFault fault) {
        return fault.kind() == NodeFault.Kind.LOSE_DISK;
    }

    private void chooseWorkload() {
        options.workload = WORKLOADS.get((int) upTo(WORKLOADS.size() - 1L));
        options.clients = (int) between(1, 4);
        options.readShare = upTo(60) / 100.0;
        options.thinkMicros = Math.max(1_000, horizonMicros * options.clients / Math.max(1, base.ops()));
    }

    private void chooseParameters() {
        int interval = (int) between(3, 16);
        int window = (int) between(2L * interval, 4L * interval);
        int request = (int) between(15, 40) * 10;
        // Java evaluates arguments from left to right, so reordering these entries changes what each seed generates.
        options.parameters = ParameterFields.with(
                base.parameters(),
                Map.ofEntries(
                        Map.entry("checkpointInterval", interval),
                        Map.entry("window", window),
                        Map.entry("pipelineDepth", (int) between(1, Math.min(8, window))),
                        Map.entry("batchOperationsMax", (int) between(1, 16)),
                        Map.entry("requestTimeoutMillis", request),
                        Map.entry("disconnectedTimeoutMillis", Math.min(request, 100)),
                        Map.entry("fairnessTimeoutMillis", 4 * request),
                        Map.entry("viewChangeTimeoutMillis", (int) between(15, 60) * 10),
                        Map.entry("viewChangeTimeoutMaxMillis", (int) between(15, 40) * 100),
                        Map.entry("statusIntervalMillis", (int) between(5, 20) * 10)));
    }

    private void chooseLatency() {
        long kind = upTo(9);
        if (kind < 6) {
            options.latencyMinMicros = 200;
            options.latencyMaxMicros = between(1_000, 8_000);
        } else if (kind < 9) {
            options.latencyMinMicros = 1_000;
            options.latencyMaxMicros = between(10_000, 60_000);
        } else if (chance(30)) {
            options.topology = Topology.WAN5;
        } else {
            // Exceeds the initial timeouts, so the cluster can make progress only through backoff.
            options.latencyMinMicros = 50_000;
            options.latencyMaxMicros = between(150_000, 400_000);
        }
        options.diskMaxMicros = chance(20) ? 20_000 : 500;
    }

    private void addNetworkFaults() {
        options.gstMicros = between(horizonMicros / 4, horizonMicros * 3 / 2);
        if (maybe(50)) {
            options.dropRate = between(1, 20) / 100.0;
        }
        if (maybe(40)) {
            // View changes are most likely to fail if only some replicas have prepared or committed a batch.
            for (long i = between(1, 2); i > 0; i--) {
                MessageType type = LOSSY_TYPES.get((int) upTo(LOSSY_TYPES.size() - 1L));
                options.dropTypes.put(type, between(30, 90) / 100.0);
            }
        }
        if (maybe(40)) {
            options.duplicateRate = between(1, 20) / 100.0;
        }
        if (maybe(50)) {
            options.reorderRate = between(1, 30) / 100.0;
        }
        if (maybe(25)) {
            options.tailRate = between(1, 10) / 100.0;
        }
        if (maybe(45)) {
            for (long i = between(1, 3); i > 0; i--) {
                addPartition();
            }
        }
        if (maybe(25)) {
            for (long i = between(1, 4); i > 0; i--) {
                long from = upTo(options.gstMicros);
                int a = randomReplica();
                int b = randomReplica();
                if (a != b) {
                    options.cuts.add(new LinkCut(from, between(from, options.gstMicros), a, b));
                }
            }
        }
    }

    private void addPartition() {
        List<SortedSet<Integer>> groups = List.of(new TreeSet<>(), new TreeSet<>());
        for (int i = 0; i < base.replicas(); i++) {
            groups.get((int) upTo(1)).add(i);
        }
        if (!groups.get(0).isEmpty() && !groups.get(1).isEmpty()) {
            long from = upTo(options.gstMicros);
            options.partitions.add(new Partition(from, between(from, options.gstMicros), groups));
        }
    }

    private int randomReplica() {
        return (int) upTo(base.replicas() - 1L);
    }

    /** Marks a correct replica as faulty and returns it. The first primary is chosen most often. */
    private int nextFaulty() {
        int replica = chance(40) ? 0 : randomReplica();
        while (!faulty.add(replica)) {
            replica = (replica + 1) % base.replicas();
        }
        return replica;
    }

    private void addTwins() {
        while (faulty.size() < faultyMax && (faulty.isEmpty() || chance(70))) {
            List<BehaviourSpec> specs = new ArrayList<>();
            specs.add(new BehaviourSpec("twin", "", 0, Long.MAX_VALUE));
            if (chance(20)) {
                specs.add(randomBehaviour());
            }
            options.byzantine.put(nextFaulty(), specs);
        }
    }

    private void addByzantineReplicas() {
        while (faulty.size() < faultyMax && (faulty.isEmpty() || chance(70))) {
            List<BehaviourSpec> specs = new ArrayList<>();
            for (long i = between(1, BEHAVIOURS_MAX); i > 0; i--) {
                specs.add(randomBehaviour());
            }
            options.byzantine.put(nextFaulty(), specs);
        }
    }

    private BehaviourSpec randomBehaviour() {
        String name = chance(20) ? "random" : STANDALONE_BEHAVIOURS.get((int) upTo(STANDALONE_BEHAVIOURS.size() - 1L));
        String argument = switch (name) {
            case "delay" -> OptionText.time(between(5, 400) * 1_000);
            case "censor" -> Long.toString(upTo(options.clients - 1L));
            case "selective" -> randomRecipients();
            default -> "";
        };
        if (chance(50)) {
            return new BehaviourSpec(name, argument, 0, Long.MAX_VALUE);
        }
        long from = upTo(horizonMicros) / 1_000 * 1_000;
        return new BehaviourSpec(name, argument, from, from + between(50, 1_000) * 1_000);
    }

    private String randomRecipients() {
        SortedSet<Integer> ids = new TreeSet<>();
        for (long i = between(1, base.replicas() - 1L); i > 0; i--) {
            ids.add(randomReplica());
        }
        return String.join(",", ids.stream().map(String::valueOf).toList());
    }

    /** Crashes and restarts any number of replicas, sometimes all of them simultaneously. */
    private void addCrashes() {
        if (chance(15)) {
            long at = upTo(horizonMicros);
            for (int i = 0; i < base.replicas(); i++) {
                crash(i, at, at + 1_000 + upTo(300_000));
            }
            return;
        }
        for (long i = between(1, 4); i > 0; i--) {
            long at = upTo(horizonMicros);
            crash(randomReplica(), at, at + 1_000 + upTo(800_000));
        }
    }

    private void crash(int replica, long at, long back) {
        options.fault(NodeFault.Kind.CRASH, replica, at);
        options.fault(NodeFault.Kind.RESTART, replica, back);
    }

    private void addPauses() {
        for (long i = between(1, 3); i > 0; i--) {
            long from = upTo(horizonMicros);
            options.pause(randomReplica(), from, from + between(20, 900) * 1_000);
        }
    }

    /** Makes a replica crash permanently, lose its disk, or restart with a corrupt disk. */
    private void addPermanentFault() {
        int replica = nextFaulty();
        long at = upTo(horizonMicros);
        switch ((int) upTo(2)) {
            case 0 -> options.byzantine(replica, "crash@" + OptionText.time(at / 1_000 * 1_000) + "..3600s");
            case 1 -> options.fault(NodeFault.Kind.LOSE_DISK, replica, at);
            default -> {
                options.fault(NodeFault.Kind.CORRUPT_DISK, replica, at);
                crash(replica, at + 20_000, at + 60_000);
            }
        }
    }

    /** Adds temporary disk errors and slowdowns, and possibly a disk that misdirects writes. */
    private void addDiskFaults() {
        for (long i = between(1, 3); i > 0; i--) {
            long from = upTo(horizonMicros);
            NodeFault.Kind kind = chance(60) ? NodeFault.Kind.FAIL_DISK : NodeFault.Kind.SLOW_DISK;
            if (kind == NodeFault.Kind.SLOW_DISK && chance(50)) {
                kind = NodeFault.Kind.STALL_STATE;
            }
            options.fault(kind, randomReplica(), from, from + between(1, 400) * 1_000);
        }
        if (style != Style.NETWORK && faulty.size() < faultyMax && chance(30)) {
            int replica = nextFaulty();
            long at = upTo(horizonMicros);
            options.fault(NodeFault.Kind.MISDIRECT_DISK, replica, at);
            crash(replica, at + 20_000 + upTo(200_000), at + 300_000);
        }
    }

    /** Adds collusion to the behaviours of every Byzantine replica. */
    private void addCollusion() {
        options.byzantine.replaceAll((replica, specs) -> {
            List<BehaviourSpec> more = new ArrayList<>(specs);
            more.add(new BehaviourSpec("collude", "", 0, Long.MAX_VALUE));
            return more;
        });
    }

    /** Adds a behaviour to an existing Byzantine replica, or to a new one if the fault budget allows. */
    private void addReplicaBehaviour(String behaviour) {
        int replica;
        if (!options.byzantine.isEmpty()) {
            replica = options.byzantine.firstKey();
        } else if (faulty.size() < faultyMax) {
            replica = nextFaulty();
        } else {
            return;
        }
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantine.getOrDefault(replica, List.of()));
        specs.add(0, new BehaviourSpec(behaviour, "", 0, Long.MAX_VALUE));
        options.byzantine.put(replica, specs);
    }

    private void addClockFaults() {
        options.driftPpm = (int) upTo(5_000);
        int skewMax = base.parameters().clockSkewMillis() / 4;
        for (int i = 0; i < base.replicas(); i++) {
            if (chance(50)) {
                options.skewMillis.put(i, (int) between(-skewMax, skewMax));
            }
        }
    }

    private void addByzantineClient() {
        if (options.clients < 2) {
            return;
        }
        List<BehaviourSpec> specs = new ArrayList<>();
        for (long i = between(1, 2); i > 0; i--) {
            String name = BehaviourSpec.CLIENT_BEHAVIOURS.get((int) upTo(5));
            specs.add(new BehaviourSpec(name, "", 0, Long.MAX_VALUE));
        }
        options.byzantineClients.put((int) upTo(options.clients - 1L), specs);
    }

    /** Adds a client that never acknowledges its large results, and reduces the result capacity. */
    private void addHoardingClient() {
        addClientBehaviour("hoard");
        int room = (int) between(1 << 10, 8 << 10);
        options.parameters = ParameterFields.with(options.parameters, Map.of("resultBytesMax", room));
    }

    /**
     * Adds a client that sends more than all other clients combined, and lets sessions and batches exceed its fair
     * share.
     */
    private void addGreedyClient() {
        addClientBehaviour("greedy");
        int room = (int) between(12, 48);
        options.parameters = ParameterFields.with(
                options.parameters, Map.of("batchOperationsMax", room, "sessionWindow", GREEDY_WINDOW));
    }

    private void addClientBehaviour(String behaviour) {
        int client = (int) upTo(options.clients - 1L);
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantineClients.getOrDefault(client, List.of()));
        specs.add(new BehaviourSpec(behaviour, "", 0, Long.MAX_VALUE));
        options.byzantineClients.put(client, specs);
    }

    private void chooseEncoding() {
        if (chance(10)) {
            options.codec = true;
            options.bitFlipRate = chance(50) ? between(1, 20) / 1_000.0 : 0;
        }
        options.realCrypto = options.realCrypto || chance(1);
    }
}
