package io.pbft.replica.server;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Concern;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The status of a replica: {@code GET /status} of {@link io.pbft.replica.server.admin.AdminEndpoint}. Nothing in it is secret.
 *
 * @param role "primary" or "backup", as of its view
 * @param state "NORMAL", "VIEW_CHANGE", "REJOINING", "JOINING", or "HALTED"
 * @param stateRoot hexadecimal
 * @param logSlots sequence numbers of the window about which it holds something
 * @param queued requests that wait
 * @param connectedReplicas other replicas that it has a connection to now
 * @param ignored messages that were valid and changed nothing, by reason
 * @param refused messages that were not believed or found no room, by sender and reason
 * @param events how often the core noted what
 * @param disk what looking through the disk has found
 * @param transfer the state transfer under way, or null
 * @param otherConfigurations for each replica that runs with another {@code cluster.json}, what is different there
 * @param halted why it halted, or null
 * @param concerns what costs the cluster a vote, or will, as this replica knows
 * @param era the number of the era that {@code view} is in: it grows when members or parameters of the cluster change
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
        long era) {
    private static final ObjectMapper JSON =
            new ObjectMapper().enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL);

    private static final DiskStatus UNSEEN = new DiskStatus(0, 0, 0, List.of());

    /** What was read may lack a part: a replica of an earlier build says nothing of it, and a test of what it does not need. */
    public ReplicaStatus {
        role = Objects.requireNonNullElse(role, "");
        state = Objects.requireNonNullElse(state, "");
        stateRoot = Objects.requireNonNullElse(stateRoot, "");
        connectedReplicas = List.copyOf(Objects.requireNonNullElse(connectedReplicas, List.of()));
        ignored = Objects.requireNonNullElse(ignored, Map.of());
        refused = Objects.requireNonNullElse(refused, Map.of());
        events = Objects.requireNonNullElse(events, Map.of());
        disk = Objects.requireNonNullElse(disk, UNSEEN);
        otherConfigurations = Objects.requireNonNullElse(otherConfigurations, Map.of());
        // One of a later build may have concerns of a kind that nobody knows here.
        concerns = Objects.requireNonNullElse(concerns, List.<Concern>of()).stream()
                .filter(concern -> concern.kind() != null)
                .toList();
    }

    /**
     * Reads what {@code GET /status} answered. Parts that are missing are 0 or empty, and unknown ones are passed over.
     *
     * @throws IllegalArgumentException when it is no status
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

    /** Of a replica of a cluster that has not changed. */
    public ReplicaStatus(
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
            List<Concern> concerns) {
        this(
                id,
                pid,
                role,
                state,
                view,
                lastExecuted,
                stableCheckpoint,
                stateRoot,
                executedOperations,
                logSlots,
                queued,
                viewChanges,
                connectedReplicas,
                uptimeMillis,
                ignored,
                refused,
                events,
                disk,
                transfer,
                otherConfigurations,
                halted,
                concerns,
                0);
    }

    /** Of a replica that knows of no other configuration, and is concerned about nothing. */
    public ReplicaStatus(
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
            @Nullable String halted) {
        this(
                id,
                pid,
                role,
                state,
                view,
                lastExecuted,
                stableCheckpoint,
                stateRoot,
                executedOperations,
                logSlots,
                queued,
                viewChanges,
                connectedReplicas,
                uptimeMillis,
                ignored,
                refused,
                events,
                disk,
                transfer,
                Map.of(),
                halted,
                List.of(),
                0);
    }
}
