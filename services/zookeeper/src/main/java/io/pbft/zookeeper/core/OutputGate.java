package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/** Buffers all output to clients while the front end has no {@link ServingLease}. Not thread-safe. */
final class OutputGate implements Effects {
    private final Effects effects;
    private final ArrayDeque<Runnable> bufferedOutput = new ArrayDeque<>();
    private final long bytesMax;
    private long bufferedBytes;
    private boolean open;

    OutputGate(Effects effects, long bytesMax) {
        this.effects = effects;
        this.bytesMax = bytesMax;
    }

    /** Returns whether the caller must close a connection instead of sending to it. No connection counts buffered output. */
    boolean isFull() {
        return !open && bufferedBytes > bytesMax;
    }

    boolean isOpen() {
        return open;
    }

    void setOpen(boolean opened) {
        open = opened;
        bufferedBytes = open ? 0 : bufferedBytes;
        while (open && !bufferedOutput.isEmpty()) {
            bufferedOutput.remove().run();
        }
    }

    private void whenOpen(Runnable effect) {
        if (open) {
            effect.run();
        } else {
            bufferedOutput.add(effect);
        }
    }

    @Override
    public void send(long connection, ByteBuffer frame) {
        bufferedBytes += open ? 0 : Connection.REQUEST_OVERHEAD_BYTES + frame.capacity();
        whenOpen(() -> effects.send(connection, frame));
    }

    @Override
    public void close(long connection) {
        whenOpen(() -> effects.close(connection));
    }

    @Override
    public void abort(long connection) {
        effects.abort(connection);
    }

    @Override
    public void submit(long requestId, Bytes operation) {
        effects.submit(requestId, operation);
    }

    @Override
    public void read(long requestId, Bytes operation, boolean upToDate) {
        effects.read(requestId, operation, upToDate);
    }

    @Override
    public void log(String message) {
        effects.log(message);
    }
}
