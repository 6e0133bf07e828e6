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
 * become stable. That grows the file by everything that has changed since, so after {@link #RETENTION_MILLIS_MAX} it
 * is retained only while the store can afford it. A peer that has not finished by then switches to a later checkpoint
 * and fetches the difference. Each peer retains one checkpoint, so a faulty one cannot displace that of a correct one.
 *
 * <p><b>Partial checkpoints.</b> A checkpoint that this replica is still fetching is served as far as it has arrived,
 * because if all replicas have lost their states, each has parts that its peers need. Missing nodes are omitted. If all
 * requested nodes are missing, the response reports the checkpoint as unavailable.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateServer {
    /** The rate limit. Each node lookup is charged {@link #NODE_LOOKUP_COST_BYTES} in addition to the node's size. */
    static final int BYTES_PER_SECOND = 32 << 20;

    static final int NODE_LOOKUP_COST_BYTES = 256;

    /** The maximum number of queued requests per peer. */
    static final int QUEUED_REQUESTS_MAX = 8;

    /** A response ends with the node that reaches this size. */
    static final int RESPONSE_TARGET_BYTES = 512 << 10;

    /** How long a checkpoint is retained after the last request for it. */
    static final int IDLE_RETENTION_MILLIS = 2_000;

    /** How long after its first request a checkpoint is retained regardless of the space that this costs. */
    static final int RETENTION_MILLIS_MAX = 30_000;

    private final StateStore store;
    private final Outbox outbox;
    private final long bytesPerTick;
    private final long idleRetentionTicks;
    private final long retentionTicksMax;

    private final TreeMap<Integer, Deque<StateFetch>> queuedRequests = new TreeMap<>();
    private int lastServedPeer = -1;
    private long budgetBytesLeft;
    private long tick;

    /** The ticks of the first and the last request for a checkpoint. */
    private record CheckpointUse(long firstTick, long lastTick) {}

    private final TreeMap<Long, CheckpointUse> servedCheckpoints = new TreeMap<>();

    /** The checkpoint that was last served to each peer. */
    private final TreeMap<Integer, Long> lastServedSeqs = new TreeMap<>();

    public StateServer(StateStore store, Outbox outbox, int tickMillis) {
        this.store = store;
        this.outbox = outbox;
        this.bytesPerTick = Math.max(1, (long) BYTES_PER_SECOND * tickMillis / 1_000);
        this.idleRetentionTicks = Math.max(1, IDLE_RETENTION_MILLIS / tickMillis);
        this.retentionTicksMax = Math.max(1, RETENTION_MILLIS_MAX / tickMillis);
        this.budgetBytesLeft = bytesPerTick;
    }

    public void onFetch(int from, StateFetch request) {
        Deque<StateFetch> queue = queuedRequests.computeIfAbsent(from, replica -> new ArrayDeque<>());
        if (queue.size() < QUEUED_REQUESTS_MAX) {
            queue.add(request);
            serveQueued();
        }
    }

    public void tick() {
        tick++;
        // An overdraft is charged to the next tick, but unused budget does not accumulate.
        budgetBytesLeft = Math.min(bytesPerTick, budgetBytesLeft + bytesPerTick);
        serveQueued();
    }

    /** Releases the checkpoints below {@code stable}, whose state must be present, except those being served. */
    public void releaseOldCheckpoints(CheckpointCertificate stable) {
        store.markCertified(stable.seq(), stable.state());
        servedCheckpoints.values().removeIf(use -> tick - use.lastTick() > idleRetentionTicks);
        TreeSet<Long> inUse = new TreeSet<>();
        servedCheckpoints.forEach((seq, use) -> {
            boolean isAffordable = tick - use.firstTick() <= retentionTicksMax || store.canAffordToRetain(seq);
            if (lastServedSeqs.containsValue(seq) && isAffordable) {
                inUse.add(seq);
            }
        });
        store.markStable(stable.seq(), inUse);
    }

    private void serveQueued() {
        while (budgetBytesLeft > 0 && !queuedRequests.isEmpty()) {
            Map.Entry<Integer, Deque<StateFetch>> next = queuedRequests.higherEntry(lastServedPeer);
            if (next == null) {
                next = queuedRequests.firstEntry();
            }
            lastServedPeer = next.getKey();
            respond(lastServedPeer, next.getValue().remove());
            if (next.getValue().isEmpty()) {
                queuedRequests.remove(lastServedPeer);
            }
        }
    }

    private void respond(int to, StateFetch request) {
        boolean held = store.hasCheckpoint(request.seq());
        List<StateNodes.Node> nodes = lookUpNodes(request, held ? store::node : store::fetchedNode);
        if (held) {
            lastServedSeqs.put(to, request.seq());
            servedCheckpoints.merge(
                    request.seq(),
                    new CheckpointUse(tick, tick),
                    (before, now) -> new CheckpointUse(before.firstTick(), tick));
        }
        budgetBytesLeft -= NODE_LOOKUP_COST_BYTES;
        outbox.send(NodeId.replica(to), new StateNodes(request.seq(), held || !nodes.isEmpty(), nodes));
    }

    /** Looks up the requested nodes and charges for every lookup, including those that find or send nothing. */
    private List<StateNodes.Node> lookUpNodes(
            StateFetch request, BiFunction<Long, Bytes, Optional<StateNodes.Node>> source) {
        List<StateNodes.Node> nodes = new ArrayList<>();
        int bytes = 0;
        for (Bytes path : request.paths()) {
            Optional<StateNodes.Node> node = source.apply(request.seq(), path);
            budgetBytesLeft -= NODE_LOOKUP_COST_BYTES
                    + node.map(found -> found.content().size()).orElse(0);
            if (node.isEmpty()) {
                continue;
            }
            int size = node.get().content().size() + path.size();
            if (!nodes.isEmpty() && bytes + size > Limits.STATE_NODE_BYTES_MAX) {
                break;
            }
            nodes.add(node.get());
            bytes += size;
            if (bytes >= RESPONSE_TARGET_BYTES) {
                break;
            }
        }
        return nodes;
    }
}
