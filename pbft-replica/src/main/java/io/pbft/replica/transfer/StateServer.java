package io.pbft.replica.transfer;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;

/**
 * Serves one's own checkpoints to those who fetch a state.
 *
 * <p><b>Rate.</b> A replica that serves its state needs its time for the protocol. So the bytes that leave in a tick
 * are limited, for all that ask together; they take turns, a request each. More requests of one replica than the limit
 * are dropped, and come again.
 *
 * <p><b>Keeping what is served</b> (rule: served states stay). A checkpoint that somebody fetched from a moment ago is
 * not given up when later ones become stable, for {@link #SERVED_MILLIS_MAX} at most: an old one that stays open makes
 * the file grow by what has changed since. A replica that has not finished by then goes on with a later one, and
 * fetches what changed.
 *
 * <p><b>A checkpoint that is being fetched here</b> is served as far as it has arrived: where all have lost their states,
 * each has parts that others miss. Nodes that are not here are left out; where none is, the answer is that of one who does
 * not hold it.
 *
 * <p>NOT thread-safe: the driver's thread calls it.
 */
public final class StateServer {
    /** What leaves in a second at most, counting {@link #BYTES_PER_NODE} more for each node that is looked up. */
    static final int BYTES_PER_SECOND = 32 << 20;

    static final int BYTES_PER_NODE = 256;

    /** Requests of one replica that wait. */
    static final int WAITING_MAX = 8;

    /** An answer ends with the node that reaches so many bytes. */
    static final int ANSWER_BYTES = 512 << 10;

    /** A checkpoint is in use until so long after the last request for it. */
    static final int IDLE_MILLIS = 2_000;

    /** And no longer than this after the first. */
    static final int SERVED_MILLIS_MAX = 30_000;

    private final StateStore store;
    private final Outbox outbox;
    private final long bytesPerTick;
    private final long idleTicks;
    private final long servedTicksMax;

    private final TreeMap<Integer, Deque<StateFetch>> waiting = new TreeMap<>();
    private int servedLast = -1;
    private long bytesLeft;
    private long tick;

    /** When a checkpoint was asked for, for the first and the last time. */
    private record Served(long first, long last) {}

    private final TreeMap<Long, Served> served = new TreeMap<>();

    public StateServer(StateStore store, Outbox outbox, int tickMillis) {
        this.store = store;
        this.outbox = outbox;
        this.bytesPerTick = Math.max(1, (long) BYTES_PER_SECOND * tickMillis / 1_000);
        this.idleTicks = Math.max(1, IDLE_MILLIS / tickMillis);
        this.servedTicksMax = Math.max(1, SERVED_MILLIS_MAX / tickMillis);
        this.bytesLeft = bytesPerTick;
    }

    public void onFetch(int from, StateFetch request) {
        Deque<StateFetch> own = waiting.computeIfAbsent(from, replica -> new ArrayDeque<>());
        if (own.size() < WAITING_MAX) {
            own.add(request);
            serveWaiting();
        }
    }

    public void tick() {
        tick++;
        // Bytes beyond the limit count against the next tick; unused ones are not saved.
        bytesLeft = Math.min(bytesPerTick, bytesLeft + bytesPerTick);
        serveWaiting();
    }

    /** Checkpoints below {@code stable}, whose state is here, may go, unless somebody is fetching one. */
    public void release(CheckpointCertificate stable) {
        store.certified(stable.seq(), stable.state());
        served.values().removeIf(use -> tick - use.last() > idleTicks);
        TreeSet<Long> inUse = new TreeSet<>();
        served.forEach((seq, use) -> {
            if (tick - use.first() <= servedTicksMax) {
                inUse.add(seq);
            }
        });
        store.release(stable.seq(), inUse);
    }

    private void serveWaiting() {
        while (bytesLeft > 0 && !waiting.isEmpty()) {
            Map.Entry<Integer, Deque<StateFetch>> next = waiting.higherEntry(servedLast);
            if (next == null) {
                next = waiting.firstEntry();
            }
            servedLast = next.getKey();
            answer(servedLast, next.getValue().remove());
            if (next.getValue().isEmpty()) {
                waiting.remove(servedLast);
            }
        }
    }

    private void answer(int to, StateFetch request) {
        boolean held = store.holds(request.seq());
        List<StateNodes.Node> nodes = nodes(request, held ? store::node : store::arrived);
        if (held) {
            served.merge(request.seq(), new Served(tick, tick), (before, now) -> new Served(before.first(), tick));
        }
        bytesLeft -= BYTES_PER_NODE;
        outbox.send(NodeId.replica(to), new StateNodes(request.seq(), held || !nodes.isEmpty(), nodes));
    }

    /** Looks up the requested nodes and charges for every lookup, including those that find or send nothing. */
    private List<StateNodes.Node> nodes(StateFetch request, BiFunction<Long, Bytes, Optional<StateNodes.Node>> source) {
        List<StateNodes.Node> nodes = new ArrayList<>();
        int bytes = 0;
        for (Bytes path : request.paths()) {
            Optional<StateNodes.Node> node = source.apply(request.seq(), path);
            bytesLeft -=
                    BYTES_PER_NODE + node.map(found -> found.content().size()).orElse(0);
            if (node.isEmpty()) {
                continue;
            }
            int size = node.get().content().size() + path.size();
            if (!nodes.isEmpty() && bytes + size > Limits.STATE_NODE_BYTES_MAX) {
                break;
            }
            nodes.add(node.get());
            bytes += size;
            if (bytes >= ANSWER_BYTES) {
                break;
            }
        }
        return nodes;
    }
}
