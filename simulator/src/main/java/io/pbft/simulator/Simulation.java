package io.pbft.simulator;

import io.pbft.client.core.ClientCoreConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Sealer;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.byzantine.ByzantineClient;
import io.pbft.simulator.byzantine.ByzantineReplica;
import io.pbft.simulator.byzantine.CollusionState;
import io.pbft.simulator.byzantine.SimulationThread;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.node.AdministratorNode;
import io.pbft.simulator.node.ClientKeyThief;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.summary.RequestedFaults;
import io.pbft.simulator.summary.RunEvents;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Runs the real replicas, drivers and clients in virtual time. A run ends when every request has a reply and every
 * correct replica has caught up, or when the liveness deadline expires.
 *
 * <p>The deadline is derived from the options. After the last fault has ended (the network is stable, crashed replicas
 * have restarted and pauses are over), at most f replicas are faulty. Each view that one of them leads costs one
 * view-change timeout, which is bounded by its backoff limit. See {@link #livenessBoundMicros}.
 *
 * <p>Not thread-safe. Each run uses one thread, and separate runs may execute in parallel.
 */
public final class Simulation {
    private static final long EVENTS_PER_FINISH_CHECK = 64;

    /** The time to request the last checkpoint, and to try several ledger sources that do not respond. */
    private static final long LEDGER_BOUND_MICROS = 120_000_000;

    /** A run waits for the timers that are due this soon after its other work has ended. */
    private static final long TIMER_HORIZON_MILLIS = 2_000;

    private final SimOptions options;
    private final World world;
    private final RunCheckers checks;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final List<ReplicaNode> twins = new ArrayList<>();
    private final List<ClientNode> clients = new ArrayList<>();
    private final List<ClientKeyThief> keyThieves = new ArrayList<>();
    private final ReplicaProcesses processes;

    /** The administrators, if they connect to the cluster. */
    private final Optional<AdministratorNode> administrators;

    private final boolean tooManyFaulty;
    private final long faultsEndMicros;
    private final int timeoutFactor;
    private boolean stalled;

    private Simulation(SimOptions options, World world, int timeoutFactor) {
        this.options = options;
        this.timeoutFactor = timeoutFactor;
        this.world = world;
        SortedSet<Integer> faulty = new TreeSet<>(options.faultyReplicas());
        faulty.addAll(options.permanentlyDownReplicas());
        this.tooManyFaulty = faulty.size() > options.quorum().faulty();
        this.checks = new RunCheckers(world, this::replicaNode);
        this.faultsEndMicros = options.faultsEndMicros();
        this.processes = new ReplicaProcesses(options, world, replicas);
        createNodes();
        this.administrators = createAdministrators();
    }

    /** Runs a simulation. The trace text is retained only if the options request a trace file or a report. */
    public static SimResult run(SimOptions options) {
        return run(
                options,
                options.output().traceFile().isPresent()
                        || options.output().reportFile().isPresent());
    }

    public static SimResult run(SimOptions options, boolean keepTrace) {
        return run(options, () -> new World(options, keepTrace), 1);
    }

    /** Runs a simulation of a custom application. The workload in the options is ignored. */
    public static SimResult run(SimOptions options, boolean keepTrace, Function<KeyedRandom, Application> application) {
        return run(options, () -> new World(options, keepTrace, application), 1);
    }

    private static SimResult run(SimOptions options, Supplier<World> world, int timeoutFactor) {
        return SimulationThread.call(options, () -> new Simulation(options, world.get(), timeoutFactor).run());
    }

    /**
     * Runs a simulation with {@code factor} times the liveness bound, to distinguish a slow cluster from a stuck one.
     */
    static SimResult runWithLongerTimeout(SimOptions options, int factor) {
        return run(options, () -> new World(options, false), factor);
    }

    static SimResult runWithLongerTimeout(
            SimOptions options, int factor, Function<KeyedRandom, Application> application) {
        return run(options, () -> new World(options, false, application), factor);
    }

    /** Receives the parts of a run before it starts, so that a test can inspect and stop replicas. */
    interface Operator {
        void attach(World world, List<ReplicaNode> replicas, ReplicaProcesses processes);
    }

    static SimResult runWithOperator(SimOptions options, Operator operator) {
        Simulation simulation = new Simulation(options, new World(options, false), 1);
        operator.attach(simulation.world, simulation.replicas, simulation.processes);
        return simulation.run();
    }

    private ReplicaNode replicaNode(int replica) {
        return replicas.get(replica);
    }

    private void createNodes() {
        CollusionState collusion = new CollusionState(
                options.quorum(), about -> world.keyedRandom().randomBits(RandomDecisionKind.TRUST, about, 0));
        for (int i = 0; i < options.replicas(); i++) {
            List<BehaviourSpec> specs = options.byzantineReplicas().getOrDefault(i, List.of());
            Sealer sealer = world.takeSealer(NodeId.replica(i));
            ReplicaNode node = createReplica(i, false, sealer, specs, collusion);
            replicas.add(node);
            if (specs.stream().anyMatch(spec -> spec.name().equals("twin"))) {
                ReplicaNode twin = createReplica(i, true, sealer, specs, collusion);
                twins.add(twin);
                splitTwinTraffic(node, twin);
            }
        }
        for (int i = options.replicas(); i < options.replicas() + options.spareReplicaCount(); i++) {
            replicas.add(createReplica(i, false, world.takeSealer(NodeId.replica(i)), List.of(), collusion));
        }
        for (int i = 0; i < options.clients(); i++) {
            boolean correct = !options.byzantineClients().containsKey(i);
            ClientNode client = new ClientNode(world, i, correct, world.application(), checks);
            clients.add(client);
            if (!correct) {
                ByzantineClient.install(
                        world, client, options.byzantineClients().getOrDefault(i, List.of()), checks);
            }
        }
    }

    private Optional<AdministratorNode> createAdministrators() {
        if (!options.hasAdministration()) {
            return Optional.empty();
        }
        options.rotatedClients().forEach(client -> keyThieves.add(new ClientKeyThief(world, clients.get(client))));
        return Optional.of(new AdministratorNode(world, clients, processes, checks));
    }

    private ReplicaNode createReplica(
            int index, boolean second, Sealer sealer, List<BehaviourSpec> specs, CollusionState collusion) {
        boolean correct = !options.faultyReplicas().contains(index);
        ReplicaNode node = new ReplicaNode(world, index, second, sealer, correct, checks);
        if (!specs.isEmpty()) {
            ByzantineReplica.install(world, node, specs, collusion);
        }
        return node;
    }

    /**
     * Splits incoming traffic between two twins (Bano et al., "Twins: BFT systems made robust", OPODIS'21). Each sender
     * reaches the first twin, the second or both, and the assignment changes periodically.
     */
    private void splitTwinTraffic(ReplicaNode first, ReplicaNode second) {
        long epochMicros = 150_000;
        int pair = first.endpoint();
        first.setTwinFilter((from, now) -> twinSide(from, now / epochMicros, pair) != 1);
        second.setTwinFilter((from, now) -> twinSide(from, now / epochMicros, pair) != 0);
    }

    private long twinSide(int from, long epoch, int pair) {
        return world.keyedRandom().randomBetween(RandomDecisionKind.TWIN_SIDE, epoch, (long) pair << 32 | from, 0, 2);
    }

    private SimResult run() {
        long startedNanos = System.nanoTime();
        Optional<ForkAttack> attack =
                ForkAttack.find(options).map(spec -> new ForkAttack(world, spec, replicas, twins));
        FaultSchedule schedule = new FaultSchedule(options, world, replicas, clients, administrators, processes);
        schedule.startReplicas();
        for (ReplicaNode twin : twins) {
            processes.registerTwin(twin);
            twin.start(false);
        }
        administrators.ifPresent(AdministratorNode::start);
        keyThieves.forEach(ClientKeyThief::start);
        schedule.scheduleFaults();
        if (attack.isEmpty()) {
            runEventLoop();
            checks.runFinalChecks(replicas);
        }
        ViolationCollector findings = attack.map(ForkAttack::run).orElse(checks.findings());
        long wallMillis = (System.nanoTime() - startedNanos) / 1_000_000;
        return result(findings, wallMillis);
    }

    private void runEventLoop() {
        long deadline = faultsEndMicros + timeoutFactor * livenessBoundMicros(options);
        boolean finished = false;
        while (!finished && world.eventQueue().nextEventMicros() <= deadline) {
            for (int i = 0; i < EVENTS_PER_FINISH_CHECK && world.eventQueue().nextEventMicros() <= deadline; i++) {
                world.eventQueue().runNextEvent();
            }
            finished = checks.findings().hasSafetyViolation() || (world.now() >= faultsEndMicros && isFinished());
        }
        stalled = !finished;
        checks.findings().markActiveIf(!tooManyFaulty, Check.LIVENESS);
        if (!finished && !tooManyFaulty) {
            checks.findings().report(Check.LIVENESS, describeUnfinished(deadline));
        } else if (!tooManyFaulty && !checks.findings().hasSafetyViolation()) {
            runUntilTimersHaveFired();
        }
    }

    /** No client sends requests now, so the replicas must fire the timers on their own (rule: due timers). */
    private void runUntilTimersHaveFired() {
        long slowestClockMillis = IntStream.range(0, options.replicas())
                .mapToLong(replica -> options.clockAheadMillis(replica, world.now()))
                .min()
                .orElse(0);
        long horizonMillis = World.START_WALL_MILLIS + slowestClockMillis + world.now() / 1_000 + TIMER_HORIZON_MILLIS;
        long waitMillis = TIMER_HORIZON_MILLIS + 2L * options.maxParameters().clockSkewMillis();
        long deadline = world.now() + 1_000 * waitMillis + timeoutFactor * livenessBoundMicros(options);
        while (checks.hasTimerUpTo(horizonMillis) && !checks.findings().hasSafetyViolation()) {
            if (world.eventQueue().nextEventMicros() > deadline) {
                checks.findings().report(Check.LIVENESS, "a timer is overdue " + describeUnfinished(deadline));
                return;
            }
            world.eventQueue().runNextEvent();
        }
    }

    /** Returns whether every correct client has its replies and every correct replica has executed the whole log. */
    private boolean isFinished() {
        for (ClientNode client : clients) {
            if (mustMakeProgress(client) && !(client.isDone() && hasAllEvents(client))) {
                return false;
            }
        }
        // Administrative changes count their time from the registration of the clients.
        if (administrators
                .filter(node -> !node.isDone() || world.now() < node.registeredAtMicros() + faultsEndMicros)
                .isPresent()) {
            return false;
        }
        for (ReplicaNode replica : replicas) {
            if (mustMakeProgress(replica)
                    && replica.report().map(ReplicaReport::lastExecuted).orElse(-1L)
                            < checks.orderCheck().lastExecutedSeq()) {
                return false;
            }
        }
        return !checks.history().hasUnconfirmedReplies()
                && replicas.stream().filter(this::mustMakeProgress).allMatch(checks::hasCompleteLedger);
    }

    /** Correct clients must receive their replies unless they are revoked. */
    private boolean mustMakeProgress(ClientNode client) {
        return client.isCorrect() && options.mustServeClient(client.index());
    }

    /** A client whose permissions change may be denied the events that it subscribes to. */
    private boolean hasAllEvents(ClientNode client) {
        return client.hasAllEvents() || options.hasPermissionChange(client.index());
    }

    /** Returns whether the replica must catch up. This includes a replica that lost its disk and rejoined. */
    private boolean mustMakeProgress(ReplicaNode replica) {
        return options.mustBeLiveAtEnd(replica.index());
    }

    private String describeUnfinished(long deadline) {
        StringBuilder text = new StringBuilder("at " + deadline / 1_000 + " ms, "
                + timeoutFactor * livenessBoundMicros(options) / 1_000 + " ms after the last fault, work remains:");
        for (ClientNode client : clients) {
            if (mustMakeProgress(client) && !client.isDone()) {
                text.append(" client ")
                        .append(client.index())
                        .append(" waits for ")
                        .append(client.inFlightCount());
                text.append(client.inFlightCount() == 1 ? " reply" : " replies");
                text.append(client.wasServedAfterFaults() ? ";" : ", and received none since the last fault;");
            }
            if (mustMakeProgress(client) && !hasAllEvents(client)) {
                text.append(" client ").append(client.index()).append(" has not received all events;");
            }
        }
        administrators
                .filter(node -> !node.isDone())
                .ifPresent(node -> text.append(" the administrators have ")
                        .append(node.pendingTaskCount())
                        .append(" unfinished tasks;"));
        for (ReplicaNode replica : replicas) {
            text.append(' ').append(replica.name()).append(replica.isCorrect() ? "" : " (faulty)");
            Optional<ReplicaReport> report = replica.report();
            if (report.isEmpty()) {
                text.append(" is down;");
            } else {
                ReplicaReport r = report.get();
                text.append(" is in view " + Era.text(r.view()) + " (" + r.status() + ")");
                text.append(", executed ")
                        .append(r.lastExecuted())
                        .append(" of ")
                        .append(checks.orderCheck().lastExecutedSeq());
                text.append(" batches, stable checkpoint ").append(r.stableCheckpoint());
                replica.ledger()
                        .status()
                        .ifPresent(ledger -> text.append(", ledger gaps: ").append(ledger.describeGaps()));
                text.append(';');
            }
        }
        return text.toString();
    }

    /**
     * Returns the time after the last fault within which all work must complete.
     *
     * <p>Timeouts may already have reached their backoff limit. The cluster may then pass through f consecutive views
     * with a faulty primary, one view that started before the replicas could communicate, and one good view. Each view
     * costs the time to suspect the primary plus the maximum view-change timeout. A primary that is barely fast enough
     * can delay a request for the fairness timeout. The bound also includes the remaining operations, state transfer
     * and catch-up, which are budgeted in multiples of the latency and the status interval.
     */
    static long livenessBoundMicros(SimOptions options) {
        ProtocolParameters p = options.parameters();
        long latency = options.latencyMaxMicros();
        long views = options.quorum().faulty() + 2L;
        long perView = 1_000L * (p.fairnessTimeoutMillis() + p.requestTimeoutMillis() + p.viewChangeTimeoutMaxMillis())
                + 10 * latency;
        long perOperation = options.thinkTimeMicros() * 2 + 20 * latency + 2_000L * p.tickMillis();
        long operations = (options.operationCount() + options.clients() - 1L) / options.clients() + 1;
        ClientCoreConfig client = ClientCoreConfig.of(0, new Quorum(options.replicas()), p);
        long clientBackOff = 2_000L * client.retransmitTicksMax() * p.tickMillis();
        long catchUp = 20L * (1_000L * p.statusIntervalMillis() + 4 * latency);
        // An idle cluster reaches each era boundary with null requests, and the new era then starts like a new
        // cluster.
        long perBoundary = 2L * options.maxParameters().window() * 10 * latency
                + catchUp
                + perView
                + 2 * AdministratorNode.timeoutMicros(options);
        return views * perView
                + operations * perOperation
                + clientBackOff
                + catchUp
                + options.eraChangeCount() * perBoundary
                + adminTasksBoundMicros(options)
                + (options.parties().hasCharter() ? options.faultsEndMicros() : 0)
                + (p.hasLedger() ? LEDGER_BOUND_MICROS + 100 * latency * options.replicas() : 0);
    }

    /**
     * Returns the time allowed for administrative tasks. They run one at a time and need three operations each, or more
     * after a failed attempt. A node whose key is rotated restarts. The first administrator may have to try both of its
     * keys, with increasing timeouts.
     */
    private static long adminTasksBoundMicros(SimOptions options) {
        long tasks = options.faults().stream()
                .filter(fault -> fault.kind().needsAdministrators())
                .count();
        // Under a charter, the first task registers the initial clients.
        tasks += options.parties().hasCharter() ? 1 : 0;
        long operationMicros = 1_000L * options.parameters().requestTimeoutMillis() + 20 * options.latencyMaxMicros();
        // An idle version 1 cluster uses null requests to reach the sequence number that activates administrators.
        long begins = options.adminActivationSeq() == 0
                ? 0
                : 20
                        + Math.min(
                                options.adminActivationSeq(),
                                2L * options.parameters().window());
        return tasks == 0 ? 0 : (tasks * 8 + begins) * operationMicros + 16 * AdministratorNode.timeoutMicros(options);
    }

    private List<String> describeUnchecked() {
        if (ForkAttack.find(options).isPresent()) {
            return List.of("Only the check \"blame\" applies to twins with a period.");
        }
        List<String> lines = new ArrayList<>();
        List<String> skipped =
                checks.findings().undecidable().stream().map(Check::label).toList();
        if (!skipped.isEmpty()) {
            lines.add("These checks cannot cover a run with this many faulty replicas: " + String.join(", ", skipped)
                    + ".");
        }
        if (checks.history().hasUnconfirmedReplies()) {
            lines.add("Some accepted replies are unchecked, because no correct replica has executed their batch.");
        }
        if (!checks.isLinearizabilityDecided()) {
            lines.add("The linearizability search was too large to finish.");
        }
        return lines;
    }

    private SimResult result(ViolationCollector findings, long wallMillis) {
        SimResult.Verdict verdict = findings.hasSafetyViolation()
                ? SimResult.Verdict.SAFETY
                : findings.hasLivenessViolation() ? SimResult.Verdict.LIVENESS : SimResult.Verdict.OK;
        return new SimResult(
                options,
                verdict,
                findings.violations(),
                checks.orderCheck().operationCount(),
                checks.history().replyCount(),
                checks.highestView(),
                world.now() / 1_000,
                wallMillis,
                world.network().sentCount(),
                world.network().traffic(),
                world.latenciesMicros(),
                world.eventQueue().executedCount(),
                world.trace().hash(),
                checks.isLinearizabilityDecided(),
                tooManyFaulty,
                world.probeHits(),
                world.faultPlan().fired(),
                new RunEvents(
                        RequestedFaults.of(world),
                        world.reactions().all(),
                        checks.forkedHistories(),
                        stalled,
                        describeUnchecked(),
                        findings.active(),
                        OptionWarnings.afterRun(world)),
                world.trace().text());
    }
}
