package io.pbft.cli.released;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reduces machine-readable output to the facts that a script can depend on, one line per fact. Adding a field, metric or label
 * only adds facts, so a build is compatible with a release if its facts include those of the release.
 */
final class OutputFacts {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** A single word is probably an enum value, unlike a message, a path or a digest. */
    private static final Pattern WORD = Pattern.compile("[A-Za-z_-]{1,30}");

    private static final Pattern TYPE = Pattern.compile("# TYPE (pbft_\\w+ \\w+)");
    private static final Pattern SAMPLE = Pattern.compile("(pbft_\\w+)\\{(.*)\\} .*");
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"([^\"]*)\"");

    private OutputFacts() {}

    /** Returns the facts of an HTTP response's body. An event stream does not end, so only its first event is read. */
    static Set<String> ofBody(String contentType, Stream<String> lines) throws IOException {
        if (contentType.startsWith("text/event-stream")) {
            String data =
                    lines.filter(line -> line.startsWith("data:")).findFirst().orElseThrow();
            return ofJson(data.substring("data:".length()));
        }
        String body = lines.collect(Collectors.joining("\n"));
        return contentType.startsWith("application/json") ? ofJson(body) : ofMetrics(body);
    }

    /** Returns the path and type of each field in a sequence of JSON documents, with the value of booleans and words. */
    static Set<String> ofJson(String documents) throws IOException {
        Set<String> facts = new TreeSet<>();
        try (MappingIterator<JsonNode> all = JSON.readerFor(JsonNode.class).readValues(documents)) {
            all.forEachRemaining(document -> collect("", document, facts));
        }
        return facts;
    }

    private static void collect(String path, JsonNode node, Set<String> facts) {
        if (node.isBoolean() || (node.isTextual() && WORD.matcher(node.asText()).matches())) {
            facts.add(path + " = " + node);
        }
        if (!path.isEmpty()) {
            facts.add(path + ": " + node.getNodeType().name().toLowerCase(Locale.ROOT));
        }
        if (node.isArray()) {
            node.forEach(element -> collect(path + "[]", element, facts));
        }
        node.properties().forEach(field -> collect(path + "." + field.getKey(), field.getValue(), facts));
    }

    /** Returns the name, type and labels of each pbft metric in Prometheus' text format. */
    static Set<String> ofMetrics(String text) {
        Set<String> facts = new TreeSet<>();
        for (String line : text.lines().toList()) {
            Matcher type = TYPE.matcher(line);
            Matcher sample = SAMPLE.matcher(line);
            if (type.matches()) {
                facts.add(type.group(1));
            } else if (sample.matches()) {
                LABEL.matcher(sample.group(2)).results().forEach(label -> {
                    facts.add(sample.group(1) + "{" + label.group(1) + "}");
                    if (WORD.matcher(label.group(2)).matches()) {
                        facts.add(sample.group(1) + "{" + label.group() + "}");
                    }
                });
            }
        }
        return facts;
    }
}
