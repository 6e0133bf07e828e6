package io.pbft.simulator.attack;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.attack.AttackPlan.Parameter;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.FixedRateClient;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.BuiltInApplication;
import io.pbft.simulator.workload.UnusedJarApplication;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * The result of one attack on four replicas with the default parameters, while a correct client writes at a fixed rate. The
 * run checks that 99% of the writes in 30 minutes complete within the bound (rule: slow primary). The safety checkers do not
 * observe the replicas, because their cost grows quadratically with the length of a run. The core still checks its invariants.
 *
 * @param boundMillis 250 ms on a local network, and otherwise five times the 99th percentile without the attack, plus a time
 *     that depends on the load
 * @param latePercent the share of the writes that exceeded the bound
 * @param allowedPercent the share that may exceed it
 * @param falseStatuses the number of false STATUS messages that the Byzantine replica sent
 * @param halted whether a replica or the client failed an internal check
 */
public record AttackRun(
        AttackPlan plan,
        long boundMillis,
        long percentile99Millis,
        long maxMillis,
        double latePercent,
        double allowedPercent,
        long highestView,
        long falseStatuses,
        boolean halted) {
    private static final int REPLICAS = 4;
    static final int LAN_BOUND_MILLIS = 250;
    private static final int DISTANT_BOUND_FACTOR = 5;
    private static final int BASELINE_SECONDS = 20;
    private static final long STEPS_PER_MILLI = 100_000;

    /** Client i is in region i, so the colluding clients use the IDs after the last region. */
    private static final int FIRST_COLLUDING_CLIENT = 5;

    public static AttackRun of(AttackPlan plan, Topology topology, int seconds) {
        long bound = topology == Topology.LAN
                ? LAN_BOUND_MILLIS + plan.loadMillis(0)
                : DISTANT_BOUND_FACTOR * run(plan, topology, BASELINE_SECONDS, false, 0).percentile99Millis
                        + plan.loadMillis(Topology.oneWayMicrosMax() / 500);
        return run(plan, topology, seconds, true, bound);
    }

    private static AttackRun run(AttackPlan plan, Topology topology, int seconds, boolean attacked, long boundMillis) {
        World world = createWorld(plan, topology);
        List<ReplicaNode> replicas = new ArrayList<>();
        RunCheckers checks = new RunCheckers(world, replicas::get);
        int faulty = plan.get(Parameter.REPLICA);
        for (int id = 0; id < REPLICAS; id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), false, checks));
            setCosts(replicas.get(id), plan);
        }
        int victim = plan.get(Parameter.SITE);
        FixedRateClient client = new FixedRateClient(world, victim, checks);
        if (attacked) {
            Adversary.install(world, replicas.get(faulty), plan, victim);
            for (int i = 0; i < plan.get(Parameter.CLIENTS); i++) {
                ColludingClient colluder =
                        new ColludingClient(world, plan, replicas.get(faulty), FIRST_COLLUDING_CLIENT + i);
                world.eventQueue().scheduleAfter(1_000L * i, colluder::sendBursts);
            }
            if (plan.get(Parameter.JAR_CHANGES) > 0) {
                new ColludingAdministrator(world, plan, replicas.get(faulty)).start();
            }
        }
        startReplicas(
                world,
                replicas,
                replicas.get(plan.get(Parameter.LATE_REPLICA)),
                attacked ? plan.get(Parameter.LATE) : 0);
        client.start();
        int intervalMillis = plan.get(Parameter.INTERVAL);
        List<Long> millis = client.write(Math.max(1, seconds * 1_000 / intervalMillis), 1_000L * intervalMillis);
        return new AttackRun(
                plan,
                boundMillis,
                millis.get((millis.size() * 99 + 99) / 100 - 1),
                millis.get(millis.size() - 1),
                100.0 * millis.stream().filter(latency -> latency > boundMillis).count() / millis.size(),
                // The delay budgets, a last request and the view change take up to nine seconds, however short the run
                // is.
                Math.max(1, 0.5 + 100.0 * 9 / seconds),
                replicas.stream()
                        .flatMap(replica -> replica.report().stream())
                        .mapToLong(ReplicaReport::view)
                        .max()
                        .orElse(0),
                world.faultCounts().of(Adversary.FalseStatus.class).actions(),
                !replicas.stream().allMatch(ReplicaNode::isUp)
                        || checks.findings().violations().stream()
                                .anyMatch(violation -> violation.check() == Check.ROBUSTNESS));
    }

    private static World createWorld(AttackPlan plan, Topology topology) {
        SimOptions options = options(plan, topology);
        return plan.get(Parameter.JAR_CHANGES) == 0
                ? new World(options, false)
                : new World(
                        options,
                        false,
                        random ->
                                new UnusedJarApplication(new BuiltInApplication(options.workload(), 0, random), false));
    }

    private static void startReplicas(World world, List<ReplicaNode> replicas, ReplicaNode late, long lateMillis) {
        if (lateMillis == 0) {
            replicas.forEach(replica -> replica.start(false));
            return;
        }
        List<ReplicaNode> peers =
                replicas.stream().filter(replica -> replica != late).toList();
        peers.forEach(peer -> {
            peer.start(false);
            peer.onPeerAbsent(late.index());
        });
        world.eventQueue().scheduleAfter(1_000 * lateMillis, () -> {
            late.start(false);
            peers.forEach(peer -> peer.onConnectionChange(late.index(), true));
        });
    }

    /** A Byzantine primary needs no time, so that it can choose all of its delays. */
    private static void setCosts(ReplicaNode replica, AttackPlan plan) {
        BooleanSupplier isFree = () -> replica.isByzantine()
                && replica.report().filter(ReplicaReport::primary).isPresent();
        replica.diskHealth()
                .delayStateWrites(() -> isFree.getAsBoolean() ? 0 : 1_000 * plan.diskMillis(replica.index()));
        replica.setExecutionMillis(batch -> {
            boolean isExpensive = batch.calls().stream().anyMatch(call -> call.client() == FIRST_COLLUDING_CLIENT);
            return isExpensive && !isFree.getAsBoolean() ? plan.costMillis(replica.index()) : 0;
        });
        if (plan.get(Parameter.COUNTED) == 1) {
            replica.setStepsByClient(batch -> replica.executionMillis(batch) == 0
                    ? Map.of()
                    : Map.of(FIRST_COLLUDING_CLIENT, STEPS_PER_MILLI * plan.get(Parameter.COST)));
        }
    }

    private static SimOptions options(AttackPlan plan, Topology topology) {
        int preferred = plan.get(Parameter.PREFERRED);
        List<String> words =
                new ArrayList<>(List.of("--topology", topology.name().toLowerCase(Locale.ROOT)));
        if (plan.get(Parameter.JAR_CHANGES) > 0) {
            // At level 7, only a change whose migration fails can be repeated with this effect.
            words.addAll(List.of("--administrators", "1", "--feature-level", "6"));
        }
        return SimOptions.parse(words).toBuilder()
                .clients(FIRST_COLLUDING_CLIENT + plan.get(Parameter.CLIENTS))
                .parameters(
                        preferred < REPLICAS
                                ? ProtocolParameters.DEFAULT.toBuilder()
                                        .preferredPrimary(preferred)
                                        .build()
                                : ProtocolParameters.DEFAULT)
                .build();
    }

    public boolean passed() {
        return latePercent <= allowedPercent && !halted && !replacedCorrectPrimary();
    }

    private boolean replacedCorrectPrimary() {
        return highestView > 0 && plan.mustKeepFirstPrimary();
    }

    boolean isWorseThan(AttackRun other) {
        return Comparator.comparing(AttackRun::halted)
                        .thenComparing(AttackRun::replacedCorrectPrimary)
                        .thenComparingDouble(AttackRun::latePercent)
                        .thenComparingDouble(run -> (double) run.percentile99Millis / run.boundMillis)
                        .compare(this, other)
                > 0;
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "99%% within %d ms, %.2f%% above the bound of %d ms (%.2f%% allowed), longest %d ms, %d views,"
                        + " --plan %s%s",
                percentile99Millis,
                latePercent,
                boundMillis,
                allowedPercent,
                maxMillis,
                highestView,
                plan,
                halted ? "; a node halted" : replacedCorrectPrimary() ? "; a correct primary was replaced" : "");
    }
}
