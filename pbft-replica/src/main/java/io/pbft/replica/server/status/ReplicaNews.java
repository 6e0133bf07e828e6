package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.replica.server.ReplicaStatus;
import java.util.List;
import java.util.Objects;

/**
 * The status that a replica gives to everybody with a key of the cluster.
 *
 * @param ready whether it is connected to a quorum, has caught up and votes
 * @param notReady why it is not; empty where it is
 * @param version of the build that it runs
 * @param timeMillis its clock, when it answered
 * @param freeBytes room on the disk that its folder lies on
 * @param liars replicas of which it holds proofs that they signed statements that contradict each other
 * @param versions which versions of the protocol it can speak
 * @param replacedPrimaries who was replaced as the primary in the last ten minutes, once for each time
 * @param nextKey the public half of {@code key.next.pem} in hexadecimal; empty if there is none or it is not reported
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ReplicaNews(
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
        String nextKey) {
    /** A build that says nothing of liars knows of none, and one that says nothing of versions has the first. */
    public ReplicaNews {
        // Release 0.2.0 reports the number 0.1.0. The real 0.1.0 sends no such status, so the number is unambiguous.
        if ("0.1.0".equals(version)) {
            version = "0.2.0";
        }
        liars = List.copyOf(Objects.requireNonNullElse(liars, List.of()));
        nuisances = Objects.requireNonNullElse(nuisances, AbuseReport.NONE);
        nextKey = Objects.requireNonNullElse(nextKey, "");
        versions = Objects.requireNonNullElse(versions, Versions.FIRST);
        replacedPrimaries = List.copyOf(Objects.requireNonNullElse(replacedPrimaries, List.of()));
    }

    /** Creates the status of a replica without a next key. */
    public ReplicaNews(
            ReplicaStatus status,
            boolean ready,
            String notReady,
            String version,
            long timeMillis,
            long freeBytes,
            List<Integer> liars,
            Versions versions,
            List<Integer> replacedPrimaries,
            AbuseReport nuisances) {
        this(
                status,
                ready,
                notReady,
                version,
                timeMillis,
                freeBytes,
                liars,
                versions,
                replacedPrimaries,
                nuisances,
                "");
    }

    /** Of a build that speaks the first version alone. */
    public ReplicaNews(
            ReplicaStatus status,
            boolean ready,
            String notReady,
            String version,
            long timeMillis,
            long freeBytes,
            List<Integer> liars) {
        this(
                status,
                ready,
                notReady,
                version,
                timeMillis,
                freeBytes,
                liars,
                Versions.FIRST,
                List.of(),
                AbuseReport.NONE,
                "");
    }

    /** Whether what others sent has all that is needed of it. */
    @JsonIgnore
    @SuppressWarnings("ConstantValue")
    boolean isWhole() {
        return status != null
                && status.state() != null
                && status.stateRoot() != null
                && status.disk() != null
                && notReady != null
                && version != null;
    }
}
