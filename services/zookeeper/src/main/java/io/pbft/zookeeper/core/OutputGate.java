package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/** Buffers all output to clients while the front end has no {@link ServingLease}. Not thread-safe. */
final class OutputGate implements Effects {
    private final Effects effects;
    private final ArrayDeque<Runnable> bufferedOutput = new ArrayDeque<>();
    private boolean open;

    OutputGate(Effects effects) {
        this.effects = effects;
    }

    boolean isOpen() {
        return open;
    }

    void setOpen(boolean opened) {
        open = opened;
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
