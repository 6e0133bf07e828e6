package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.core.Simulation.SimulatedConnection;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import java.util.ArrayDeque;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A simulated ZooKeeper client that increments its own counter node and holds an ephemeral lock. It asserts that
 * replies arrive in order, that zxids never decrease, and that a read sees the client's earlier writes but not its
 * later writes.
 */
final class SimulatedClient {
    private static final int STEP_MILLIS = 200;
    private static final int EVENT_XID = -1;
    private static final int PING_XID = -2;

    /** An outstanding request. For a read, {@code least} and {@code most} bound the permitted result. */
    private record Outstanding(int xid, int opcode, int value, int least, int most) {}

    private final Simulation simulation;
    private final int index;
    private final int timeoutMillis;
    private final ArrayDeque<Outstanding> open = new ArrayDeque<>();

    @Nullable
    SimulatedConnection wire;

    private long session;
    private Bytes password = ConnectRequest.zeroPassword();
    private long seenZxid;
    private long lastReplyAt;
    private boolean connected;
    private int xid;

    /** The last counter value that was sent. */
    private int written;

    private int certain;
    private boolean created;
    private boolean locked;
    int answers;
    int expirations;

    SimulatedClient(Simulation simulation, int index) {
        this.simulation = simulation;
        this.index = index;
        this.timeoutMillis = 4_000 + simulation.random.nextInt(8) * 1_000;
        simulation.after(simulation.random.nextInt(STEP_MILLIS), this::step);
    }

    String lock() {
        return "/lock-" + index;
    }

    private String counter() {
        return "/counter-" + index;
    }

    /** Returns whether an application would still assume that it holds the lock, because it has seen no disconnect. */
    boolean assumesItHoldsLock() {
        return locked && connected && simulation.now - lastReplyAt <= timeoutMillis * 2L / 3;
    }

    private void step() {
        if (wire != null && simulation.now - lastReplyAt > timeoutMillis * 2L / 3) {
            SimulatedConnection silent = wire;
            lost(silent);
            silent.cut();
        }
        if (wire == null) {
            connect();
        } else if (connected) {
            for (int i = simulation.random.nextInt(4); i > 0; i--) {
                request();
            }
            send(new JuteWriter().i32(PING_XID).i32(Opcodes.PING));
        }
        simulation.after(1L + simulation.random.nextInt(STEP_MILLIS), this::step);
    }

    private void connect() {
        lastReplyAt = simulation.now;
        wire = simulation
                .hosts
                .get(simulation.random.nextInt(simulation.hosts.size()))
                .connect(this);
        send(new JuteWriter()
                .i32(0)
                .i64(seenZxid)
                .i32(timeoutMillis)
                .i64(session)
                .buffer(Optional.of(password))
                .bool(false));
    }

    private void send(JuteWriter request) {
        if (wire != null) {
            wire.toHost(request.frame());
        }
    }

    private JuteWriter begin(int opcode, int value, int least, int most) {
        xid++;
        open.add(new Outstanding(xid, opcode, value, least, most));
        return new JuteWriter().i32(xid).i32(opcode);
    }

    private void request() {
        if (!created) {
            create(counter(), Optional.of(Bytes.utf8("0")), 0);
            return;
        }
        switch (simulation.random.nextInt(4)) {
            case 0 -> {
                written++;
                send(begin(Opcodes.SET_DATA, written, 0, 0)
                        .string(counter())
                        .buffer(Optional.of(Bytes.utf8(Integer.toString(written))))
                        .i32(-1));
            }
            case 1 ->
                send(begin(Opcodes.GET_DATA, 0, Math.max(certain, lastOpenWrite()), written)
                        .string(counter())
                        .bool(false));
            case 2 -> send(begin(Opcodes.SYNC, 0, 0, 0).string(counter()));
            default -> {
                if (!locked) {
                    create(lock(), Optional.empty(), 1);
                }
            }
        }
    }

    /** Returns the value of the last outstanding write, which a subsequent read on this connection must see. */
    private int lastOpenWrite() {
        return open.stream().mapToInt(Outstanding::value).max().orElse(0);
    }

    private void create(String path, Optional<Bytes> data, int flags) {
        send(begin(flags == 0 ? Opcodes.CREATE : Opcodes.CREATE_2, 0, 0, 0)
                .string(path)
                .buffer(data)
                .i32(1)
                .i32(31)
                .string("world")
                .string("anyone")
                .i32(flags));
    }

    void received(byte[] frame) {
        lastReplyAt = simulation.now;
        JuteReader in = new JuteReader(frame);
        if (!connected) {
            handleConnectResponse(in);
            return;
        }
        int answered = in.i32();
        long zxid = in.i64();
        int error = in.i32();
        if (answered == PING_XID || answered == EVENT_XID) {
            return;
        }
        answers++;
        assertThat(zxid).as("zxid of client %s", index).isGreaterThanOrEqualTo(seenZxid);
        seenZxid = zxid;
        Outstanding request = open.remove();
        assertThat(answered).as("reply order of client %s", index).isEqualTo(request.xid);
        switch (request.opcode) {
            case Opcodes.GET_DATA -> {
                assertThat(error).as("counter read by client %s", index).isZero();
                int value = Integer.parseInt(in.buffer().orElseThrow().toUtf8());
                assertThat(value).as("counter read by client %s", index).isBetween(request.least, request.most);
                certain = Math.max(certain, value);
            }
            case Opcodes.SET_DATA -> {
                assertThat(error).as("counter write by client %s", index).isZero();
                certain = Math.max(certain, request.value);
            }
            case Opcodes.SYNC -> assertThat(error).as("client %s syncs", index).isZero();
            // NodeExists also counts, because it means that an earlier attempt succeeded and its reply was lost.
            case Opcodes.CREATE -> created = true;
            default -> locked = true;
        }
    }

    private void handleConnectResponse(JuteReader in) {
        in.i32();
        int timeout = in.i32();
        long id = in.i64();
        if (timeout == 0) {
            expirations++;
            session = 0;
            locked = false;
            password = ConnectRequest.zeroPassword();
            return;
        }
        assertThat(session == 0 || session == id)
                .as("client %s keeps its session ID", index)
                .isTrue();
        session = id;
        password = in.buffer().orElseThrow();
        connected = true;
    }

    void lost(SimulatedConnection broken) {
        if (wire == broken) {
            wire = null;
            connected = false;
            open.clear();
        }
    }

    void breakConnection() {
        if (wire != null) {
            wire.cut();
        }
    }

    boolean isServed() {
        return connected && wire != null && wire.isOpen();
    }
}
