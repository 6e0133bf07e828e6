package io.pbft.protocol.message.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that packed operations behave like the list they were created from. */
class PackedOperationsTest {
    private static final List<Bytes> LIST = List.of(Bytes.utf8("one"), Bytes.EMPTY, Bytes.utf8("three"));

    @Test
    void equalsSourceList() {
        PackedOperations operations = PackedOperations.copyOf(LIST);
        assertThat(operations).isEqualTo(LIST).hasSameHashCodeAs(LIST).containsExactlyElementsOf(LIST);
        assertThat(LIST).isEqualTo(operations);
        assertThat(operations.payloadBytes()).isEqualTo(8);
        assertThat(operations.payloadBytes(0)).isEqualTo(3);
        assertThat(operations.payloadBytes(1)).isZero();
        assertThat(operations.payloadBytes(2)).isEqualTo(5);
    }

    /** The same bytes with different boundaries are different operations. */
    @Test
    void boundariesAffectEquality() {
        PackedOperations operations = PackedOperations.copyOf(LIST);
        List<Bytes> other = List.of(Bytes.utf8("on"), Bytes.utf8("e"), Bytes.utf8("three"));
        assertThat(operations).isNotEqualTo(PackedOperations.copyOf(other));
    }

    @Test
    void isIndependentOfSourceList() {
        List<Bytes> list = new ArrayList<>(LIST);
        PackedOperations operations = PackedOperations.copyOf(list);
        list.clear();
        assertThat(operations).hasSize(3);
    }
}
