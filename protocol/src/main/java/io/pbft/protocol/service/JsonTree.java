package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.ParsedJson.Kind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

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

    /** Longer input is charged before it is parsed, so that the limit also bounds the memory of its tree. */
    private static final int UNPAID_BYTES_MAX = 2_048;

    /** An object with more members uses a hash table to detect a repeated name. */
    private static final int COMPARED_NAMES_MAX = 12;

    /** The exponent is short, because JDK versions disagree on the largest exponent of a BigDecimal. */
    private static final Pattern NUMBER = Pattern.compile("-?(0|[1-9]\\d*)(\\.\\d+)?([eE][+-]?\\d{1,3})?");

    static final String SYNTAX =
            "one JSON value in UTF-8, with no repeated field, at most " + DEPTH_MAX + " levels, and numbers of at most "
                    + NUMBER_CHARS_MAX + " characters whose exponent has at most 3 digits.";

    private static final Bytes BYTE_ORDER_MARK = Bytes.utf8("\uFEFF");

    private final byte[] input;
    private final boolean exact;
    private int next;

    // These four let MeteredJson.chargePlainInput price a typical row without reading it again.
    private boolean isPlain = true;
    private int stringBytes;
    private int elements;
    private int elementLevels;

    private JsonTree(Bytes bytes, boolean exact) {
        this.input = bytes.toByteArray();
        this.exact = exact;
        this.next = input.length > 0 && input[0] < 0 && bytes.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.size() : 0;
    }

    /**
     * Charges for the input and returns its value, or throws if the input does not match {@link #SYNTAX}.
     *
     * @param exact whether to reject blank input, and an unpaired surrogate in a value as well as in a name
     */
    static ParsedJson parse(Bytes bytes, boolean exact) throws IOException {
        JsonTree in = new JsonTree(bytes, exact);
        boolean isAscii = in.isAscii();
        if (!isAscii || bytes.size() > UNPAID_BYTES_MAX) {
            MeteredJson.chargeInput(bytes);
            // Decoding replaces malformed UTF-8, so only valid input survives the round trip.
            in.require(isAscii || Bytes.utf8(bytes.toUtf8()).equals(bytes));
            return in.document();
        }
        // Parsing has no effect, so a service cannot observe that the charge follows it. An exceeded limit still takes
        // precedence over a syntax error.
        boolean isCounted = false;
        try {
            ParsedJson value = in.document();
            isCounted = in.isPlain;
            return value;
        } finally {
            if (isCounted) {
                MeteredJson.chargePlainInput(bytes.size(), in.stringBytes, in.elements, in.elementLevels);
            } else {
                MeteredJson.chargeInput(bytes);
            }
        }
    }

    private ParsedJson document() throws IOException {
        ParsedJson value = peek() < 0 && !exact ? new ParsedJson(Kind.MISSING, input, 0, 0) : value(1);
        require(peek() < 0);
        return value;
    }

    private boolean isAscii() {
        int bits = 0;
        for (byte each : input) {
            bits |= each;
        }
        return bits >= 0;
    }

    static boolean isNumber(String text) {
        return text.length() <= NUMBER_CHARS_MAX && NUMBER.matcher(text).matches();
    }

    private ParsedJson value(int depth) throws IOException {
        int c = peek();
        if (c == '"') {
            next++;
            return string(exact);
        } else if (depth <= DEPTH_MAX && (c == '{' || c == '[')) {
            next++;
            return c == '{' ? object(depth) : array(depth);
        }
        return word();
    }

    private ParsedJson object(int depth) throws IOException {
        ParsedJson object = new ParsedJson(Kind.OBJECT, input, 0, 0);
        ParsedJson last = null;
        Set<String> names = null;
        int count = 0;
        for (; !skip('}'); count++) {
            require((last == null || skip(',')) && skip('"'));
            ParsedJson name = string(true);
            require(skip(':'));
            ParsedJson member = value(depth + 1);
            member.setName(name);
            if (count == COMPARED_NAMES_MAX) {
                names = new HashSet<>();
                for (ParsedJson earlier = object.first; earlier != null; earlier = earlier.next) {
                    names.add(earlier.name().text());
                }
            }
            require(names == null ? !hasName(object, name) : names.add(name.text()));
            last = append(object, last, member);
        }
        countElements(count, depth);
        return object;
    }

    /** Counts the opening bracket and the commas of an object or array. */
    private void countElements(int members, int depth) {
        elements += Math.max(1, members);
        elementLevels += Math.max(1, members) * depth;
    }

    private static boolean hasName(ParsedJson object, ParsedJson name) {
        ParsedJson member = object.first;
        while (member != null && !member.name().hasSameText(name)) {
            member = member.next;
        }
        return member != null;
    }

    private ParsedJson array(int depth) throws IOException {
        ParsedJson array = new ParsedJson(Kind.ARRAY, input, 0, 0);
        ParsedJson last = null;
        int count = 0;
        for (; !skip(']'); count++) {
            require(last == null || skip(','));
            last = append(array, last, value(depth + 1));
        }
        countElements(count, depth);
        return array;
    }

    private static ParsedJson append(ParsedJson parent, @Nullable ParsedJson last, ParsedJson member) {
        if (last == null) {
            parent.first = member;
        } else {
            last.next = member;
        }
        return member;
    }

    /** Reads a number or a literal. */
    private ParsedJson word() throws IOException {
        int start = next;
        int firstDigit = start < input.length && input[start] == '-' ? start + 1 : start;
        int digitsEnd = firstDigit;
        while (digitsEnd < input.length && input[digitsEnd] >= '0' && input[digitsEnd] <= '9') {
            digitsEnd++;
        }
        int end = digitsEnd;
        while (end < input.length && !endsWord(input[end])) {
            end++;
        }
        next = end;
        isPlain &= end - start <= MeteredJson.CHEAP_DIGITS;
        if (end == digitsEnd
                && end > firstDigit
                && end - start <= ParsedJson.LONG_CHARS_MAX
                && (input[firstDigit] != '0' || end - start == 1)) {
            return new ParsedJson(Kind.SHORT_WHOLE, input, start, end);
        }
        String word = text(start, end);
        Kind kind = switch (word) {
            case "null" -> Kind.NULL;
            case "true", "false" -> Kind.BOOLEAN;
            default -> Kind.OTHER_NUMBER;
        };
        require(kind != Kind.OTHER_NUMBER || isNumber(word));
        return new ParsedJson(kind, input, start, end);
    }

    private static boolean endsWord(byte c) {
        return c == ',' || c == '}' || c == ']' || isSpace(c);
    }

    private static boolean isSpace(byte c) {
        return c <= ' ' && (c == ' ' || c == '\t' || c == '\n' || c == '\r');
    }

    /** Reads the rest of a string after its opening quote. */
    private ParsedJson string(boolean wellFormed) throws IOException {
        int start = next;
        if (skipPlainText() == '"') {
            stringBytes += next - start;
            return new ParsedJson(Kind.STRING, input, start, next - 1);
        }
        isPlain = false;
        StringBuilder unescaped = new StringBuilder();
        do {
            unescaped.append(text(start, next - 1)).append(escape());
            start = next;
        } while (skipPlainText() != '"');
        String string = unescaped.append(text(start, next - 1)).toString();
        require(!wellFormed || ExactScalar.isWellFormed(string));
        return ParsedJson.unescaped(string);
    }

    /** Consumes a string up to and including the next quote or backslash, and returns that character. */
    private int skipPlainText() throws IOException {
        int at = next;
        while (at < input.length && (input[at] & 0xFF) >= ' ' && input[at] != '"' && input[at] != '\\') {
            at++;
        }
        next = at;
        return take();
    }

    private char escape() throws IOException {
        int kind = "\"\\/bfnrtu".indexOf(take());
        require(kind >= 0);
        if (input[next - 1] != 'u') {
            return "\"\\/\b\f\n\r\t".charAt(kind);
        }
        for (int i = 0; i < 4; i++) {
            require(HexFormat.isHexDigit(take()));
        }
        return (char) HexFormat.fromHexDigits(text(next - 4, next));
    }

    /** Consumes one byte of a string. */
    private int take() throws IOException {
        require(next < input.length && (input[next] & 0xFF) >= ' ');
        return input[next++] & 0xFF;
    }

    /** Skips white space, and returns the following byte, or -1 at the end. */
    private int peek() {
        while (next < input.length && isSpace(input[next])) {
            next++;
        }
        return next < input.length ? input[next] & 0xFF : -1;
    }

    /** Consumes the next token if it is this character. */
    private boolean skip(char token) {
        boolean found = peek() == token;
        next += found ? 1 : 0;
        return found;
    }

    private String text(int from, int to) {
        return new String(input, from, to - from, StandardCharsets.UTF_8);
    }

    private void require(boolean valid) throws IOException {
        if (!valid) {
            throw invalid();
        }
    }

    /** A service can read this cause, so its position counts characters as in earlier releases. */
    private IOException invalid() {
        return new IOException(
                "The JSON is invalid near character " + text(0, next).length() + ".");
    }
}
