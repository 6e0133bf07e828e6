package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.kv.FencedValue;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a key-value lock whose first holder writes after it has lost the lock. */
@Timeout(180)
class FencedValueTest {
    private static final Bytes LOCK = Bytes.utf8("lock");
    private static final Bytes KEY = Bytes.utf8("value");

    private static long take(KvClient client, Optional<Bytes> from, String who) {
        KvClient.Answer<Boolean> taken = KvClient.await(client.compareAndSetAsync(LOCK, from, Bytes.utf8(who)));
        assertThat(taken.value()).isTrue();
        return taken.seq();
    }

    @Test
    @Tag("slow")
    void writeFromAFormerHolderIsRejected() {
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                .withClients(2)
                .withLiar(3, "lie-reply,lie-read")
                .start()) {
            KvClient one = new KvClient(cluster.client(0));
            KvClient other = new KvClient(cluster.client(1));
            long first = take(one, Optional.empty(), "one");
            FencedValue ofOne = new FencedValue(one, KEY);
            assertThat(ofOne.get()).isEmpty();
            assertThat(ofOne.put(first, Bytes.utf8("a b"))).isTrue();
            assertThat(ofOne.put(first, Bytes.EMPTY))
                    .as("again, as the same holder")
                    .isTrue();

            long second = take(other, Optional.of(Bytes.utf8("one")), "other");
            assertThat(second).isGreaterThan(first);
            assertThat(new FencedValue(other, KEY).put(second, Bytes.utf8("new")))
                    .isTrue();
            assertThat(ofOne.put(first, Bytes.utf8("late"))).isFalse();
            assertThat(ofOne.get()).contains(new FencedValue.Written(second, Bytes.utf8("new")));

            one.put(KEY, Bytes.utf8("plain"));
            assertThatThrownBy(ofOne::get)
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("the value of value does not start with a fencing token");
        }
    }
}
