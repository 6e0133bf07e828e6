package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.disk.LostVoteDetector;
import java.util.Map;
import java.util.function.Consumer;

/** Records a member's outgoing votes in {@link LostVoteDetector} and reports outgoing messages to the latency metrics. */
final class RecordingOutbox implements Outbox {
    private final Outbox out;
    private final LostVoteDetector lostVoteDetector;
    private final Consumer<Message> sendListener;

    /** Wraps {@code out} and calls {@code sendListener} just before each message is sent. */
    RecordingOutbox(Outbox out, LostVoteDetector lostVoteDetector, Consumer<Message> sendListener) {
        this.out = out;
        this.lostVoteDetector = lostVoteDetector;
        this.sendListener = sendListener;
    }

    @Override
    public void send(NodeId to, Message message) {
        sendListener.accept(message);
        out.send(to, message);
    }

    @Override
    public void broadcast(Message message) {
        lostVoteDetector.recordSent(message);
        sendListener.accept(message);
        out.broadcast(message);
    }

    @Override
    public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
        lostVoteDetector.recordSent(proposal);
        sendListener.accept(proposal);
        out.propose(proposal, outlines);
    }
}
