package io.pbft.trials.kernel;

import io.pbft.guest.linux.Guest;
import io.pbft.guest.linux.Image;
import io.pbft.guest.linux.Program;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/** Runs a guest on the calling thread, without replication or snapshots, and connects one of its ports to a loopback port. */
final class LocalGuest {
    private static final long STEP_BUDGET = 2_000_000;
    private static final int CHUNK_BYTES = 256 << 10;

    private final Guest guest;
    private final byte[] seed = new byte[32];
    private final ByteBuffer input = ByteBuffer.allocate(CHUNK_BYTES);
    private final List<Connection> connections = new ArrayList<>();
    private long lastConnectionId;

    LocalGuest(Image image, Program program) {
        new SecureRandom().nextBytes(seed);
        guest = Guest.create(image, new MapStore());
        guest.start(image, program, System.currentTimeMillis(), seed);
    }

    Guest guest() {
        return guest;
    }

    /** Serves until the guest exits or the time is up. The loopback port opens once the guest listens. */
    void serve(int guestPort, int hostPort, long endMillis) throws IOException {
        try (Selector selector = Selector.open();
                ServerSocketChannel server = ServerSocketChannel.open()) {
            while (guest.exitStatus() == null && System.currentTimeMillis() < endMillis) {
                guest.run(STEP_BUDGET, System.currentTimeMillis(), seed);
                if (!server.isRegistered() && guest.listeningPorts().contains(guestPort)) {
                    server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), hostPort), 1024);
                    server.configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
                }
                connections.removeIf(connection -> !connection.flush());
                long idle = Math.min(guest.deadlineMillis(), endMillis) - System.currentTimeMillis();
                // Unlike the selected-key set, this list preserves the order in which input arrived.
                List<SelectionKey> ready = new ArrayList<>();
                if (guest.isRunnable() || guest.exitStatus() != null || idle <= 0) {
                    selector.selectNow(ready::add);
                } else {
                    selector.select(ready::add, idle);
                }
                for (SelectionKey key : ready) {
                    if (key.attachment() instanceof Connection connection) {
                        connection.read();
                    } else {
                        accept(server, selector, guestPort);
                    }
                }
            }
        } finally {
            connections.forEach(Connection::close);
        }
    }

    private void accept(ServerSocketChannel server, Selector selector, int guestPort) throws IOException {
        for (SocketChannel channel; (channel = server.accept()) != null; ) {
            if (guest.connect(++lastConnectionId, guestPort, 0)) {
                connections.add(new Connection(lastConnectionId, channel, selector));
            } else {
                channel.close();
            }
        }
    }

    private final class Connection {
        private final long id;
        private final SocketChannel channel;
        private final SelectionKey key;
        private ByteBuffer output = ByteBuffer.allocate(0);
        private boolean inputEnded;
        private boolean broken;

        Connection(long id, SocketChannel channel, Selector selector) throws IOException {
            this.id = id;
            this.channel = channel;
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            key = channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, this);
        }

        void read() {
            try {
                int count = channel.read(input.clear().limit(Math.min(CHUNK_BYTES, guest.inputCapacity(id))));
                if (count < 0) {
                    inputEnded = true;
                    guest.endInput(id);
                } else {
                    byte[] bytes = new byte[count];
                    input.get(0, bytes);
                    guest.sendInput(id, bytes);
                }
            } catch (IOException e) {
                broken = true;
            }
        }

        /** Forwards output. Returns false if the connection has ended. */
        boolean flush() {
            try {
                do {
                    output = output.hasRemaining() ? output : ByteBuffer.wrap(guest.takeOutput(id, CHUNK_BYTES));
                } while (output.hasRemaining() && channel.write(output) > 0);
                boolean ended = !output.hasRemaining() && guest.isOutputEnded(id);
                if (ended) {
                    channel.shutdownOutput();
                }
                if (!broken && !(ended && guest.isSocketClosed(id))) {
                    int reading = !inputEnded && guest.inputCapacity(id) > 0 ? SelectionKey.OP_READ : 0;
                    key.interestOps(reading | (output.hasRemaining() ? SelectionKey.OP_WRITE : 0));
                    return true;
                }
            } catch (IOException e) {
                // The client has reset the connection.
            }
            close();
            return false;
        }

        void close() {
            guest.close(id);
            try {
                channel.close();
            } catch (IOException e) {
                // The connection is gone either way.
            }
        }
    }
}
