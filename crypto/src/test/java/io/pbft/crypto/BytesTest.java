package io.pbft.crypto;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class BytesTest {
    @Test
    void areOrderedAsUnsignedBytesWithAPrefixFirst() {
        List<Bytes> ordered = Stream.of("", "00", "0000", "01", "7f", "7fff", "80", "ff", "ff00")
                .map(Bytes::fromHex)
                .toList();
        for (int i = 0; i < ordered.size(); i++) {
            for (int j = 0; j < ordered.size(); j++) {
                assertThat(Integer.signum(ordered.get(i).compareTo(ordered.get(j))))
                        .as("%s and %s", ordered.get(i), ordered.get(j))
                        .isEqualTo(Integer.compare(i, j));
                assertThat(ordered.get(i).equals(ordered.get(j))).isEqualTo(i == j);
            }
        }
    }

    @Test
    void copiesDoNotShareMemory() {
        byte[] source = {1, 2, 3};
        Bytes bytes = Bytes.copyOf(source);
        source[0] = 9;
        bytes.toByteArray()[1] = 9;
        assertThat(bytes.toHex()).isEqualTo("010203");
        assertThat(bytes.asReadOnlyBuffer().isReadOnly()).isTrue();
    }

    @Test
    void slicesJoinsAndPrefixes() {
        Bytes bytes = Bytes.utf8("key/value");
        assertThat(bytes.slice(0, 4)).isEqualTo(Bytes.utf8("key/"));
        assertThat(bytes.slice(4, 9).toUtf8()).isEqualTo("value");
        assertThat(bytes.slice(9, 9)).isSameAs(Bytes.EMPTY);
        assertThat(bytes.slice(0, 4).concat(bytes.slice(4, 9))).isEqualTo(bytes);
        assertThat(bytes.startsWith(Bytes.utf8("key/"))).isTrue();
        assertThat(bytes.startsWith(Bytes.utf8("value"))).isFalse();
        assertThat(Bytes.EMPTY.startsWith(bytes)).isFalse();
        assertThat(bytes.startsWith(Bytes.EMPTY)).isTrue();
        byte[] target = new byte[11];
        bytes.copyTo(target, 1);
        assertThat(Bytes.copyOf(target, 1, 10)).isEqualTo(bytes);
    }

    @Test
    void slicesAndViewsBehaveLikeCopies() {
        byte[] array = new byte[300];
        new Random(1).nextBytes(array);
        Bytes whole = Bytes.copyOf(array);
        for (int from : new int[] {0, 1, 20, 75, 200}) {
            for (int to : new int[] {from, from + 1, 250, 300}) {
                byte[] part = Arrays.copyOfRange(array, from, to);
                Bytes copy = Bytes.copyOf(part);
                for (Bytes same : List.of(
                        whole.slice(from, to),
                        whole.view(from, to),
                        whole.view(from, to).compact())) {
                    assertThat(same).isEqualTo(copy).hasSameHashCodeAs(copy).isEqualByComparingTo(copy);
                    assertThat(same.toByteArray()).isEqualTo(part);
                    assertThat(same.toHex()).isEqualTo(copy.toHex());
                    assertThat(same).hasToString(copy.toString());
                    assertThat(same.asReadOnlyBuffer()).isEqualTo(ByteBuffer.wrap(part));
                    assertThat(same.asReadOnlyBuffer().position()).isZero();
                    assertThat(Digest.of(same)).isEqualTo(Digest.of(part));
                    assertThat(Digest.ofTagged((byte) 1, same)).isEqualTo(Digest.ofTagged((byte) 1, part));
                    assertThat(same.concat(same)).isEqualTo(copy.concat(copy));
                    assertThat(whole.startsWith(same)).isEqualTo(from == 0 || from == to);
                    assertThat(same.unsafeArray()).isEqualTo(part);
                }
            }
        }
    }

    @Test
    void numbersAreBigEndian() {
        Bytes part = Bytes.fromHex("ff0102030405060708ff").view(1, 9);
        assertThat(part.getInt(4)).isEqualTo(0x05060708);
        assertThat(part.getLong(0)).isEqualTo(0x0102030405060708L);
    }

    @Test
    void viewDoesNotExposeSurroundingBytes() {
        byte[] array = new byte[100];
        Arrays.fill(array, 90, 100, (byte) 7);
        Bytes part = Bytes.wrap(array).view(10, 90);
        List<ThrowingCallable> beyond = List.of(
                () -> part.get(-1),
                () -> part.get(80),
                () -> part.getInt(77),
                () -> part.getInt(-1),
                () -> part.getLong(73),
                () -> part.view(-1, 10),
                () -> part.view(0, 81),
                () -> Digest.copyOf(part, 49),
                () -> Signature.copyOf(part, 17));
        for (ThrowingCallable access : beyond) {
            assertThatThrownBy(access).isInstanceOf(IndexOutOfBoundsException.class);
        }
        assertThat(part.slice(79, 82)).isEqualTo(Bytes.fromHex("000000"));
        assertThat(part.asReadOnlyBuffer().capacity()).isEqualTo(80);
        assertThat(part.asReadOnlyBuffer().hasArray()).isFalse();
    }

    /** The class of a state machine's exception becomes a replicated result, so it must not change between releases. */
    @Test
    void outOfBoundsAccessBehavesLikeAnArray() {
        byte[] array = {1, 2, 3, 4, 5};
        for (Bytes bytes :
                List.of(Bytes.copyOf(array), Bytes.fromHex("ff0102030405ff").view(1, 6))) {
            for (int from = -2; from < 9; from++) {
                int index = from;
                assertThat(outcome(() -> bytes.get(index))).isEqualTo(outcome(() -> array[index]));
                for (int to = -2; to < 9; to++) {
                    int end = to;
                    assertThat(outcome(() -> bytes.slice(index, end)))
                            .as("from %s to %s", from, to)
                            .isEqualTo(outcome(() -> Bytes.copyOf(array, index, end)));
                }
            }
        }
    }

    private static Object outcome(Supplier<Object> access) {
        try {
            return access.get();
        } catch (IllegalArgumentException e) {
            return e.toString();
        } catch (RuntimeException e) {
            return e.getClass();
        }
    }

    @Test
    void sliceRetainsAtMostAThirdMoreMemory() {
        Bytes whole = Bytes.wrap(new byte[1000]);
        assertThat(whole.slice(0, 750).backingArraySize()).isEqualTo(1000);
        assertThat(whole.slice(251, 1000).backingArraySize()).isEqualTo(749);
        assertThat(whole.view(0, 800).slice(0, 700).backingArraySize()).isEqualTo(700);
        assertThat(whole.view(0, 10).backingArraySize()).isEqualTo(1000);
        assertThat(whole.view(0, 10).compact().backingArraySize()).isEqualTo(10);
    }

    @Test
    void updatesAChecksum() {
        CRC32C expected = new CRC32C();
        expected.update(new byte[] {1, 2, 3, 4});
        CRC32C checksum = new CRC32C();
        Bytes.fromHex("0102").addTo(checksum);
        Bytes.fromHex("00030400").view(1, 3).addTo(checksum);
        assertThat(checksum.getValue()).isEqualTo(expected.getValue());
    }

    @Test
    void fromHexRejectsInvalidText() {
        assertThatThrownBy(() -> Bytes.fromHex("0g")).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> Bytes.fromHex("000")).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void toStringAbbreviatesLongValues() {
        assertThat(Bytes.fromHex("00ff").toString()).isEqualTo("00ff");
        assertThat(Bytes.wrap(new byte[100]).toString()).isEqualTo("0000000000000000..(100 bytes)");
    }
}
