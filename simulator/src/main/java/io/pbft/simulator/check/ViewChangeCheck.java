package io.pbft.simulator.check;

import io.pbft.protocol.Era;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.Topology;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Checks that no healthy replica abandons a healthy primary while the network is timely and at most f replicas are impaired.
 * A replica is impaired from its first fault on. No behaviour of a client justifies a view change. Not thread-safe.
 */
final class ViewChangeCheck {
    private final ViolationCollector findings;
    private final SimOptions options;

    /** The highest view that a healthy replica has requested. Its peers may follow it. */
    private long requestedView;

    private String lastStatusChange = "";

    ViewChangeCheck(ViolationCollector findings, SimOptions options) {
        this.findings = findings;
        this.options = options;
    }

    void onEffect(int replica, Effect effect, Supplier<Config> config, long micros) {
        if (effect instanceof Effect.ReportEvent note && note.event() == CoreEvent.STATUS_CHANGED) {
            lastStatusChange = note.detail();
            if (HandoverCheck.isHandover(note)
                    && replica != config.get().parameters().preferredPrimary()) {
                requestedView = Math.max(requestedView, note.view());
            }
        } else if (effect instanceof Effect.JournalAndSend send
                && send.promise() instanceof Promise.SendViewChange leave) {
            long view = leave.viewChange().view() - 1;
            onLeaving(
                    replica,
                    view,
                    config.get().era().members().primary(view),
                    config.get().parameters(),
                    micros);
        }
    }

    void onLeaving(int replica, long view, int primary, ProtocolParameters parameters, long micros) {
        Set<Integer> impaired = impairedReplicas(primary, parameters, micros);
        if (view < requestedView || impaired.contains(replica)) {
            return;
        }
        requestedView = view + 1;
        // An impaired backup may leave alone, and the primary then resigns for it (rule: lone votes return).
        boolean mayResign = replica == primary && !impaired.isEmpty();
        if (!mayResign && protects(view, primary, parameters, micros)) {
            findings.report(
                    Check.CALM,
                    "replica " + replica + " left view " + Era.text(view)
                            + ", although no fault justified a view change: " + lastStatusChange);
        }
    }

    /** Returns whether no fault up to this time justifies the replacement of {@code primary}. */
    boolean protects(long view, int primary, ProtocolParameters parameters, long micros) {
        Set<Integer> impaired = impairedReplicas(primary, parameters, micros);
        // A backup drops the PRE-PREPAREs that precede its first tick or its entry into the view, until a STATUS
        // reports
        // the gap.
        boolean mayMissPrePrepares = view > 0 || micros < 2_000L * parameters.requestTimeoutMillis();
        return isTimely(parameters, micros)
                && !(mayMissPrePrepares && 2 * parameters.statusIntervalMillis() > parameters.requestTimeoutMillis())
                && !impaired.contains(primary)
                && impaired.size() <= options.quorum().faulty();
    }

    private boolean isTimely(ProtocolParameters parameters, long micros) {
        SimOptions.Net net = options.net();
        long timeoutMillis = Math.min(parameters.requestTimeoutMillis(), 2L * parameters.viewChangeTimeoutMillis());
        return net.dropRate() + net.tailLatencyRate() + net.reorderRate() + options.bitFlipRate() == 0
                && net.dropRateByType().isEmpty()
                && net.partitions().stream().allMatch(partition -> partition.fromMicros() > micros)
                && net.linkCuts().stream().allMatch(cut -> cut.fromMicros() > micros)
                && 8 * (net.latencyMaxMicros() + options.disk().latencyMaxMicros()) < 1_000 * timeoutMillis
                && 4 * options.latencyMaxMicros() < 1_000L * parameters.clockSkewMillis()
                && options.clocks().driftPpm() < 10_000
                && (net.topology() == Topology.LAN || hasDefaultTimeouts(parameters));
    }

    /** Shorter timeouts may expire between regions. */
    private static boolean hasDefaultTimeouts(ProtocolParameters parameters) {
        return parameters.requestTimeoutMillis() >= ProtocolParameters.DEFAULT.requestTimeoutMillis()
                && parameters.fairnessTimeoutMillis() >= ProtocolParameters.DEFAULT.fairnessTimeoutMillis();
    }

    private Set<Integer> impairedReplicas(int primary, ProtocolParameters parameters, long micros) {
        Set<Integer> impaired = new TreeSet<>(options.clocks().skewMillis().keySet());
        impaired.removeIf(replica -> 4 * Math.abs(options.clockAheadMillis(replica, 0)) < parameters.clockSkewMillis());
        impaired.addAll(options.byzantineReplicas().keySet());
        for (NodeFault fault : options.faults()) {
            boolean impairs = switch (fault.kind()) {
                case TRUST_REPLICA, STEAL_RECOVERY_KEY -> false;
                case INSTALL_JARS -> true;
                case STALL_STATE -> fault.targetId() == primary || !isAbsorbed(fault, parameters);
                default -> fault.kind().targetsReplica() && fault.atMicros() <= micros;
            };
            if (impairs) {
                impaired.add(fault.targetId());
            }
        }
        return impaired;
    }

    /** Returns whether the primary must absorb this stall of a backup, and the earlier ones (rule: write throttle). */
    private boolean isAbsorbed(NodeFault stall, ProtocolParameters parameters) {
        long absorbedMicros = 1_000L * parameters.requestTimeoutMillis() * parameters.checkpointInterval() / 16;
        return parameters.window() >= 4 * parameters.checkpointInterval()
                && options.faults().stream()
                        .filter(fault -> fault.kind() == stall.kind())
                        .allMatch(fault -> stall.untilMicros() - fault.atMicros() <= absorbedMicros);
    }
}
