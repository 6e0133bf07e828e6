package io.pbft.replica.server.runtime;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.replica.Outbox;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;

/**
 * Records on disk that a learner is ready before it announces this to the members. That announcement is the only
 * request that a learner broadcasts.
 */
final class LearnerOutbox implements Outbox {
    private final Outbox delegate;
    private final ReplicaFolder directory;
    private boolean readyRecorded;

    LearnerOutbox(Outbox delegate, ReplicaFolder directory) {
        this.delegate = delegate;
        this.directory = directory;
    }

    @Override
    public void send(NodeId to, Message message) {
        delegate.send(to, message);
    }

    @Override
    public void broadcast(Message message) {
        if (!readyRecorded && message.type() == MessageType.REQUEST) {
            DirectoryMarkers.markLearnerReady(directory);
            readyRecorded = true;
        }
        delegate.broadcast(message);
    }
}
