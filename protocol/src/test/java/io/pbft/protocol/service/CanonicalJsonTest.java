package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.ZonedDateTime;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The expected JSON in these tests is replicated state and must never change. */
class CanonicalJsonTest {
    private static <T> void assertRoundTrip(Class<T> type, T value, String json) {
        Format<T> format = Format.canonicalJson(type);
        assertThat(format.encode(value).toUtf8()).isEqualTo(json.replace('\'', '"'));
        assertThat(format.decode(format.encode(value))).isEqualTo(value);
    }

    private static <T> T decode(Class<T> type, String json) {
        return Format.canonicalJson(type).decode(Bytes.utf8(json.replace('\'', '"')));
    }

    private static void assertRejected(Class<?> type, String... reasons) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Format.canonicalJson(type))
                .withMessageContainingAll(reasons);
    }

    record Blob(Bytes content, Map<Bytes, Bytes> parts) {}

    @Test
    void writesBytesAsBase64() {
        Blob blob = new Blob(Bytes.fromHex("00ff10"), Map.of(Bytes.utf8("k"), Bytes.EMPTY));
        assertRoundTrip(Blob.class, blob, "{'content':'AP8Q','parts':{'aw==':''}}");
    }

    record Times(Instant at, Duration lasts, Period every, LocalDate date, LocalTime time) {}

    record MoreTimes(LocalDateTime local, OffsetDateTime offset, OffsetTime time) {}

    @Test
    void writesTimesInIso8601() {
        assertRoundTrip(
                Times.class,
                new Times(
                        Instant.ofEpochSecond(1, 5),
                        Duration.ofMillis(-1),
                        Period.ofDays(3),
                        LocalDate.EPOCH,
                        LocalTime.NOON),
                "{'at':'1970-01-01T00:00:01.000000005Z','lasts':'PT-0.001S','every':'P3D','date':'1970-01-01',"
                        + "'time':'12:00'}");
        OffsetDateTime offset = OffsetDateTime.parse("2026-03-04T05:06+02:00");
        assertRoundTrip(
                MoreTimes.class,
                new MoreTimes(offset.toLocalDateTime(), offset, offset.toOffsetTime()),
                "{'local':'2026-03-04T05:06','offset':'2026-03-04T05:06+02:00','time':'05:06+02:00'}");
    }

    record User(String name, @Nullable String email, Optional<Integer> age) {
        User {
            if ("".equals(name)) {
                throw new IllegalArgumentException("a name is required");
            }
        }

        public boolean isAdult() {
            return age.orElse(0) >= 18;
        }

        public String getGreeting() {
            return "Hello, " + name;
        }
    }

    @Test
    void writesNullableAndOptionalComponentsAndNoDerivedProperties() {
        assertRoundTrip(User.class, new User("a", null, Optional.empty()), "{'name':'a','email':null,'age':null}");
        assertRoundTrip(User.class, new User("a", "b", Optional.of(30)), "{'name':'a','email':'b','age':30}");
    }

    @Test
    void rejectsOtherNullsWhenEncoding() {
        Format<User> format = Format.canonicalJson(User.class);
        assertThatIllegalArgumentException()
                .isThrownBy(() -> format.encode(new User(null, null, Optional.empty())))
                .withMessageStartingWith("Cannot encode User.name because it is null.");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> format.encode(null))
                .withMessageContaining("null");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'name':null,'email':null,'age':null}",
                "{'name':'a','age':null}",
                "{'name':'a','email':null,'age':'1'}",
                "{'name':'a','email':null,'age':null,'adult':true}"
            })
    void rejectsInvalidInputWithAFixedMessage(String json) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decode(User.class, json))
                .withMessage("this is no User");
    }

    @Test
    void reportsOnlyTheMessagesOfConstructors() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decode(User.class, "{'name':'','email':null,'age':null}"))
                .withMessage("a name is required");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decode(Bytes.class, "'*'"))
                .withMessage("this is no Bytes");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decode(Instant.class, "'noon'"))
                .withMessage("this is no Instant");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decode(java.net.URI.class, "' ::'"))
                .withMessage("this is no URI");
    }

    sealed interface Shape {
        record Dot() implements Shape {}

        record Label(String type) implements Shape {}
    }

    sealed interface Command {
        sealed interface Write extends Command {
            record Draw(Shape one, Optional<List<Shape>> many, List<Optional<Shape>> some, Set<Shape> set)
                    implements Write {}
        }

        record Batch(List<Write> writes) implements Command {}
    }

    @Test
    void supportsSealedInterfacesAtAnyDepth() {
        Shape dot = new Shape.Dot();
        Command.Write draw = new Command.Write.Draw(
                new Shape.Label("x"),
                Optional.of(List.of(dot)),
                List.of(Optional.of(dot), Optional.empty()),
                Set.of(dot));
        String json = "{'type':'Draw','one':{'type':'Label','type':'x'},'many':[{'type':'Dot'}],"
                + "'some':[{'type':'Dot'},null],'set':[{'type':'Dot'}]}";
        assertRoundTrip(Command.class, draw, json);
        assertRoundTrip(Command.class, new Command.Batch(List.of(draw)), "{'type':'Batch','writes':[" + json + "]}");
    }

    sealed interface Either<T> {
        record Some<T>(T value) implements Either<T> {}
    }

    record Lookup(Either<Bytes> found) {}

    @Test
    void supportsGenericRecords() {
        Lookup lookup = new Lookup(new Either.Some<>(Bytes.utf8("k")));
        assertRoundTrip(Lookup.class, lookup, "{'found':{'type':'Some','value':'aw=='}}");
    }

    record Sets(Set<String> names, Set<DayOfWeek> days, Set<Set<Integer>> groups) {}

    @Test
    void equalSetsProduceEqualBytes() {
        String json = "{'names':['a','b','é'],'days':['FRIDAY','MONDAY'],'groups':[[1,2],[3]]}";
        Set<Set<Integer>> groups = Set.of(Set.of(3), new LinkedHashSet<>(List.of(2, 1)));
        List<String> names = List.of("é", "b", "a");
        Set<DayOfWeek> days = EnumSet.of(DayOfWeek.MONDAY, DayOfWeek.FRIDAY);
        assertRoundTrip(Sets.class, new Sets(new LinkedHashSet<>(names), days, groups), json);
        assertRoundTrip(Sets.class, new Sets(new TreeSet<>(names), Set.copyOf(days), groups), json);
    }

    @Test
    void decodedSetsIterateInTheOrderOfTheInput() {
        Sets sets = decode(Sets.class, "{'names':['b','c','a'],'days':[],'groups':[]}");
        assertThat(sets.names()).containsExactly("b", "c", "a");
    }

    @Test
    void writesDoublesIndependentlyOfTheJdk() {
        // Double.toString returns 1.9999999999999998E23 on JDK 17.
        assertRoundTrip(Double.class, Double.valueOf("2e23"), "2.0E23");
    }

    sealed interface Twins {
        interface Left {
            record Get(int id) implements Twins {}
        }

        interface Right {
            record Get(int id) implements Twins {}
        }
    }

    interface Open {}

    record HasOpen(List<Open> values) {}

    record HasObject(Map<String, Object> values) {}

    record HasZone(Optional<ZonedDateTime> at) {}

    record HasRecordKey(Map<Blob, String> values) {}

    record HasDigest(Digest digest) {}

    @Test
    void rejectsUnsupportedTypesByName() {
        assertRejected(Twins.class, "Left$Get", "Right$Get", "same simple name");
        assertRejected(HasOpen.class, "HasOpen.values", "abstract type Open");
        assertRejected(HasObject.class, "HasObject.values", "any Object");
        assertRejected(HasZone.class, "HasZone.at", "ZonedDateTime");
        assertRejected(HasRecordKey.class, "HasRecordKey.values", "map keys of the type Blob");
        assertRejected(HasDigest.class, "HasDigest.digest");
    }
}
