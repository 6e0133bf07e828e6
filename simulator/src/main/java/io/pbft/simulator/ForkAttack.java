package io.pbft.simulator;

import io.pbft.simulator.check.ForkCheck;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Implements {@code twin=PERIOD}, in which all twins cooperate to certify two histories. The cluster is split into two
 * sides, each with one twin of every pair. In later periods, correct replicas sometimes change sides. Safety is lost by
 * design, so the run checks only that the forks can be proven and attributed.
 */
final class ForkAttack {
    private static final int PERIODS = 6;

    private final World world;
    private final BehaviourSpec spec;
    private final List<ReplicaNode> replicas;
    private final List<ReplicaNode> twins;

    ForkAttack(World world, BehaviourSpec spec, List<ReplicaNode> replicas, List<ReplicaNode> twins) {
        if (!world.options().parameters().hasLedger()) {
            throw new OptionError(
                    "--byzantine", "--parameters ledger=1 with this behaviour", "twin=" + spec.argument());
        }
        this.world = world;
        this.spec = spec;
        this.replicas = replicas;
        this.twins = twins;
        Stream.concat(replicas.stream(), twins.stream())
                .forEach(node -> node.setTwinFilter(
                        (from, now) -> now < spec.fromMicros() || side(from, now) == side(node.endpoint(), now)));
    }

    /** Returns the first behavior that requests this attack. */
    static Optional<BehaviourSpec> find(SimOptions options) {
        return options.byzantineReplicas().values().stream()
                .flatMap(List::stream)
                .filter(spec -> spec.name().equals("twin") && !spec.argument().isEmpty())
                .findFirst();
    }

    private int side(int endpoint, long nowMicros) {
        for (ReplicaNode twin : twins) {
            if (endpoint == twin.endpoint()) {
                return 1;
            } else if (endpoint == replicas.get(twin.index()).endpoint()) {
                return 0;
            }
        }
        long period = (nowMicros - spec.fromMicros()) / spec.delayMicros();
        boolean hasMoved = period > 0
                && replicas.stream().anyMatch(replica -> replica.endpoint() == endpoint)
                && world.keyedRandom().randomBetween(RandomDecisionKind.TWIN_SIDE, period, endpoint, 0, 3) == 0;
        // Each pair of twins has two endpoints, so the other nodes alternate between the sides.
        return (endpoint + (hasMoved ? 1 : 0)) % 2;
    }

    ViolationCollector run() {
        ForkCheck check = new ForkCheck(world, spec.fromMicros());
        for (int period = 1; period <= PERIODS; period++) {
            while (world.eventQueue().nextEventMicros() <= spec.fromMicros() + period * spec.delayMicros()) {
                world.eventQueue().runNextEvent();
            }
            check.audit(replicas);
        }
        return check.findings();
    }
}
