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
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A node of a {@link JsonTree}. It refers to its range of the input, so a row can be decoded without creating strings for its
 * field names and whole numbers. The members of an object or array form a linked list in the order of the input.
 */
final class ParsedJson {
    /** Every whole number with this many characters fits into a long. */
    static final int LONG_CHARS_MAX = 18;

    enum Kind {
        OBJECT,
        ARRAY,
        STRING,
        /** A number that {@link #longValue} can read, and whose text equals that of its value. */
        SHORT_WHOLE,
        OTHER_NUMBER,
        BOOLEAN,
        NULL,
        /** The value of blank input. */
        MISSING
    }

    final Kind kind;

    @Nullable
    ParsedJson first;

    @Nullable
    ParsedJson next;

    private @Nullable ParsedJson name;
    private @Nullable String text;
    private final byte[] utf8;
    private final int from;
    private final int to;

    ParsedJson(Kind kind, byte[] utf8, int from, int to) {
        this.kind = kind;
        this.utf8 = utf8;
        this.from = from;
        this.to = to;
    }

    /** Returns a string whose input had escapes. Its text may have an unpaired surrogate, which UTF-8 cannot represent. */
    static ParsedJson unescaped(String text) {
        byte[] utf8 = text.getBytes(StandardCharsets.UTF_8);
        ParsedJson value = new ParsedJson(Kind.STRING, utf8, 0, utf8.length);
        value.text = text;
        return value;
    }

    /** Returns the name of an object's member. A name never has an unpaired surrogate. */
    ParsedJson name() {
        return Objects.requireNonNull(name);
    }

    void setName(ParsedJson name) {
        this.name = name;
    }

    /** Returns the content of a string, or the input of a number or literal. */
    String text() {
        if (from == to) {
            // A service that tests text == "" must get the same result as in earlier releases.
            return "";
        }
        return text != null ? text : new String(utf8, from, to - from, StandardCharsets.UTF_8);
    }

    /** Returns whether the text equals the argument and consists of ASCII characters. */
    boolean isAscii(String expected) {
        if (to - from != expected.length()) {
            return false;
        }
        for (int i = from; i < to; i++) {
            if (utf8[i] != expected.charAt(i - from)) {
                return false;
            }
        }
        return true;
    }

    boolean hasSameText(ParsedJson other) {
        return to - from == other.to - other.from && Arrays.equals(utf8, from, to, other.utf8, other.from, other.to);
    }

    /** Returns the value of a {@link Kind#SHORT_WHOLE}. */
    long longValue() {
        boolean isNegative = utf8[from] == '-';
        long value = 0;
        for (int i = isNegative ? from + 1 : from; i < to; i++) {
            value = 10 * value + (utf8[i] - '0');
        }
        return isNegative ? -value : value;
    }

    /** Returns an object's member with this name, or null. */
    @Nullable
    ParsedJson member(String wanted) {
        ParsedJson member = first;
        while (member != null && !member.name().text().equals(wanted)) {
            member = member.next;
        }
        return member;
    }

    /** Converts this value for Jackson's binding. It unlinks the members, so that the heap need not hold both trees. */
    JsonNode moveToJackson() {
        return switch (kind) {
            case OBJECT -> {
                ObjectNode object = JsonNodeFactory.instance.objectNode();
                for (; first != null; first = first.next) {
                    object.set(first.name().text(), first.moveToJackson());
                }
                yield object;
            }
            case ARRAY -> {
                ArrayNode array = JsonNodeFactory.instance.arrayNode();
                for (; first != null; first = first.next) {
                    array.add(first.moveToJackson());
                }
                yield array;
            }
            case STRING -> TextNode.valueOf(text());
            case SHORT_WHOLE, OTHER_NUMBER -> number(text());
            case BOOLEAN -> BooleanNode.valueOf(isAscii("true"));
            case NULL -> NullNode.getInstance();
            case MISSING -> MissingNode.getInstance();
        };
    }

    private static JsonNode number(String word) {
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
}
