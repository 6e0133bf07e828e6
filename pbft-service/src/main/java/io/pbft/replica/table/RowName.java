package io.pbft.replica.table;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/** Internal. Finds the stored key of a row that an auditor names by its table and its key, without the service's code. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class RowName {
    private static final ObjectMapper JSON = new ObjectMapper().enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
    private static final String SYNTAX = "Pass one part as text, or all parts as a JSON array such as [\"west\",7]";

    private final String table;

    /** The encodings of each part, for all types that its text can have. */
    private final List<Map<PartType, String>> parts = new ArrayList<>();

    /**
     * Parses a key, which is a JSON array of its parts or the plain text of a single part.
     *
     * @throws IllegalArgumentException if the name of the table or the key is malformed
     */
    public RowName(String table, String key) {
        this.table = Layout.requireName(table);
        if (!key.startsWith("[") && !key.startsWith("{")) {
            addPart(key, List.of(PartType.values()));
            return;
        }
        try {
            JsonNode array = JSON.readTree(key);
            for (JsonNode part : array) {
                if (!array.isArray() || !(part.isIntegralNumber() || part.isTextual() || part.isBoolean())) {
                    throw new IllegalArgumentException("the key is not a flat array of values. " + SYNTAX);
                }
                addPart(
                        part.asText(),
                        part.isNumber()
                                ? List.of(PartType.INTEGER)
                                : List.of(PartType.TEXT, PartType.INSTANT, PartType.BYTES));
            }
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("the key is not valid JSON. " + SYNTAX, e);
        }
    }

    private void addPart(String text, List<PartType> types) {
        Map<PartType, String> encodings = new EnumMap<>(PartType.class);
        types.forEach(type -> encode(type, text).ifPresent(encoded -> encodings.put(type, encoded)));
        parts.add(encodings);
    }

    private static Optional<String> encode(PartType type, String text) {
        try {
            return Optional.of(type.encode(
                            switch (type) {
                                case TEXT -> text;
                                case INTEGER -> Long.valueOf(text);
                                case INSTANT -> Instant.parse(text);
                                case BYTES -> Bytes.wrap(Base64.getDecoder().decode(text));
                            })
                    .toUtf8());
        } catch (IllegalArgumentException | DateTimeException e) {
            return Optional.empty();
        }
    }

    /** Returns whether a stored key belongs to the table and starts with these parts. */
    public boolean matches(Bytes key) {
        String[] stored = key.toUtf8().split(PartType.END, -1);
        boolean matches = stored.length >= parts.size() + 2 && stored[0].equals(table);
        for (int i = 0; matches && i < parts.size(); i++) {
            matches = parts.get(i).containsValue(stored[i + 1] + PartType.END);
        }
        return matches;
    }

    /** Returns the key whose value {@link #storedKey} needs. */
    public Bytes layoutKey() {
        return Layout.path(Layout.LAYOUTS, table);
    }

    /**
     * Returns the stored key.
     *
     * @throws IllegalArgumentException if the table does not exist, or cannot have this key
     */
    public Bytes storedKey(Optional<Bytes> layout) {
        KeyType type = layout.filter(stored -> !stored.equals(Layout.DROPPED))
                .map(stored -> KeyType.parse(Layout.split(stored).get(0)))
                .orElseThrow(() -> new IllegalArgumentException(
                        "the service has no table " + table + ". Check the names of the service and the table"));
        String mismatch = "the keys of the table " + table + " have the parts [" + type + "]. " + SYNTAX;
        if (parts.size() != type.parts().size()) {
            throw new IllegalArgumentException(mismatch);
        }
        StringBuilder key = new StringBuilder();
        for (int i = 0; i < parts.size(); i++) {
            key.append(Optional.ofNullable(parts.get(i).get(type.parts().get(i)))
                    .orElseThrow(() -> new IllegalArgumentException(mismatch)));
        }
        return Layout.path(table).concat(KeyType.withinLimit(Bytes.utf8(key.toString())));
    }
}
