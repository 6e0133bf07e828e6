package io.pbft.replica.host.limits;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Array;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A line of {@code sized-calls.txt}, which prices the calls of the JDK whose size is an argument. */
record SizedCall(Pattern owner, Pattern method, Formula formula, int bits, List<Integer> operands, boolean isText) {
    static final List<SizedCall> ALL = read();

    enum Formula {
        COUNT,
        RANGE,
        PRODUCT,
        INDENT,
        POWER,
        DIGITS,
        PRIME
    }

    /** Computes with doubles, so that a price saturates instead of overflowing. Java specifies each of these operations. */
    long steps(@Nullable Object first, @Nullable Object second) {
        double x = sizeOf(first);
        double y = sizeOf(second);
        double units = switch (formula) {
            case COUNT -> x;
            case RANGE -> y - x;
            case PRODUCT -> (first == null ? "null".length() : x) * y;
            case INDENT -> x + (first instanceof String text ? text.lines().count() * Math.max(0, y) : 0);
            case POWER -> multiplication(x * y);
            case DIGITS ->
                multiplication(Math.abs((first instanceof BigDecimal number ? number.scale() : x) - y) * 10 / 3);
            case PRIME -> x * x * x / 16;
        };
        // The upper bound exceeds every limit, and leaves room for the sums of the meter.
        return Math.clamp((long) (units * bits / Byte.SIZE / WorkMeter.BYTES_PER_STEP), 0, 1L << 48);
    }

    /** The time for a large product grows faster than its bits, by about this power. */
    private static double multiplication(double bits) {
        return bits > 0 ? bits * Math.sqrt(bits / Long.SIZE) : 0;
    }

    private static long sizeOf(@Nullable Object value) {
        return switch (value) {
            case null -> 0;
            case Integer number -> number;
            case Long number -> number;
            case CharSequence text -> text.length();
            case BitSet set -> set.length();
            case BigInteger number -> number.bitLength();
            case BigDecimal number -> number.unscaledValue().bitLength();
            case MathContext context -> context.getPrecision();
            case LocalDate date -> date.toEpochDay();
            default -> value.getClass().isArray() ? Array.getLength(value) : MeteredFrame.elementsOf(value);
        };
    }

    private static List<SizedCall> read() {
        List<SizedCall> all = new ArrayList<>();
        try (InputStream in = Objects.requireNonNull(SizedCall.class.getResourceAsStream("sized-calls.txt"))) {
            String[] paragraphs = new String(in.readAllBytes(), StandardCharsets.UTF_8).split("\n\r?\n", -1);
            for (String paragraph : List.of(paragraphs).subList(1, paragraphs.length)) {
                List<String[]> lines =
                        paragraph.lines().map(line -> line.split(" ")).toList();
                String[] head = lines.getFirst();
                List<Integer> numbers = Stream.of(head)
                        .filter(word -> word.matches("\\d+"))
                        .map(Integer::valueOf)
                        .toList();
                lines.stream()
                        .skip(1)
                        .forEach(words -> all.add(new SizedCall(
                                Pattern.compile(words[0]),
                                Pattern.compile(words[1]),
                                Formula.valueOf(head[0]),
                                numbers.getFirst(),
                                numbers.subList(1, numbers.size()),
                                List.of(head).contains("text"))));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return List.copyOf(all);
    }
}
