package io.pbft.checkpoint.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyPathTest {
    private static final Bytes SYSTEM_KEY = Bytes.utf8("system");

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());

    private static Bytes key(int number) {
        return Bytes.utf8("key-" + number);
    }

    /** The sizes include empty values and both sides of the limit for inline values. */
    private static Bytes value(int number) {
        return Bytes.utf8("v".repeat(new int[] {0, 5, 256, 257}[number % 4]));
    }

    private Digest fill(int keys) {
        for (int i = 0; i < keys; i++) {
            store.state().put(key(i), value(i));
        }
        store.takeCheckpoint(1, keys == 0 ? Map.of() : Map.of(SYSTEM_KEY, Optional.of(Bytes.utf8("1"))), root -> {});
        return store.durableRoot();
    }

    private Bytes prove(Bytes key) throws MalformedNode {
        WireWriter out = new WireWriter();
        KeyPath.of(key, path -> store.node(1, path).orElseThrow().content()).put(out);
        return out.toBytes();
    }

    private static KeyPath decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        KeyPath path = KeyPath.read(in);
        in.requireEnd();
        return path;
    }

    private static Optional<KeyPath> verify(Bytes encoding, Digest root) {
        try {
            return Optional.of(decode(encoding)).filter(path -> path.root().equals(root));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    private static Bytes withKey(Bytes encoding, Bytes key) {
        WireWriter out = new WireWriter();
        out.bytes(key);
        return out.toBytes().concat(encoding.slice(Integer.BYTES + encoding.getInt(0), encoding.size()));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 15, 16, 300, 3_000})
    void provesEveryValueAndAbsence(int keys) throws MalformedNode {
        Digest root = fill(keys);
        for (int i = Math.max(0, keys - 300); i < keys + 100; i++) {
            KeyPath path = decode(prove(key(i)));
            assertThat(path.root()).isEqualTo(root);
            assertThat(path.value()).isEqualTo(i < keys ? Optional.of(value(i)) : Optional.empty());
        }
    }

    @Test
    void pathOfADifferentKeyNeverProvesAFalseStatement() throws MalformedNode {
        Digest root = fill(40);
        for (int proven = 0; proven < 80; proven++) {
            Bytes encoding = prove(key(proven));
            for (int claimed = 0; claimed < 80; claimed++) {
                Optional<Bytes> expected = store.state().get(key(claimed));
                verify(withKey(encoding, key(claimed)), root)
                        .ifPresent(path -> assertThat(path.value()).isEqualTo(expected));
            }
        }
    }

    @Test
    void systemEntryIsNotAnApplicationKey() throws MalformedNode {
        Digest root = fill(3);
        Bytes encoding = prove(SYSTEM_KEY);
        assertThat(encoding.toHex()).as("the only leaf").contains("00" + SYSTEM_KEY.toHex());

        for (Bytes key : new Bytes[] {SYSTEM_KEY, StateTree.prefixedKey(StateTree.SYSTEM_KEYSPACE, SYSTEM_KEY)}) {
            assertThat(verify(withKey(encoding, key), root).orElseThrow().value())
                    .isEmpty();
        }
    }

    @Test
    void innerNodeIsNotAcceptedAsALeafWithoutTheKey() {
        fill(300);
        WireWriter out = new WireWriter();
        out.bytes(key(1));
        out.bytes(store.node(1, Bytes.EMPTY).orElseThrow().content());
        out.bytes(Bytes.EMPTY);
        out.u8(0);

        assertThatThrownBy(() -> decode(out.toBytes())).hasMessageContaining("ends at an inner node");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 3, 1_000})
    void everyChangeAfterTheKeyIsRejected(int number) throws MalformedNode {
        Digest root = fill(300);
        Bytes encoding = prove(key(number));
        for (int i = Integer.BYTES + key(number).size(); i < encoding.size(); i++) {
            for (int mask : new int[] {0x01, 0x80}) {
                byte[] changed = encoding.toByteArray();
                changed[i] ^= (byte) mask;
                assertThat(verify(Bytes.wrap(changed), root)).as("byte " + i).isEmpty();
            }
            assertThat(verify(encoding.slice(0, i), root)).isEmpty();
        }
    }

    @Test
    void paddedCountIsRejected() throws MalformedNode {
        fill(40);
        Bytes encoding = prove(key(1));
        int count = encoding.size() - Digest.SIZE - 1;
        Bytes padded = encoding.slice(0, count)
                .concat(Bytes.wrap(new byte[] {(byte) (encoding.get(count) | 0x80), 0}))
                .concat(encoding.slice(count + 1, encoding.size()));

        assertThatThrownBy(() -> decode(padded)).hasMessageContaining("shortest form");
    }
}
