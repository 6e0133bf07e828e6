package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/** Records a transport's callbacks and lets a test wait for them. */
class RecordingHandler implements FrameHandler {
    /** The timeout for an expected event. */
    static final int PATIENCE_SECONDS = 60;

    record Frame(NodeId from, Bytes content) {}

    record PeerEvent(NodeId peer, boolean up) {}

    final BlockingQueue<Frame> frames = new LinkedBlockingQueue<>();
    final BlockingQueue<PeerEvent> news = new LinkedBlockingQueue<>();
    final BlockingQueue<Frame> greetings = new LinkedBlockingQueue<>();
    final Set<InetAddress> strangers = ConcurrentHashMap.newKeySet();
    final Set<NodeId> heard = ConcurrentHashMap.newKeySet();
    final Set<NodeId> deaf = ConcurrentHashMap.newKeySet();
    final AtomicReference<InboundConnection> lastInbound = new AtomicReference<>();

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        lastInbound.set(from);
        frames.add(new Frame(from.peer(), frame));
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        news.add(new PeerEvent(peer, up));
    }

    @Override
    public void onReplicaHeard(NodeId replica, int roundTripMillis) {
        heard.add(replica);
    }

    @Override
    public void onGreeting(NodeId peer, Bytes greeting) {
        greetings.add(new Frame(peer, greeting));
    }

    Frame takeFrame() throws InterruptedException {
        return present(frames.poll(PATIENCE_SECONDS, TimeUnit.SECONDS), "a frame");
    }

    PeerEvent takeNews() throws InterruptedException {
        return present(news.poll(PATIENCE_SECONDS, TimeUnit.SECONDS), "news of a peer");
    }

    /** Waits for the given connection event, and returns the other events that preceded it. */
    List<PeerEvent> await(NodeId peer, boolean up) throws InterruptedException {
        List<PeerEvent> others = new ArrayList<>();
        PeerEvent wanted = new PeerEvent(peer, up);
        for (PeerEvent next = takeNews(); !next.equals(wanted); next = takeNews()) {
            others.add(next);
        }
        return others;
    }

    void awaitUp(NodeId... peers) throws InterruptedException {
        List<NodeId> missing = new ArrayList<>(List.of(peers));
        while (!missing.isEmpty()) {
            PeerEvent next = takeNews();
            if (next.up()) {
                missing.remove(next.peer());
            }
        }
    }

    private static <T> T present(T value, String what) {
        if (value == null) {
            throw new AssertionError(what + " did not come within " + PATIENCE_SECONDS + " s");
        }
        return value;
    }

    @Override
    public void onHandshakeSlotAbuse(InetAddress address) {
        strangers.add(address);
    }

    @Override
    public void onClientNotReading(NodeId client) {
        deaf.add(client);
    }
}
