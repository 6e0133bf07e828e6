package io.pbft.audit.trial;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;

/** Collects the findings of {@code pbft service try}, both as lines and as JSON. */
public final class TrialReport {
    private final ObjectNode document = Json.object();
    private final ArrayNode faults = document.putArray("faults");
    private final ArrayNode warnings = document.putArray("warnings");
    private final List<String> lines = new ArrayList<>();

    public ObjectNode json() {
        return document;
    }

    public void line(String label, String text) {
        lines.add(String.format("%-15s%s", label, text));
    }

    /** @param code identifies the check in JSON, and must not change after a release */
    public void fault(String code, String message) {
        faults.addObject().put("code", code).put("message", message);
    }

    public void warn(String message) {
        warnings.add(message);
    }

    public boolean hasFaults() {
        return !faults.isEmpty();
    }

    public void print(PrintWriter out, boolean asJson) {
        if (asJson) {
            Json.print(out, document.put("passed", !hasFaults()));
            return;
        }
        // The messages of the jar's code must not imitate further lines of the report.
        lines.forEach(line -> out.println(TerminalText.escapeLine(line)));
        warnings.forEach(warning -> out.println(TerminalText.escapeLine("Note: " + warning.asText())));
        faults.forEach(fault -> out.println(
                TerminalText.escapeLine("Fault: " + fault.path("message").asText())));
        out.println(hasFaults() ? "The jar failed the trial." : "The jar passed the trial.");
        out.flush();
    }
}
