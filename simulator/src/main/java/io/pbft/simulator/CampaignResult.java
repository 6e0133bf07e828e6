package io.pbft.simulator;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.summary.RequestedFault;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The result of a campaign. Results of shards can be merged through their JSON form. Not thread-safe. */
public final class CampaignResult {
    /** The maximum number of failures that are stored in detail. Later failures are only counted. */
    static final int FAILURES_MAX = 200;

    private static final String ACTED = "acted ";

    private final Map<String, Long> counts = new TreeMap<>();
    private final Map<String, Long> probeHits = new TreeMap<>();
    private final Map<Long, ObjectNode> failures = new TreeMap<>();

    void count(String name, long by) {
        counts.merge(name, by, Long::sum);
    }

    /** Records whether a fault that the user requested acted in one seed. */
    void countAction(RequestedFault fault) {
        count(ACTED + fault.option(), fault.acted() ? 1 : 0);
    }

    /** Returns a line for each fault that the user requested, with the number of seeds in which it acted. */
    public List<String> describeActions() {
        return counts.entrySet().stream()
                .filter(count -> count.getKey().startsWith(ACTED))
                .map(count -> count.getKey().substring(ACTED.length()) + " acted in " + count.getValue() + " of "
                        + count("seeds") + " seeds"
                        + (count.getValue() == 0 ? ", so the campaign is inconclusive" : ""))
                .toList();
    }

    void addProbeHits(String name, long by) {
        probeHits.merge(name, by, Long::sum);
    }

    void addFailure(long seed, ObjectNode failure) {
        if (failures.size() < FAILURES_MAX) {
            failures.put(seed, failure);
        }
    }

    public long count(String name) {
        return counts.getOrDefault(name, 0L);
    }

    /** Returns whether every seed passed. */
    public boolean allPassed() {
        return count("ok") == count("seeds");
    }

    /** Returns whether every seed passed, but a fault that the user requested acted in none. */
    public boolean isInconclusive() {
        return allPassed()
                && counts.entrySet().stream()
                        .anyMatch(count -> count.getKey().startsWith(ACTED) && count.getValue() == 0);
    }

    /** Returns the rare code paths that no seed reached. See {@link CoverageProbes}. */
    List<String> probesNeverHit() {
        return CoverageProbes.probesNotHit(probeHits.keySet());
    }

    public ObjectNode toJson() {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("verdict", isInconclusive() ? "inconclusive" : allPassed() ? "ok" : "failed");
        ObjectNode sums = json.putObject("counts");
        counts.forEach(sums::put);
        ArrayNode failed = json.putArray("failures");
        failures.values().forEach(failed::add);
        ObjectNode seen = json.putObject("probes");
        probeHits.forEach(seen::put);
        ArrayNode never = json.putArray("probesNeverHit");
        probesNeverHit().forEach(never::add);
        return json;
    }

    /** Adds the result of another shard, in the format of {@link #toJson}. */
    void merge(JsonNode other) {
        other.path("counts")
                .properties()
                .forEach(at -> count(at.getKey(), at.getValue().asLong()));
        other.path("probes")
                .properties()
                .forEach(at -> addProbeHits(at.getKey(), at.getValue().asLong()));
        for (JsonNode failure : other.path("failures")) {
            addFailure(failure.path("seed").asLong(), failure.deepCopy());
        }
    }
}
