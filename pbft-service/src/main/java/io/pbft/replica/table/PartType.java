package io.pbft.replica.table;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.FormatMeter;
import java.time.Instant;
import java.time.LocalDate;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Encodes one part of a key as text whose UTF-8 bytes sort like the values. Each part ends with {@link #END}, which is lower
 * than every other character of an encoded part, so a value sorts before its extensions and no two keys collide.
 */
enum PartType {
    TEXT(String.class, boolean.class, Boolean.class, UUID.class, LocalDate.class),
    INTEGER(long.class, Long.class, int.class, Integer.class, short.class, Short.class, byte.class, Byte.class),
    INSTANT(Instant.class),
    BYTES(Bytes.class);

    static final String END = "#";

    private static final int PART_STEPS = 30;
    private static final int LONG_DIGITS = 19;
    private static final Bytes ZEROS = end("0".repeat(LONG_DIGITS));
    private static final Bytes NEGATIVE_ZEROS = Bytes.utf8("-").concat(ZEROS);
    private static final DateTimeFormatter NANOSECONDS =
            new DateTimeFormatterBuilder().appendInstant(9).toFormatter(Locale.ROOT);

    @SuppressWarnings("ImmutableEnumChecker") // The list is unmodifiable.
    private final List<Class<?>> classes;

    PartType(Class<?>... classes) {
        this.classes = List.of(classes);
    }

    static Optional<PartType> of(Class<?> type) {
        return Stream.of(values()).filter(part -> part.accepts(type)).findFirst();
    }

    boolean accepts(Class<?> type) {
        return classes.contains(type) || (this == TEXT && Enum.class.isAssignableFrom(type));
    }

    /** Encodes a value whose class this type {@link #accepts}. */
    Bytes encode(Object value) {
        FormatMeter.charge(PART_STEPS + (value instanceof String text ? 2L * text.length() : 0));
        FormatMeter.chargeScalar(value);
        return switch (this) {
            case TEXT ->
                end(
                        value instanceof LocalDate
                                ? requireFourDigitYear(value.toString())
                                : escape(value instanceof Enum<?> constant ? constant.name() : value.toString()));
            case INTEGER -> padAndEnd(((Number) value).longValue());
            case INSTANT -> end(requireFourDigitYear(NANOSECONDS.format((Instant) value)));
            case BYTES -> end(((Bytes) value).toHex());
        };
    }

    /**
     * Reverses the order of encoded parts, by writing the complement of each byte in hexadecimal. That includes the original
     * {@link #END}, so no result starts with a different one, and a value sorts after its extensions.
     */
    static Bytes reverse(Bytes part) {
        FormatMeter.charge(part.size());
        return end(HexFormat.of().formatHex(complement(part.toByteArray())));
    }

    /** Undoes {@link #reverse} for a sequence of parts. */
    static Bytes restore(Bytes reversed) {
        return Bytes.wrap(complement(HexFormat.of().parseHex(reversed.toUtf8().replace(END, ""))));
    }

    private static byte[] complement(byte[] bytes) {
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = (byte) ~bytes[i];
        }
        return bytes;
    }

    /** Returns the number of encoded parts in a text. */
    static int count(String parts) {
        return parts.length() - parts.replace(END, "").length();
    }

    private static Bytes end(String text) {
        return Bytes.utf8(text + END);
    }

    private static String escape(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) <= '%' || Character.isSurrogate(text.charAt(i))) {
                StringBuilder escaped = new StringBuilder();
                text.codePoints().forEach(c -> escaped.append(escape(c)));
                return escaped.toString();
            }
        }
        return text;
    }

    private static String escape(int c) {
        if (c >= Character.MIN_SURROGATE && c <= Character.MAX_SURROGATE) {
            throw new IllegalArgumentException("a key cannot contain text with an unpaired surrogate");
        }
        return c <= '%' ? "%" + HexFormat.of().withUpperCase().toHexDigits((byte) c) : Character.toString(c);
    }

    /** Writes the lower 63 bits as 19 digits, after a minus sign if the number is negative. */
    private static Bytes padAndEnd(long number) {
        byte[] text = (number < 0 ? NEGATIVE_ZEROS : ZEROS).toByteArray();
        int at = text.length - END.length();
        for (long rest = number & Long.MAX_VALUE; rest > 0; rest /= 10) {
            text[--at] = (byte) ('0' + rest % 10);
        }
        return Bytes.wrap(text);
    }

    private static String requireFourDigitYear(String time) {
        if (time.startsWith("+") || time.startsWith("-")) {
            throw new IllegalArgumentException("a time in a key must be in the years 0 to 9999");
        }
        return time;
    }
}
