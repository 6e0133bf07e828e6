package io.pbft.replica.server.net;

import io.pbft.transport.InboundConnection;

/** Pauses and resumes a connection. Instances for the same connection are equal. */
public record ConnectionFlow(InboundConnection connection) implements Admission.FlowControl {
    /** The flow for frames that do not come directly from a connection. */
    public static final Admission.FlowControl NONE = new Admission.FlowControl() {
        @Override
        public void pause() {}

        @Override
        public void resume() {}
    };

    @Override
    public void pause() {
        connection.pauseReading();
    }

    @Override
    public void resume() {
        connection.resumeReading();
    }

    @Override
    public boolean isClosed() {
        return connection.isClosed();
    }
}
