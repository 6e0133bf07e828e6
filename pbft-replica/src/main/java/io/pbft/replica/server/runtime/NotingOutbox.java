package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.disk.OwnVotes;
import java.util.Map;
import java.util.function.Consumer;

/** Records a member's outgoing votes in {@link OwnVotes} and reports outgoing messages to the latency metrics. */
final class NotingOutbox implements Outbox {
    private final Outbox out;
    private final OwnVotes ownVotes;
    private final Consumer<Message> timer;

    /** Wraps {@code out} and calls {@code timer} just before each message is sent. */
    NotingOutbox(Outbox out, OwnVotes ownVotes, Consumer<Message> timer) {
        this.out = out;
        this.ownVotes = ownVotes;
        this.timer = timer;
    }

    @Override
    public void send(NodeId to, Message message) {
        timer.accept(message);
        out.send(to, message);
    }

    @Override
    public void broadcast(Message message) {
        ownVotes.sent(message);
        timer.accept(message);
        out.broadcast(message);
    }

    @Override
    public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
        ownVotes.sent(proposal);
        timer.accept(proposal);
        out.propose(proposal, outlines);
    }
}
