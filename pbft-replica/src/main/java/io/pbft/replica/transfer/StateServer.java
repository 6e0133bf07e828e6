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
 * Serves local checkpoints to replicas that are fetching a state.
 *
 * <p><b>Rate limit.</b> Serving must not starve the protocol, so the bytes sent per tick are limited across all peers.
 * Peers are served round-robin, one request at a time. Requests beyond a peer's queue limit are dropped, and the peer
 * retries them.
 *
 * <p><b>Retention</b> (rule: served states stay). A checkpoint that was recently requested is retained when later ones
 * become stable, for at most {@link #SERVED_MILLIS_MAX}. The limit exists because retaining a checkpoint grows the file
 * by everything that has changed since. A peer that has not finished by then switches to a later checkpoint and fetches
 * the difference.
 *
 * <p><b>Partial checkpoints.</b> A checkpoint that this replica is still fetching is served as far as it has arrived,
 * because if all replicas have lost their states, each has parts that its peers need. Missing nodes are omitted. If all
 * requested nodes are missing, the response reports the checkpoint as unavailable.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateServer {
    /** The rate limit. Each node lookup is charged {@link #BYTES_PER_NODE} in addition to the node's size. */
    static final int BYTES_PER_SECOND = 32 << 20;

    static final int BYTES_PER_NODE = 256;

    /** The maximum number of queued requests per peer. */
    static final int WAITING_MAX = 8;

    /** A response ends with the node that reaches this size. */
    static final int ANSWER_BYTES = 512 << 10;

    /** How long a checkpoint is retained after the last request for it. */
    static final int IDLE_MILLIS = 2_000;

    /** The maximum time that a checkpoint is retained after the first request for it. */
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

    /** The ticks of the first and the last request for a checkpoint. */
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
        // An overdraft is charged to the next tick, but unused budget does not accumulate.
        bytesLeft = Math.min(bytesPerTick, bytesLeft + bytesPerTick);
        serveWaiting();
    }

    /** Releases the checkpoints below {@code stable}, whose state must be present, except those being served. */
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
