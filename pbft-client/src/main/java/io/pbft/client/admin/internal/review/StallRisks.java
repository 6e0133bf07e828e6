package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.Risk.Kind.ACCESS;
import static io.pbft.client.admin.internal.review.Risk.Kind.AVAILABILITY;

import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.wire.Addresses;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Finds the valid settings of an era that can stall a cluster, or put it in the hands of a few organizations. A stalled cluster
 * cannot order their correction. They are not rejected, because their effect depends on the network and the machines.
 */
public final class StallRisks {
    /** The range in which a parameter suits distant sites and a default heap, and the effect of leaving it. */
    public record SafeRange(String parameter, int min, int max, String effect) {}

    private static final int ANY = Integer.MAX_VALUE;
    private static final int RECOVERY_SLOT_SECONDS_MIN = 60;
    private static final String NO_RETURN =
            " A stalled cluster cannot order a correction, and may have to be restored from a backup.";
    private static final String SLOW_FAILOVER =
            "A faulty primary can delay every request for that long, including a correction.";
    private static final String HEAP =
            "Clients can fill that much of each replica's heap, and all replicas may run out of memory." + NO_RETURN;

    public static final List<SafeRange> RANGES = List.of(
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

    static List<Risk> of(EraOutline era) {
        List<String> stalls = new ArrayList<>(of(era.parameters()));
        era.replicas()
                .forEach(replica -> ofAddress(replica.host(), replica.port()).ifPresent(stalls::add));
        int period = era.schedule().periodSeconds();
        if (period > 0 && period < RECOVERY_SLOT_SECONDS_MIN * era.replicas().size()) {
            stalls.add("With a recovery period below " + RECOVERY_SLOT_SECONDS_MIN
                    + " s per replica, recoveries can overlap and pause the cluster.");
        }
        if (era.schedule().keyLifetimeSeconds() > 0) {
            stalls.add("If recoveries stall for the key lifetime, all clients stop. Administration still works.");
        }
        List<Risk> risks = new ArrayList<>();
        stalls.forEach(text -> risks.add(new Risk(AVAILABILITY, text)));
        if (era.charter().exists()) {
            risks.addAll(of(era.charter(), new Quorum(era.replicas().size())));
        }
        return risks;
    }

    /** Describes each parameter outside its safe range. */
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

    /** Describes the risk of a wildcard such as 0.0.0.0 or :: as a replica's agreed address. It resolves no name. */
    public static Optional<String> ofAddress(String host, int port) {
        return host.matches("(?i)\\[?(::ffff:)?[0:.]+]?")
                ? Optional.of(
                        Addresses.format(host, port) + " is a wildcard address, so peers and clients would dial their"
                                + " own machines instead of the replica. Specify an address that they can reach."
                                + " To listen on all interfaces, start the replica with --listen 0.0.0.0.")
                : Optional.empty();
    }

    private static List<Risk> of(Charter charter, Quorum quorum) {
        List<Risk> risks = new ArrayList<>();
        for (Organization owner : charter.organizations()) {
            if (quorum.replicas() - owner.replicas().size() < quorum.quorum()) {
                risks.add(new Risk(
                        AVAILABILITY,
                        "There is no quorum without " + owner.name() + ". If its replicas stop, the cluster stalls"
                                + " and cannot expel it. If they misbehave, they can forge results."));
            }
            if (owner.replicas().size() > quorum.faulty()) {
                // With the count in the text, a further replica is a new risk instead of the accepted one.
                risks.add(new Risk(
                        ACCESS,
                        "Organization " + owner.name()
                                + " runs more replicas than may be faulty, so all others must"
                                + " trust it. It runs " + owner.replicas().size() + " replicas, but f is "
                                + quorum.faulty()
                                + ". Propose to add replicas of other organizations, or to replace some of its"
                                + " replicas."));
            }
        }
        int threshold = charter.threshold();
        int count = charter.organizations().size();
        if (threshold == 1) {
            risks.add(new Risk(
                    ACCESS,
                    "Any one organization can approve a change alone. Propose a majority with: pbft org"
                            + " threshold --dir D N --propose FILE"));
        }
        if (2 * threshold <= count) {
            risks.add(new Risk(
                    ACCESS,
                    "The threshold is not a majority, so " + threshold + " of the organizations can expel the rest."));
        }
        if (threshold == count && count > 1) {
            risks.add(new Risk(
                    AVAILABILITY,
                    "Each organization has a veto. None can be expelled, and one lost approval key blocks all"
                            + " changes."));
        }
        return risks;
    }
}
