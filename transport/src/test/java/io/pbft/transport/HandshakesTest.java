package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HandshakesTest {
    private final Handshakes handshakes = new Handshakes(new TransportConfig.Admission(5, 2, 1, 1));

    @Test
    void enforcesPerAddressAndTotalLimits() throws Exception {
        for (int host = 1; host <= 2; host++) {
            assertThat(handshakes.enter(address(host))).isNull();
            assertThat(handshakes.enter(address(host))).isNull();
            assertThat(handshakes.enter(address(host))).isEqualTo(Incident.REFUSED_ADDRESS_FULL);
        }
        assertThat(handshakes.enter(address(3))).isNull();
        assertThat(handshakes.enter(address(4))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
        assertThat(handshakes.size()).isEqualTo(5);
    }

    @Test
    void releasedSlotCanBeReused() throws Exception {
        for (int i = 0; i < 1_000; i++) {
            assertThat(handshakes.enter(address(1))).isNull();
            assertThat(handshakes.enter(address(1))).isNull();
            handshakes.leave(address(1));
            handshakes.leave(address(1));
        }
        assertThat(handshakes.size()).isZero();
    }

    @Test
    void reservesSlotsForKnownAddressesAndReplicas() throws Exception {
        handshakes.replicasAreAt(Set.of(address(99)));
        for (int host = 1; host <= 5; host++) {
            assertThat(handshakes.enter(address(host))).isNull();
        }
        for (int host = 6; host <= 10; host++) {
            assertThat(handshakes.enter(address(host))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
            handshakes.authenticated(address(host));
            assertThat(handshakes.enter(address(host))).isNull();
        }
        assertThat(handshakes.enter(address(10))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
        assertThat(handshakes.enter(address(99))).isNull();
        assertThat(handshakes.enter(address(99))).isNull();
        assertThat(handshakes.enter(address(99))).isEqualTo(Incident.REFUSED_ADDRESS_FULL);
    }

    @Test
    void evictsTheLeastRecentlyAuthenticatedAddress() throws Exception {
        for (int host = 1; host <= 5; host++) {
            assertThat(handshakes.enter(address(host))).isNull();
        }
        for (int host = 1; host <= Handshakes.KNOWN_MAX; host++) {
            handshakes.authenticated(address(host));
        }
        handshakes.authenticated(address(1));
        handshakes.authenticated(address(0));
        assertThat(handshakes.enter(address(1))).isNull();
        assertThat(handshakes.enter(address(2))).isEqualTo(Incident.REFUSED_HANDSHAKES_FULL);
    }

    private static InetAddress address(int host) throws UnknownHostException {
        return InetAddress.getByAddress(new byte[] {10, 0, (byte) (host >> 8), (byte) host});
    }
}
