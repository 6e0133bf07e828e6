package io.pbft.replica.server;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.StuckCall;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Concern;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * The status of a replica, as returned by {@code GET /status} on the admin endpoint. It contains no secrets.
 *
 * @param role "primary" or "backup" in the replica's current view, or "learner" if the replica is joining the cluster
 *     and is not a voting member yet
 * @param state "NORMAL", "NO_QUORUM", "VIEW_CHANGE", "REJOINING", "JOINING", "REMOVED", "STUCK" or "HALTED". NO_QUORUM
 *     replaces NORMAL while the replica is connected to too few peers to form a quorum. A learner reports JOINING
 * @param stateRoot the root digest of the state, in hexadecimal
 * @param logSlots the count of sequence numbers in the window for which the replica has messages
 * @param queued the number of pending requests
 * @param connectedReplicas the peers that are currently connected
 * @param ignored counts of valid messages that had no effect, by reason
 * @param refused counts of messages rejected as invalid or for lack of capacity, by sender and reason
 * @param events counts of core events, by type
 * @param disk the results of disk scrubbing
 * @param transfer the state transfer in progress, or null
 * @param otherConfigurations the differences for each peer that runs with a different {@code cluster.json}
 * @param halted the reason why the replica halted, or null
 * @param concerns the problems known to this replica that cost the cluster a vote, or soon will
 * @param era the era of {@code view}, which increases with every reconfiguration
 * @param ledger the status of the replica's ledger, or null if the cluster has none
 * @param services the active version of each service, and the pinned jars that the replica holds
 * @param stuck the service call that blocks the replica while its state is STUCK, and otherwise null
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ReplicaStatus(
        int id,
        long pid,
        String role,
        String state,
        long view,
        long lastExecuted,
        long stableCheckpoint,
        String stateRoot,
        long executedOperations,
        int logSlots,
        int queued,
        long viewChanges,
        List<Integer> connectedReplicas,
        long uptimeMillis,
        Map<String, Long> ignored,
        Map<String, Map<String, Long>> refused,
        Map<String, Long> events,
        DiskStatus disk,
        @Nullable TransferReport transfer,
        Map<Integer, List<String>> otherConfigurations,
        @Nullable String halted,
        List<Concern> concerns,
        long era,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable LedgerStatus ledger,
        ServiceReport services,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable StuckCall stuck) {
    private static final ObjectMapper JSON =
            new ObjectMapper().enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL);

    private static final DiskStatus EMPTY_DISK_STATUS = new DiskStatus(0, 0, 0, List.of());

    /** Replaces missing fields with defaults, because older builds and tests omit some of them. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public ReplicaStatus {
        role = Objects.requireNonNullElse(role, "");
        state = Objects.requireNonNullElse(state, "");
        stateRoot = Objects.requireNonNullElse(stateRoot, "");
        connectedReplicas = List.copyOf(Objects.requireNonNullElse(connectedReplicas, List.of()));
        ignored = Objects.requireNonNullElse(ignored, Map.of());
        refused = Objects.requireNonNullElse(refused, Map.of());
        events = Objects.requireNonNullElse(events, Map.of());
        disk = Objects.requireNonNullElse(disk, EMPTY_DISK_STATUS);
        otherConfigurations = Objects.requireNonNullElse(otherConfigurations, Map.of());
        services = Objects.requireNonNullElse(services, ServiceReport.NONE);
        // A newer build may report kinds of concern that this build does not know.
        concerns = Objects.requireNonNullElse(concerns, List.<Concern>of()).stream()
                .filter(concern -> concern.kind() != null)
                .toList();
    }

    /**
     * Parses a response of {@code GET /status}. Missing fields become 0 or empty, and unknown fields are ignored.
     *
     * @throws IllegalArgumentException if the text is not a valid status
     */
    public static ReplicaStatus parse(String json) {
        try {
            JsonNode document = JSON.readTree(json);
            if (!document.isObject()) {
                throw new IllegalArgumentException("this is not the status of a replica, which is a JSON object");
            }
            return JSON.treeToValue(document, ReplicaStatus.class);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("this is not the status of a replica: " + e.getOriginalMessage(), e);
        }
    }
}
