package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.sun.management.ThreadMXBean;
import io.pbft.crypto.Bytes;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.management.ManagementFactory;
import java.math.BigDecimal;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The bytes and messages in these tests are replicated, so they must never change. */
class ExactJsonTest {
    /** Like the annotation that Kotlin emits, this one is invisible to reflection. */
    @Retention(RetentionPolicy.CLASS)
    @interface Nullable {}

    @interface Noise {
        Retention[] value();
    }

    sealed interface Tree {}

    record Branch(Tree next) implements Tree {}

    record Numbers(List<Integer> all) implements Tree {}

    /** Has the shape of Kotlin's {@code data object}. */
    static final class Empty implements Tree {
        public static final Empty INSTANCE = new Empty();

        private Empty() {}
    }

    record Note(
            @Noise(@Retention(RetentionPolicy.CLASS)) @Nullable
            String text,

            long id) {
        static final long CONSTANT = 1L << 40;
    }

    record Values(
            Optional<String> text,
            Optional<Long> whole,
            Optional<Double> real,
            Optional<BigDecimal> decimal,
            Optional<Boolean> flag,
            Optional<Bytes> bytes,
            Optional<Thread.State> state,
            Optional<Instant> instant,
            Optional<OffsetDateTime> due,
            Optional<OffsetTime> opens,
            Optional<LocalDateTime> local,
            Optional<LocalDate> day,
            Optional<LocalTime> time,
            Optional<Duration> duration,
            Optional<Set<Integer>> set,
            Optional<Map<String, Integer>> map,
            Optional<Map<LocalTime, Integer>> hours,
            Optional<List<Optional<String>>> gaps,
            Optional<Tree> tree) {}

    private static final Format<Values> VALUES = Format.exactJson(Values.class);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            "text":"\\ud83d\\ude00\\u00e9\\n\\u0001\\"" | "text":"😀é\\n\\u0001\\""
            "text":null,"whole":-9223372036854775808 | "whole":-9223372036854775808
            "real":-0 | "real":-0.0
            "real":2e23 | "real":2.0E23
            "real":-0.0,"decimal":0.10000000000000000010 | "real":-0.0,"decimal":0.10000000000000000010
            "state":"NEW","bytes":"AQ==","flag":true | "flag":true,"bytes":"AQ==","state":"NEW"
            "instant":"2026-03-01t10:00:00.5+01:00" | "instant":"2026-03-01T09:00:00.500Z"
            "due":"2026-03-01T10:00+01:00" | "due":"2026-03-01T10:00:00+01:00"
            "opens":"10:00:00z","local":"2026-03-01T10:00" | "opens":"10:00:00Z","local":"2026-03-01T10:00:00"
            "day":"0001-03-01","time":"10:00" | "day":"0001-03-01","time":"10:00:00"
            "duration":"PT90M" | "duration":"PT1H30M"
            "set":[10,9],"map":{"b":1,"a":2},"gaps":[null,"["] | "set":[9,10],"map":{"a":2,"b":1},"gaps":[null,"["]
            "tree":{"next":{"type":"Empty"},"type":"Branch"} | "tree":{"type":"Branch","next":{"type":"Empty"}}
            """)
    void equalValuesHaveOneEncoding(String input, String output) {
        Values value = VALUES.decode(Bytes.utf8("{" + input + "}"));
        assertThat(VALUES.encode(value).toUtf8()).isEqualTo("{" + output + "}");
        assertThat(VALUES.decode(VALUES.encode(value))).isEqualTo(value);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            "text":"a\\ud800" | The input must be one JSON value in UTF-8
            "map":{"\\udc00":1} | The input must be one JSON value in UTF-8
            "text":5 | Values.text must be a string
            "whole":"5" | Values.whole must be a whole number that fits in 64 bits.
            "whole":5.0 | Values.whole must be a whole number
            "whole":9223372036854775808 | Values.whole must be a whole number
            "real":1e999 | Values.real must be a finite number.
            "flag":1 | Values.flag must be true or false.
            "bytes":"AR==" | Values.bytes must be a string in Base64 with padding.
            "instant":"2016-12-31T23:59:60Z" | Values.instant must be an RFC 3339 time such as 2030-01-31T10:00:00Z.
            "instant":"9999-12-31T23:59:59-01:00" | Values.instant must be an RFC 3339 time
            "due":"2026-03-01T10:00:00+0100" | Values.due must be an RFC 3339 time
            "day":"2026-02-30" | Values.day must be an RFC 3339 time such as 2030-01-31.
            "set":[1,1] | An element of Values.set must be unique.
            "set":[null] | An element of Values.set must be a whole number
            "hours":{"10:00":1,"10:00:00":2} | A key of Values.hours must be unique.
            "tree":{"type":"Leaf"} | Values.tree has the unknown type "Leaf". Its types are: Branch, Empty, Numbers.
            "tree":{"type":"Branch"} | Branch.next is missing.
            "tree":{"type":"Empty","x":1} | Empty has no field "x". Its fields are: none.
            "flag":true,"flag":true | The input must be one JSON value in UTF-8
            "decimal":1e1000 | The input must be one JSON value in UTF-8
            }{ | The input must be one JSON value in UTF-8
            "set":[1,] | The input must be one JSON value in UTF-8
            "set":[1 2] | The input must be one JSON value in UTF-8
            "whole":01 | The input must be one JSON value in UTF-8
            "text":"\\u00g0" | The input must be one JSON value in UTF-8
            "set":[1 | The input must be one JSON value in UTF-8
            """)
    void invalidInputIsRejectedInsteadOfAltered(String input, String message) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> VALUES.decode(Bytes.utf8("{" + input + "}")))
                .withMessageStartingWith("Cannot decode Values. " + message);
    }

    @Test
    void invalidUtf8IsRejected() {
        for (String hex : List.of("", "22ff22", "22c0af22", "22eda08022", "220061002200")) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> Format.exactJson(String.class).decode(Bytes.fromHex(hex)))
                    .withMessageContaining("one JSON value in UTF-8");
        }
    }

    private static <T> void assertNotEncoded(Class<T> type, T value, String message) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Format.exactJson(type).encode(value))
                .withMessageContaining(message);
    }

    @Test
    void valueThatDecodingWouldRejectIsNotEncoded() {
        assertNotEncoded(Note.class, new Note("\ud800", 1), "Note.text must be a string without unpaired");
        assertNotEncoded(Instant.class, Instant.MAX, "RFC 3339");
        assertNotEncoded(OffsetTime.class, OffsetTime.parse("10:00+01:00:30"), "RFC 3339");
        assertNotEncoded(Double.class, Double.NaN, "finite");
        assertNotEncoded(BigDecimal.class, new BigDecimal("1e1000"), "limits");
        assertNotEncoded(Tree.class, new Branch(null), "Branch.next is null");
        assertNotEncoded(Tree.class, new Numbers(Arrays.asList(1, null)), "An element of Numbers.all is null");
        Tree deep = Empty.INSTANCE;
        for (int level = 1; level < 128; level++) {
            deep = new Branch(deep);
        }
        Format<Tree> format = Format.exactJson(Tree.class);
        assertThat(format.decode(format.encode(deep))).isEqualTo(deep);
        assertNotEncoded(Tree.class, new Branch(deep), "more than 128 levels");
    }

    @Test
    void kotlinNullableComponentMayBeAbsent() {
        Format<Note> format = Format.exactJson(Note.class);
        assertThat(format.encode(new Note(null, Note.CONSTANT)).toUtf8()).isEqualTo("{\"id\":1099511627776}");
        assertThat(format.decode(Bytes.utf8("{\"id\":1}"))).isEqualTo(new Note(null, 1));
        assertThatThrownBy(() -> Format.strictJson(Note.class).decode(Bytes.utf8("{\"id\":1}")))
                .hasMessageContaining("Note.text is missing");
    }

    @Test
    void tolerantVariantSkipsUnknownFieldsAndIsRefusedForOperations() {
        Format<Note> format = Format.tolerantExactJson(Note.class);
        assertThat(format.decode(Bytes.utf8("{\"new\":[{}],\"id\":1}"))).isEqualTo(new Note(null, 1));
        assertThatIllegalArgumentException().isThrownBy(() -> Service.of(format, format));
    }

    /** Allocated bytes measure the work, because a decoder that looks ahead for "type" copies the tokens. */
    private static long bytesAllocatedToDecode(int levels) {
        Format<Tree> format = Format.exactJson(Tree.class);
        Bytes input = Bytes.utf8("{\"next\":".repeat(levels) + "{\"all\":[" + "1,".repeat(20_000)
                + "1],\"type\":\"Numbers\"}" + ",\"type\":\"Branch\"}".repeat(levels));
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        assertThat(format.decode(input)).isInstanceOf(Branch.class);
        return threads.getCurrentThreadAllocatedBytes() - before;
    }

    @Test
    void workDoesNotGrowWithTheDepthOfASealedType() {
        long shallow = bytesAllocatedToDecode(1);
        assertThat(bytesAllocatedToDecode(125)).isLessThan(2 * shallow);
    }

    record Link(URI target) {}

    record Links(Set<Note> notes) {}

    record Concrete(ArrayList<String> names) {}

    record Renamed(@JsonProperty("other") String name) {}

    record Endless<T>(Optional<Endless<List<T>>> next) {}

    @Test
    void unsupportedTypeIsNamed() {
        Map.of(
                        Link.class, "Link.target has the unsupported type java.net.URI",
                        Links.class, "An element of Links.notes must be a string",
                        Concrete.class, "Concrete.names has the unsupported type java.util.ArrayList",
                        Renamed.class, "Renamed has an annotation of Jackson",
                        Endless.class, "Endless.next nests its type arguments endlessly")
                .forEach((type, message) -> assertThatIllegalArgumentException()
                        .isThrownBy(() -> Format.exactJson(type))
                        .withMessageContaining(message));
    }

    record Checked(int fault) {
        Checked {
            throw List.of(
                            new Rejection("TOO_LOW", "own"),
                            new IllegalStateException("outer", new CompletionException(new Rejection("DEEP", "own"))),
                            new IllegalStateException(new IllegalArgumentException("[FORGED] own")),
                            new IllegalStateException(new ArithmeticException("differs between JDKs")),
                            new RuntimeException(new StackOverflowError()))
                    .get(fault);
        }
    }

    @Test
    void constructorPassesOnOnlyItsOwnMessage() {
        List<String> messages = List.of(
                "[TOO_LOW] own",
                "[DEEP] own",
                "[REJECTED] [FORGED] own",
                "Checked threw java.lang.IllegalStateException.");
        Format<Checked> format = Format.exactJson(Checked.class);
        for (String message : messages) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> format.decode(Bytes.utf8("{\"fault\":" + messages.indexOf(message) + "}")))
                    .withMessage(message);
        }
        assertThatThrownBy(() -> format.decode(Bytes.utf8("{\"fault\":4}"))).isInstanceOf(StackOverflowError.class);
    }

    @Test
    void rejectionMarksEveryChangeOfItsMessage() {
        assertThat(new Rejection("A", "x\ud800😀")).hasMessage("[A] x\\ud800😀");
        assertThat(new Rejection("A", "😀".repeat(496))).hasMessage("[A] " + "😀".repeat(496));
        assertThat(new Rejection("A", "😀".repeat(497))).hasMessage("[A] " + "😀".repeat(484) + " (shortened)");
        assertThat(Rejection.codeOf("[NO_ACCOUNT] x")).contains("NO_ACCOUNT");
        assertThat(Rejection.codeOf("[1, 2] is no account")).isEmpty();
        assertThatThrownBy(() -> new Rejection("no account", "x")).hasMessageContaining("capital letters");
    }
}
