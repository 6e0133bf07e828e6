package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EAFNOSUPPORT;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.ENOTCONN;
import static io.pbft.guest.linux.Errno.EOPNOTSUPP;
import static io.pbft.guest.linux.Errno.require;
import static io.pbft.guest.linux.OpenFile.O_CLOEXEC;
import static io.pbft.guest.linux.OpenFile.O_NONBLOCK;
import static io.pbft.guest.linux.Socket.AF_INET;
import static io.pbft.guest.linux.Socket.AF_INET6;
import static io.pbft.guest.linux.Socket.AF_UNIX;

import io.pbft.guest.linux.Socket.State;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Creates sockets and pipes on a network that has only a loopback interface, and accepts connections from outside. */
final class Network {
    // Together, these limits bound all buffers to 4 MiB + 1 MiB + 2,560 * 2 KiB = 10 MiB.
    static final int CONNECTIONS_MAX = 1024;
    private static final int SOCKETS_MAX = 2560;
    private static final int OUTPUT_BYTES_SOFT_MAX = 4 << 20;
    private static final int INPUT_BYTES_SOFT_MAX = 1 << 20;
    private static final int INBOUND_WINDOW = 64 << 10;
    private static final int PIPE_WINDOW = 64 << 10;

    private static final int LOOPBACK = 0x7f000001;
    private static final int SOCK_STREAM = 1;
    private static final int EPHEMERAL_FIRST = 32768;
    private static final int EPHEMERAL_COUNT = 28232;

    // Socket options, as the level in the upper half and the name in the lower half.
    private static final int SO_TYPE = 0x1_0003;
    private static final int SO_ERROR = 0x1_0004;
    private static final int SO_SNDBUF = 0x1_0007;
    private static final int SO_RCVBUF = 0x1_0008;
    private static final int SO_RCVTIMEO = 0x1_0014;
    private static final int SO_SNDTIMEO = 0x1_0015;
    private static final int SO_ACCEPTCONN = 0x1_001e;
    private static final int SO_DOMAIN = 0x1_0027;
    /** Options that can be read back but have no effect: SO_REUSEADDR, SO_KEEPALIVE, TCP_NODELAY and IPV6_V6ONLY. */
    private static final List<Integer> BOOLEAN_OPTIONS = List.of(0x1_0002, 0x1_0009, 0x6_0001, 0x29_001a);

    /** The remote ends of the connections from outside, by connection ID. */
    final TreeMap<Long, Socket> connections = new TreeMap<>();
    /** The bytes in buffers that the guest writes to. */
    long bufferedOutputBytes;
    /** The bytes from outside that the guest has not read. */
    long bufferedInputBytes;

    private final Kernel kernel;
    /** Bound sockets by {@link #portKey}. IPv4 and IPv6 have separate ports. */
    private final TreeMap<Integer, Socket> boundSockets = new TreeMap<>();

    private int socketCount;
    private int lastEphemeralIndex;

    Network(Kernel kernel) {
        this.kernel = kernel;
    }

    /** Returns whether all buffers of one direction are so full that each socket gets only its minimum. */
    boolean isUnderPressure(boolean inbound) {
        return inbound ? bufferedInputBytes >= INPUT_BYTES_SOFT_MAX : bufferedOutputBytes >= OUTPUT_BYTES_SOFT_MAX;
    }

    void countBuffered(boolean inbound, int change) {
        if (inbound) {
            bufferedInputBytes += change;
        } else {
            bufferedOutputBytes += change;
        }
    }

    private static int portKey(int port, int family) {
        return 2 * port + (family == AF_INET6 ? 1 : 0);
    }

    private Socket newSocket(int family) {
        socketCount++;
        return kernel.descriptors.register(new Socket(kernel, family));
    }

    private void requireSocketCapacity(int count) {
        require(socketCount + count <= SOCKETS_MAX, Errno.ENFILE);
    }

    void onSocketReleased(Socket socket) {
        socketCount--;
        boundSockets.remove(portKey(socket.port, socket.family), socket);
    }

    private Socket get(int fd) {
        if (kernel.descriptors.get(fd) instanceof Socket socket && socket.family != Socket.PIPE) {
            return socket;
        }
        throw new Errno(Errno.ENOTSOCK);
    }

    List<Integer> listeningPorts() {
        return boundSockets.values().stream()
                .filter(socket -> socket.state == State.LISTENING)
                .map(socket -> socket.port)
                .distinct()
                .toList();
    }

    private @Nullable Socket findListener(int port, int preferredFamily) {
        int key = portKey(port, preferredFamily);
        for (int candidate : new int[] {key, key ^ 1}) {
            Socket socket = boundSockets.get(candidate);
            if (socket != null && socket.state == State.LISTENING) {
                return socket;
            }
        }
        return null;
    }

    boolean connectFromOutside(long id, int port, int client) {
        Socket listener = port >>> 16 == 0 ? findListener(port, AF_INET) : null;
        if (listener == null
                || connections.containsKey(id)
                || connections.size() >= CONNECTIONS_MAX
                || socketCount + 2 > SOCKETS_MAX) {
            return false;
        }
        Socket remote = newSocket(AF_INET);
        remote.port = nextEphemeralPort();
        connections.put(id, remote);
        Socket accepted = addToBacklog(listener, remote, (LOOPBACK & 0xff000000) | ((client + 1) & 0xffffff));
        accepted.hasExternalPeer = true;
        accepted.inputBytesMax = INBOUND_WINDOW;
        return true;
    }

    private Socket addToBacklog(Socket listener, Socket client, int clientAddress) {
        Socket accepted = newSocket(listener.family);
        accepted.connectTo(client);
        accepted.port = listener.port;
        accepted.hasWildcardAddress = false;
        accepted.options = listener.options;
        accepted.peerPort = client.port;
        accepted.peerAddress = clientAddress;
        listener.backlog.add(accepted);
        listener.notifyWatchers(OpenFile.IN);
        return accepted;
    }

    private int nextEphemeralPort() {
        int port;
        do {
            kernel.charge(50);
            lastEphemeralIndex = (lastEphemeralIndex + 1) % EPHEMERAL_COUNT;
            port = EPHEMERAL_FIRST + lastEphemeralIndex;
        } while (boundSockets.containsKey(portKey(port, AF_INET)) || boundSockets.containsKey(portKey(port, AF_INET6)));
        return port;
    }

    long socket(int family, int type, int protocol) {
        require(family == AF_UNIX || family == AF_INET || family == AF_INET6, EAFNOSUPPORT);
        requireStream(type, protocol);
        requireSocketCapacity(1);
        int fd = kernel.descriptors.lowestFree(0);
        return kernel.descriptors.install(fd, newSocket(family), type);
    }

    private static void requireStream(int type, int protocol) {
        require(
                (type & ~(O_NONBLOCK | O_CLOEXEC)) == SOCK_STREAM && (protocol == 0 || protocol == 6),
                Errno.EPROTONOSUPPORT);
    }

    long socketpair(int family, int type, int protocol, long result) {
        require(family == AF_UNIX, EOPNOTSUPP);
        requireStream(type, protocol);
        return createPair(AF_UNIX, type, result);
    }

    long pipe(long result, int flags) {
        require((flags & ~(O_NONBLOCK | O_CLOEXEC)) == 0, EINVAL);
        return createPair(Socket.PIPE, flags, result);
    }

    private long createPair(int family, int flags, long result) {
        requireSocketCapacity(2);
        int firstFd = kernel.descriptors.lowestFree(0);
        int secondFd = kernel.descriptors.lowestFree(firstFd + 1);
        kernel.addressSpace.writeLongs(result, (long) secondFd << 32 | firstFd);
        Socket first = newSocket(family);
        Socket second = newSocket(family);
        first.connectTo(second);
        if (family == Socket.PIPE) {
            first.inputBytesMax = PIPE_WINDOW;
            first.flags = 0;
            second.flags = OpenFile.O_WRONLY;
        }
        kernel.descriptors.install(firstFd, first, flags);
        kernel.descriptors.install(secondFd, second, flags);
        return 0;
    }

    private record Address(int port, boolean wildcard, boolean loopback) {}

    private Address readAddress(Socket socket, long address, int length) {
        require(length >= (socket.family == AF_INET ? 16 : 24), EINVAL);
        ByteBuffer in = kernel.addressSpace.readStruct(address, socket.family == AF_INET ? 16 : 24);
        require(in.getShort(0) == socket.family, EAFNOSUPPORT);
        int port = in.order(ByteOrder.BIG_ENDIAN).getChar(2);
        if (socket.family == AF_INET) {
            return new Address(port, in.getInt(4) == 0, in.get(4) == 127);
        }
        long low = in.getLong(8) == 0 ? in.getLong(16) : -1;
        return new Address(port, low == 0, low == 1 || low >>> 24 == 0xffff7f);
    }

    long bind(int fd, long address, int length) {
        Socket socket = get(fd);
        require(socket.family != AF_UNIX, EOPNOTSUPP);
        Address local = readAddress(socket, address, length);
        require(socket.port == 0 && socket.state == State.NEW, EINVAL);
        require(local.wildcard || local.loopback, Errno.EADDRNOTAVAIL);
        bind(socket, local.port);
        socket.hasWildcardAddress = local.wildcard;
        return 0;
    }

    private void bind(Socket socket, int requested) {
        int port = requested == 0 ? nextEphemeralPort() : requested;
        require(boundSockets.putIfAbsent(portKey(port, socket.family), socket) == null, Errno.EADDRINUSE);
        socket.port = port;
    }

    long listen(int fd) {
        Socket socket = get(fd);
        require(socket.state != State.CONNECTED && socket.family != AF_UNIX, EINVAL);
        if (socket.port == 0) {
            bind(socket, 0);
        }
        socket.state = State.LISTENING;
        return 0;
    }

    long accept(Task task, int fd, long address, long length, int flags) {
        Socket listener = get(fd);
        require(listener.state == State.LISTENING && (flags & ~(O_NONBLOCK | O_CLOEXEC)) == 0, EINVAL);
        if (listener.backlog.isEmpty()) {
            return kernel.descriptors.blockOnFile(task, listener, false, 0);
        }
        Socket accepted = listener.backlog.first();
        int acceptedFd = kernel.descriptors.lowestFree(0);
        if (address != 0) {
            writeAddress(accepted, true, address, length);
        }
        listener.backlog.remove(accepted);
        return kernel.descriptors.install(acceptedFd, accepted, flags);
    }

    /** Connects to one of the guest's own ports. This completes immediately, also in non-blocking mode. */
    long connect(int fd, long address, int length) {
        Socket socket = get(fd);
        require(socket.state == State.NEW, Errno.EISCONN);
        require(socket.family != AF_UNIX, Errno.ENOENT);
        Address remote = readAddress(socket, address, length);
        require(remote.loopback || remote.wildcard, Errno.ENETUNREACH);
        Socket listener = findListener(remote.port, socket.family);
        if (listener == null) {
            return -Errno.ECONNREFUSED;
        }
        requireSocketCapacity(1);
        socket.port = socket.port == 0 ? nextEphemeralPort() : socket.port;
        socket.hasWildcardAddress = false;
        socket.peerPort = remote.port;
        socket.peerAddress = LOOPBACK;
        addToBacklog(listener, socket, LOOPBACK);
        socket.notifyWatchers(OpenFile.OUT);
        return 0;
    }

    /** Implements getsockname and getpeername. */
    long socketName(int fd, boolean ofPeer, long address, long length) {
        Socket socket = get(fd);
        require(!ofPeer || socket.state == State.CONNECTED, ENOTCONN);
        return writeAddress(socket, ofPeer, address, length);
    }

    private long writeAddress(Socket socket, boolean ofPeer, long address, long length) {
        int host = ofPeer ? socket.peerAddress : socket.hasWildcardAddress ? 0 : LOOPBACK;
        ByteBuffer out = AddressSpace.allocateStruct(socket.family == AF_UNIX ? 2 : socket.family == AF_INET ? 16 : 28);
        out.putShort((short) socket.family).order(ByteOrder.BIG_ENDIAN);
        if (socket.family != AF_UNIX) {
            out.putShort((short) (ofPeer ? socket.peerPort : socket.port));
        }
        if (socket.family == AF_INET) {
            out.putInt(host);
        } else if (socket.family == AF_INET6 && host != 0) {
            out.putLong(16, host == LOOPBACK ? 1 : 0xffffL << 32 | host);
        }
        writeTruncated(out, address, length);
        kernel.addressSpace.memory.writeInt(length, out.capacity());
        return 0;
    }

    /** Writes as much of a value as the caller's {@code socklen_t} allows, and stores the number of bytes there. */
    private void writeTruncated(ByteBuffer value, long address, long length) {
        int available = kernel.addressSpace.memory.readInt(length);
        require(available >= 0, EINVAL);
        byte[] bytes = new byte[Math.min(available, value.capacity())];
        value.get(0, bytes);
        kernel.addressSpace.write(address, bytes);
        kernel.addressSpace.memory.writeInt(length, bytes.length);
    }

    long shutdown(int fd, int how) {
        Socket socket = get(fd);
        require(how >= 0 && how <= 2, EINVAL);
        require(socket.state == State.CONNECTED, ENOTCONN);
        if (how != 1) {
            socket.endInput();
        }
        if (how != 0) {
            socket.endOutput();
        }
        return 0;
    }

    /** Sets an option. Options that tune a real network are accepted and ignored. */
    long setsockopt(int fd, int level, int name, long value, int length) {
        Socket socket = get(fd);
        int option = level << 16 | name;
        int index = BOOLEAN_OPTIONS.indexOf(option);
        if (index >= 0) {
            require(length >= 4, EINVAL);
            socket.options = (socket.options & ~(1 << index))
                    | (kernel.addressSpace.memory.readInt(value) == 0 ? 0 : 1 << index);
        } else if (option == SO_RCVTIMEO || option == SO_SNDTIMEO) {
            require(length >= 16, EINVAL);
            socket.timeouts[option - SO_RCVTIMEO] = kernel.addressSpace.readTime(value, 1000);
        }
        return 0;
    }

    long getsockopt(int fd, int level, int name, long value, long length) {
        Socket socket = get(fd);
        int option = level << 16 | name;
        int result = switch (option) {
            case SO_TYPE -> SOCK_STREAM;
            case SO_ERROR -> 0;
            case SO_SNDBUF, SO_RCVBUF -> Socket.WINDOW;
            case SO_ACCEPTCONN -> socket.state == State.LISTENING ? 1 : 0;
            case SO_DOMAIN -> socket.family;
            default -> {
                require(BOOLEAN_OPTIONS.contains(option), Errno.ENOPROTOOPT);
                yield (socket.options >> BOOLEAN_OPTIONS.indexOf(option)) & 1;
            }
        };
        writeTruncated(AddressSpace.allocateStruct(4).putInt(result), value, length);
        return 0;
    }

    long sendto(Task task, int fd, long buffer, long length, int flags) {
        return kernel.descriptors.write(task, get(fd), Descriptors.singleIovec(buffer, length), flags);
    }

    long recvfrom(Task task, int fd, long buffer, long length, int flags, long address, long addressLength) {
        Socket socket = get(fd);
        if (address != 0) {
            kernel.addressSpace.memory.writeInt(addressLength, 0);
        }
        return kernel.descriptors.read(task, socket, Descriptors.singleIovec(buffer, length), flags);
    }

    long sendmsg(Task task, int fd, long message, int flags) {
        Socket socket = get(fd);
        ByteBuffer header = kernel.addressSpace.readStruct(message, 56);
        require(header.getLong(40) == 0, EOPNOTSUPP);
        return kernel.descriptors.write(
                task, socket, kernel.descriptors.readIovecs(header.getLong(16), header.getLong(24)), flags);
    }

    long recvmsg(Task task, int fd, long message, int flags) {
        Socket socket = get(fd);
        ByteBuffer header = kernel.addressSpace.readStruct(message, 56);
        // A stream has no sender address, control data or flags.
        kernel.addressSpace.write(message, header.putInt(8, 0).putLong(40, 0).putInt(48, 0));
        return kernel.descriptors.read(
                task, socket, kernel.descriptors.readIovecs(header.getLong(16), header.getLong(24)), flags);
    }

    /** Codes a reference to a socket. */
    Socket encodeOrDecode(StateCodec coder, Socket socket) {
        return (Socket) kernel.descriptors.encodeOrDecode(coder, socket);
    }

    void encodeOrDecode(StateCodec coder) {
        bufferedOutputBytes = coder.int64(bufferedOutputBytes);
        bufferedInputBytes = coder.int64(bufferedInputBytes);
        socketCount = coder.int32(socketCount);
        lastEphemeralIndex = coder.int32(lastEphemeralIndex);
        Socket blank = new Socket(kernel, AF_INET);
        coder.map(connections, 0L, coder::int64, blank, socket -> encodeOrDecode(coder, socket));
        coder.map(boundSockets, 0, coder::int32, blank, socket -> encodeOrDecode(coder, socket));
    }
}
