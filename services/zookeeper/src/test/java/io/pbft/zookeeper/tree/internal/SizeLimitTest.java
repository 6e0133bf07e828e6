package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Write;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class SizeLimitTest {
    private final TreeDriver tree = new TreeDriver();
    private int exemptOperations;

    private void available(long bytes) {
        tree.sizeLimit = new SizeLimit() {
            @Override
            public long availableBytes() {
                return bytes;
            }

            @Override
            public void require(long more) {
                throw new AssertionError("a failure would affect all writes of the operation");
            }

            @Override
            public <T> T enforce(Supplier<T> work) {
                throw new AssertionError("a failure would affect all writes of the operation");
            }

            @Override
            public <T> T exempt(Supplier<T> work) {
                exemptOperations++;
                return work.get();
            }
        };
    }

    private static Write create(String path) {
        return new Write.Create(Write.CREATE, path, data(1_000), Acl.OPEN, 0, -1);
    }

    private static Optional<Bytes> data(int bytes) {
        return Optional.of(Bytes.wrap(new byte[bytes]));
    }

    @Test
    void onlyWritesThatGrowTheTreeFailAboveTheLimit() {
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        tree.write(tree.open(TreeDriver.FRONT_END_ID, 10_000), create("/a"));

        available(-1);
        long session = tree.open(TreeDriver.FRONT_END_ID, 10_000);
        assertThat(tree.write(session, create("/b")).error()).isEqualTo(Errors.QUOTA_EXCEEDED);
        assertThat(tree.write(session, new Write.SetData("/a", data(1_001), -1)).error())
                .isEqualTo(Errors.QUOTA_EXCEEDED);
        assertThat(tree.write(session, new Write.SetData("/a", data(1_000), -1)).error())
                .isZero();
        assertThat(tree.write(session, new Write.Delete("/a", -1)).error()).isZero();
        assertThat(exemptOperations).isEqualTo(5);
    }

    @Test
    void partsOfAMultiShareTheAvailableSpace() {
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        long session = tree.open(TreeDriver.FRONT_END_ID, 10_000);
        available(1_500);
        assertThat(tree.write(session, new Write.Multi(List.of(create("/a"), create("/b"))))
                        .outcomes())
                .extracting(WriteOutcome::error)
                .containsExactly(Errors.OK, Errors.QUOTA_EXCEEDED);
        assertThat(tree.write(session, create("/a")).error()).isZero();
    }
}
