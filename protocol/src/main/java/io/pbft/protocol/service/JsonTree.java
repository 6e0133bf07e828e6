package io.pbft.protocol.service;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.BigIntegerNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.fasterxml.jackson.databind.node.DoubleNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.LongNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * Parses the input of the strict and exact formats, as RFC 8259 defines it. Each number retains its text, so that it is not
 * rounded before its type is known.
 *
 * <p>The accepted input is replicated, and versions of Jackson's parser disagree on malformed text. Creating that parser also
 * takes longer than reading a typical row.
 */
final class JsonTree {
    static final int DEPTH_MAX = 128;
    private static final int NUMBER_CHARS_MAX = 500;
    private static final int LONG_CHARS_MAX = 18;

    /** The exponent is short, because JDK versions disagree on the largest exponent of a BigDecimal. */
    private static final Pattern NUMBER = Pattern.compile("-?(0|[1-9]\\d*)(\\.\\d+)?([eE][+-]?\\d{1,3})?");

    static final String SYNTAX =
            "one JSON value in UTF-8, with no repeated field, at most " + DEPTH_MAX + " levels, and numbers of at most "
                    + NUMBER_CHARS_MAX + " characters whose exponent has at most 3 digits.";

    private final String text;
    private final boolean exact;
    private int next;

    private JsonTree(String text, boolean exact) {
        this.text = text;
        this.exact = exact;
        this.next = text.startsWith("\uFEFF") ? 1 : 0;
    }

    /**
     * Returns the value, or throws if the input does not match {@link #SYNTAX}.
     *
     * @param exact whether to reject blank input, and an unpaired surrogate in a value as well as in a name
     */
    static JsonNode parse(Bytes bytes, boolean exact) throws IOException {
        MeteredJson.chargeInput(bytes);
        JsonTree in = new JsonTree(bytes.toUtf8(), exact);
        // The decoder has replaced any malformed UTF-8 with this character.
        in.require(in.text.indexOf('\uFFFD') < 0 || Bytes.utf8(in.text).equals(bytes));
        JsonNode value = in.peek() < 0 && !exact ? MissingNode.getInstance() : in.value(1);
        in.require(in.peek() < 0);
        return value;
    }

    static boolean isNumber(String text) {
        return text.length() <= NUMBER_CHARS_MAX && NUMBER.matcher(text).matches();
    }

    private JsonNode value(int depth) throws IOException {
        if (skip('"')) {
            return TextNode.valueOf(string(exact));
        } else if (depth <= DEPTH_MAX && skip('{')) {
            ObjectNode object = JsonNodeFactory.instance.objectNode();
            while (!skip('}')) {
                require((object.isEmpty() || skip(',')) && skip('"'));
                String name = string(true);
                require(skip(':') && object.replace(name, value(depth + 1)) == null);
            }
            return object;
        } else if (depth <= DEPTH_MAX && skip('[')) {
            ArrayNode array = JsonNodeFactory.instance.arrayNode();
            while (!skip(']')) {
                require(array.isEmpty() || skip(','));
                array.add(value(depth + 1));
            }
            return array;
        }
        int start = next;
        while (next < text.length() && ",]} \t\n\r".indexOf(text.charAt(next)) < 0) {
            next++;
        }
        String word = text.substring(start, next);
        return switch (word) {
            case "null" -> NullNode.getInstance();
            case "true", "false" -> BooleanNode.valueOf(word.equals("true"));
            default -> number(word);
        };
    }

    private JsonNode number(String word) throws IOException {
        require(isNumber(word));
        if (word.indexOf('.') >= 0 || word.indexOf('e') >= 0 || word.indexOf('E') >= 0) {
            return new DoubleNode(Double.parseDouble(word)) {
                @Override
                public String asText() {
                    return word;
                }

                @Override
                public BigDecimal decimalValue() {
                    return new BigDecimal(word);
                }
            };
        } else if (word.length() > LONG_CHARS_MAX) {
            return new BigIntegerNode(new BigInteger(word));
        }
        return new LongNode(Long.parseLong(word)) {
            @Override
            public String asText() {
                return word; // retains the sign of -0
            }
        };
    }

    /** Reads the rest of a string after its opening quote. */
    private String string(boolean wellFormed) throws IOException {
        StringBuilder unescaped = null;
        int start = next;
        for (char c = take(); c != '"'; c = take()) {
            if (c == '\\') {
                unescaped = unescaped == null ? new StringBuilder() : unescaped;
                unescaped.append(text, start, next - 1).append(escape());
                start = next;
            }
        }
        String rest = text.substring(start, next - 1);
        String string = unescaped == null ? rest : unescaped.append(rest).toString();
        require(unescaped == null || !wellFormed || ExactScalar.isWellFormed(string));
        return string;
    }

    private char escape() throws IOException {
        int kind = "\"\\/bfnrtu".indexOf(take());
        require(kind >= 0);
        if (text.charAt(next - 1) != 'u') {
            return "\"\\/\b\f\n\r\t".charAt(kind);
        }
        for (int i = 0; i < 4; i++) {
            require(HexFormat.isHexDigit(take()));
        }
        return (char) HexFormat.fromHexDigits(text, next - 4, next);
    }

    /** Consumes one character of a string. */
    private char take() throws IOException {
        require(next < text.length() && text.charAt(next) >= ' ');
        return text.charAt(next++);
    }

    /** Skips white space, and returns the following character, or -1 at the end. */
    private int peek() {
        for (; next < text.length(); next++) {
            char c = text.charAt(next);
            if (c != ' ' && c != '\t' && c != '\n' && c != '\r') {
                return c;
            }
        }
        return -1;
    }

    /** Consumes the next token if it is this character. */
    private boolean skip(char token) {
        boolean found = peek() == token;
        next += found ? 1 : 0;
        return found;
    }

    private void require(boolean valid) throws IOException {
        if (!valid) {
            throw new IOException("The JSON is invalid near character " + next + ".");
        }
    }
}
