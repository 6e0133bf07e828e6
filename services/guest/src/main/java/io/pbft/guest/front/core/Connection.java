package io.pbft.guest.front.core;

import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;

/** The input of one client that the guest has not yet accepted. */
final class Connection {
    /** The unaccepted input above which the forwarder stops reading from the client. */
    static final int BUFFER_BYTES = 128 << 10;

    private final int number;
    private Bytes pendingInput = Bytes.EMPTY;

    /** The last capacity that the guest reported. It is a hint, because the guest reports what it has accepted. */
    private int guestCapacity = BUFFER_BYTES;

    /** Orders the connections of a step, so that the guest sees input in the order in which it arrived. */
    long arrivalOrder;

    private boolean connectSent;
    private boolean inputEnded;
    private boolean shutdownDelivered;
    private boolean disconnected;

    /** The size of the data that the outstanding step carries along with a shutdown, or -1. */
    private int shutdownAfterBytes = -1;

    Connection(int number) {
        this.number = number;
    }

    void append(Bytes data) {
        pendingInput = pendingInput.concat(data);
    }

    void endInput() {
        inputEnded = true;
    }

    void disconnect() {
        disconnected = true;
    }

    boolean isDisconnected() {
        return disconnected;
    }

    int pendingBytes() {
        return pendingInput.size();
    }

    boolean wantsInput() {
        return !inputEnded && pendingInput.size() < BUFFER_BYTES;
    }

    /** Returns whether this connection has a reason to start a step. */
    boolean hasInput() {
        return !connectSent
                || disconnected
                || (pendingInput.isEmpty() ? inputEnded && !shutdownDelivered : guestCapacity > 0);
    }

    /** Returns whether each step must include this connection, in order to learn when the guest has read its input. */
    boolean isGuestBufferFull() {
        return guestCapacity == 0;
    }

    /** Returns the input for the next step, with at most {@code max} bytes. */
    SocketInput nextInput(int port, int max) {
        Bytes data = pendingInput.view(0, Math.min(pendingInput.size(), Math.min(guestCapacity, max)));
        SocketInput.End end = SocketInput.End.NONE;
        if (disconnected && (pendingInput.isEmpty() || guestCapacity == 0)) {
            // A close carries no data, because the guest might accept only a part of it.
            end = SocketInput.End.CLOSE;
        } else if (inputEnded && !shutdownDelivered && data.size() == pendingInput.size()) {
            end = SocketInput.End.SHUTDOWN;
            shutdownAfterBytes = data.size();
        }
        SocketInput input = new SocketInput(number, connectSent ? 0 : port, data, end);
        connectSent = true;
        return input;
    }

    void acknowledge(SocketOutput output) {
        pendingInput =
                pendingInput.view(output.acceptedBytes(), pendingInput.size()).compact();
        guestCapacity = output.inputCapacity();
        shutdownDelivered |= shutdownAfterBytes == output.acceptedBytes();
        shutdownAfterBytes = -1;
    }
}
