package io.pbft.simulator;

import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.byzantine.Conspiracy;
import io.pbft.simulator.byzantine.Liar;
import io.pbft.simulator.byzantine.LyingClient;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.Checks;
import io.pbft.simulator.node.AdministratorNode;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.Thief;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.Keyed;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * Runs the real replicas, drivers and clients in virtual time. A run ends when every request has a reply and every
 * correct replica has caught up, or when the liveness deadline expires.
 *
 * <p>The deadline is derived from the options. After the last fault has ended (the network is stable, crashed replicas
 * have restarted and pauses are over), at most f replicas are faulty. Each view that one of them leads costs one
 * view-change timeout, which is bounded by its backoff limit. See {@link #boundMicros}.
 *
 * <p>Not thread-safe. Each run uses one thread, and separate runs may execute in parallel.
 */
public final class Simulation {
    private static final long WAIT_STEP_EVENTS = 64;

    private final SimOptions options;
    private final World world;
    private final Checks checks;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final List<ReplicaNode> twins = new ArrayList<>();
    private final List<ClientNode> clients = new ArrayList<>();
    private final List<Thief> thieves = new ArrayList<>();
    private final Processes processes;

    /** The administrators, if the run has any. */
    private final Optional<AdministratorNode> administrators;

    private final boolean tooManyFaulty;
    private final long quietMicros;
    private final int patience;

    private Simulation(SimOptions options, World world, int patience) {
        this.options = options;
        this.patience = patience;
        this.world = world;
        SortedSet<Integer> faulty = new TreeSet<>(options.faulty());
        faulty.addAll(options.gone());
        this.tooManyFaulty = faulty.size() > options.quorum().faulty();
        this.checks = new Checks(world, this::disk);
        this.quietMicros = options.quietMicros();
        this.processes = new Processes(options, world, replicas);
        build();
        this.administrators = administrators();
    }

    /** Runs a simulation. The trace text is retained only if the options request a trace file or a report. */
    public static SimResult run(SimOptions options) {
        return run(
                options,
                options.output().trace().isPresent()
                        || options.output().report().isPresent());
    }

    public static SimResult run(SimOptions options, boolean keepTrace) {
        return new Simulation(options, new World(options, keepTrace), 1).run();
    }

    /** Runs a simulation of a custom application. The workload in the options is ignored. */
    public static SimResult run(SimOptions options, boolean keepTrace, Function<Keyed, Application> application) {
        return new Simulation(options, new World(options, keepTrace, application), 1).run();
    }

    /**
     * Runs a simulation with {@code patience} times the liveness bound, to distinguish a slow cluster from a stuck one.
     */
    static SimResult runPatiently(SimOptions options, int patience) {
        return new Simulation(options, new World(options, false), patience).run();
    }

    static SimResult runPatiently(SimOptions options, int patience, Function<Keyed, Application> application) {
        return new Simulation(options, new World(options, false, application), patience).run();
    }

    private ReplicaNode disk(int replica) {
        return replicas.get(replica);
    }

    private void build() {
        Conspiracy conspiracy =
                new Conspiracy(options.quorum(), about -> world.keyed().bits(Fault.TRUST, about, 0));
        for (int i = 0; i < options.replicas(); i++) {
            List<BehaviourSpec> specs = options.byzantine().getOrDefault(i, List.of());
            Sealer sealer = world.takeSealer(NodeId.replica(i));
            ReplicaNode node = replica(i, false, sealer, specs, conspiracy);
            replicas.add(node);
            if (specs.stream().anyMatch(spec -> spec.name().equals("twin"))) {
                ReplicaNode twin = replica(i, true, sealer, specs, conspiracy);
                twins.add(twin);
                listenApart(node, twin);
            }
        }
        for (int i = options.replicas(); i < options.replicas() + options.spares(); i++) {
            replicas.add(replica(i, false, world.takeSealer(NodeId.replica(i)), List.of(), conspiracy));
        }
        for (int i = 0; i < options.clients(); i++) {
            boolean correct = !options.byzantineClients().containsKey(i);
            ClientNode client = new ClientNode(world, i, correct, world.application(), checks);
            clients.add(client);
            if (!correct) {
                LyingClient.corrupt(world, client, options.byzantineClients().getOrDefault(i, List.of()), checks);
            }
        }
    }

    private Optional<AdministratorNode> administrators() {
        if (!world.hasFounders()) {
            return Optional.empty();
        }
        options.rotated().forEach(client -> thieves.add(new Thief(world, clients.get(client))));
        return Optional.of(new AdministratorNode(world, clients, processes, checks));
    }

    private ReplicaNode replica(
            int index, boolean second, Sealer sealer, List<BehaviourSpec> specs, Conspiracy conspiracy) {
        boolean correct = !options.faulty().contains(index);
        ReplicaNode node = new ReplicaNode(world, index, second, sealer, correct, checks);
        if (!specs.isEmpty()) {
            Liar.corrupt(world, node, specs, conspiracy);
        }
        return node;
    }

    /**
     * Splits incoming traffic between two twins (Bano et al., "Twins: BFT systems made robust", OPODIS'21). Each sender
     * reaches the first twin, the second or both, and the assignment changes periodically.
     */
    private void listenApart(ReplicaNode first, ReplicaNode second) {
        long epochMicros = 150_000;
        int pair = first.endpoint();
        first.listenOn((from, now) -> side(from, now / epochMicros, pair) != 1);
        second.listenOn((from, now) -> side(from, now / epochMicros, pair) != 0);
    }

    private long side(int from, long epoch, int pair) {
        return world.keyed().between(Fault.TWIN_SIDE, epoch, (long) pair << 32 | from, 0, 2);
    }

    private SimResult run() {
        long startedNanos = System.nanoTime();
        FaultSchedule schedule = new FaultSchedule(options, world, replicas, clients, administrators, processes);
        schedule.start();
        for (ReplicaNode twin : twins) {
            processes.watchTwin(twin);
            twin.start(false);
        }
        administrators.ifPresent(AdministratorNode::start);
        thieves.forEach(Thief::start);
        schedule.begin();
        drive();
        checks.finish(replicas, quietMicros);
        long wallMillis = (System.nanoTime() - startedNanos) / 1_000_000;
        return result(wallMillis);
    }

    private void drive() {
        long deadline = quietMicros + patience * boundMicros(options);
        boolean finished = false;
        while (!finished && world.events().nextTime() <= deadline) {
            for (int i = 0; i < WAIT_STEP_EVENTS && world.events().nextTime() <= deadline; i++) {
                world.events().step();
            }
            finished = checks.findings().anySafety() || (world.now() >= quietMicros && isSettled());
        }
        if (!finished && !tooManyFaulty) {
            checks.findings().report(Check.LIVENESS, unfinished(deadline));
        }
    }

    /** Returns whether every correct client has its replies and every correct replica has executed the whole log. */
    private boolean isSettled() {
        for (ClientNode client : clients) {
            if (isExpected(client) && !(client.isDone() && isTold(client))) {
                return false;
            }
        }
        if (administrators.filter(node -> !node.isDone()).isPresent()) {
            return false;
        }
        for (ReplicaNode replica : replicas) {
            if (isExpected(replica)
                    && replica.report().map(ReplicaReport::lastExecuted).orElse(-1L)
                            < checks.order().last()) {
                return false;
            }
        }
        return true;
    }

    /** Correct clients must receive their replies unless they are revoked. */
    private boolean isExpected(ClientNode client) {
        return client.correct() && options.isServed(client.index());
    }

    /** A client whose permissions change may be denied the events that it subscribes to. */
    private boolean isTold(ClientNode client) {
        return client.isTold() || options.isLimited(client.index());
    }

    /** Returns whether the replica must catch up. This includes a replica that lost its disk and rejoined. */
    private boolean isExpected(ReplicaNode replica) {
        return options.recovers(replica.index());
    }

    private String unfinished(long deadline) {
        StringBuilder text = new StringBuilder("at " + deadline / 1_000 + " ms, "
                + patience * boundMicros(options) / 1_000 + " ms after the last fault:");
        for (ClientNode client : clients) {
            if (isExpected(client) && !client.isDone()) {
                text.append(" client ")
                        .append(client.index())
                        .append(" waits for ")
                        .append(client.waiting());
                text.append(client.waiting() == 1 ? " answer" : " answers");
                text.append(client.wasServedInTheEnd() ? ";" : ", and had none since the last fault;");
            }
            if (isExpected(client) && !isTold(client)) {
                text.append(" client ").append(client.index()).append(" was not told of all events;");
            }
        }
        administrators
                .filter(node -> !node.isDone())
                .ifPresent(node -> text.append(" the administrators have ")
                        .append(node.waiting())
                        .append(" things left to do;"));
        for (ReplicaNode replica : replicas) {
            text.append(' ').append(replica.name()).append(replica.correct() ? "" : " (faulty)");
            Optional<ReplicaReport> report = replica.report();
            if (report.isEmpty()) {
                text.append(" down;");
            } else {
                ReplicaReport r = report.get();
                text.append(" view ").append(Era.text(r.view())).append(' ').append(r.status());
                text.append(" executed ")
                        .append(r.lastExecuted())
                        .append('/')
                        .append(checks.order().last());
                text.append(" stable ").append(r.stableCheckpoint()).append(';');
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
    static long boundMicros(SimOptions options) {
        ProtocolParameters p = options.parameters();
        long latency = options.latencyMaxMicros();
        long views = options.quorum().faulty() + 2L;
        long perView = 1_000L * (p.fairnessTimeoutMillis() + p.requestTimeoutMillis() + p.viewChangeTimeoutMaxMillis())
                + 10 * latency;
        long perOperation = options.thinkMicros() * 2 + 20 * latency + 2_000L * p.tickMillis();
        long operations = (options.ops() + options.clients() - 1L) / options.clients() + 1;
        long clientBackOff = 8_000L * p.requestTimeoutMillis();
        long catchUp = 20L * (1_000L * p.statusIntervalMillis() + 4 * latency);
        // An idle cluster reaches each era boundary with null requests, and the new era then starts like a new
        // cluster.
        long perBorder = 2L * options.greatestLimits().window() * 10 * latency
                + catchUp
                + perView
                + 2 * AdministratorNode.patienceMicros(options);
        return views * perView
                + operations * perOperation
                + clientBackOff
                + catchUp
                + options.borders() * perBorder
                + administrationMicros(options);
    }

    /**
     * Returns the time allowed for administrative tasks. They run one at a time and need three operations each, or more
     * after a failed attempt. A node whose key is rotated restarts. The first administrator may have to try both of its
     * keys, with increasing timeouts.
     */
    private static long administrationMicros(SimOptions options) {
        long tasks = options.faults().stream()
                .filter(fault -> fault.kind().isAdministered())
                .count();
        long operationMicros = 1_000L * options.parameters().requestTimeoutMillis() + 20 * options.latencyMaxMicros();
        // An idle version 1 cluster uses null requests to reach the sequence number that activates administrators.
        long begins = options.administratorsAfter() == 0
                ? 0
                : 20
                        + Math.min(
                                options.administratorsAfter(),
                                2L * options.parameters().window());
        return tasks == 0 ? 0 : (tasks * 8 + begins) * operationMicros + 16 * AdministratorNode.patienceMicros(options);
    }

    private SimResult result(long wallMillis) {
        SimResult.Verdict verdict = checks.findings().anySafety()
                ? SimResult.Verdict.SAFETY
                : checks.findings().anyLiveness() ? SimResult.Verdict.LIVENESS : SimResult.Verdict.OK;
        return new SimResult(
                options,
                verdict,
                checks.findings().violations(),
                checks.order().operations(),
                checks.history().answered(),
                checks.highestView(),
                world.now() / 1_000,
                wallMillis,
                world.network().sent(),
                world.network().traffic(),
                world.latenciesMicros(),
                world.events().executed(),
                world.trace().hash(),
                checks.decided(),
                tooManyFaulty,
                world.probes(),
                world.plan().fired(),
                world.trace().text());
    }
}
