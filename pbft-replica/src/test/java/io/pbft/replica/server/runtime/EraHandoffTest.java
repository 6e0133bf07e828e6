package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.replica.driver.DriverFixture;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EraHandoffTest {
    private static final NodeId SELF = NodeId.replica(0);
    private static final NodeId PEER = NodeId.replica(1);

    private final List<String> seen = new ArrayList<>();

    /** Records when it is paused and resumed. */
    private final InboundConnection connection = new InboundConnection() {
        @Override
        public NodeId peer() {
            return PEER;
        }

        @Override
        public void pauseReading() {
            seen.add("paused");
        }

        @Override
        public void resumeReading() {
            seen.add("resumed");
        }
    };

    /** A next era that pauses the sender immediately. */
    private final FrameHandler busy = new FrameHandler() {
        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            seen.add(frame.toUtf8());
            from.pauseReading();
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {}

        @Override
        public void onDialerFailed(OutOfMemoryError cause) {
            seen.add(cause.getMessage());
        }
    };

    private final TransportConfig config = TransportConfig.replica(
            SELF,
            Bytes.wrap(new byte[32]),
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            Map.of(),
            Map.of(SELF, DriverFixture.key(SELF)));

    @Test
    void nextEraIsNotifiedOfADialerThatFailedDuringTheSwitch() {
        try (Transport transport = new Transport(config, busy)) {
            EraHandoff handoff = new EraHandoff(transport, Map.of(), Map.of()).startBuffering();
            handoff.onDialerFailed(new OutOfMemoryError("early"));
            handoff.complete(busy, (from, frame) -> {});
            handoff.onDialerFailed(new OutOfMemoryError("late"));
            assertThat(seen).containsExactly("early", "late");
        }
    }

    @Test
    void carriedFramesComeFirstAndNewPausesPersist() {
        try (Transport transport = new Transport(config, busy)) {
            EraHandoff crossing = new EraHandoff(transport, Map.of(), Map.of()).startBuffering();
            crossing.addUnprocessedFrame(PEER, Bytes.utf8("waited"));
            crossing.onFrame(connection, Bytes.utf8("held"));
            crossing.complete(busy, (from, frame) -> seen.add(frame.toUtf8()));
            assertThat(seen).containsExactly("paused", "waited", "resumed", "held", "paused");
        }
    }
}
