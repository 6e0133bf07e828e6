package io.pbft.checkpoint.nodelog;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NodePatchTest {
    private final Random random = new Random(1);

    private EncodedLeafEntry item(int valueBytes) {
        byte[] value = new byte[valueBytes];
        random.nextBytes(value);
        return EncodedLeafEntry.of(Bytes.utf8("key/" + random.nextInt()), Bytes.wrap(value))
                .withValueAddress(NodeLog.address(1 + random.nextInt(1000), 0));
    }

    private List<EncodedLeafEntry> items(int count, int valueBytesMin, int valueBytesMax) {
        List<EncodedLeafEntry> items = new ArrayList<>();
        while (items.size() < count) {
            items.add(item(random.nextInt(valueBytesMin, valueBytesMax + 1)));
        }
        return items;
    }

    private static byte[] between(StoredNode base, StoredNode node) {
        return NodePatch.diff(new StoredNode.BaseRecord(7, base.body(), base.linkCount()), node);
    }

    @Test
    void insertedEntryCostsLittleMoreThanItsOwnSize() {
        List<EncodedLeafEntry> items = items(12, 100, 100);
        StoredNode base = StoredNode.leaf(items);
        EncodedLeafEntry added = item(100);
        items.add(5, added);

        assertThat(between(base, StoredNode.leaf(items)))
                .hasSizeLessThan(added.encoded().size() + 32);
    }

    @Test
    void addedChildIsPatchedIntoAnInnerNode() {
        NodeRef[] children = new NodeRef[16];
        for (int step = 0; step < children.length; step++) {
            children[step] = new NodeRef(NodeLog.address(9, step), 3, 2, Digest.of(Bytes.utf8("child " + step)));
        }
        StoredNode full = StoredNode.inner(children);
        children[6] = null;
        StoredNode base = StoredNode.inner(children);

        assertThat(NodePatch.apply(base.body(), between(base, full))).isEqualTo(full.body());
        assertThat(NodePatch.apply(full.body(), between(full, base))).isEqualTo(base.body());
    }

    @Test
    void randomEditsOfLeavesAreReproduced() {
        int patched = 0;
        for (int trial = 0; trial < 2_000; trial++) {
            List<EncodedLeafEntry> items = items(random.nextInt(3, 14), 0, 400);
            StoredNode base = StoredNode.leaf(items);
            for (int edits = random.nextInt(1, 4); edits > 0; edits--) {
                int at = random.nextInt(items.size());
                switch (random.nextInt(3)) {
                    case 0 -> items.remove(at);
                    case 1 -> items.set(at, item(random.nextInt(400)));
                    default -> items.add(at + random.nextInt(2), item(random.nextInt(400)));
                }
            }
            StoredNode node = StoredNode.leaf(items);
            byte[] patch = between(base, node);
            if (patch != null) {
                patched++;
                assertThat(NodePatch.apply(base.body(), patch)).isEqualTo(node.body());
            }
        }
        assertThat(patched).isGreaterThan(1_000);
    }

    /** Reads verify only the patched body, so they do not notice corruption in the bytes that a patch replaces. */
    @Test
    void corruptBaseStillYieldsACorrectPatch() {
        List<EncodedLeafEntry> items = items(8, 200, 300);
        StoredNode base = StoredNode.leaf(items);
        items.add(3, item(5));
        StoredNode node = StoredNode.leaf(items);
        int patched = 0;
        for (int bit = 0; bit < Byte.SIZE * base.body().length; bit++) {
            byte[] corrupt = base.body().clone();
            corrupt[bit / Byte.SIZE] ^= (byte) (1 << (bit % Byte.SIZE));
            byte[] patch = NodePatch.diff(new StoredNode.BaseRecord(7, corrupt, base.linkCount()), node);
            if (patch != null) {
                patched++;
                assertThat(Arrays.equals(NodePatch.apply(corrupt, patch), node.body()))
                        .as("bit %d", bit)
                        .isTrue();
            }
        }
        assertThat(patched).isGreaterThan(1_000);
    }

    @Test
    void corruptPatchYieldsABodyOfBoundedSize() {
        List<EncodedLeafEntry> items = items(12, 0, 400);
        StoredNode base = StoredNode.leaf(items);
        items.add(3, item(5));
        items.remove(9);
        byte[] patch = between(base, StoredNode.leaf(items));
        for (int bit = 0; bit < Byte.SIZE * patch.length; bit++) {
            byte[] corrupt = Arrays.copyOf(patch, random.nextInt(Long.BYTES, patch.length + 1));
            corrupt[bit / Byte.SIZE % corrupt.length] ^= (byte) (1 << bit % Byte.SIZE);

            assertThat(NodePatch.apply(base.body(), corrupt))
                    .hasSizeLessThanOrEqualTo(base.body().length + patch.length);
        }
    }
}
