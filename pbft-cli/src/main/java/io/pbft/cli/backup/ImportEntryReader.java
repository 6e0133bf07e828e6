package io.pbft.cli.backup;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.core.io.JsonEOFException;
import io.pbft.cli.text.Encoding;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.support.text.Json;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Parses the input of {@code pbft import}: JSON objects such as {@code {"key":"greeting","value":"hello"}}, either one
 * after another or in an array. The layout is free, but other fields are refused. Memory use is bounded by the size
 * of the largest permitted value. Not thread-safe.
 */
final class ImportEntryReader implements Closeable {
    private static final String BASE64_SUFFIX = "Base64";
    private static final Set<String> FIELDS = Set.of("key", "key" + BASE64_SUFFIX, "value", "value" + BASE64_SUFFIX);
    private static final String EXAMPLE = "{\"key\":\"greeting\",\"value\":\"hello\"}";

    private static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    // Leaves room for Base64. The exact limits are checked after decoding.
                    .maxStringLength(2 * KvOperation.VALUE_BYTES_MAX)
                    .build())
            .build();

    /** A parsed object, and the line on which it starts. */
    public record Entry(long line, KvOperation.Put put) {}

    /** The input cannot be imported. The message names the line and the cause. */
    static final class InvalidInput extends IOException {
        private static final long serialVersionUID = 1L;

        private InvalidInput(long line, String problem, Exception cause) {
            super("line " + line + ": " + problem, cause);
        }
    }

    private final JsonParser parser;
    private long entryLine = 1;

    ImportEntryReader(InputStream in) throws IOException {
        this.parser = JSON.createParser(in);
    }

    /**
     * Returns the next entry, or empty at the end of the input.
     *
     * @throws InvalidInput if the next entry is malformed or exceeds a limit
     */
    public Optional<Entry> next() throws IOException {
        try {
            return advanceToObject() ? Optional.of(new Entry(entryLine, readObject())) : Optional.empty();
        } catch (IllegalArgumentException e) {
            throw new InvalidInput(entryLine, String.valueOf(e.getMessage()), e);
        } catch (StreamConstraintsException e) {
            throw errorAtCurrentLine(
                    "a field is too large or too deeply nested (a key has at most " + Limits.KEY_BYTES_MAX
                            + " bytes, and a value at most " + KvOperation.VALUE_BYTES_MAX + ")",
                    e);
        } catch (JsonEOFException e) {
            throw errorAtCurrentLine("the input is truncated: it ends inside a JSON document", e);
        } catch (JsonProcessingException e) {
            throw errorAtCurrentLine(
                    "invalid JSON (" + e.getOriginalMessage() + "); expected objects such as " + EXAMPLE
                            + " in uncompressed UTF-8, with keyBase64 and valueBase64 for binary data",
                    e);
        }
    }

    private InvalidInput errorAtCurrentLine(String problem, Exception cause) {
        return new InvalidInput(parser.currentLocation().getLineNr(), problem, cause);
    }

    /** Moves to the start of the next object, stepping into and out of top-level arrays. */
    private boolean advanceToObject() throws IOException {
        JsonToken token = parser.nextToken();
        while (token == JsonToken.END_ARRAY
                || (token == JsonToken.START_ARRAY && parser.getParsingContext().getNestingDepth() == 1)) {
            token = parser.nextToken();
        }
        if (token == null) {
            return false;
        }
        entryLine = parser.currentTokenLocation().getLineNr();
        if (token != JsonToken.START_OBJECT) {
            throw new IllegalArgumentException("expected a JSON object such as " + EXAMPLE);
        }
        return true;
    }

    private KvOperation.Put readObject() throws IOException {
        Map<String, String> fields = new HashMap<>();
        for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
            JsonToken value = parser.nextToken();
            if (!FIELDS.contains(name)) {
                throw new IllegalArgumentException("the field " + Json.quoteForTerminal(Bytes.utf8(name))
                        + " is unknown. Convert the exports of other tools to objects such as " + EXAMPLE
                        + ". etcd and Consul write Base64, which belongs in keyBase64 or valueBase64");
            }
            if (value == JsonToken.VALUE_NULL) {
                continue;
            }
            if (value != JsonToken.VALUE_STRING) {
                throw new IllegalArgumentException("\"" + name + "\" must be a string in double quotes");
            } else if (fields.put(name, parser.getText()) != null) {
                throw new IllegalArgumentException("\"" + name + "\" occurs twice in one object");
            }
        }
        return new KvOperation.Put(decodeField(fields, "key"), decodeField(fields, "value"));
    }

    private Bytes decodeField(Map<String, String> fields, String name) {
        String plain = fields.get(name);
        String encoded = fields.get(name + BASE64_SUFFIX);
        if (plain == null && encoded != null) {
            return Encoding.BASE64.decode(encoded);
        }
        if (plain == null || encoded != null) {
            throw new IllegalArgumentException(
                    "expected exactly one of \"" + name + "\" and \"" + name + BASE64_SUFFIX + "\"");
        }
        // Encoding would replace an unpaired surrogate with '?', so that different keys would become the same key.
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(plain)) {
            throw new IllegalArgumentException("\"" + name + "\" contains an unpaired surrogate escape, which is not"
                    + " valid Unicode (use " + name + BASE64_SUFFIX + " for binary data)");
        }
        // Jackson rejects invalid UTF-8, but its reader for UTF-16 replaces invalid text.
        if (parser.getInputSource() instanceof Reader && plain.contains("\uFFFD")) {
            throw new IllegalArgumentException("\"" + name + "\" contains invalid UTF-16 or the replacement character"
                    + " U+FFFD (check the text, and save the file as UTF-8)");
        }
        return Bytes.utf8(plain);
    }

    @Override
    public void close() throws IOException {
        parser.close();
    }
}
