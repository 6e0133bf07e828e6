package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.disk.LostVoteDetector;
import java.util.Map;
import java.util.function.Consumer;

/** Records a member's outgoing votes in {@link LostVoteDetector} and reports outgoing messages to the latency metrics. */
final class RecordingOutbox implements Outbox {
    private final Outbox delegate;
    private final LostVoteDetector lostVoteDetector;
    private final Consumer<Message> sendListener;

    /** Wraps {@code delegate} and calls {@code sendListener} just before each message is sent. */
    RecordingOutbox(Outbox delegate, LostVoteDetector lostVoteDetector, Consumer<Message> sendListener) {
        this.delegate = delegate;
        this.lostVoteDetector = lostVoteDetector;
        this.sendListener = sendListener;
    }

    @Override
    public void send(NodeId to, Message message) {
        sendListener.accept(message);
        delegate.send(to, message);
    }

    @Override
    public void broadcast(Message message) {
        lostVoteDetector.recordSent(message);
        sendListener.accept(message);
        delegate.broadcast(message);
    }

    @Override
    public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
        lostVoteDetector.recordSent(proposed);
        sendListener.accept(proposed);
        delegate.propose(proposed, outlines);
    }
}
