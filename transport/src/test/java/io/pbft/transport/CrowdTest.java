package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests admission while unauthenticated peers occupy all handshake slots. The limit is one slot here. */
class CrowdTest {
    private static final int FOR_GOOD_MILLIS = 3_600_000;

    private final TransportFixture net = new TransportFixture();
    private final List<Socket> strangers = new ArrayList<>();

    @AfterEach
    void closeAll() throws IOException {
        for (Socket stranger : strangers) {
            stranger.close();
        }
        net.close();
    }

    private Transport start(FrameHandler handler, int handshakeMillis) {
        return net.start(
                R0,
                handler,
                config -> config.withAdmission(new TransportConfig.AdmissionLimits(1, 64, 4, 100))
                        .withTiming(new TransportConfig.Timing(handshakeMillis, 500, 30_000, 10, 100)));
    }

    private Socket comeTo(Transport replica) throws IOException {
        Socket stranger = new Socket(
                replica.listenAddress().getAddress(), replica.listenAddress().getPort());
        stranger.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
        strangers.add(stranger);
        return stranger;
    }

    @Test
    void replicaConnectsForTheFirstTimeDespiteFullSlots() throws Exception {
        net.addresses.put(R1, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        Transport replica = start(new RecordingHandler(), FOR_GOOD_MILLIS);
        comeTo(replica);
        RawPeer.readToEnd(comeTo(replica));
        assertThat(replica.stats().count(Incident.REFUSED_HANDSHAKES_FULL)).isEqualTo(1);

        RecordingHandler at1 = new RecordingHandler();
        net.start(R1, at1);
        at1.await(R0, true);
    }

    @Test
    void knownClientReconnectsDespiteFullSlots() throws Exception {
        Transport replica = start(new RecordingHandler(), FOR_GOOD_MILLIS);
        RawPeer.accepted(replica.listenAddress(), C0).close();
        comeTo(replica);

        RawPeer.accepted(replica.listenAddress(), C0).close();
        assertThat(replica.stats().handshakes()).isEqualTo(1);
    }

    /** A load balancer's port check is an example of such a peer. */
    @Test
    void harmlessUnauthenticatedPeerIsNotReported() throws Exception {
        RecordingHandler at0 = new RecordingHandler();
        Transport replica = start(at0, 100);
        RawPeer.readToEnd(comeTo(replica));
        assertThat(replica.stats().handshakes()).isZero();
        assertThat(at0.strangers).isEmpty();
    }
}
