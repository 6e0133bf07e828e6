package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Checks each verdict of a schema against the decoder. */
class TypeSchemaTest {
    enum Few {
        A
    }

    enum More {
        B,
        A
    }

    record Box<T>(T value) {}

    record Tree(Few kind, List<Tree> children) {}

    record WiderTree(More kind, List<WiderTree> children) {}

    interface Old {
        sealed interface Shape {}

        record Dot() implements Old.Shape {}
    }

    sealed interface Shape {}

    record Dot() implements Shape {}

    record Line() implements Shape {}

    /** Asserts that the wide type reads the narrow one, and that the reverse fails for the given reason. */
    private static <N, W> void assertWidens(Class<N> narrow, N small, Class<W> wide, W large, String reason) {
        assertThat(TypeSchema.of(wide).findIncompatibility(TypeSchema.of(narrow)))
                .isEmpty();
        assertThat(Format.exactJson(wide).decode(Format.exactJson(narrow).encode(small)))
                .isNotNull();
        assertThat(TypeSchema.of(narrow).findIncompatibility(TypeSchema.of(wide)))
                .contains(reason);
        Bytes unreadable = Format.exactJson(wide).encode(large);
        assertThatThrownBy(() -> Format.exactJson(narrow).decode(unreadable)).hasMessageContaining("Cannot decode");
    }

    @Test
    void fieldsMayBecomeOptionalOrBeAddedAsOptional() {
        record One(int a) {}
        record Maybe(Optional<Integer> a) {}
        record Two(int a, @Nullable String b) {}
        record Both(int a, String b) {}
        assertWidens(One.class, new One(1), Maybe.class, new Maybe(Optional.empty()), "One.a is no longer optional");
        assertWidens(One.class, new One(1), Two.class, new Two(1, "b"), "One.b was removed");
        assertThat(TypeSchema.of(Both.class).findIncompatibility(TypeSchema.of(One.class)))
                .contains("Both.b is new and not optional");
    }

    @Test
    void typeArgumentsAreCompared() {
        record Ints(Box<Map<Integer, Long>> box) {}
        record Longs(Box<Map<Long, Long>> box) {}
        record Unique(Set<Long> all) {}
        record Repeated(List<BigDecimal> all) {}
        assertWidens(
                Ints.class,
                new Ints(new Box<>(Map.of(1, 1L))),
                Longs.class,
                new Longs(new Box<>(Map.of(1L << 40, 1L))),
                "a key of Box.value changed from Long to Integer");
        assertWidens(
                Unique.class,
                new Unique(Set.of(Long.MIN_VALUE)),
                Repeated.class,
                new Repeated(List.of(BigDecimal.ONE, BigDecimal.ONE)),
                "Unique.all changed from List to Set");
    }

    @Test
    void constantsAndRecordsMayBeAddedEvenInRecursiveTypes() {
        assertWidens(
                Tree.class,
                new Tree(Few.A, List.of()),
                WiderTree.class,
                new WiderTree(More.B, List.of()),
                "the constant B of Tree.kind was removed");
        assertWidens(Old.Shape.class, new Old.Dot(), Shape.class, new Line(), "the record Line was removed");
    }

    @Test
    void encodingNeverChanges() {
        String json = Format.exactJson(TypeSchema.class)
                .encode(TypeSchema.of(Tree.class))
                .toUtf8();
        assertThat(json.replace("\"", ""))
                .isEqualTo("{types:[{kind:record,name:Tree,parts:{children:{type:2,optional:false},"
                        + "kind:{type:1,optional:false}}},{kind:enum,name:,parts:{A:{type:1,optional:false}}},"
                        + "{kind:List,name:,parts:{an element:{type:0,optional:false}}}]}");
    }
}
