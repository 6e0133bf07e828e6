package io.pbft.replica.server.net;

/** A connection that counts how often it was paused and resumed. */
public final class CountingFlow implements Admission.FlowControl {
    public int paused;
    public int resumed;
    boolean closed;

    @Override
    public void pause() {
        paused++;
    }

    @Override
    public void resume() {
        resumed++;
    }

    @Override
    public boolean isClosed() {
        return closed;
    }
}
