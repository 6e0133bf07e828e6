package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Input;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;

/** A state transfer fixture in which replicas 0 to 2 have the same state and replica 3 has none. */
abstract class StateSyncFixture {
    static final int REPLICAS = 4;
    static final int ENTRIES = 3_000;
    static final long SEQ = 128;
    static final int TICK_MILLIS = 10;

    /** The stores by replica ID. */
    final List<MemoryStateStore> stores = new ArrayList<>();

    final List<StateSync> syncs = new ArrayList<>();
    final List<StateServer> servers = new ArrayList<>();
    final Deque<MessageInFlight> letters = new ArrayDeque<>();
    final List<UnaryOperator<Message>> lies = new ArrayList<>();

    /** The pending writes of replica 3 while {@link #slowDisk} is set. */
    final Deque<Runnable> writes = new ArrayDeque<>();

    /** The cluster size of each replica that is started afterwards. A test plays the additional replicas itself. */
    int members = REPLICAS;

    boolean slowDisk;

    /** Wraps the store of each replica that is started afterwards. */
    UnaryOperator<StateStore> seen = UnaryOperator.identity();

    final MemoryStateStore.Disk disk = new MemoryStateStore.Disk();
    Runnable whenInstalled = () -> {};
    final List<Input.StateInstalled> installed = new ArrayList<>();
    final List<String> notes = new ArrayList<>();
    Digest root = Digest.ZERO;

    /** A message in flight. */
    record MessageInFlight(int from, int to, Message message) {}

    @BeforeEach
    void threeHaveAStateAndOneHasNone() {
        for (int id = 0; id < REPLICAS; id++) {
            lies.add(UnaryOperator.identity());
            start(
                    id,
                    id == 3
                            ? new MemoryStateStore(disk, this::write)
                            : new MemoryStateStore(new MemoryStateStore.Disk()));
            if (id < 3) {
                for (int i = 0; i < ENTRIES; i++) {
                    stores.get(id).state().put(Bytes.utf8("key-" + i), Bytes.utf8("value-" + i));
                }
            }
        }
        checkpoint(SEQ, Map.of(Bytes.utf8("T"), Optional.of(Bytes.utf8("now"))));
    }

    void write(Runnable write) {
        if (slowDisk) {
            writes.add(write);
        } else {
            write.run();
        }
    }

    void start(int id, MemoryStateStore store) {
        Outbox outbox = new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                letters.add(new MessageInFlight(id, to.index(), lies.get(id).apply(message)));
            }

            @Override
            public void broadcast(Message message) {
                throw new AssertionError("state transfer must not broadcast");
            }
        };
        StateSync sync = new StateSync(
                id,
                Members.initial(members),
                TICK_MILLIS,
                seen.apply(store),
                outbox,
                (event, seq, detail) -> notes.add(event + " " + detail),
                state -> {
                    installed.add(state);
                    whenInstalled.run();
                });
        StateServer server = new StateServer(store, outbox, TICK_MILLIS);
        if (id < stores.size()) {
            stores.set(id, store);
            syncs.set(id, sync);
            servers.set(id, server);
        } else {
            stores.add(store);
            syncs.add(sync);
            servers.add(server);
        }
    }

    /** Takes a checkpoint at {@code seq} on the three sources. */
    void checkpoint(long seq, Map<Bytes, Optional<Bytes>> system) {
        for (int id = 0; id < 3; id++) {
            stores.get(id).takeCheckpoint(seq, system, digest -> root = digest);
        }
    }

    void deliver(MessageInFlight letter) {
        if (letter.message() instanceof StateFetch fetch) {
            servers.get(letter.to()).onFetch(letter.from(), fetch);
        } else if (letter.message() instanceof StateNodes nodes) {
            syncs.get(letter.to()).onNodes(letter.from(), nodes);
        }
    }

    void deliverAll() {
        while (!letters.isEmpty()) {
            deliver(letters.remove());
        }
    }

    void tick() {
        syncs.forEach(StateSync::tick);
        servers.forEach(StateServer::tick);
        deliverAll();
    }

    void change(int from, int to, String value) {
        for (int id = 0; id < 3; id++) {
            for (int i = from; i < to; i++) {
                stores.get(id).state().put(Bytes.utf8("key-" + i), Bytes.utf8(value));
            }
        }
    }

    void fetch(long seq) {
        syncs.get(3).startOrRetarget(new CheckpointCertificate(seq, root, List.of()));
    }

    /** Advances the sources to a checkpoint with one more changed entry, and makes it the target. */
    void othersGoOnTo(long seq) {
        int entry = (int) (seq / SEQ);
        change(entry, entry + 1, "changed");
        checkpoint(seq, Map.of());
        fetch(seq);
    }

    /** Takes a checkpoint with about 16 MB of large values. */
    void becomesLarge(long seq) {
        int values = 167;
        for (int id = 0; id < 3; id++) {
            for (int i = 0; i < values; i++) {
                stores.get(id).state().put(Bytes.utf8("large-" + i), Bytes.wrap(new byte[100_000 + i]));
            }
        }
        checkpoint(seq, Map.of());
    }

    void run(int ticks) {
        for (int i = 0; i < ticks && installed.isEmpty(); i++) {
            tick();
        }
    }

    void isInstalled(long seq) {
        assertThat(installed).hasSize(1);
        assertThat(installed.get(0).seq()).isEqualTo(seq);
        assertThat(installed.get(0).root()).isEqualTo(root);
        assertThat(installed.get(0).systemEntries()).hasSize(1);
        assertThat(stores.get(3).state().scan(Bytes.EMPTY, Bytes.EMPTY, ENTRIES + 1))
                .isEqualTo(stores.get(0).state().scan(Bytes.EMPTY, Bytes.EMPTY, ENTRIES + 1));
        assertThat(stores.get(3).durableRoot()).isEqualTo(root);
        assertThat(syncs.get(3).report()).isEmpty();
    }

    /** Runs one tick with delayed delivery. {@code underWay} has one list of messages per tick of latency. */
    void tickFarAway(Deque<List<MessageInFlight>> underWay) {
        syncs.forEach(StateSync::tick);
        servers.forEach(StateServer::tick);
        underWay.add(List.copyOf(letters));
        letters.clear();
        underWay.remove().forEach(this::deliver);
    }

    void deliver(int count) {
        for (int i = 0; i < count; i++) {
            deliver(letters.remove());
        }
    }
}
