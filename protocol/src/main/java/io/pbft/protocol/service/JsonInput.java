package io.pbft.protocol.service;

import com.fasterxml.jackson.core.Base64Variant;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.ObjectReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Converts the input of {@link JsonFormat} to characters. Jackson's parser for bytes cannot be used, because it needs the
 * randomly seeded table of names, and its versions disagree on malformed text.
 *
 * <p>This class accepts exactly the input that Jackson 2.22 accepted, including overlong UTF-8, UTF-16 and UTF-32, because
 * ledgers may contain it. At a fault it ends the text with a backslash instead of throwing, so that a constructor that rejects
 * an earlier value still supplies the message.
 */
final class JsonInput {
    private static final int FAULT = -1;

    /** Jackson 2.22 decoded UTF-32 in blocks of this size, and parsed no part of a block with an invalid code point. */
    private static final int PARSER_BUFFER_CHARS = 4_000;

    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(.{4})|.)", Pattern.DOTALL);

    private final byte[] bytes;
    private final StringBuilder text;
    private int next;

    /** The offsets in the text of the strings that contain an overlong ASCII character, which are invalid as Base64. */
    private final BitSet notBase64 = new BitSet(0);

    /** The offsets of the strings that contain a surrogate in UTF-8, which are valid only if they are skipped. */
    private final BitSet notText = new BitSet(0);

    private JsonInput(byte[] bytes) {
        this.bytes = bytes;
        this.text = new StringBuilder(bytes.length);
    }

    static JsonParser parser(byte[] bytes, ObjectReader reader) throws IOException {
        if (isPlain(bytes)) {
            return reader.createParser(new String(bytes, StandardCharsets.US_ASCII));
        }
        JsonInput input = new JsonInput(bytes);
        if (!input.decode()) {
            input.text.append('\\');
        }
        JsonParser parser = reader.createParser(input.text.toString());
        return input.notBase64.isEmpty() && input.notText.isEmpty() ? parser : input.new IrregularStrings(parser);
    }

    /** Returns true only for ASCII without escapes that cannot exceed a limit, which needs no conversion. */
    private static boolean isPlain(byte[] bytes) {
        int digits = 0;
        for (byte next : bytes) {
            if (next <= 0 || next == '\\') {
                return false;
            }
            digits += next >= '0' && next <= '9' ? 1 : 0;
        }
        return digits <= JsonLimits.NUMBER_DIGITS_MAX && bytes.length <= JsonLimits.NAME_LENGTH_MAX;
    }

    /** Detects the encoding from a byte order mark or from the zeros of the first character. Returns false at a fault. */
    private boolean decode() {
        int four = bytes.length < 4 ? -1 : ByteBuffer.wrap(bytes).getInt();
        boolean valid = true;
        if (four == 0xFEFF || four == 0xFFFE0000 || four >>> 8 == 0 || four << 8 == 0) {
            valid = decodeUtf32(bytes[0] == 0 ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN);
        } else if (four >>> 16 == 0xFEFF || four >>> 16 == 0xFFFE || (bytes.length > 1 && bytes[0] == 0)) {
            valid = (four & 0xFF00FFFF) != 0;
            text.append(valid ? new String(bytes, StandardCharsets.UTF_16) : "");
        } else if (bytes.length > 1 && bytes[1] == 0) {
            text.append(new String(bytes, StandardCharsets.UTF_16LE));
        } else {
            next = four >>> 8 == 0xEFBBBF ? 3 : 0;
            return decodeUtf8();
        }
        // In these encodings, only the low byte of an escape's digit counts.
        for (Matcher escape = ESCAPE.matcher(text.toString()); escape.find(); ) {
            for (int i = escape.start(1); i < escape.end(1); i++) {
                int low = text.charAt(i) & 0xFF;
                text.setCharAt(i, HexFormat.isHexDigit(low) ? (char) low : text.charAt(i));
            }
        }
        return valid;
    }

    private boolean decodeUtf32(ByteOrder order) {
        ByteBuffer in = ByteBuffer.wrap(bytes).order(order);
        in.position(in.getInt(0) == 0xFEFF ? Integer.BYTES : 0);
        while (in.remaining() >= Integer.BYTES) {
            int point = in.getInt();
            if (!Character.isValidCodePoint(point)) {
                text.setLength(text.length() / PARSER_BUFFER_CHARS * PARSER_BUFFER_CHARS);
                return false;
            }
            text.appendCodePoint(point);
        }
        return !in.hasRemaining();
    }

    private boolean decodeUtf8() {
        BitSet isObject = new BitSet();
        int depth = 0;
        boolean atName = false;
        int digits = 0;
        int numberStart = 0;
        while (next < bytes.length) {
            byte c = bytes[next++];
            if (c < 0) {
                return false;
            }
            // Jackson's parser for characters allows one more digit in some numbers.
            if (c >= '0' && c <= '9') {
                numberStart = digits == 0 ? text.length() : numberStart;
                if (++digits > JsonLimits.NUMBER_DIGITS_MAX) {
                    text.setLength(numberStart);
                    return false;
                }
            } else if (digits > 0 && ".eE+-".indexOf(c) < 0) {
                digits = 0;
            }
            text.append((char) c);
            if (c == '"' && !decodeString(atName)) {
                return false;
            } else if (c == '{' || c == '[') {
                isObject.set(++depth, c == '{');
            } else if (c == '}' || c == ']') {
                depth = Math.max(0, depth - 1);
            }
            atName = c <= ' ' ? atName : (c == '{' || c == ',') && isObject.get(depth);
        }
        return true;
    }

    /** Decodes the rest of a string. A name has stricter rules for surrogates, and its limit counts bytes of UTF-8. */
    private boolean decodeString(boolean isName) {
        int offset = text.length() - 1;
        int size = 0;
        boolean afterHighSurrogate = false;
        while (next < bytes.length && (!isName || size <= JsonLimits.NAME_LENGTH_MAX)) {
            int start = next;
            byte c = bytes[next++];
            int escaped = c == '\\' ? readEscape() : 0;
            if (escaped == FAULT || (isName && afterHighSurrogate != Character.isLowSurrogate((char) escaped))) {
                return false;
            }
            afterHighSurrogate = Character.isHighSurrogate((char) escaped);
            if (c >= 0) {
                for (int i = start; i < next; i++) {
                    text.append((char) bytes[i]);
                }
                size += escaped < 0x80 ? 1 : escaped < 0x800 || Character.isSurrogate((char) escaped) ? 2 : 3;
            } else if (decodeSequence(c, isName, offset)) {
                size += next - start;
            } else {
                return false;
            }
            if (c == '"') {
                return true;
            }
        }
        return false;
    }

    /** Returns the character of a Unicode escape, or 0 for a different escape, which the parser checks. */
    private int readEscape() {
        if (next == bytes.length || bytes[next] < 0) {
            return FAULT;
        }
        int value = 0;
        for (int digits = bytes[next++] == 'u' ? 4 : 0; digits > 0; digits--) {
            if (next == bytes.length || !HexFormat.isHexDigit(bytes[next])) {
                return FAULT;
            }
            value = (value << 4) | HexFormat.fromHexDigit(bytes[next++]);
        }
        return value;
    }

    private boolean decodeSequence(byte lead, boolean isName, int offset) {
        int size = Integer.numberOfLeadingZeros(~lead) - 24;
        int point = lead & (0x7F >> size);
        for (int i = 1; i < size; i++) {
            if (next == bytes.length || (bytes[next] & 0xC0) != 0x80) {
                return false;
            }
            point = (point << 6) | (bytes[next++] & 0x3F);
        }
        if (size < 2 || size > 4) {
            return false;
        } else if (size == 4) {
            // The two formulas differ only for a sequence that is overlong or out of range.
            int high = (point - 0x10000) >> 10;
            text.append((char) (isName ? 0xD800 + high : 0xD800 | high)).append(Character.lowSurrogate(point));
        } else if (point < 0x80) {
            notBase64.set(offset);
            text.append("\\u").append(HexFormat.of().toHexDigits((char) point));
        } else if (Character.isSurrogate((char) point)) {
            notText.set(offset);
            return !isName;
        } else {
            text.append((char) point);
        }
        return true;
    }

    /** Fails if a deserializer reads a string that is invalid for its purpose. */
    private final class IrregularStrings extends JsonParserDelegate {
        IrregularStrings(JsonParser parser) {
            super(parser);
        }

        private JsonParser unlessIn(BitSet invalid) throws JsonParseException {
            if (hasToken(JsonToken.VALUE_STRING)
                    && invalid.get((int) currentTokenLocation().getCharOffset())) {
                throw new JsonParseException(this, "A string is not valid UTF-8.");
            }
            return delegate;
        }

        @Override
        public String getText() throws IOException {
            return unlessIn(notText).getText();
        }

        @Override
        public char[] getTextCharacters() throws IOException {
            return unlessIn(notText).getTextCharacters();
        }

        @Override
        public String getValueAsString() throws IOException {
            return unlessIn(notText).getValueAsString();
        }

        @Override
        public byte[] getBinaryValue(Base64Variant variant) throws IOException {
            unlessIn(notText);
            return unlessIn(notBase64).getBinaryValue(variant);
        }
    }
}
