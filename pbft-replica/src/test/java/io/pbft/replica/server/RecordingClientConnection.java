package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A connection of client 0 that records its responses. */
public final class RecordingClientConnection implements InboundConnection {
    private final BlockingQueue<Bytes> answers = new LinkedBlockingQueue<>();

    @Override
    public NodeId peer() {
        return NodeId.client(0);
    }

    @Override
    public boolean respond(Lane lane, Bytes frame) {
        return answers.add(frame);
    }

    @Override
    public void pauseReading() {}

    @Override
    public void resumeReading() {}

    public Bytes respond() throws InterruptedException {
        Bytes frame = answers.poll(1, TimeUnit.MINUTES);
        assertThat(frame).as("an answer").isNotNull();
        return frame;
    }
}
