package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TreeCodecTest {
    @Test
    void nodeRoundTripsExtremeValues() {
        List<Acl> acl = List.of(new Acl(Acl.READ, new Id(Id.DIGEST, "a:b")));
        for (long number : new long[] {0, 1, -1, 63, 64, 8_191, 1L << 32, Long.MAX_VALUE, Long.MIN_VALUE}) {
            int small = (int) number;
            Node node = new Node(
                    number, 5, -number, 7, number, small, -small, -1, number, small, 0, Optional.of(Bytes.EMPTY), acl);
            assertThat(TreeCodec.decodeNode(TreeCodec.encode(node))).isEqualTo(node);
        }
    }

    @Test
    void typicalNodeEncodesCompactly() {
        Optional<Bytes> data = Optional.of(Bytes.wrap(new byte[Node.INLINE_DATA_BYTES_MAX]));
        Node node = Node.created(1L << 40, 1_800_000_000_000L, 0, data, Acl.OPEN);
        assertThat(TreeCodec.encode(node).size()).isLessThan(Node.INLINE_DATA_BYTES_MAX + 40);
        assertThat(TreeCodec.decodeNode(TreeCodec.encode(node))).isEqualTo(node);
    }
}
