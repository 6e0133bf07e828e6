package io.pbft.replica.server.net;

import io.pbft.transport.Inbound;

/** Pauses the connection that a frame came over. Equal to every other of the same connection. */
public record ConnectionFlow(Inbound connection) implements Admission.Flow {
    /** Of what comes over no connection any more. */
    public static final Admission.Flow NONE = new Admission.Flow() {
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
