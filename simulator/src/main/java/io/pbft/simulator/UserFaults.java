package io.pbft.simulator;

import io.pbft.simulator.NodeFault.Impact;
import io.pbft.simulator.NodeFault.Kind;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Reconciles the faults that a campaign generated for a seed with the faults that the user requested. The user's faults
 * are kept and count towards f first. Generated faults are removed if they conflict with them or exceed f.
 */
final class UserFaults {
    private final SimOptions user;
    private final SimOptions.Builder options;

    private UserFaults(SimOptions user, SimOptions generated) {
        this.user = user;
        this.options = generated.toBuilder();
    }

    /** @param allowsExtraLostDisk whether one generated loss of a disk may exceed f */
    static SimOptions applyTo(SimOptions generated, SimOptions user, boolean allowsExtraLostDisk) {
        UserFaults faults = new UserFaults(user, generated);
        faults.keepNetworkFaults();
        faults.keepNodeFaults();
        faults.keepNamedClients();
        faults.limitFaultyReplicas(allowsExtraLostDisk);
        return faults.options.build();
    }

    private void keepNetworkFaults() {
        SimOptions.Net net = user.net();
        options.dropRate = preferUser(net.dropRate(), options.dropRate);
        options.duplicateRate = preferUser(net.duplicateRate(), options.duplicateRate);
        options.reorderRate = preferUser(net.reorderRate(), options.reorderRate);
        options.tailLatencyRate = preferUser(net.tailLatencyRate(), options.tailLatencyRate);
        options.bitFlipRate = preferUser(user.bitFlipRate(), options.bitFlipRate);
        options.dropRateByType.putAll(net.dropRateByType());
        addMissing(net.partitions(), options.partitions);
        addMissing(net.linkCuts(), options.linkCuts);
        if (net.hasFaults()) {
            options.gstMicros = Math.max(options.gstMicros, net.gstMicros());
        }
        options.diskMaxMicros = Math.max(options.diskMinMicros, options.diskMaxMicros);
    }

    private void keepNodeFaults() {
        options.byzantineReplicas.putAll(user.byzantineReplicas());
        options.byzantineClients.putAll(user.byzantineClients());
        options.skewMillis.putAll(user.clocks().skewMillis());
        options.driftPpm = (int) preferUser(user.clocks().driftPpm(), options.driftPpm);
        addMissing(user.faults(), options.faults);
        // The generator limits the number of some faults, such as stolen keys, and does not count the user's.
        removeGenerated(fault -> fault.kind().impact() == Impact.NONE && user.hasFault(fault.kind()));
        // A generated restart would end the user's permanent crash.
        Set<Integer> down = user.permanentlyDownReplicas();
        removeGenerated(fault -> fault.kind().impact() != Impact.NONE && down.contains(fault.targetId()));
    }

    private void keepNamedClients() {
        Stream<Integer> censored = user.byzantineReplicas().values().stream()
                .flatMap(List::stream)
                .filter(spec -> spec.name().equals("censor"))
                .map(spec -> Integer.valueOf(spec.argument()));
        Stream<Integer> targets = user.faults().stream()
                .filter(fault -> fault.kind().targetsClient())
                .map(NodeFault::targetId);
        int highest = Stream.of(censored, targets, user.byzantineClients().keySet().stream())
                .flatMap(ids -> ids)
                .filter(id -> id < user.clients())
                .reduce(-1, Math::max);
        options.clients = Math.max(options.clients, highest + 1);
    }

    private void limitFaultyReplicas(boolean allowsExtraLostDisk) {
        Set<Integer> faulty = faultyReplicas(user);
        IntStream.range(0, user.replicas()).filter(user::isImpersonated).forEach(faulty::add);
        if (faulty.isEmpty() && !user.hasFault(Kind.TRUST_REPLICA)) {
            return;
        }
        removeGenerated(fault -> fault.kind() == Kind.TRUST_REPLICA && faulty.contains(fault.targetId()));
        SimOptions merged = options.build();
        boolean mayExceed = allowsExtraLostDisk;
        for (int replica : faultyReplicas(merged)) {
            boolean isTrusted = user.hasFaultOn(Kind.TRUST_REPLICA, replica);
            if (faulty.contains(replica)) {
                continue;
            } else if (!isTrusted && faulty.size() < user.quorum().faulty()) {
                faulty.add(replica);
                continue;
            }
            boolean keepsLoss = mayExceed && !isTrusted && merged.hasFaultOn(Kind.LOSE_DISK, replica);
            mayExceed &= !keepsLoss;
            options.byzantineReplicas.remove(replica);
            removeGenerated(fault -> fault.targetId() == replica
                    && (fault.kind().impact() != Impact.NONE || fault.kind() == Kind.STEP_CLOCK)
                    && !(keepsLoss && fault.kind() == Kind.LOSE_DISK));
        }
    }

    /** Includes replicas that stay down, and replicas whose clock stays further off than a generated skew. */
    private static Set<Integer> faultyReplicas(SimOptions run) {
        Set<Integer> faulty = new TreeSet<>(run.faultyReplicas());
        faulty.addAll(run.permanentlyDownReplicas());
        IntStream.range(0, run.replicas())
                .filter(id -> 4 * Math.abs(run.clockAheadMillis(id, Long.MAX_VALUE))
                        > run.parameters().clockSkewMillis())
                .forEach(faulty::add);
        return faulty;
    }

    private void removeGenerated(Predicate<NodeFault> condition) {
        options.faults.removeIf(fault -> condition.test(fault) && !user.faults().contains(fault));
    }

    private static double preferUser(double requested, double generated) {
        return requested > 0 ? requested : generated;
    }

    private static <T> void addMissing(List<T> requested, List<T> generated) {
        generated.addAll(
                requested.stream().filter(fault -> !generated.contains(fault)).toList());
    }
}
