package io.pbft.protocol.service;

import static java.time.format.DateTimeFormatter.ISO_LOCAL_DATE;
import static java.time.format.DateTimeFormatter.ISO_LOCAL_DATE_TIME;
import static java.time.format.DateTimeFormatter.ISO_LOCAL_TIME;
import static java.time.format.DateTimeFormatter.ISO_OFFSET_DATE_TIME;
import static java.time.format.DateTimeFormatter.ISO_OFFSET_TIME;

import com.fasterxml.jackson.core.io.NumberOutput;
import io.pbft.crypto.Bytes;
import java.lang.invoke.MethodType;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalQuery;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The text of a value without components in {@link ExactJsonFormat}. A grammar precedes the JDK's parser, because JDKs
 * accept different texts.
 *
 * @param schema the OpenAPI schema, whose {@code type} is also the kind of JSON token
 */
record ExactScalar(
        String description,
        Map<String, Object> schema,
        Predicate<String> grammar,
        Function<String, ?> parser,
        Function<Object, String> printer) {
    private static final String DATE = "\\d{4}-\\d\\d-\\d\\d";
    /** The seconds are optional in the input, because the older formats omit them. */
    private static final String TIME = "\\d\\d:\\d\\d(:\\d\\d(\\.\\d{1,9})?)?";

    private static final String OFFSET = "([Zz]|[-+]\\d\\d:\\d\\d)";
    private static final int WHOLE_DIGITS_MAX = 499;
    private static final Predicate<String> WHOLE = ExactScalar::isWhole;
    private static final Map<Class<?>, ExactScalar> BY_TYPE = new HashMap<>();

    static {
        Predicate<String> text = ExactScalar::isWellFormed;
        add(String.class, "a string without unpaired surrogates", "string", text, value -> value);
        add(Character.class, "one character", "string", text.and(c -> c.length() == 1), c -> c.charAt(0));
        add(UUID.class, "a UUID", "string uuid", JsonScalar.UUID_TEXT.asMatchPredicate(), UUID::fromString);
        add(Boolean.class, "true or false", "boolean", value -> true, Boolean::valueOf);
        add(Byte.class, "a whole number that fits in 8 bits", "integer int32", WHOLE, Byte::valueOf);
        add(Short.class, "a whole number that fits in 16 bits", "integer int32", WHOLE, Short::valueOf);
        add(Integer.class, "a whole number that fits in 32 bits", "integer int32", WHOLE, Integer::valueOf);
        add(Long.class, "a whole number that fits in 64 bits", "integer int64", WHOLE, Long::valueOf);
        // Generators give the type "integer" at most 64 bits.
        add(BigInteger.class, "a whole number of at most 499 digits", "number bigint", WHOLE, BigInteger::new);
        Predicate<String> number = JsonTree::isNumber;
        add(BigDecimal.class, "a number within the limits of the format", "number decimal", number, BigDecimal::new);
        // Double.toString prints some values differently before and after JDK 19.
        Predicate<String> finiteDouble = value -> Double.isFinite(Double.parseDouble(value));
        Predicate<String> finiteFloat = value -> Float.isFinite(Float.parseFloat(value));
        Function<Double, String> printDouble = value -> NumberOutput.toString(value.doubleValue(), true);
        Function<Float, String> printFloat = value -> NumberOutput.toString(value.floatValue(), true);
        add(Double.class, "a finite number", "number double", finiteDouble, Double::valueOf, printDouble);
        add(Float.class, "a finite number", "number float", finiteFloat, Float::valueOf, printFloat);

        Function<String, byte[]> decode = Base64.getDecoder()::decode;
        Function<byte[], String> encode = Base64.getEncoder()::encodeToString;
        Predicate<String> exact = value -> decode.andThen(encode).apply(value).equals(value);
        String base64 = "a string in Base64 with padding";
        add(byte[].class, base64, "string byte", exact, decode, encode);
        add(Bytes.class, base64, "string byte", exact, decode.andThen(Bytes::wrap), encode.compose(Bytes::toByteArray));

        String dateTime = DATE + "[Tt]" + TIME;
        String example = "an RFC 3339 time such as 2030-01-31T10:00:00Z";
        Predicate<String> instant = matches(dateTime + OFFSET);
        add(
                Instant.class,
                example,
                "string date-time",
                value -> UtcText.matches(value) || instant.test(value),
                value -> UtcText.matches(value) ? UtcText.parse(value) : parseInstant(value));
        time(OffsetDateTime.class, "date-time", dateTime + OFFSET, ISO_OFFSET_DATE_TIME, OffsetDateTime::from);
        time(OffsetTime.class, "time", TIME + OFFSET, ISO_OFFSET_TIME, OffsetTime::from);
        time(LocalDateTime.class, "date-time-local", dateTime, ISO_LOCAL_DATE_TIME, LocalDateTime::from);
        time(LocalDate.class, "date", DATE, ISO_LOCAL_DATE, LocalDate::from);
        // A generated Java client fails on the format "time-local".
        time(LocalTime.class, "", TIME, ISO_LOCAL_TIME, LocalTime::from);
        Predicate<String> duration = value -> JsonValues.parses(Duration.class, value);
        Predicate<String> period = value -> JsonValues.parses(Period.class, value);
        add(Duration.class, "an ISO 8601 duration such as PT1H30M", "string", duration, Duration::parse);
        add(Period.class, "an ISO 8601 period such as P1M15D", "string", period, Period::parse);

        constrain(BigInteger.class, Map.of("multipleOf", 1));
        constrain(Character.class, Map.of("minLength", 1, "maxLength", 1));
        constrain(Byte.class, Map.of("minimum", Byte.MIN_VALUE, "maximum", Byte.MAX_VALUE));
        constrain(Short.class, Map.of("minimum", Short.MIN_VALUE, "maximum", Short.MAX_VALUE));
        // Go's generator puts a pattern into a tag, which must contain neither a comma nor a backslash.
        Function<String, Map<String, ?>> units = all -> Map.of("pattern", all.replace("#", "[-+]?[0-9]+"));
        constrain(LocalTime.class, Map.of("pattern", "^[0-2][0-9]:[0-5][0-9](:[0-5][0-9]([.][0-9]+)?)?$"));
        constrain(Duration.class, units.apply("^[-+]?P(#D)?(T(#H)?(#M)?(#([.][0-9]*)?S)?)?$"));
        constrain(Period.class, units.apply("^[-+]?P(#Y)?(#M)?(#W)?(#D)?$"));
    }

    private static void constrain(Class<?> type, Map<String, ?> keywords) {
        ExactScalar old = of(type).orElseThrow();
        Map<String, Object> schema = new HashMap<>(old.schema);
        schema.putAll(keywords);
        BY_TYPE.put(type, new ExactScalar(old.description, Map.copyOf(schema), old.grammar, old.parser, old.printer));
    }

    /** Instant.parse would turn a leap second into the second before it. */
    private static Instant parseInstant(String text) {
        OffsetDateTime time = OffsetDateTime.parse(text).withOffsetSameInstant(ZoneOffset.UTC);
        if (time.getYear() < 0 || time.getYear() > 9_999) {
            throw new DateTimeException("The year in UTC must have four digits.");
        }
        return time.toInstant();
    }

    static Optional<ExactScalar> of(Class<?> type) {
        if (!type.isEnum()) {
            return Optional.ofNullable(
                    BY_TYPE.get(MethodType.methodType(type).wrap().returnType()));
        }
        Function<Object, String> name = constant -> ((Enum<?>) constant).name();
        List<String> names = Stream.of(type.getEnumConstants()).map(name).toList();
        Map<String, Object> constants = new HashMap<>();
        Stream.of(type.getEnumConstants()).forEach(constant -> constants.put(name.apply(constant), constant));
        return Optional.of(new ExactScalar(
                "one of " + String.join(", ", names),
                Map.of("type", "string", "enum", names),
                constants::containsKey,
                text -> Objects.requireNonNull(constants.get(text)),
                name));
    }

    /** Returns the value of a text, or empty if the text is invalid. */
    Optional<Object> parse(String text) {
        try {
            return grammar.test(text) ? Optional.of(parser.apply(text)) : Optional.empty();
        } catch (DateTimeException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    static boolean hasValueHash(Class<?> type) {
        return BY_TYPE.containsKey(type) && !type.isArray();
    }

    /** Returns whether the text matches {@code 0|-?[1-9][0-9]{0,498}}. A regular expression takes several times as long. */
    private static boolean isWhole(String text) {
        int first = text.startsWith("-") ? 1 : 0;
        int digits = text.length() - first;
        for (int i = first; i < text.length(); i++) {
            if (text.charAt(i) < '0' || text.charAt(i) > '9') {
                return false;
            }
        }
        return digits > 0 && digits <= WHOLE_DIGITS_MAX && (text.charAt(first) != '0' || text.length() == 1);
    }

    static boolean isWellFormed(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSurrogate(text.charAt(i))) {
                return text.codePoints().noneMatch(ExactScalar::isSurrogate);
            }
        }
        return true;
    }

    static boolean isSurrogate(int codePoint) {
        return codePoint >= Character.MIN_SURROGATE && codePoint <= Character.MAX_SURROGATE;
    }

    private static Predicate<String> matches(String grammar) {
        return Pattern.compile(grammar).asMatchPredicate();
    }

    private static <T extends TemporalAccessor> void time(
            Class<T> type, String format, String grammar, DateTimeFormatter iso, TemporalQuery<T> from) {
        String description = "an RFC 3339 time such as " + iso.format(OffsetDateTime.parse("2030-01-31T10:00:00Z"));
        add(type, description, "string " + format, matches(grammar), text -> iso.parse(text, from), iso::format);
    }

    private static <T> void add(
            Class<T> type, String description, String schema, Predicate<String> grammar, Function<String, T> parser) {
        add(type, description, schema, grammar, parser, Object::toString);
    }

    private static <T> void add(
            Class<T> type,
            String description,
            String typeAndFormat,
            Predicate<String> grammar,
            Function<String, T> parser,
            Function<T, String> printer) {
        String[] words = typeAndFormat.strip().split(" ", -1);
        Map<String, Object> schema =
                words.length == 1 ? Map.of("type", words[0]) : Map.of("type", words[0], "format", words[1]);
        BY_TYPE.put(type, new ExactScalar(description, schema, grammar, parser, printer.compose(type::cast)));
    }
}
