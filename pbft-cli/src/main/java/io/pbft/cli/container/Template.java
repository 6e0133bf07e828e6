package io.pbft.cli.container;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Replaces the {@code @NAME@} placeholders in a resource. Values are not escaped, so callers must validate them. */
final class Template {
    private static final Pattern PLACEHOLDER = Pattern.compile("@([A-Z_]+)@");

    private Template() {}

    static String fill(String resource, Map<String, ?> values) {
        try (InputStream in = Objects.requireNonNull(Template.class.getResourceAsStream(resource), resource)) {
            return PLACEHOLDER
                    .matcher(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                    .replaceAll(found ->
                            Matcher.quoteReplacement(Objects.requireNonNull(values.get(found.group(1)), found.group())
                                    .toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
