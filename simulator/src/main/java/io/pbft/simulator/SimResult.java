package io.pbft.simulator;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.MessageType;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.Findings;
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
 * @param committed the number of operations that correct replicas executed
 * @param highestView the highest view that a correct replica reached
 * @param wallMillis the elapsed real time, which is the only value that can differ between runs of the same seed
 * @param messages the number of messages sent, counted once per receiver
 * @param traffic the messages by type
 * @param latenciesMicros the client latency of each reply, in virtual microseconds
 * @param traceHash a hash that is equal for equal histories
 * @param searchCompleted whether the linearizability search finished for every key
 * @param firedFaults the random faults that occurred
 */
public record SimResult(
        SimOptions options,
        Verdict verdict,
        List<Findings.Violation> violations,
        long committed,
        long replyCount,
        long highestView,
        long virtualMillis,
        long wallMillis,
        long messages,
        SortedMap<MessageType, Traffic> traffic,
        List<Long> latenciesMicros,
        long events,
        long traceHash,
        boolean searchCompleted,
        boolean tooManyFaulty,
        Map<String, Long> probes,
        List<FaultPlan.Decision> firedFaults,
        String trace) {
    /** The overall outcome of a run. */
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
        probes = Collections.unmodifiableMap(new TreeMap<>(probes));
        firedFaults = List.copyOf(firedFaults);
    }

    /** Returns the command that reproduces this run. */
    public String command() {
        return "./pbft sim " + options.toCommandLine();
    }

    public ObjectNode toJson() {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("seed", options.seed());
        json.put("replicas", options.replicas());
        json.put("f", options.quorum().faulty());
        json.put("verdict", verdict.label());
        ArrayNode found = json.putArray("violations");
        for (Findings.Violation violation : violations) {
            ObjectNode one = found.addObject();
            one.put("check", violation.check().label());
            one.put("atMillis", violation.atMicros() / 1_000.0);
            one.put("text", violation.text());
        }
        json.put("committed", committed);
        json.put("answered", replyCount);
        json.put("operations", options.ops());
        json.put("views", highestView);
        json.put("virtualMillis", virtualMillis);
        json.put("wallMillis", wallMillis);
        json.put("messages", messages);
        json.put("events", events);
        json.put("traceHash", Long.toHexString(traceHash));
        json.put("moreThanFFaulty", tooManyFaulty);
        ObjectNode checks = json.putObject("checks");
        for (Check check : Check.values()) {
            checks.put(check.label(), violations.stream().noneMatch(violation -> violation.check() == check));
        }
        json.put("linearizabilityDecided", searchCompleted);
        ObjectNode counts = json.putObject("probes");
        probes.forEach(counts::put);
        json.put("faults", firedFaults.size());
        json.put("command", command());
        return json;
    }
}
