package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BufferLimitTest {
    private final BufferLimit limit = new BufferLimit(100);
    private final List<String> closed = new ArrayList<>();

    @Test
    void fullestConnectionIsClosedBeforeTheEventLoopRunsAFurtherTask() {
        limit.openAccount(new EmbeddedChannel(), () -> closed.add("large")).add(80);
        limit.openAccount(new EmbeddedChannel(), () -> closed.add("small")).add(30);

        assertThat(closed).containsExactly("large");
        assertThat(limit.totalBytes()).isEqualTo(30);
    }

    @Test
    void otherConnectionsYieldUntilAClosedOneHasFreedItsMemory() {
        EmbeddedChannel large = new EmbeddedChannel();
        limit.openAccount(large, () -> closed.add("large")).add(80);
        BufferLimit.Account small = open("key", "small");
        assertThat(small.shouldYield()).isFalse();
        small.add(30);
        assertThat(small.shouldYield()).isTrue();
        large.close();
        large.runPendingTasks();
        assertThat(small.shouldYield()).isFalse();
    }

    @Test
    void smallWritesCountWithTheirObjects() {
        EmbeddedChannel channel = new EmbeddedChannel();
        limit.openAccount(channel, () -> closed.add("stalled")).addUntilDone(1, channel.newPromise());
        assertThat(closed).containsExactly("stalled");
    }

    @Test
    void connectionsOfTheFullestKeyAreClosedUntilTheTotalFits() {
        open("faulty", "first").add(20);
        open("faulty", "second").add(25);
        open("faulty", "third").add(24);
        open("faulty", "fourth").add(23);
        open("correct", "correct").add(40);

        assertThat(closed).containsExactly("second", "third");
        assertThat(limit.totalBytes()).isEqualTo(83);
    }

    @Test
    void fullestKeyIsChosenAgainAfterEachClosedConnection() {
        open("a", "a1").add(26);
        open("a", "a2").add(25);
        open("b", "b1").add(25);
        open("b", "b2").add(24);
        open("correct", "correct").add(30);

        assertThat(closed).containsExactly("a1", "b1");
    }

    @Test
    void connectionsWithoutAKeyAreGroupedByIpAddress() {
        for (int port = 1; port <= 3; port++) {
            limit.openAccount(channelFrom("127.0.0.1", port), () -> closed.add("many"))
                    .add(30);
        }
        limit.openAccount(channelFrom("127.0.0.2", 1), () -> closed.add("single"))
                .add(40);

        assertThat(closed).containsExactly("many");
    }

    /** A large response can displace thousands of small connections, while all event loops wait for the lock. */
    @Test
    void closingManyConnectionsGroupsThemOnlyOnce() {
        AtomicInteger lookups = new AtomicInteger();
        Object owner = new Object() {
            @Override
            public int hashCode() {
                lookups.incrementAndGet();
                return 0;
            }

            @Override
            public boolean equals(Object other) {
                return this == other;
            }

            @Override
            public String toString() {
                return "faulty";
            }
        };
        for (int i = 0; i < 100; i++) {
            limit.openAccount(new EmbeddedChannel(), owner, () -> closed.add("small"))
                    .add(1);
        }
        open("correct", "correct").add(40);

        assertThat(closed).hasSize(40).containsOnly("small");
        assertThat(lookups).hasValueLessThanOrEqualTo(200);
    }

    private BufferLimit.Account open(String key, String name) {
        return limit.openAccount(new EmbeddedChannel(), key, () -> closed.add(name));
    }

    private static EmbeddedChannel channelFrom(String host, int port) {
        return new EmbeddedChannel() {
            @Override
            protected SocketAddress remoteAddress0() {
                return new InetSocketAddress(host, port);
            }
        };
    }
}
