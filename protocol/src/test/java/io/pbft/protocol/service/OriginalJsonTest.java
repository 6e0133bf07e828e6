package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.pbft.crypto.Bytes;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** Pins the behavior of {@link Format#json} to that of version 0.2.0, with which it may share a cluster. */
class OriginalJsonTest {
    private static <T> void assertRoundTrip(Class<T> type, T value, String json) {
        Format<T> format = Format.json(type);
        assertThat(format.encode(value).toUtf8()).isEqualTo(json.replace('\'', '"'));
        assertThat(format.decode(format.encode(value))).isEqualTo(value);
    }

    private static void assertRejected(Class<?> type, String... reasons) {
        assertThatIllegalArgumentException().isThrownBy(() -> Format.json(type)).withMessageContainingAll(reasons);
    }

    record Box<T>(T content) {}

    record Scalars(UUID id, BigDecimal price, char letter, Box<Long> box, Map<Integer, Object> any) {}

    sealed interface Tree {
        record Leaf() implements Tree {}

        record Node(List<Tree> children, Set<Tree> set) implements Tree {}

        enum Mark implements Tree {
            END
        }
    }

    record Sets(Set<String> names, Set<DayOfWeek> days) {}

    @Test
    void keepsTheBytesOfPlainRecords() {
        assertRoundTrip(
                Scalars.class,
                new Scalars(new UUID(0, 1), new BigDecimal("1.50"), 'x', new Box<>(7L), Map.of(10, "a", 9, true)),
                "{'id':'00000000-0000-0000-0000-000000000001','price':1.50,'letter':'x','box':{'content':7},"
                        + "'any':{'9':true,'10':'a'}}");
        assertRoundTrip(
                Tree.class,
                new Tree.Node(List.of(Tree.Mark.END), Set.of(new Tree.Leaf())),
                "{'type':'Node','children':[['Mark','END']],'set':[{'type':'Leaf'}]}");
    }

    @Test
    void keepsTheOrderOfSetsThatIterateAlikeOnEveryReplica() {
        assertRoundTrip(
                Sets.class,
                new Sets(new LinkedHashSet<>(List.of("b", "a")), EnumSet.of(DayOfWeek.MONDAY, DayOfWeek.FRIDAY)),
                "{'names':['b','a'],'days':['MONDAY','FRIDAY']}");
        assertRoundTrip(
                Sets.class, new Sets(new HashSet<>(List.of("a", "p")), Set.of()), "{'names':['p','a'],'days':[]}");
    }

    @Test
    void sortsSetsWhoseOrderDiffersBetweenReplicas() {
        assertRoundTrip(
                Sets.class,
                new Sets(Set.of("pear", "fig", "apple", "plum", "lime"), new HashSet<>(EnumSet.allOf(DayOfWeek.class))),
                "{'names':['apple','fig','lime','pear','plum'],"
                        + "'days':['FRIDAY','MONDAY','SATURDAY','SUNDAY','THURSDAY','TUESDAY','WEDNESDAY']}");
    }

    record Code(int number) {
        @JsonCreator
        static Code parse(String text) {
            return new Code(Integer.parseInt(text.substring(1)));
        }

        @JsonValue
        String print() {
            return "#" + number;
        }
    }

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    @JsonSubTypes(@JsonSubTypes.Type(value = Cat.class, name = "cat"))
    interface Pet {}

    @JsonIgnoreProperties(ignoreUnknown = true)
    record Cat(int lives) implements Pet {
        public boolean isAlive() {
            return lives > 0;
        }
    }

    record Annotated(
            @JsonProperty("id") Code code,
            Pet pet,
            Cat cat,

            @JsonSerialize(contentUsing = ToStringSerializer.class)
            Set<UUID> ids) {
        @JsonIgnore
        public boolean isValid() {
            return true;
        }
    }

    @Test
    void keepsTheBytesOfRecordsWithJacksonAnnotations() {
        String cat = "{'kind':'cat','lives':9,'alive':true}";
        assertRoundTrip(
                Annotated.class,
                new Annotated(new Code(4), new Cat(9), new Cat(9), Set.of(new UUID(0, 1))),
                "{'id':'#4','pet':" + cat + ",'cat':" + cat + ",'ids':['00000000-0000-0000-0000-000000000001']}");
    }

    record HasOptional(List<Optional<String>> notes) {}

    record HasSealed(Tree tree) {}

    record Account(long balance) {
        public boolean isOverdrawn() {
            return balance < 0;
        }
    }

    @Test
    void rejectsTypesThatItCannotReadByName() {
        assertRejected(CanonicalJsonTest.Blob.class, "Blob.content has the type Bytes", "Format.canonicalJson");
        assertRejected(CanonicalJsonTest.Times.class, "Times.at has the type Instant");
        assertRejected(HasOptional.class, "HasOptional.notes has the type Optional");
        assertRejected(Account.class, "Account.isOverdrawn()");
        assertRejected(HasSealed.class, "HasSealed.tree is a nested sealed interface");
        assertRejected(CanonicalJsonTest.Command.class, "Command permits a nested sealed interface");
        assertRejected(CanonicalJsonTest.Twins.class, "Left$Get", "Right$Get");
    }

    @Test
    void uncheckedFormatKeepsTheResultsOfARejectedType() {
        Format<Account> format = Format.uncheckedJson(Account.class);
        Bytes written = format.encode(new Account(1));

        assertThat(written.toUtf8()).isEqualTo("{\"balance\":1,\"overdrawn\":false}");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> format.decode(written))
                .withMessage("this is no Account");
        assertThat(format.decode(Bytes.utf8("{\"balance\":1}"))).isEqualTo(new Account(1));
    }
}
