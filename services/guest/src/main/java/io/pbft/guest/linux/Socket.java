package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.require;

import java.util.Comparator;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A stream socket or one end of a pipe. A write appends directly to the peer's input. The remote end of a connection from
 * outside is also a socket, which {@link Guest} operates instead of a descriptor.
 */
final class Socket extends OpenFile {
    static final int PIPE = 0;
    static final int AF_UNIX = 1;
    static final int AF_INET = 2;
    static final int AF_INET6 = 10;
    static final int WINDOW = 256 << 10;
    /** The buffer size that a socket always gets. */
    static final int WINDOW_MIN = 2048;
    /** Writes to a pipe are atomic up to this size, so the one buffer of its two ends always gets it. */
    private static final int PIPE_BUF = 2 * WINDOW_MIN;

    private static final Comparator<Socket> OLDEST_FIRST = Comparator.comparingLong(socket -> socket.id);

    enum State {
        NEW,
        LISTENING,
        CONNECTED
    }

    int family;
    State state = State.NEW;
    /** The other end, or null if it is closed or there is none. */
    @Nullable
    Socket peer;

    final ByteQueue input = new ByteQueue();
    /** The most bytes that {@link #input} holds. */
    int inputBytesMax = WINDOW;
    /** Whether the input comes from outside. */
    boolean hasExternalPeer;

    boolean inputEnded;
    boolean outputEnded;
    /** The connections that wait to be accepted. An array would retain its largest size in each listener. */
    final TreeSet<Socket> backlog = new TreeSet<>(OLDEST_FIRST);

    int port;
    boolean hasWildcardAddress = true;
    int peerPort;
    int peerAddress;
    /** The boolean options that are set, by their position in {@link Network}'s list. */
    int options;
    /** The timeouts for receiving and sending in nanoseconds, or 0 for none. */
    final long[] timeouts = new long[2];

    Socket(Kernel kernel, int family) {
        super(kernel, Kind.SOCKET);
        this.family = family;
    }

    void connectTo(Socket other) {
        peer = other;
        other.peer = this;
        state = State.CONNECTED;
        other.state = State.CONNECTED;
    }

    @Override
    byte @Nullable [] peek(int max) {
        require(state == State.CONNECTED, Errno.ENOTCONN);
        return input.size() == 0 && !inputEnded ? null : input.peek(max);
    }

    @Override
    void consume(int count) {
        input.remove(count);
        kernel.network.countBuffered(hasExternalPeer, -count);
        if (peer != null && count > 0) {
            peer.notifyWatchers(OUT);
        }
    }

    @Override
    int unreadBytes() {
        return (peer != null && !readable() ? peer.input : input).size();
    }

    int freeBytes() {
        int minimum = family == PIPE ? PIPE_BUF : WINDOW_MIN;
        return Math.max(0, (kernel.network.isUnderPressure(hasExternalPeer) ? minimum : inputBytesMax) - input.size());
    }

    @Override
    int writeCapacity(int wanted) {
        if (peer == null || outputEnded) {
            throw new Errno(Errno.EPIPE);
        }
        int free = peer.freeBytes();
        return family == PIPE && wanted <= PIPE_BUF && free < wanted ? 0 : Math.min(wanted, free);
    }

    @Override
    void write(byte[] bytes) {
        sendToPeer(bytes, bytes.length);
    }

    void sendToPeer(byte[] bytes, int length) {
        if (peer != null && length > 0) {
            peer.input.add(bytes, length);
            kernel.network.countBuffered(peer.hasExternalPeer, length);
            peer.notifyWatchers(IN);
        }
    }

    @Override
    long timeout(boolean writing) {
        long timeout = timeouts[writing ? 1 : 0];
        return timeout == 0 ? Task.NO_DEADLINE : timeout;
    }

    @Override
    int readyEvents() {
        if (state != State.CONNECTED) {
            return state == State.NEW ? OUT | HUP : backlog.isEmpty() ? 0 : IN;
        }
        int in = input.size() > 0 ? IN : 0;
        int out = peer == null || outputEnded || peer.freeBytes() >= (family == PIPE ? PIPE_BUF : 1) ? OUT : 0;
        if (family == PIPE) {
            return readable() ? in | (peer == null ? HUP : 0) : out | (peer == null ? ERR : 0);
        }
        boolean hungUp = inputEnded && (outputEnded || (family == AF_UNIX && peer == null));
        return in | out | (inputEnded ? IN | RDHUP : 0) | (hungUp ? HUP : 0);
    }

    void endInput() {
        inputEnded = true;
        notifyWatchers(IN | RDHUP);
        if (family == AF_UNIX && peer != null) {
            peer.endOutput();
        }
    }

    void endOutput() {
        outputEnded = true;
        notifyWatchers(OUT | HUP);
        if (peer != null) {
            peer.inputEnded = true;
            peer.notifyWatchers(IN | RDHUP);
        }
    }

    @Override
    void release() {
        consume(input.size());
        if (peer != null) {
            peer.peer = null;
            peer.inputEnded = true;
            peer.notifyWatchers(IN | OUT | RDHUP | HUP);
        }
        backlog.forEach(kernel.descriptors::release);
        kernel.network.onSocketReleased(this);
    }

    @Override
    void encodeOrDecode(StateCodec coder) {
        super.encodeOrDecode(coder);
        family = coder.int32(family);
        state = coder.enumValue(state);
        peer = coder.bool(peer == null) ? null : kernel.network.encodeOrDecode(coder, peer == null ? this : peer);
        input.encodeOrDecode(coder);
        inputBytesMax = coder.int32(inputBytesMax);
        hasExternalPeer = coder.bool(hasExternalPeer);
        inputEnded = coder.bool(inputEnded);
        outputEnded = coder.bool(outputEnded);
        coder.collection(backlog, this, socket -> kernel.network.encodeOrDecode(coder, socket));
        port = coder.int32(port);
        hasWildcardAddress = coder.bool(hasWildcardAddress);
        peerPort = coder.int32(peerPort);
        peerAddress = coder.int32(peerAddress);
        options = coder.int32(options);
        coder.int64Array(timeouts);
    }
}
