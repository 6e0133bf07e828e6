package io.pbft.cli.governance;

import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.HeapEstimate;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.replica.server.doctor.CharterChecks;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Warns about valid settings that can stall a cluster. A stalled cluster cannot order their correction. They are not
 * rejected, because their effect depends on the network and the machines.
 */
public final class StallRisks {
    /** The range in which a parameter suits distant sites and a default heap, and the effect of leaving it. */
    record SafeRange(String parameter, int min, int max, String effect) {}

    private static final int ANY = Integer.MAX_VALUE;
    private static final int RECOVERY_SLOT_SECONDS_MIN = 60;
    private static final long SIZE_LIMIT_MIN = 1 << 20;
    private static final String NO_RETURN =
            " A stalled cluster cannot order a correction, and may have to be restored from a backup.";
    private static final String SLOW_FAILOVER =
            "A faulty primary can delay every request for that long, including a correction.";
    private static final String HEAP =
            "Clients can fill that much of each replica's heap, and all replicas may run out of memory." + NO_RETURN;

    static final List<SafeRange> RANGES = List.of(
            new SafeRange(
                    "clockSkewMillis",
                    2_000,
                    ANY,
                    "Replicas reject every batch that takes more milliseconds than that to reach them." + NO_RETURN),
            new SafeRange(
                    "viewChangeTimeoutMaxMillis",
                    10_000,
                    ANY,
                    "Timeouts stop growing at that value, so view changes may never complete." + NO_RETURN),
            new SafeRange(
                    "requestTimeoutMillis",
                    500,
                    ANY,
                    "If a request takes longer, replicas keep replacing correct primaries."),
            new SafeRange(
                    "checkpointInterval", 2, ANY, "If a bug in a service stops the cluster, it cannot be repaired."),
            new SafeRange("statusIntervalMillis", 10, ANY, "Status messages can overload the replicas."),
            new SafeRange(
                    "resultBytesMax",
                    4 * Limits.RESULT_BYTES_MAX,
                    ANY,
                    "Large results no longer fit, including those of administrative commands."),
            new SafeRange("requestTimeoutMillis", 0, 20_000, SLOW_FAILOVER),
            new SafeRange("fairnessTimeoutMillis", 0, 60_000, SLOW_FAILOVER),
            new SafeRange("viewChangeTimeoutMillis", 0, 20_000, SLOW_FAILOVER),
            new SafeRange("resultBytesMax", 0, 256 << 20, HEAP),
            new SafeRange("eventBytesMax", 0, 256 << 20, HEAP));

    private StallRisks() {}

    /** Returns a warning for each parameter outside its safe range. */
    public static List<String> of(ProtocolParameters parameters) {
        int[] values = ParameterValues.toArray(parameters);
        List<String> warnings = new ArrayList<>();
        for (SafeRange range : RANGES) {
            int value = values[ParameterValues.names().indexOf(range.parameter())];
            if (value < range.min() || value > range.max()) {
                warnings.add(range.parameter() + "=" + value + " is risky. " + range.effect() + " Choose "
                        + (value < range.min() ? "at least " + range.min() : "at most " + range.max()) + ".");
            }
        }
        return warnings;
    }

    /** Returns the warnings about the parameters, the addresses, the recovery schedule and the charter. */
    static List<String> of(EraConfig era) {
        List<String> warnings = new ArrayList<>(of(era.parameters()));
        era.replicas().forEach(replica -> warnings.addAll(RiskOptions.wildcardRisks(replica.host(), replica.port())));
        Quorum quorum = new Quorum(era.replicas().size());
        for (Organization owner : era.charter().organizations()) {
            if (quorum.replicas() - owner.replicas().size() < quorum.quorum()) {
                warnings.add("There is no quorum without " + owner.name() + ". If its replicas stop, the cluster stalls"
                        + " and cannot expel it. If they misbehave, they can forge results.");
            }
        }
        warnings.addAll(of(era.recovery(), quorum.replicas()));
        CharterChecks.of(era.charter(), quorum).forEach(finding -> warnings.add(finding.what() + " " + finding.how()));
        int threshold = era.charter().threshold();
        int count = era.charter().organizations().size();
        if (2 * threshold <= count) {
            warnings.add(
                    "The threshold is not a majority, so " + threshold + " of the organizations can expel the rest.");
        }
        if (threshold == count && count > 1) {
            warnings.add("Each organization has a veto. None can be expelled, and one lost approval key blocks all"
                    + " changes.");
        }
        return warnings;
    }

    /** Returns the warnings about a recovery schedule. */
    public static List<String> of(RecoveryPolicy policy, int replicas) {
        List<String> warnings = new ArrayList<>();
        int periodMin = RECOVERY_SLOT_SECONDS_MIN * replicas;
        if (policy.isEnabled() && policy.periodSeconds() < periodMin) {
            warnings.add(
                    "With a recovery period below " + periodMin + " s, recoveries can overlap and pause the cluster.");
        }
        if (policy.keyLifetimeSeconds() > 0) {
            warnings.add("If recoveries stall for the key lifetime, all clients stop. Administration still works.");
        }
        return warnings;
    }

    /**
     * Returns a warning for each replica that reports too small a heap for the new parameters. It requests the reports only
     * if the change needs more heap, so a faulty replica cannot hold up any other change.
     */
    public static List<String> ofHeaps(
            ProtocolParameters before, ProtocolParameters after, Supplier<List<ProbeResult>> probe) {
        List<String> warnings = new ArrayList<>();
        if (HeapEstimate.bytes(after) > HeapEstimate.bytes(before)) {
            for (ProbeResult result : probe.get()) {
                long heapBytes = result.report() == null ? 0 : result.report().heapBytes();
                HeapEstimate.warning(after, result.id(), heapBytes).ifPresent(warnings::add);
            }
        }
        return warnings;
    }

    /** @param stateBytes 0 if the size is unknown, because replicas measure it only under a limit */
    public static List<String> ofSizeLimit(long limitBytes, long stateBytes) {
        if (limitBytes == 0 || (limitBytes > stateBytes && limitBytes >= SIZE_LIMIT_MIN)) {
            return List.of();
        }
        return List.of("With a limit of " + limitBytes + " bytes, writes that add data will "
                + (limitBytes > stateBytes ? "soon fail" : "fail, because " + stateBytes + " bytes are already in use")
                + ". Check the unit, as in 20GiB.");
    }

    /** Returns the warnings that a change adds, so that an accepted risk does not block unrelated changes. */
    public static List<String> added(List<String> before, List<String> after) {
        return after.stream().filter(risk -> !before.contains(risk)).toList();
    }
}
