package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.disk.OwnVotes;
import java.util.Map;
import java.util.function.Consumer;

/** Notes what a member says before it leaves: its votes, so that it knows them again, and when each message left. */
final class NotingOutbox implements Outbox {
    private final Outbox out;
    private final OwnVotes ownVotes;
    private final Consumer<Message> timer;

    /** @param timer told of each message at the moment it leaves */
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
