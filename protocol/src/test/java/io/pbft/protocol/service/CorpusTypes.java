package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonValue;
import io.pbft.crypto.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The types of {@link JsonCorpus}. Their names are part of the recorded outcomes. */
final class CorpusTypes {
    private CorpusTypes() {}

    /** A sealed type for {@link Format#exactJson}, which rejects some members of every other sealed type here. */
    sealed interface Exact {}

    /** Types that every JSON format of release 0.5.0 supports. */
    sealed interface Plain {}

    record OfBoolean(boolean v) implements Plain {}

    record OfByte(byte v) implements Plain {}

    record OfShort(short v) implements Plain {}

    record OfInt(int v) implements Plain, Exact {}

    record OfLong(long v) implements Plain {}

    record OfBoxed(Long v) implements Plain {}

    record OfFloat(float v) implements Plain {}

    record OfDouble(double v) implements Plain {}

    record OfBigInteger(BigInteger v) implements Plain {}

    record OfBigDecimal(BigDecimal v) implements Plain, Exact {}

    record OfChar(char v) implements Plain {}

    record OfString(String v) implements Plain, Exact {}

    record OfUuid(UUID v) implements Plain {}

    record OfEnum(DayOfWeek v) implements Plain {}

    @SuppressWarnings("ArrayRecordComponent")
    record ByteArray(byte[] v) implements Plain {}

    @SuppressWarnings("ArrayRecordComponent")
    record CharArray(char[] v) implements Plain {}

    @SuppressWarnings("ArrayRecordComponent")
    record IntArray(int[] v) implements Plain {}

    record OfList(List<String> v) implements Plain {}

    record OfSet(Set<String> v) implements Plain, Exact {}

    record StringKeys(Map<String, Long> v) implements Plain, Exact {}

    record LongKeys(Map<Long, Boolean> v) implements Plain {}

    record BigKeys(Map<BigInteger, Boolean> v) implements Plain {}

    record UuidKeys(Map<UUID, Boolean> v) implements Plain {}

    record EnumKeys(Map<DayOfWeek, Boolean> v) implements Plain {}

    record Nested(List<Checked> v) implements Plain, Exact {}

    record Branch(List<Plain> v) implements Plain {}

    record Checked(String name, int count) {
        Checked {
            if (count < 0) {
                throw new IllegalArgumentException("negative count of " + name);
            }
            if (count == 13) {
                throw new IllegalStateException("unlucky");
            }
        }
    }

    /** Types that {@link Format#json} rejects. */
    sealed interface Rich {}

    record OfBytes(Bytes v) implements Rich {}

    record OfInstant(Instant v) implements Rich {}

    record OfDuration(Duration v) implements Rich {}

    record OfPeriod(Period v) implements Rich {}

    record OfDate(LocalDate v) implements Rich {}

    record OfTime(LocalTime v) implements Rich {}

    record OfDateTime(LocalDateTime v) implements Rich {}

    record OfOffsetTime(OffsetTime v) implements Rich {}

    record OfOffsetDateTime(OffsetDateTime v) implements Rich {}

    record InstantKeys(Map<Instant, Boolean> v) implements Rich {}

    record OfOptional(Optional<Checked> v) implements Rich, Exact {}

    record OfNullable(@Nullable String v) implements Rich, Exact {}

    record Chain(Optional<Rich> v) implements Rich {}

    record SetTree(Set<Rich> v) implements Rich {}

    /** Types that {@link Format#strictJson} rejects. */
    sealed interface Loose {}

    record DecimalKeys(Map<BigDecimal, Boolean> v) implements Loose {}

    record RecordKeys(Map<Code, Boolean> v) implements Loose {}

    record Annotated(Renamed v) implements Loose {}

    @JsonIgnoreProperties(ignoreUnknown = true)
    record Renamed(@JsonProperty("id") Code code) {}

    record Code(@JsonValue String text) implements Comparable<Code> {
        @JsonCreator
        static Code parse(String text) {
            if (text.isEmpty()) {
                throw new IllegalArgumentException("empty code");
            }
            return new Code("#" + text);
        }

        @Override
        public int compareTo(Code other) {
            return text.compareTo(other.text);
        }
    }

    /** Only {@link Format#json} supports this type. */
    sealed interface Untyped {}

    record OfObject(Object v) implements Untyped {}
}
