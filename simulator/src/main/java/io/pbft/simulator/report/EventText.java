package io.pbft.simulator.report;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.MessageNames;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Formats an event as a line of text with the time in milliseconds, the kind, the node and the named fields. */
final class EventText {
    private static final int DIGEST_CHARS = 8;
    private static final Set<String> HEADER_FIELDS = Set.of("t", "e", "from", "to", "m", "key", "id");

    private EventText() {}

    static String formatMessage(JsonNode line, String behaviour) {
        StringBuilder out = linePrefix(line.path("t").asLong(), line.path("e").asText());
        out.append(String.format(
                Locale.ROOT,
                "%-3s → %-3s %-13s",
                line.path("from").asText(),
                line.path("to").asText(),
                typeName(line)));
        appendFields(line, out);
        out.append(" #").append(line.path("id").asText());
        return out.append(behaviour.isEmpty() ? "" : "  LIE: " + behaviour).toString();
    }

    static String formatEvent(TraceEvent event, JsonNode line, List<NodeLane> lanes) {
        StringBuilder out = linePrefix(event.atMicros(), event.kind());
        out.append(String.format(
                Locale.ROOT,
                "%-3s ",
                event.laneIndex() < 0 ? "" : lanes.get(event.laneIndex()).name()));
        switch (event.kind()) {
            case "execute" ->
                out.append("seq ")
                        .append(event.firstValue())
                        .append(", operations ")
                        .append(event.secondValue());
            case "note" ->
                out.append("view ")
                        .append(event.firstValue())
                        .append(" seq ")
                        .append(event.secondValue())
                        .append(' ');
            case "ask", "read" ->
                out.append("operation ").append(event.firstValue()).append(": ");
            case "answer", "read-answer" -> {
                out.append("operation ").append(event.firstValue());
                out.append(event.secondValue() > 0 ? " at seq " + event.secondValue() : "")
                        .append(": ");
            }
            case "marks" ->
                out.append("stable ")
                        .append(event.firstValue())
                        .append(", executed ")
                        .append(event.secondValue());
            case "timer" ->
                out.append(
                        event.detail().isEmpty()
                                ? "stopped"
                                : "runs for " + event.firstValue() + " of " + event.secondValue() + " ticks: ");
            case "lie" -> {
                out.append("to ").append(line.path("to").asText()).append(": ");
            }
            case "delay" ->
                out.append("by ").append(formatMillis(event.secondValue())).append(" ms: ");
            default -> {}
        }
        out.append(event.detail().replace('\n', ' '));
        if (line.has("instead")) {
            out.append("; honest: ").append(typeName(line.path("instead")));
            appendFields(line.path("instead"), out);
        }
        return out.toString();
    }

    private static String typeName(JsonNode message) {
        return MessageNames.of(MessageType.valueOf(message.path("m").asText()));
    }

    private static StringBuilder linePrefix(long atMicros, String kind) {
        return new StringBuilder(String.format(Locale.ROOT, "%12s %-9s ", formatMillis(atMicros), kind));
    }

    private static void appendFields(JsonNode line, StringBuilder out) {
        for (Map.Entry<String, JsonNode> field : line.properties()) {
            if (!HEADER_FIELDS.contains(field.getKey())) {
                String value = field.getValue().asText().replace(Long.toString(Request.PROBE_NUMBER), "probe");
                boolean digest = field.getKey().equals("digest") && value.length() > DIGEST_CHARS;
                out.append(' ').append(field.getKey()).append(' ');
                out.append(digest ? value.substring(0, DIGEST_CHARS) : value.isEmpty() ? "-" : value);
            }
        }
    }

    static String formatMillis(long micros) {
        return String.format(Locale.ROOT, "%.3f", micros / 1e3);
    }
}
