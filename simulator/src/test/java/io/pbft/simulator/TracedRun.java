package io.pbft.simulator;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** A run and its parsed trace lines. */
public record TracedRun(SimResult result, List<JsonNode> lines) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** A Byzantine message, as the correct message that it replaced and the trace line of its send. */
    public record ForgedMessage(JsonNode honest, JsonNode sent) {}

    public static TracedRun run(String line) {
        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))), true);
        List<JsonNode> lines = new ArrayList<>();
        result.trace().lines().forEach(text -> lines.add(read(text)));
        return new TracedRun(result, List.copyOf(lines));
    }

    private static JsonNode read(String text) {
        try {
            return JSON.readTree(text);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException(text, e);
        }
    }

    public List<JsonNode> events(String event, Predicate<JsonNode> which) {
        return lines.stream()
                .filter(line -> line.path("e").asText().equals(event) && which.test(line))
                .toList();
    }

    /** Returns the messages of one type that {@code node} sent. */
    public List<JsonNode> sent(String node, String type) {
        return events(
                "send",
                line -> text(line, "from").equals(node) && text(line, "m").equals(type));
    }

    /** Returns the messages that one behaviour of {@code node} altered or invented. */
    public List<ForgedMessage> forgeries(String node, String behaviour) {
        List<ForgedMessage> lies = new ArrayList<>();
        for (int i = 0; i < lines.size(); i++) {
            JsonNode lie = lines.get(i);
            if (text(lie, "e").equals("lie")
                    && text(lie, "at").equals(node)
                    && text(lie, "detail").equals(behaviour)) {
                JsonNode sent = lines.get(i + 1);
                // A message that is dropped immediately still has a send line.
                if (text(sent, "from").equals(node) && text(sent, "key").equals(text(lie, "key"))) {
                    lies.add(new ForgedMessage(lie.path("instead"), sent));
                }
            }
        }
        return lies;
    }

    public static String text(JsonNode line, String field) {
        return line.path(field).asText();
    }

    public static long number(JsonNode line, String field) {
        return line.path(field).asLong();
    }
}
