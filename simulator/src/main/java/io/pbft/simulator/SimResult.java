package io.pbft.simulator;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.MessageType;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RunEvents;
import io.pbft.simulator.summary.RunSummary;
import io.pbft.simulator.world.FaultPlan;
import io.pbft.simulator.world.Traffic;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The result of a run.
 *
 * @param verdict the outcome; a safety violation takes precedence over a liveness violation
 * @param executedOperations the number of operations that correct replicas executed
 * @param highestView the highest view that a correct replica reached
 * @param wallMillis the elapsed real time, which is the only value that can differ between runs of the same seed
 * @param messageCount the number of messages sent, counted once per receiver
 * @param traffic the messages by type
 * @param latenciesMicros the latency of each reply to a correct client, in virtual microseconds
 * @param traceHash a hash that is equal for equal histories
 * @param linearizabilityDecided whether the linearizability search finished for every key
 * @param firedFaults the random faults that occurred
 */
public record SimResult(
        SimOptions options,
        Verdict verdict,
        List<ViolationCollector.Violation> violations,
        long executedOperations,
        long replyCount,
        long highestView,
        long virtualMillis,
        long wallMillis,
        long messageCount,
        SortedMap<MessageType, Traffic> traffic,
        List<Long> latenciesMicros,
        long eventCount,
        long traceHash,
        boolean linearizabilityDecided,
        boolean tooManyFaulty,
        Map<String, Long> probeHits,
        List<FaultPlan.FiredFault> firedFaults,
        RunEvents runEvents,
        String trace) {
    /** The outcome of the checks. A run that passes them may still be {@linkplain #isInconclusive inconclusive}. */
    public enum Verdict {
        OK("ok"),
        SAFETY("safety"),
        LIVENESS("liveness");

        private final String label;

        Verdict(String label) {
            this.label = label;
        }

        public String label() {
            return label;
        }
    }

    public SimResult {
        violations = List.copyOf(violations);
        traffic = Collections.unmodifiableSortedMap(new TreeMap<>(traffic));
        latenciesMicros = List.copyOf(latenciesMicros);
        probeHits = Collections.unmodifiableMap(new TreeMap<>(probeHits));
        firedFaults = List.copyOf(firedFaults);
    }

    /** Returns whether no check failed, but a fault of the run never acted and was therefore not tested. */
    public boolean isInconclusive() {
        return verdict == Verdict.OK && !runEvents.faults().stream().allMatch(RequestedFault::acted);
    }

    /** Returns the command that reproduces this run. */
    public String reproduceCommand() {
        return "./pbft sim " + options.toCommandLine();
    }

    /** Returns a percentile of the latencies. The run must have at least one. */
    public double latencyMillis(int percentile) {
        List<Long> sorted = latenciesMicros.stream().sorted().toList();
        return sorted.get((int) Math.min(sorted.size() - 1L, (long) sorted.size() * percentile / 100)) / 1e3;
    }

    public ObjectNode toJson() {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("seed", options.seed());
        json.put("replicas", options.replicas());
        json.put("f", options.quorum().faulty());
        json.put("verdict", isInconclusive() ? "inconclusive" : verdict.label());
        ArrayNode found = json.putArray("violations");
        for (ViolationCollector.Violation violation : violations) {
            ObjectNode entry = found.addObject();
            entry.put("check", violation.check().label());
            entry.put("atMillis", violation.atMicros() / 1_000.0);
            entry.put("text", violation.text());
        }
        json.put("committed", executedOperations);
        json.put("answered", replyCount);
        json.put("operations", options.operationCount());
        if (!latenciesMicros.isEmpty()) {
            json.putObject("latencyMillis")
                    .put("p50", latencyMillis(50))
                    .put("p99", latencyMillis(99))
                    .put("max", latencyMillis(100));
        }
        json.put("views", highestView);
        json.put("virtualMillis", virtualMillis);
        json.put("wallMillis", wallMillis);
        json.put("messages", messageCount);
        json.put("events", eventCount);
        json.put("traceHash", Long.toHexString(traceHash));
        json.put("moreThanFFaulty", tooManyFaulty);
        ObjectNode checks = json.putObject("checks");
        for (Check check : Check.values()) {
            checks.put(check.label(), violations.stream().noneMatch(violation -> violation.check() == check));
        }
        json.put("linearizabilityDecided", linearizabilityDecided);
        ObjectNode counts = json.putObject("probes");
        probeHits.forEach(counts::put);
        json.put("faults", firedFaults.size());
        json.put("stalled", runEvents.stalled());
        runEvents.unchecked().forEach(json.putArray("unchecked")::add);
        RunSummary.stallCause(this).ifPresent(cause -> json.put("stallCause", cause));
        ArrayNode requested = json.putArray("requestedFaults");
        for (RequestedFault fault : runEvents.faults()) {
            ObjectNode entry = requested.addObject().put("option", fault.option());
            entry.put("actions", fault.count().actions()).put("endedByGst", fault.endedByGst());
            if (!fault.acted()) {
                entry.put("reason", fault.reason()).put("example", fault.example());
            }
        }
        json.put("command", reproduceCommand());
        return json;
    }
}
