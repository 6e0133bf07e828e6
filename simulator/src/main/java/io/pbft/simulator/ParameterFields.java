package io.pbft.simulator;

import io.pbft.protocol.ProtocolParameters;
import java.util.Map;
import java.util.TreeMap;

/** Accesses the fields of {@link ProtocolParameters} by the names that options use. */
final class ParameterFields {
    /** The upper bound for every field. */
    static final int VALUE_MAX = 100_000_000;

    private ParameterFields() {}

    static boolean isFieldName(String name) {
        return toMap(ProtocolParameters.DEFAULT).containsKey(name);
    }

    static Map<String, Integer> toMap(ProtocolParameters p) {
        Map<String, Integer> fields = new TreeMap<>();
        fields.put("checkpointInterval", p.checkpointInterval());
        fields.put("window", p.window());
        fields.put("pipelineDepth", p.pipelineDepth());
        fields.put("batchOperationsMax", p.batchOperationsMax());
        fields.put("batchBytesMax", p.batchBytesMax());
        fields.put("tickMillis", p.tickMillis());
        fields.put("requestTimeoutMillis", p.requestTimeoutMillis());
        fields.put("disconnectedTimeoutMillis", p.disconnectedTimeoutMillis());
        fields.put("fairnessTimeoutMillis", p.fairnessTimeoutMillis());
        fields.put("viewChangeTimeoutMillis", p.viewChangeTimeoutMillis());
        fields.put("viewChangeTimeoutMaxMillis", p.viewChangeTimeoutMaxMillis());
        fields.put("statusIntervalMillis", p.statusIntervalMillis());
        fields.put("clockSkewMillis", p.clockSkewMillis());
        fields.put("sessionWindow", p.sessionWindow());
        fields.put("sessionsPerClient", p.sessionsPerClient());
        fields.put("resultBytesMax", p.resultBytesMax());
        fields.put("eventBytesMax", p.eventBytesMax());
        fields.put("ledger", p.ledger());
        fields.put("preferredPrimary", p.preferredPrimary());
        return fields;
    }

    /** Returns a copy of {@code p} with {@code changes} applied. */
    static ProtocolParameters withOverrides(ProtocolParameters p, Map<String, Integer> changes) {
        Map<String, Integer> fields = toMap(p);
        fields.putAll(changes);
        return fromMap(fields);
    }

    /**
     * Builds parameters from named fields.
     *
     * @throws IllegalArgumentException if a field is out of range or two fields conflict
     */
    static ProtocolParameters fromMap(Map<String, Integer> fields) {
        return new ProtocolParameters(
                fields.getOrDefault("checkpointInterval", 0),
                fields.getOrDefault("window", 0),
                fields.getOrDefault("pipelineDepth", 0),
                fields.getOrDefault("batchOperationsMax", 0),
                fields.getOrDefault("batchBytesMax", 0),
                fields.getOrDefault("tickMillis", 0),
                fields.getOrDefault("requestTimeoutMillis", 0),
                fields.getOrDefault("disconnectedTimeoutMillis", 0),
                fields.getOrDefault("fairnessTimeoutMillis", 0),
                fields.getOrDefault("viewChangeTimeoutMillis", 0),
                fields.getOrDefault("viewChangeTimeoutMaxMillis", 0),
                fields.getOrDefault("statusIntervalMillis", 0),
                fields.getOrDefault("clockSkewMillis", 0),
                fields.getOrDefault("sessionWindow", 0),
                fields.getOrDefault("sessionsPerClient", 0),
                fields.getOrDefault("resultBytesMax", 0),
                fields.getOrDefault("eventBytesMax", 0),
                fields.getOrDefault("ledger", 0),
                fields.getOrDefault("preferredPrimary", ProtocolParameters.NO_PREFERRED_PRIMARY));
    }
}
