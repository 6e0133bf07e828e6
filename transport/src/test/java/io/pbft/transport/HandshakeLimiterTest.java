package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HandshakeLimiterTest {
    private final HandshakeLimiter handshakes = new HandshakeLimiter(new TransportConfig.AdmissionLimits(5, 2, 1, 1));

    @Test
    void enforcesPerAddressAndTotalLimits() throws Exception {
        for (int host = 1; host <= 2; host++) {
            assertThat(handshakes.acquire(address(host))).isNull();
            assertThat(handshakes.acquire(address(host))).isNull();
            assertThat(handshakes.acquire(address(host))).isEqualTo(Incident.REFUSED_ADDRESS_FULL);
        }
        assertThat(handshakes.acquire(address(3))).isNull();
        assertThat(handshakes.acquire(address(4))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
        assertThat(handshakes.slotsInUse()).isEqualTo(5);
    }

    @Test
    void releasedSlotCanBeReused() throws Exception {
        for (int i = 0; i < 1_000; i++) {
            assertThat(handshakes.acquire(address(1))).isNull();
            assertThat(handshakes.acquire(address(1))).isNull();
            handshakes.release(address(1));
            handshakes.release(address(1));
        }
        assertThat(handshakes.slotsInUse()).isZero();
    }

    @Test
    void reservesSlotsForKnownAddressesAndReplicas() throws Exception {
        handshakes.setReplicaAddresses(Set.of(address(99)));
        for (int host = 1; host <= 5; host++) {
            assertThat(handshakes.acquire(address(host))).isNull();
        }
        for (int host = 6; host <= 10; host++) {
            assertThat(handshakes.acquire(address(host))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
            handshakes.recordAuthenticated(address(host));
            assertThat(handshakes.acquire(address(host))).isNull();
        }
        assertThat(handshakes.acquire(address(10))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
        assertThat(handshakes.acquire(address(99))).isNull();
        assertThat(handshakes.acquire(address(99))).isNull();
        assertThat(handshakes.acquire(address(99))).isEqualTo(Incident.REFUSED_ADDRESS_FULL);
    }

    @Test
    void evictsTheLeastRecentlyAuthenticatedAddress() throws Exception {
        for (int host = 1; host <= 5; host++) {
            assertThat(handshakes.acquire(address(host))).isNull();
        }
        for (int host = 1; host <= HandshakeLimiter.AUTHENTICATED_ADDRESSES_MAX; host++) {
            handshakes.recordAuthenticated(address(host));
        }
        handshakes.recordAuthenticated(address(1));
        handshakes.recordAuthenticated(address(0));
        assertThat(handshakes.acquire(address(1))).isNull();
        assertThat(handshakes.acquire(address(2))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
    }

    @Test
    void onlyAnAuthenticationRenewsTheToleratedFailuresOfItsAddress() throws Exception {
        for (int round = 0; round < 2; round++) {
            assertThat(handshakes.tolerateFailure(address(1))).isFalse();
            handshakes.recordAuthenticated(address(1));
            handshakes.recordAuthenticated(address(1));
            assertThat(handshakes.tolerateFailure(address(2))).isFalse();
            for (int i = 0; i < HandshakeLimiter.TOLERATED_FAILURES; i++) {
                assertThat(handshakes.tolerateFailure(address(1))).isTrue();
            }
        }
    }

    private static InetAddress address(int host) throws UnknownHostException {
        return InetAddress.getByAddress(new byte[] {10, 0, (byte) (host >> 8), (byte) host});
    }
}
