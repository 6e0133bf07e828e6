package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static io.pbft.transport.TransportFixture.R2;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.RecoveryAgentIds;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the transport between correct nodes. */
class TransportTest {
    private final TransportFixture net = new TransportFixture();
    private final RecordingHandler at0 = new RecordingHandler();
    private final RecordingHandler at1 = new RecordingHandler();

    @AfterEach
    void closeAll() {
        net.close();
    }

    /** Returns a handler that pauses reading after every frame. */
    private static RecordingHandler pausing() {
        return new RecordingHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                from.pauseReading();
                super.onFrame(from, frame);
            }
        };
    }

    @Test
    void replicasAndClientsExchangeFrames() throws Exception {
        RecordingHandler atClient = new RecordingHandler();
        Transport replica0 = net.start(R0, at0);
        Transport replica1 = net.start(R1, at1);
        Transport client = net.start(C0, atClient);
        at0.awaitUp(R1, C0);
        at1.awaitUp(R0, C0);
        atClient.awaitUp(R0, R1);

        assertThat(replica0.send(R1, Lane.BULK, Bytes.utf8("0 to 1"))).isTrue();
        assertThat(at1.takeFrame()).isEqualTo(new RecordingHandler.Frame(R0, Bytes.utf8("0 to 1")));
        assertThat(replica1.send(R0, Lane.PRIORITY, Bytes.utf8("1 to 0"))).isTrue();
        assertThat(at0.takeFrame()).isEqualTo(new RecordingHandler.Frame(R1, Bytes.utf8("1 to 0")));
        assertThat(client.send(R1, Lane.BULK, Bytes.utf8("request"))).isTrue();
        assertThat(at1.takeFrame()).isEqualTo(new RecordingHandler.Frame(C0, Bytes.utf8("request")));
        assertThat(replica1.send(C0, Lane.BULK, Bytes.utf8("reply"))).isTrue();
        assertThat(atClient.takeFrame()).isEqualTo(new RecordingHandler.Frame(R1, Bytes.utf8("reply")));

        TransportStats stats = replica1.stats();
        assertThat(stats.connections()).isEqualTo(2);
        assertThat(stats.framesIn()).isEqualTo(2);
        assertThat(stats.bytesIn()).isEqualTo(13);
        assertThat(stats.framesOut()).isEqualTo(2);
        assertThat(stats.bytesOut()).isEqualTo(11);
        assertThat(stats.handshakes()).isZero();
    }

    @Test
    void flushedFrameArrivesWhileItsSenderOccupiesTheEventLoop() throws Exception {
        Transport replica0 = net.start(R0, at0);
        net.start(R1, at1);
        at0.awaitUp(R1);
        at1.awaitUp(R0);

        RecordingHandler.Frame received = replica0.executor()
                .submit(() -> {
                    replica0.send(R1, Lane.PRIORITY, Bytes.utf8("commit"));
                    replica0.flush(R1);
                    return at1.takeFrame();
                })
                .get();

        assertThat(received.content()).isEqualTo(Bytes.utf8("commit"));
    }

    @Test
    void peersReceiveEachOthersGreetings() throws Exception {
        Bytes longest = patterned(TransportConfig.GREETING_BYTES_MAX);
        net.start(R0, at0, config -> config.withGreeting(longest));
        net.start(R1, at1);
        at0.awaitUp(R1);
        at1.awaitUp(R0);
        // The greeting is delivered before the peer is reported as up.
        assertThat(at0.greetings).containsExactly(new RecordingHandler.Frame(R1, Bytes.EMPTY));
        assertThat(at1.greetings).containsExactly(new RecordingHandler.Frame(R0, longest));
    }

    /** The next era changes the key of one member. */
    @Test
    void connectionsSurviveAReconfiguration() throws Exception {
        Transport replica0 = net.start(R0, at0);
        Transport replica1 = net.start(R1, at1);
        RecordingHandler at2 = new RecordingHandler();
        Transport replica2 = net.start(R2, at2);
        RecordingHandler atClient = new RecordingHandler();
        net.start(C0, atClient);
        at1.awaitUp(R0, R2, C0);
        at0.awaitUp(R1, R2, C0);
        long before = replica1.stats().count(Incident.CLOSED_BY_PEER);

        Bytes next = TransportFixture.seed(NodeId.replica(9));
        net.keys.put(R2, TransportFixture.publicKey(next));
        RecordingHandler later = new RecordingHandler();
        replica1.reconfigure(net.config(R1));
        replica1.setHandler(later);
        later.awaitUp(R0, C0);
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("still there"))).isTrue();
        assertThat(at0.takeFrame().content()).isEqualTo(Bytes.utf8("still there"));
        assertThat(replica0.send(R1, Lane.BULK, Bytes.utf8("to whoever handles it now")))
                .isTrue();
        assertThat(later.takeFrame().content()).isEqualTo(Bytes.utf8("to whoever handles it now"));
        assertThat(replica1.stats().count(Incident.CLOSED_BY_PEER)).isEqualTo(before);

        // Replica 2 reconnects with its new key once its peers have registered it.
        replica0.reconfigure(net.config(R0));
        replica2.reconfigure(net.config(R2, next).withGreeting(Bytes.utf8("in another era")));
        while (!later.greetings.contains(new RecordingHandler.Frame(R2, Bytes.utf8("in another era")))) {
            later.takeNews();
        }
        while (!replica2.send(R1, Lane.BULK, Bytes.utf8("with the new key"))) {
            at2.takeNews();
        }
        assertThat(later.takeFrame()).isEqualTo(new RecordingHandler.Frame(R2, Bytes.utf8("with the new key")));
        assertThatThrownBy(() -> replica1.reconfigure(net.config(R0)))
                .hasMessageContaining("cannot change its identity to");
    }

    /** A replica that missed a key rotation presents its retired key, both when it dials and when it is dialled. */
    @Test
    @Tag("slow")
    void peerWithARetiredKeyReceivesTheFarewellButIsIgnored() throws Exception {
        Transport replica0 = net.start(R0, at0);
        Transport replica1 = net.start(R1, at1);
        RecordingHandler at2 = new RecordingHandler();
        Transport replica2 = net.start(R2, at2);
        at1.awaitUp(R0, R2);
        PublicKey former = net.keys.get(R1);
        net.keys.put(R1, TransportFixture.publicKey(TransportFixture.seed(NodeId.replica(9))));
        for (Transport other : List.of(replica0, replica2)) {
            other.setRetiredKeyFrames(Map.of(former, List.of(Bytes.utf8("what you"), Bytes.utf8("have missed"))));
            other.reconfigure(net.config(other == replica0 ? R0 : R2));
        }
        Set<RecordingHandler.Frame> heard = new HashSet<>();
        while (heard.size() < 4) {
            replica1.send(R0, Lane.BULK, Bytes.utf8("from before"));
            replica1.send(R2, Lane.BULK, Bytes.utf8("from before"));
            heard.add(at1.takeFrame());
        }
        assertThat(heard)
                .contains(
                        new RecordingHandler.Frame(R0, Bytes.utf8("have missed")),
                        new RecordingHandler.Frame(R2, Bytes.utf8("what you")));
        assertThat(at0.frames).isEmpty();
        assertThat(at2.frames).isEmpty();
    }

    @Test
    void bufferedFramesAreDiscardedOnceTheKeyIsRetired() throws Exception {
        CountDownLatch hears = new CountDownLatch(1);
        CompletableFuture<Void> changed = new CompletableFuture<>();
        RecordingHandler slow = new RecordingHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                super.onFrame(from, frame);
                hears.countDown();
                changed.join();
            }
        };
        Transport replica0 = net.start(R0, slow);
        Transport replica1 = net.start(R1, at1, config -> config.withThreads(1));
        at1.awaitUp(R0);
        // Send from the event loop, so that the frames are flushed together.
        replica1.executor().execute(() -> {
            for (int i = 0; i < 100; i++) {
                replica1.send(R0, Lane.BULK, Bytes.utf8("frame " + i));
            }
        });
        assertThat(hears.await(RecordingHandler.PATIENCE_SECONDS, TimeUnit.SECONDS))
                .isTrue();
        net.keys.put(R1, TransportFixture.publicKey(TransportFixture.seed(NodeId.replica(9))));
        replica0.reconfigure(net.config(R0));
        changed.complete(null);
        slow.await(R1, false);
        assertThat(slow.frames).containsExactly(new RecordingHandler.Frame(R1, Bytes.utf8("frame 0")));
    }

    /** Otherwise a few such connections could occupy all handshake slots. */
    @Test
    @Tag("slow")
    void stalledPeerWithARetiredKeyLosesItsSlotAtTheHandshakeTimeout() throws Exception {
        Transport replica0 = net.start(R0, at0);
        RecordingHandler deaf = pausing();
        PublicKey former = net.keys.get(R1);
        replica0.setRetiredKeyFrames(Map.of(former, List.of(Bytes.utf8("first"), Bytes.wrap(new byte[16 << 20]))));
        net.keys.put(R1, TransportFixture.publicKey(TransportFixture.seed(NodeId.replica(9))));
        replica0.reconfigure(net.config(R0));
        // Replica 1 has missed the key rotation.
        net.keys.put(R1, former);
        net.start(R1, deaf);
        assertThat(deaf.takeFrame().content()).isEqualTo(Bytes.utf8("first"));
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(RecordingHandler.PATIENCE_SECONDS);
        while (replica0.stats().handshakes() > 0) {
            assertThat(System.nanoTime())
                    .as("the handshake slot is released before the deadline")
                    .isLessThan(deadline);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }

    @Test
    @Tag("slow")
    void framesOfAnySizeArriveWholeAndInOrder() throws Exception {
        net.start(R0, at0);
        Transport replica1 = net.start(R1, at1);
        at1.awaitUp(R0);
        int[] sizes = {1, 3, 16_379, 16_380, 16_381, 16_384, 16_385, 100_000, 1, 5_000_000, 2, 65_535, 65_536};
        for (int round = 0; round < 3; round++) {
            for (int size : sizes) {
                assertThat(replica1.send(R0, Lane.BULK, patterned(size))).isTrue();
            }
        }
        for (int i = 0; i < 20_000; i++) {
            assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("frame " + i))).isTrue();
        }
        for (int round = 0; round < 3; round++) {
            for (int size : sizes) {
                assertThat(at0.takeFrame().content()).isEqualTo(patterned(size));
            }
        }
        for (int i = 0; i < 20_000; i++) {
            assertThat(at0.takeFrame().content()).isEqualTo(Bytes.utf8("frame " + i));
        }
    }

    private static Bytes patterned(int size) {
        byte[] bytes = new byte[size];
        for (int i = 0; i < size; i++) {
            bytes[i] = (byte) (i * 31 + size);
        }
        return Bytes.wrap(bytes);
    }

    @Test
    void restartedPeerIsReportedDownAndUpAgain() throws Exception {
        Transport replica0 = net.start(R0, at0);
        Transport replica1 = net.start(R1, at1);
        at0.await(R1, true);
        at1.await(R0, true);

        replica0.close();
        at0.await(R1, false);
        assertThat(replica0.stats().count(Incident.CLOSED_HERE)).isEqualTo(1);
        at1.await(R0, false);
        assertThat(replica1.stats().count(Incident.CLOSED_BY_PEER)).isEqualTo(1);
        assertThat(replica1.isConnected(R0)).isFalse();
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("lost"))).isFalse();
        assertThat(replica1.stats().count(Incident.DROPPED_NOT_CONNECTED)).isEqualTo(1);

        RecordingHandler again = new RecordingHandler();
        net.start(R0, again);
        again.await(R1, true);
        at1.await(R0, true);
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("arrives"))).isTrue();
        assertThat(again.takeFrame().content()).isEqualTo(Bytes.utf8("arrives"));
    }

    @Test
    void connectsToAReplicaThatStartsLater() throws Exception {
        try (ServerSocket reserved = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            net.addresses.put(R0, new InetSocketAddress(reserved.getInetAddress(), reserved.getLocalPort()));
        }
        Transport replica1 = net.start(R1, at1);
        net.start(R0, at0);
        at1.await(R0, true);
        at0.await(R1, true);
        assertThat(replica1.isConnected(R0)).isTrue();
    }

    @Test
    void hostNamesAreResolved() throws Exception {
        net.start(R0, at0);
        InetSocketAddress numeric = net.addresses.get(R0);
        net.addresses.put(R0, InetSocketAddress.createUnresolved("localhost", numeric.getPort()));
        net.start(C0, at1);
        at1.await(R0, true);
    }

    @Test
    void framesStayOrderedWithSeveralEventLoops() throws Exception {
        net.start(R0, at0, config -> config.withThreads(2));
        Transport replica1 = net.start(R1, at1, config -> config.withThreads(3));
        at1.awaitUp(R0);
        for (int i = 0; i < 1_000; i++) {
            assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("frame " + i))).isTrue();
        }
        for (int i = 0; i < 1_000; i++) {
            assertThat(at0.takeFrame().content()).isEqualTo(Bytes.utf8("frame " + i));
        }
    }

    @Test
    void aHandlerThatPausesGetsOneFrameAtATime() throws Exception {
        RecordingHandler pausing = pausing();
        net.start(R0, pausing);
        Transport replica1 = net.start(R1, at1);
        at1.awaitUp(R0);
        for (int i = 0; i < 200; i++) {
            assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("frame " + i))).isTrue();
        }
        for (int i = 0; i < 200; i++) {
            assertThat(pausing.takeFrame().content()).isEqualTo(Bytes.utf8("frame " + i));
            assertThat(pausing.frames).as("paused after frame %d", i).isEmpty();
            pausing.lastInbound.get().resumeReading();
        }
    }

    @Test
    void aPausedConnectionIsClosedOnceItsPeerIsGone() throws Exception {
        RecordingHandler pausing = pausing();
        net.start(R0, pausing);
        Transport replica1 = net.start(R1, at1);
        at1.awaitUp(R0);
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("frame"))).isTrue();
        pausing.takeFrame();
        InboundConnection paused = pausing.lastInbound.get();
        assertThat(paused.isClosed()).isFalse();
        replica1.close();
        pausing.await(R1, false);
        assertThat(paused.isClosed()).isTrue();
    }

    @Test
    void aReplyLargerThanTheClientsQueueArrives() throws Exception {
        Transport replica0 = net.start(R0, at0);
        net.start(C0, at1);
        at1.await(R0, true);
        Bytes large = patterned(TransportConfig.QueueLimits.CLIENT_DEFAULT.bytesMax() + 1);
        assertThat(replica0.send(C0, Lane.BULK, large)).isTrue();
        assertThat(at1.takeFrame().content()).isEqualTo(large);
    }

    @Test
    void handlerExceptionClosesOnlyTheConnection() throws Exception {
        RecordingHandler failing = new RecordingHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                if (frame.equals(Bytes.utf8("poison"))) {
                    throw new IllegalStateException("a planted failure: the log is to show it");
                }
                super.onFrame(from, frame);
            }
        };
        Transport replica0 = net.start(R0, failing);
        Transport replica1 = net.start(R1, at1);
        at1.await(R0, true);
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("poison"))).isTrue();
        at1.await(R0, false);
        assertThat(replica0.stats().count(Incident.CLOSED_HANDLER_FAILED)).isEqualTo(1);
        at1.await(R0, true);
        assertThat(replica1.send(R0, Lane.BULK, Bytes.utf8("food"))).isTrue();
        assertThat(failing.takeFrame().content()).isEqualTo(Bytes.utf8("food"));
    }

    @Test
    void sendRejectsEmptyAndOversizedFrames() {
        Transport replica0 = net.start(R0, at0);
        assertThatThrownBy(() -> replica0.send(R1, Lane.BULK, Bytes.EMPTY))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("not 0");
        Bytes large = Bytes.wrap(new byte[Limits.FRAME_BYTES_MAX + 1]);
        assertThatThrownBy(() -> replica0.send(C0, Lane.BULK, large))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("client-0");
        assertThat(replica0.send(R2, Lane.BULK, Bytes.utf8("nobody there"))).isFalse();
        Transport client = net.start(C0, at1);
        Bytes tooLargeForAClient = large.slice(0, TransportConfig.CLIENT_FRAME_BYTES_MAX + 1);
        assertThatThrownBy(() -> client.send(R0, Lane.BULK, tooLargeForAClient))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("replica-0");
    }

    @Test
    void recoveryAgentAcceptsOnlyFramesThatFitItsSmallHeap() throws Exception {
        NodeId self = NodeId.client(RecoveryAgentIds.clientId(0));
        net.keys.put(self, TransportFixture.publicKey(TransportFixture.seed(self)));
        Transport replica0 = net.start(R0, at0);
        Transport agent = net.start(self, at1);
        at0.awaitUp(self);
        at1.awaitUp(R0);

        replica0.send(self, Lane.BULK, Bytes.wrap(new byte[TransportConfig.TO_AGENT_FRAME_BYTES_MAX + 1]));

        at1.await(R0, false);
        assertThat(agent.stats().count(Incident.CLOSED_BAD_FRAME)).isOne();
        assertThat(at1.frames).isEmpty();
    }

    @Test
    void bindErrorNamesThePortInUse() throws Exception {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            net.addresses.put(R0, new InetSocketAddress("127.0.0.1", taken.getLocalPort()));
            Transport transport = new Transport(net.config(R0), at0);
            assertThatThrownBy(transport::start)
                    .isInstanceOf(TransportException.class)
                    .hasMessageContaining("replica-0 cannot listen on 127.0.0.1:" + taken.getLocalPort())
                    .hasMessageContaining("in use")
                    .hasMessageContaining("another port");
        }
    }

    @Test
    void bindErrorNamesANonLocalAddress() {
        net.addresses.put(R0, InetSocketAddress.createUnresolved(FakeNameService.UNKNOWN, 7000));
        try (FakeNameService names = new FakeNameService();
                TransportThreads threads = new TransportThreads("unresolved", 1, names.resolver())) {
            Transport unresolved = new Transport(net.config(R0), at0, threads);
            assertThatThrownBy(unresolved::start)
                    .isInstanceOf(TransportException.class)
                    .hasMessageContaining(FakeNameService.UNKNOWN + ":7000")
                    .hasMessageContaining("resolved");
        }
        net.addresses.put(R0, new InetSocketAddress("192.0.2.1", 7000));
        Transport foreign = new Transport(net.config(R0), at0);
        assertThatThrownBy(foreign::start)
                .isInstanceOf(TransportException.class)
                .hasMessageContaining("192.0.2.1:7000")
                .hasMessageContaining("must belong to this machine")
                .hasMessageContaining("--listen");
    }

    @Test
    void startsOnceAndClosesTwice() {
        Transport replica0 = net.start(R0, at0);
        assertThatThrownBy(replica0::start).isInstanceOf(IllegalStateException.class);
        replica0.close();
        replica0.close();
        assertThatThrownBy(replica0::start).isInstanceOf(IllegalStateException.class);
        assertThat(replica0.send(R1, Lane.BULK, Bytes.utf8("late"))).isFalse();
        Transport client = net.start(C0, at1);
        assertThatThrownBy(client::listenAddress).hasMessageContaining("does not listen");
    }

    @Test
    void inconsistentConfigurationIsRejected() {
        TransportConfig good = net.config(R1);
        assertThat(good.toString()).doesNotContain(TransportFixture.seed(R1).toHex());
        assertThatThrownBy(() -> TransportConfig.client(R1, TransportFixture.seed(R2), net.addresses, net.keys))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("registered for replica-1");
        net.keys.put(R2, net.keys.get(R1));
        assertThatThrownBy(() -> TransportConfig.client(R1, TransportFixture.seed(R1), net.addresses, net.keys))
                .hasMessageContaining("replica-1 and replica-2 share one");
        net.keys.remove(R2);
        net.addresses.put(R2, new InetSocketAddress("127.0.0.1", 1));
        assertThatThrownBy(() -> TransportConfig.client(R1, TransportFixture.seed(R1), net.addresses, net.keys))
                .hasMessageContaining("a key for replica-2");
        net.addresses.remove(R2);
        net.addresses.put(C0, new InetSocketAddress("127.0.0.1", 1));
        assertThatThrownBy(() -> TransportConfig.client(R1, TransportFixture.seed(R1), net.addresses, net.keys))
                .hasMessageContaining("not of client-0");
        assertThatThrownBy(() -> new TransportConfig.Timing(1, 100, 150, 1, 1))
                .hasMessageContaining("timing.readIdleMillisMax");
        assertThat(new TransportConfig.Timing(1, 100, 200, 1, 1).pingMillis()).isEqualTo(100);
    }
}
