package io.pbft.simulator.report;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.summary.RunSummary;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.SortedMap;

/**
 * Renders a run as a self-contained HTML page that embeds its styles, script and data. The diagram is drawn on a
 * canvas, and only the visible part is drawn, so that it stays responsive with ten thousand messages. The page also
 * lists the events as text, one per line, for {@code grep} and for readers without JavaScript. The same run always
 * produces the same page. Stateless and thread-safe.
 */
public final class HtmlReport {
    /** The number of event lines per block. Blocks spare the browser from laying out megabytes of text together. */
    static final int LINES_PER_BLOCK = 250;

    private HtmlReport() {}

    /** A run on the page, with its anchor name and an introduction for the reader. */
    private record RunSection(String name, String introduction, SimResult result, ReportModel model) {
        RunSection(String name, String introduction, SimResult result) {
            this(name, introduction, result, ReportModel.of(result));
        }
    }

    /**
     * Renders the page for {@code result}.
     *
     * @throws IllegalArgumentException if the result has no trace; request a report or a trace in the run's options
     */
    public static String render(SimResult result) {
        return renderPage(List.of(new RunSection("whole", "", result)));
    }

    /**
     * Renders the page for a failed run. It opens on the minimized run and links to the original run.
     *
     * @param smallest the minimized run, including its trace
     * @throws IllegalArgumentException if either result has no trace
     */
    public static String render(SimResult result, SimResult smallest) {
        return renderPage(List.of(
                new RunSection(
                        "smallest",
                        "This is the smallest run found that fails in the same way. "
                                + "<a href=\"#whole\">Show the original run</a> ("
                                + result.messageCount() + " messages).",
                        smallest),
                new RunSection(
                        "whole",
                        "This is the original run. "
                                + "<a href=\"#smallest\">Show the smallest run found that fails in the same way</a> ("
                                + smallest.messageCount() + " messages).",
                        result)));
    }

    private static String renderPage(List<RunSection> parts) {
        SimResult originalResult = parts.get(parts.size() - 1).result;
        String title = "PBFT run, seed " + originalResult.options().seed() + ": " + RunSummary.outcome(originalResult);
        StringBuilder page = new StringBuilder(1 << 20);
        for (String line : readResource("page.html").split("(?=\\{\\{)|(?<=\\}\\})")) {
            switch (line) {
                case "{{title}}" -> page.append(escapeHtml(title));
                case "{{css}}" -> page.append(readResource("report.css"));
                case "{{js}}" -> page.append(readResource("report.js"));
                case "{{guide}}" -> page.append(readResource("guide.html"));
                case "{{data}}" -> parts.forEach(part -> data(part, page));
                case "{{verdict}}" -> parts.forEach(part -> appendHeader(part, page));
                case "{{events}}" -> parts.forEach(part -> appendEventList(part, page));
                default -> page.append(line);
            }
        }
        return page.toString();
    }

    private static void data(RunSection part, StringBuilder page) {
        page.append("<script type=\"application/json\" data-run=\"")
                .append(part.name)
                .append("\">")
                .append(scriptSafeJson(data(part.model, part.result)))
                .append("</script>\n");
    }

    private static void appendHeader(RunSection part, StringBuilder page) {
        page.append("<section data-run=\"").append(part.name).append("\">\n");
        if (!part.introduction.isEmpty()) {
            page.append("<p class=\"note\">").append(part.introduction).append("</p>\n");
        }
        appendVerdict(part.model, part.result, page);
        page.append("<details><summary>Run options and how to reproduce it</summary>\n");
        appendOptions(part.result, page);
        page.append("</details>\n</section>\n");
    }

    private static void appendEventList(RunSection part, StringBuilder page) {
        page.append("<div class=\"list\" data-run=\"").append(part.name).append("\">\n");
        appendEvents(part.model.eventLines(), page);
        page.append("</div>\n");
    }

    private static ObjectNode data(ReportModel model, SimResult result) {
        ObjectNode json = model.toJson();
        SimOptions options = result.options();
        json.put("failed", result.verdict() != SimResult.Verdict.OK);
        json.put("n", options.replicas());
        json.put("f", options.quorum().faulty());
        json.put("quorum", options.quorum().quorum());
        json.put("probe", Request.PROBE_NUMBER);
        json.put("gst", options.net().gstMicros());
        json.put("window", options.parameters().window());
        json.put("tick", options.parameters().tickMillis() * 1_000L);
        ArrayNode violations = json.putArray("violations");
        for (ViolationCollector.Violation violation : result.violations()) {
            violations
                    .addObject()
                    .put("check", violation.check().label())
                    .put("at", violation.atMicros())
                    .put("text", violation.text());
        }
        return json;
    }

    private static void appendVerdict(ReportModel model, SimResult result, StringBuilder page) {
        page.append("<p class=\"verdict ").append(RunSummary.outcome(result)).append("\"><strong>");
        page.append(RunSummary.headline(result)).append("</strong></p>\n<pre class=\"summary\">");
        page.append(escapeHtml(String.join("\n", RunSummary.details(result)))).append("</pre>\n");
        appendViolations(result, page);
        model.firstByzantineEvent().ifPresent(event -> appendEventLink("First Byzantine message", event, model, page));
        model.violationEvent().ifPresent(event -> appendEventLink("Violation detected at", event, model, page));
        if (model.firstByzantineEvent().isEmpty() && result.verdict() != SimResult.Verdict.OK) {
            page.append("<p class=\"note\">")
                    .append(describeFaults(result.options()))
                    .append("</p>\n");
        }
    }

    /** Explains each failed check. */
    private static void appendViolations(SimResult result, StringBuilder page) {
        List<Check> checks = result.violations().stream()
                .map(ViolationCollector.Violation::check)
                .distinct()
                .toList();
        if (checks.isEmpty()) {
            return;
        }
        page.append("<ul class=\"violations\">\n");
        for (Check check : checks) {
            page.append("<li><strong>").append(check.label()).append("</strong>: ");
            page.append(escapeHtml(explainViolation(check)));
            page.append("</li>\n");
        }
        page.append("</ul>\n");
    }

    private static void appendEventLink(String label, int event, ReportModel model, StringBuilder page) {
        page.append("<p class=\"note\">")
                .append(label)
                .append(": <a href=\"#\" data-event=\"")
                .append(event)
                .append("\">")
                .append(escapeHtml(model.eventLines().get(event).strip()))
                .append("</a></p>\n");
    }

    private static String describeFaults(SimOptions options) {
        boolean twins = options.byzantineReplicas().values().stream()
                .flatMap(List::stream)
                .anyMatch(spec -> spec.name().equals("twin"));
        if (twins) {
            return "No single message is invalid. Each twin (such as r0 and r0') follows the protocol, but both sign"
                    + " with the same key.";
        }
        return options.faultyReplicas().isEmpty() && options.byzantineClients().isEmpty()
                ? "This run has no Byzantine nodes, so a correct node caused the violation."
                : "No message was tampered with in this run. The event list shows any withheld messages.";
    }

    private static void appendOptions(SimResult result, StringBuilder page) {
        page.append("<p>Reproduce: <code class=\"command\">")
                .append(escapeHtml(result.reproduceCommand()))
                .append("</code> <button class=\"copy\">copy</button></p>\n<table>\n");
        appendRow("seed", Long.toString(result.options().seed()), page);
        appendRow(
                "replicas",
                result.options().replicas() + ", at most f = "
                        + result.options().quorum().faulty() + " may be faulty, a quorum is "
                        + result.options().quorum().quorum(),
                page);
        appendBehaviours("replica", result.options().byzantineReplicas(), page);
        appendBehaviours("client", result.options().byzantineClients(), page);
        appendRow("random faults", Integer.toString(result.firedFaults().size()), page);
        appendRow("trace", Long.toHexString(result.traceHash()), page);
        page.append("</table>\n");
    }

    private static <T> void appendBehaviours(String kind, SortedMap<Integer, List<T>> byNode, StringBuilder page) {
        byNode.forEach((node, specs) -> appendRow("Byzantine " + kind + " " + node, String.valueOf(specs), page));
    }

    private static void appendRow(String name, String value, StringBuilder page) {
        page.append("<tr><th>")
                .append(escapeHtml(name))
                .append("</th><td>")
                .append(escapeHtml(value))
                .append("</td></tr>\n");
    }

    private static void appendEvents(List<String> lines, StringBuilder page) {
        for (int i = 0; i < lines.size(); i += LINES_PER_BLOCK) {
            // Browsers drop the first line break in a <pre>.
            page.append("<pre>\n");
            for (int k = i; k < Math.min(lines.size(), i + LINES_PER_BLOCK); k++) {
                page.append(escapeHtml(lines.get(k))).append('\n');
            }
            page.append("</pre>\n");
        }
    }

    /** Explains a violation of {@code check} to a first-time reader. */
    static String explainViolation(Check check) {
        return switch (check) {
            case AGREEMENT -> "Two correct replicas executed different batches at the same sequence number.";
            case VALIDITY ->
                "A correct replica executed an operation that no client signed, or used an invalid timestamp.";
            case ACCESS ->
                "A correct replica served a client that the log does not authorize, or used the wrong key or"
                        + " permissions.";
            case BORDERS -> "A correct replica changed eras without a valid proof, or voted outside its era.";
            case EXACTLY_ONCE -> "An operation was executed twice.";
            case PROMISES ->
                "A correct replica signed two votes that contradict each other,"
                        + " or voted in a view that it had left.";
            case CERTIFICATES ->
                "A correct replica journaled or sent an invalid certificate,"
                        + " or started a view whose PRE-PREPAREs do not follow from its VIEW-CHANGEs.";
            case MODEL -> "A correct replica took a step that the protocol model does not allow.";
            case PERSISTENCE ->
                "A replica sent a vote that was neither durable nor reserved, so it could contradict the vote"
                        + " after a crash.";
            case DURABILITY -> "An operation is not in the log at the sequence number that its reply reported.";
            case LINEARIZABILITY -> "No order of the operations explains the results that clients received.";
            case REPLAY -> "Replaying the log produces different results than clients received.";
            case CHECKPOINTS ->
                "Correct replicas have different states at a checkpoint, or a state that does not match the log.";
            case RECEIPTS -> "A client accepted a receipt that a third party cannot verify.";
            case EVIDENCE -> "A replica stored evidence that is invalid or accuses a correct node.";
            case FOLLOWERS -> "A subscriber received events that do not match the log.";
            case BLAME -> "A fork of the ledger was not proven, or the wrong replicas were named.";
            case LEDGER -> "Correct replicas have different ledgers, or a certified entry is on no correct disk.";
            case MEMORY -> "A window, queue or journal grew beyond its limit.";
            case ROBUSTNESS ->
                "A correct node threw an exception, which no message or disk fault may cause,"
                        + " or a correct replica rejected a correct peer's message.";
            case LIVENESS ->
                "With the network stable and at most f replicas faulty,"
                        + " some work did not complete within the time limit.";
            case CALM -> "Replicas changed the view although nothing was wrong.";
            case SUCCESS -> "Every operation of the state machine failed, so the run tests nothing.";
        };
    }

    /** Serializes JSON so that no data can close the enclosing script element. */
    static String scriptSafeJson(ObjectNode json) {
        try {
            return new ObjectMapper()
                    .writeValueAsString(json)
                    .replace("<", "\\u003c")
                    .replace(">", "\\u003e")
                    .replace("&", "\\u0026");
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize the report as JSON", e);
        }
    }

    static String escapeHtml(String plain) {
        return plain.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }

    private static String readResource(String name) {
        try (InputStream in = HtmlReport.class.getResourceAsStream(name)) {
            if (in == null) {
                throw new IllegalStateException("the simulator's jar lacks " + name);
            }
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read " + name, e);
        }
    }
}
