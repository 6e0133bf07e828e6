package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.votes.VoteReport;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The status that a replica reports to any authenticated node.
 *
 * @param ready whether the replica is connected to a quorum, caught up and voting
 * @param notReady the reason why it is not ready, or an empty string
 * @param version the version of its build
 * @param timeMillis its clock at the time of the response
 * @param freeBytes the free space on the file system of its data directory
 * @param liars the replicas against which it has equivocation proofs
 * @param versions the protocol and service versions that it supports
 * @param replacedPrimaries the replaced primary of each view that ended in the last ten minutes
 * @param nextKey the public half of {@code key.next.pem} in hexadecimal; empty if there is none or it is not reported
 * @param settings the revision of the cluster's settings, and the state's size with its limit
 * @param roundTripMillis the round trip that TCP measured to each peer, or 0 if the platform does not report it
 * @param copyOnWrite the type of the file system if it copies the state file on write, or an empty string
 * @param highestCommit an upper bound for the sequence numbers of all its COMMITs, or null if it has none
 * @param rejoined whether it has rejoined in this era
 * @param votes its observations of the votes of its peers, or null if it reports none
 * @param evidence for each replica in {@code liars}, a proof in Base64, unless the proof is too large
 * @param heapBytes the maximum size of its Java heap, or 0 if it reports none
 * @param dataInMemory whether its journal or state is on a file system that a reboot erases
 * @param haltedLearners for each learner that reports a halt, the active jars that it lacks
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record HealthReport(
        ReplicaStatus status,
        boolean ready,
        String notReady,
        String version,
        long timeMillis,
        long freeBytes,
        List<Integer> liars,
        Versions versions,
        List<Integer> replacedPrimaries,
        AbuseReport nuisances,
        String nextKey,
        SettingsStatus settings,
        Map<Integer, Integer> roundTripMillis,
        String copyOnWrite,
        @Nullable Long highestCommit,
        boolean rejoined,
        @Nullable VoteReport votes,
        Map<Integer, String> evidence,
        long heapBytes,
        boolean dataInMemory,
        Map<Integer, List<ServiceReport.Entry>> haltedLearners) {
    /** Supplies defaults for the fields that a faulty replica or the previous release omits. */
    public HealthReport {
        liars = List.copyOf(Objects.requireNonNullElse(liars, List.of()));
        nuisances = Objects.requireNonNullElse(nuisances, AbuseReport.NONE);
        roundTripMillis = Map.copyOf(Objects.requireNonNullElse(roundTripMillis, Map.of()));
        evidence = Map.copyOf(Objects.requireNonNullElse(evidence, Map.of()));
        haltedLearners = Map.copyOf(Objects.requireNonNullElse(haltedLearners, Map.of()));
        nextKey = Objects.requireNonNullElse(nextKey, "");
        copyOnWrite = Objects.requireNonNullElse(copyOnWrite, "");
        settings = Objects.requireNonNullElse(settings, SettingsStatus.UNKNOWN);
        versions = Objects.requireNonNullElse(versions, Versions.VERSION_1_DEFAULTS);
        replacedPrimaries = List.copyOf(Objects.requireNonNullElse(replacedPrimaries, List.of()));
    }

    /** Returns whether a received status has all required fields. */
    @JsonIgnore
    @SuppressWarnings("ConstantValue")
    boolean isComplete() {
        return status != null
                && status.state() != null
                && status.stateRoot() != null
                && status.disk() != null
                && notReady != null
                && version != null;
    }
}
