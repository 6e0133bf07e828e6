package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.core.ExecutionParameters;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Generates the parameter reference from {@link ProtocolParameters} and {@link Limits}, and fails if the committed page
 * is stale. Descriptions come from the Javadoc, and ranges from the checks in the constructor.
 */
class ParameterReferenceTest {
    private static final Path PAGE = Path.of("../../docs/reference/parameters.md");
    private static final Path SOURCE = Path.of("../../protocol/src/main/java/io/pbft/protocol/ProtocolParameters.java");
    private static final String MARKER = "<!-- ParameterReferenceTest generates the rest of this page. -->\n";
    private static final Pattern CONSTANT = Pattern.compile("Limits\\.(\\w+)(?: / (\\d+))?");

    /** These do not affect execution, but votes, checkpoints or the release of every replica must be checked first. */
    private static final Set<String> LOG_PARAMETERS =
            Set.of("checkpointInterval", "window", "ledger", "preferredPrimary");

    @Test
    void pageMatchesTheCode() throws IOException, ReflectiveOperationException {
        String page = Files.readString(PAGE);
        assertThat(page).contains(MARKER);
        String generated = page.substring(0, page.indexOf(MARKER)) + MARKER + parameters() + limits();
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(PAGE, generated);
        }
        assertThat(Files.readString(PAGE))
                .as("%s is stale; run this test with -Ddocs.rewrite", PAGE)
                .isEqualTo(generated);
    }

    private static String parameters() throws IOException, ReflectiveOperationException {
        String source = Files.readString(SOURCE).replaceAll("\\s*\n\\s*(\\*(?!/)\\s*)?", " ");
        StringBuilder table = new StringBuilder("""

                ## Protocol parameters

                | Parameter | Default | Range | Description | Change |
                |---|---:|---|---|---|
                """);
        for (RecordComponent parameter : ProtocolParameters.class.getRecordComponents()) {
            String name = parameter.getName();
            String description = find(source, "@param " + name + " (.+?)\\.? (?:@param|\\*/)")
                    .group(1)
                    .replaceAll("\\{@(?:code|link) ([^}]+)}", "`$1`");
            Matcher range = find(source, "RangeCheck\\.check\\( ?\"" + name + "\", " + name + ", ([^,]+), ([^;]+)\\);");
            table.append(row(
                    "`" + name + "`",
                    number((int) parameter.getAccessor().invoke(ProtocolParameters.DEFAULT)),
                    bound(range.group(1)) + " to " + bound(range.group(2)),
                    Character.toUpperCase(description.charAt(0)) + description.substring(1) + ".",
                    isAgreed(name) ? "agreed" : "rolling"));
        }
        return table.toString();
    }

    private static boolean isAgreed(String name) {
        return LOG_PARAMETERS.contains(name)
                || Stream.of(ExecutionParameters.class.getRecordComponents())
                        .anyMatch(component -> component.getName().equals(name));
    }

    /** Renders a literal, a constant of {@link Limits}, or an expression over other parameters. */
    private static String bound(String expression) throws ReflectiveOperationException {
        Matcher constant = CONSTANT.matcher(expression);
        if (constant.matches()) {
            long divisor = constant.group(2) == null ? 1 : Long.parseLong(constant.group(2));
            return number(Limits.class.getField(constant.group(1)).getLong(null) / divisor);
        }
        return expression.matches("[\\d_]+")
                ? number(Long.parseLong(expression.replace("_", "")))
                : expression.replaceAll("[a-z]\\w+", "`$0`").replace("*", "\u00d7");
    }

    private static String limits() {
        return """

                ## Fixed limits

                A configuration is rejected if its [largest possible message](wire-format.md) is too large.

                | Item | Limit |
                |---|---|
                """
                + row("Replicas", Limits.REPLICAS_MIN + " to " + Limits.REPLICAS_MAX)
                + row("Clients", number(Limits.CLIENTS_MAX))
                + row("Operation", bytes(Limits.OPERATION_BYTES_MAX))
                + row("Result", bytes(Limits.RESULT_BYTES_MAX))
                + row("Key in the state", bytes(Limits.KEY_BYTES_MAX))
                + row("Value in the state", bytes(Limits.VALUE_BYTES_MAX))
                + row("Value in the key-value service", bytes(KvOperation.VALUE_BYTES_MAX))
                + row(
                        "Request (operations under one client signature)",
                        number(Limits.REQUEST_OPERATIONS_MAX) + " operations and " + bytes(Limits.REQUEST_BYTES_MAX))
                + row(
                        "Batch",
                        number(Limits.BATCH_REQUESTS_MAX) + " requests, " + number(Limits.BATCH_OPERATIONS_MAX)
                                + " operations and " + bytes(Limits.BATCH_BYTES_MAX))
                + row("Operations in the log before an early checkpoint", bytes(Limits.LOG_BYTES_MAX))
                + row("Network message", bytes(Limits.FRAME_BYTES_MAX));
    }

    private static Matcher find(String source, String pattern) {
        Matcher matcher = Pattern.compile(pattern).matcher(source);
        assertThat(matcher.find()).as("%s contains %s", SOURCE, pattern).isTrue();
        return matcher;
    }

    private static String row(String... cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }

    private static String bytes(long count) {
        if (count % (1 << 20) == 0) {
            return number(count >> 20) + " MiB";
        }
        return count % (1 << 10) == 0 ? number(count >> 10) + " KiB" : number(count) + " bytes";
    }

    private static String number(long value) {
        return String.format(Locale.ROOT, "%,d", value);
    }
}
