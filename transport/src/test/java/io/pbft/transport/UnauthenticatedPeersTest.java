package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static io.pbft.transport.TransportFixture.R2;
import static io.pbft.transport.TransportFixture.R3;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the handling of unauthenticated, misbehaving and duplicate peers. */
class UnauthenticatedPeersTest {
    private static final Bytes STRANGE_SEED =
            Digest.of(Bytes.utf8("a stranger's key")).toBytes();

    private final TransportFixture net = new TransportFixture();
    private final RecordingHandler at0 = new RecordingHandler();
    private final RecordingHandler at1 = new RecordingHandler();

    @AfterEach
    void closeAll() {
        net.close();
    }

    private InetSocketAddress address0() {
        return net.addresses.get(R0);
    }

    @Test
    void unknownKeyIsRejectedRegardlessOfTheCertificateName() throws Exception {
        Transport replica0 = net.start(R0, at0);
        try (RawPeer stranger = RawPeer.dial(address0(), R1, STRANGE_SEED)) {
            assertThat(stranger.readToEnd()).as("bytes inside TLS").isZero();
        }
        replica0.close();
        assertThat(replica0.stats().count(Incident.REFUSED_KEY)).isEqualTo(1);
        assertThat(at0.news).isEmpty();
        assertThat(at0.frames).isEmpty();
    }

    @Test
    void peerWithoutACertificateIsRejected() throws Exception {
        Transport replica0 = net.start(R0, at0);
        SSLContext nameless = SSLContext.getInstance("TLSv1.3");
        nameless.init(null, new javax.net.ssl.TrustManager[] {RawPeer.trustingAll()}, null);
        try (RawPeer stranger = RawPeer.dial(address0(), nameless)) {
            assertThat(stranger.readToEnd()).isZero();
        }
        replica0.close();
        assertThat(replica0.stats().count(Incident.HANDSHAKE_FAILED)).isEqualTo(1);
        assertThat(at0.news).isEmpty();
    }

    @Test
    void replicaWithAnUnregisteredKeyNeverConnects() throws Exception {
        Transport replica0 = net.start(R0, at0, config -> {
            net.keys.put(R1, TransportFixture.publicKey(STRANGE_SEED));
            TransportConfig changed = net.config(R0);
            net.keys.put(R1, TransportFixture.publicKey(TransportFixture.seed(R1)));
            return changed;
        });
        Transport replica1 = net.start(R1, at1);
        net.start(R2, new RecordingHandler());
        // Replica 2 is the only peer that connects to replica 0.
        assertThat(at0.await(R2, true)).isEmpty();
        replica1.close();
        replica0.close();
        assertThat(replica0.stats().connections()).isZero();
        assertThat(at1.news).doesNotContain(new RecordingHandler.PeerEvent(R0, true));
    }

    @Test
    void serverWithADifferentNodesKeyIsRejected() throws Exception {
        // The certificate belongs to a registered node, but not to the dialled one.
        SSLContext wrong = RawPeer.context(R3, TransportFixture.seed(R3));
        try (SSLServerSocket server = (SSLServerSocket)
                wrong.getServerSocketFactory().createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            net.addresses.put(R0, new InetSocketAddress(server.getInetAddress(), server.getLocalPort()));
            Transport client = net.start(C0, at1);
            try (SSLSocket accepted = (SSLSocket) server.accept()) {
                accepted.setNeedClientAuth(true);
                accepted.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
                assertThat(RawPeer.readToEnd(accepted)).isZero();
            }
            client.close();
            assertThat(client.stats().count(Incident.REFUSED_KEY)).isPositive();
            assertThat(at1.news).isEmpty();
        }
    }

    @Test
    void aLesserNodeMayNotDial() throws Exception {
        // Replica 0 is a member but is not listening.
        net.addresses.put(R0, new InetSocketAddress(InetAddress.getLoopbackAddress(), 1));
        // List replica 1 as a member, because a joining replica would accept the connection.
        net.addresses.put(R1, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        Transport replica1 = net.start(R1, at1);
        try (RawPeer replica0 = RawPeer.dial(net.addresses.get(R1), R0, TransportFixture.seed(R0))) {
            assertThat(replica0.readToEnd()).isZero();
        }
        try (RawPeer itself = RawPeer.dial(net.addresses.get(R1), R1, TransportFixture.seed(R1))) {
            assertThat(itself.readToEnd()).isZero();
        }
        replica1.close();
        assertThat(replica1.stats().count(Incident.REFUSED_KEY)).isEqualTo(2);
        assertThat(at1.news).isEmpty();
    }

    @Test
    void resumedSessionIsIdentifiedByItsKey() throws Exception {
        net.start(R0, at0);
        SSLContext context = RawPeer.context(R1, TransportFixture.seed(R1));
        for (int i = 0; i < 3; i++) {
            try (RawPeer peer = RawPeer.dial(address0(), context)) {
                assertThat(peer.in.readInt()).isZero();
                peer.frame(new byte[] {(byte) i});
                assertThat(at0.takeFrame())
                        .isEqualTo(new RecordingHandler.Frame(R1, Bytes.wrap(new byte[] {(byte) i})));
                peer.kill();
                at0.await(R1, false);
            }
        }
    }

    @Test
    void nonTlsConnectionIsClosedWithAtMostAnAlert() throws Exception {
        Transport replica0 = net.start(R0, at0);
        for (String garbage :
                List.of("GET / HTTP/1.1\r\nHost: x\r\n\r\n", "\0\0\0\0\0\0\0\0\0\0", "\u0016\u0003\u0001\0\1x")) {
            try (Socket stranger =
                    new Socket(address0().getAddress(), address0().getPort())) {
                stranger.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
                stranger.getOutputStream().write(garbage.getBytes(StandardCharsets.ISO_8859_1));
                stranger.shutdownOutput();
                assertThat(RawPeer.readToEnd(stranger)).isLessThan(64);
            }
        }
        replica0.close();
        assertThat(replica0.stats().count(Incident.HANDSHAKE_FAILED)).isEqualTo(3);
        assertThat(at0.news).isEmpty();
    }

    @Test
    void invalidFrameLengthClosesTheConnection() throws Exception {
        Transport replica0 = net.start(R0, at0);
        int[] ofReplica = {Limits.FRAME_BYTES_MAX + 1, Integer.MAX_VALUE, -1, Integer.MIN_VALUE};
        for (int size : ofReplica) {
            try (RawPeer peer = RawPeer.accepted(address0(), R1)) {
                peer.out.writeInt(size);
                peer.out.flush();
                peer.readToEnd();
                at0.await(R1, false);
            }
        }
        try (RawPeer peer = RawPeer.accepted(address0(), C0)) {
            peer.out.writeInt(TransportConfig.CLIENT_FRAME_BYTES_MAX + 1);
            peer.out.flush();
            peer.readToEnd();
            at0.await(C0, false);
        }
        assertThat(replica0.stats().count(Incident.CLOSED_BAD_FRAME)).isEqualTo(5);
        assertThat(at0.frames).isEmpty();
    }

    @Test
    void silentConnectionsHoldSlotsOnlyUntilTheHandshakeTimeout() throws Exception {
        int places = 8;
        int flood = 64;
        Transport replica0 = net.start(
                R0,
                at0,
                config -> config.withAdmission(new TransportConfig.AdmissionLimits(places, places, 4, 100))
                        .withTiming(new TransportConfig.Timing(3_000, 500, 30_000, 10, 100)));
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < flood; i++) {
                Socket socket = new Socket(address0().getAddress(), address0().getPort());
                socket.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
                sockets.add(socket);
            }
            for (Socket socket : sockets) {
                // The first sockets close at the handshake timeout, and the rest are rejected immediately.
                RawPeer.readToEnd(socket);
            }
            TransportStats stats = replica0.stats();
            long timedOut = stats.count(Incident.HANDSHAKE_TIMEOUT);
            long refused = stats.count(Incident.REFUSED_HANDSHAKES_FULL) + stats.count(Incident.REFUSED_ADDRESS_FULL);
            assertThat(timedOut + refused).isEqualTo(flood);
            assertThat(timedOut).isGreaterThanOrEqualTo(places);
            assertThat(refused).isPositive();
            assertThat(at0.strangers).containsExactly(InetAddress.getLoopbackAddress());
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
        net.start(R1, at1);
        at1.await(R0, true);
    }

    @Test
    void failedHandshakeHoldsItsSlotUntilTheTimeout() throws Exception {
        int places = 8;
        Transport replica0 = net.start(
                R0, at0, config -> config.withAdmission(new TransportConfig.AdmissionLimits(256, places, 4, 100)));
        SSLContext nameless = SSLContext.getInstance("TLSv1.3");
        nameless.init(null, new javax.net.ssl.TrustManager[] {RawPeer.trustingAll()}, null);
        int attempts = 3 * places;
        long beganNanos = System.nanoTime();
        for (int i = 0; i < attempts; i++) {
            try (RawPeer stranger = RawPeer.dial(address0(), nameless)) {
                assertThat(stranger.readToEnd()).isZero();
            }
        }
        long periods = 1
                + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNanos)
                        / TransportFixture.TIMING.handshakeMillisMax();
        replica0.close();
        long shaken = replica0.stats().count(Incident.HANDSHAKE_FAILED);
        assertThat(shaken).isBetween((long) places, places * periods);
        assertThat(replica0.stats().count(Incident.REFUSED_ADDRESS_FULL)).isEqualTo(attempts - shaken);
    }

    /** A client with an outdated key for the replica aborts its handshakes until it has found the current era. */
    @Test
    void outdatedClientsDoNotLockOutTheirAddress() throws Exception {
        int slots = 8;
        Transport replica0 = net.start(
                R0, at0, config -> config.withAdmission(new TransportConfig.AdmissionLimits(256, slots, 4, 100)));
        RawPeer.accepted(address0(), C0).close();
        SSLContext distrusting = SSLContext.getInstance("TLSv1.3");
        distrusting.init(null, new javax.net.ssl.TrustManager[0], null);
        for (int i = 0; i < 3 * slots; i++) {
            try (RawPeer outdated = RawPeer.dial(address0(), distrusting)) {
                assertThat(outdated.readToEnd()).isZero();
            }
        }
        assertThat(replica0.stats().count(Incident.REFUSED_ADDRESS_FULL)).isZero();
        RawPeer.accepted(address0(), C0).close();
    }

    @Test
    void dialTimesOutIfTheServerNeverConfirms() throws Exception {
        // The server completes the handshake as replica 0, but never sends the first frame.
        SSLContext mute = RawPeer.context(R0, TransportFixture.seed(R0));
        try (SSLServerSocket server = (SSLServerSocket)
                mute.getServerSocketFactory().createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            net.addresses.put(R0, new InetSocketAddress(server.getInetAddress(), server.getLocalPort()));
            Transport client = net.start(
                    C0, at1, config -> config.withTiming(new TransportConfig.Timing(3_000, 100, 30_000, 10, 100)));
            try (SSLSocket accepted = (SSLSocket) server.accept()) {
                accepted.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
                RawPeer.readToEnd(accepted);
            }
            client.close();
            assertThat(client.stats().count(Incident.HANDSHAKE_TIMEOUT)).isPositive();
            assertThat(at1.news).isEmpty();
        }
    }

    @Test
    void silentPeerIsDisconnected() throws Exception {
        Transport replica0 =
                net.start(R0, at0, config -> config.withTiming(new TransportConfig.Timing(10_000, 50, 300, 10, 100)));
        try (RawPeer silent = RawPeer.accepted(address0(), R1)) {
            at0.await(R1, true);
            silent.readToEnd();
            at0.await(R1, false);
        }
        assertThat(replica0.stats().count(Incident.CLOSED_READ_IDLE)).isEqualTo(1);
    }

    @Test
    void idleConnectionSendsKeepAlives() throws Exception {
        net.start(R0, at0, config -> config.withTiming(new TransportConfig.Timing(10_000, 50, 30_000, 10, 100)));
        try (RawPeer peer = RawPeer.accepted(address0(), R1)) {
            for (int i = 0; i < 3; i++) {
                assertThat(peer.in.readInt()).as("an empty frame").isZero();
            }
        }
    }

    @Test
    void aKilledPeerIsReportedDown() throws Exception {
        net.start(R0, at0);
        RawPeer peer = RawPeer.accepted(address0(), R1);
        at0.await(R1, true);
        peer.kill();
        at0.await(R1, false);
    }

    @Test
    void theNewestConnectionOfAReplicaReplacesTheOldOne() throws Exception {
        Transport replica0 = net.start(R0, at0);
        try (RawPeer old = RawPeer.accepted(address0(), R1);
                RawPeer young = RawPeer.accepted(address0(), R1)) {
            assertThat(at0.await(R1, true)).isEmpty();
            assertThat(at0.await(R1, true))
                    .as("no disconnection is reported in between")
                    .isEmpty();
            old.readToEnd();
            assertThat(replica0.send(R1, Lane.BULK, Bytes.utf8("x"))).isTrue();
            assertThat(frameOf(young)).isEqualTo(Bytes.utf8("x"));
            assertThat(replica0.stats().connections()).isEqualTo(1);
            assertThat(replica0.stats().count(Incident.CLOSED_REPLACED)).isEqualTo(1);
            assertThat(at0.news).isEmpty();
        }
    }

    @Test
    void severalProcessesOfOneClientAllGetTheReplies() throws Exception {
        Transport replica0 = net.start(R0, at0);
        RecordingHandler process1 = new RecordingHandler();
        RecordingHandler process2 = new RecordingHandler();
        net.start(C0, process1);
        net.start(C0, process2);
        process1.await(R0, true);
        process2.await(R0, true);
        assertThat(replica0.send(C0, Lane.BULK, Bytes.utf8("reply"))).isTrue();
        assertThat(process1.takeFrame().content()).isEqualTo(Bytes.utf8("reply"));
        assertThat(process2.takeFrame().content()).isEqualTo(Bytes.utf8("reply"));
        assertThat(replica0.stats().connections()).isEqualTo(2);
    }

    /** Only one process sent the request, and the remaining ones may not understand the reply. */
    @Test
    void replyGoesOnlyToTheRequestingProcess() throws Exception {
        RecordingHandler process1 = new RecordingHandler();
        RecordingHandler process2 = new RecordingHandler();
        Transport replica0 = net.start(R0, at0);
        net.start(C0, process1);
        Transport asks = net.start(C0, process2);
        process1.awaitUp(R0);
        process2.awaitUp(R0);
        assertThat(asks.send(R0, Lane.BULK, Bytes.utf8("question"))).isTrue();
        at0.takeFrame();
        assertThat(at0.lastInbound.get().respond(Lane.BULK, Bytes.utf8("answer")))
                .isTrue();
        assertThat(replica0.send(C0, Lane.BULK, Bytes.utf8("for all"))).isTrue();
        assertThat(process2.takeFrame().content()).isEqualTo(Bytes.utf8("answer"));
        assertThat(process2.takeFrame().content()).isEqualTo(Bytes.utf8("for all"));
        assertThat(process1.takeFrame().content()).isEqualTo(Bytes.utf8("for all"));
    }

    @Test
    void excessClientConnectionEvictsTheLongestIdleOne() throws Exception {
        Transport replica0 =
                net.start(R0, at0, config -> config.withAdmission(new TransportConfig.AdmissionLimits(64, 64, 2, 100)));
        try (RawPeer first = RawPeer.accepted(address0(), C0);
                RawPeer second = RawPeer.accepted(address0(), C0)) {
            first.frame(new byte[] {1});
            assertThat(at0.takeFrame().from()).isEqualTo(C0);
            try (RawPeer third = RawPeer.accepted(address0(), C0)) {
                second.readToEnd();
                assertThat(replica0.send(C0, Lane.BULK, Bytes.utf8("x"))).isTrue();
                assertThat(frameOf(first)).isEqualTo(Bytes.utf8("x"));
                assertThat(frameOf(third)).isEqualTo(Bytes.utf8("x"));
                assertThat(replica0.stats().connections()).isEqualTo(2);
            }
        }
    }

    @Test
    void connectionLimitAppliesToClientsButNotReplicas() throws Exception {
        Transport replica0 =
                net.start(R0, at0, config -> config.withAdmission(new TransportConfig.AdmissionLimits(64, 64, 2, 1)));
        try (RawPeer client = RawPeer.accepted(address0(), C0);
                RawPeer late =
                        RawPeer.dial(address0(), TransportFixture.C1, TransportFixture.seed(TransportFixture.C1));
                RawPeer replica = RawPeer.accepted(address0(), R1)) {
            late.readToEnd();
            replica.frame(new byte[] {1});
            client.frame(new byte[] {2});
            assertThat(List.of(at0.takeFrame().from(), at0.takeFrame().from())).containsExactlyInAnyOrder(C0, R1);
            assertThat(replica0.stats().count(Incident.REFUSED_CONNECTIONS_FULL))
                    .isEqualTo(1);
        }
    }

    private static Bytes frameOf(RawPeer peer) throws IOException {
        int size = peer.in.readInt();
        while (size == 0) {
            size = peer.in.readInt();
        }
        byte[] content = new byte[size];
        peer.in.readFully(content);
        return Bytes.wrap(content);
    }
}
