package io.pbft.transport.dial;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A router has sent a connection for one replica to a different replica, for example by its default route. */
class ConnectedAddressesTest {
    private static final NodeId DIALLED = NodeId.replica(0);
    private static final NodeId FOUND = NodeId.replica(1);
    private static final InetSocketAddress ROUTER = new InetSocketAddress(InetAddress.getLoopbackAddress(), 443);

    private long seconds;
    private final ConnectedAddresses addresses = new ConnectedAddresses(() -> TimeUnit.SECONDS.toNanos(seconds));

    @BeforeEach
    void reachTheWrongReplica() {
        addresses.add(FOUND, ROUTER);
        addresses.recordMisdirection(DIALLED, ROUTER, FOUND);
    }

    @Test
    void oneAttemptPerMinuteChecksTheAddressAgain() {
        int attempts = 0;
        for (seconds = 0; seconds <= 180; seconds++) {
            attempts += addresses.shouldSkipAttempt(DIALLED, ROUTER) ? 0 : 1;
        }

        assertThat(attempts).isEqualTo(3);
    }

    @Test
    void successfulHandshakeEndsTheSkipping() {
        addresses.add(DIALLED, ROUTER);
        addresses.remove(DIALLED, ROUTER);

        assertThat(addresses.shouldSkipAttempt(DIALLED, ROUTER)).isFalse();
    }

    @Test
    void disconnectingTheOtherReplicaEndsTheSkipping() {
        addresses.remove(FOUND, ROUTER);

        assertThat(addresses.shouldSkipAttempt(DIALLED, ROUTER)).isFalse();
    }
}
