package io.pbft.gateway;

import java.util.List;
import java.util.regex.Pattern;

/** Parses the header {@code Idempotency-Key}, whose value is bare, or a quoted string of RFC 8941 as in the IETF draft. */
final class IdempotencyKeys {
    private static final Pattern BARE = Pattern.compile("[ -~]{1,255}");
    private static final Pattern QUOTED = Pattern.compile("\"(?:[ -~&&[^\"\\\\]]|\\\\[\"\\\\]){1,255}+\"");

    private IdempotencyKeys() {}

    /**
     * Returns the forms of a key, starting with the one in the header.
     *
     * @throws RequestException unless there is exactly one valid value
     */
    static List<String> spellings(List<String> values) {
        String key = values.size() == 1 ? values.get(0) : "";
        if (QUOTED.matcher(key).matches()) {
            String bare = key.substring(1, key.length() - 1).replaceAll("\\\\(.)", "$1");
            // A content that looks quoted has no bare form, because that form would name a different key.
            return QUOTED.matcher(bare).matches() ? List.of(key) : List.of(key, bare);
        }
        if (!BARE.matcher(key).matches()) {
            throw new RequestException(400, "expected one Idempotency-Key of 1 to 255 printable ASCII characters");
        }
        return List.of(key, '"' + key.replace("\\", "\\\\").replace("\"", "\\\"") + '"');
    }
}
