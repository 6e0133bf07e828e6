package io.pbft.replica.server.runtime;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.ReplicaFolder;

/**
 * Notes in a learner's folder that it is ready, before it says so to the others: what a replica that is to join asks for is one
 * thing, and that is it.
 */
final class LearnerOutbox implements Outbox {
    private final Outbox out;
    private final ReplicaFolder folder;
    private boolean said;

    LearnerOutbox(Outbox out, ReplicaFolder folder) {
        this.out = out;
        this.folder = folder;
    }

    @Override
    public void send(NodeId to, Message message) {
        out.send(to, message);
    }

    @Override
    public void broadcast(Message message) {
        if (!said && message.type() == MessageType.REQUEST) {
            folder.setReady();
            said = true;
        }
        out.broadcast(message);
    }
}
