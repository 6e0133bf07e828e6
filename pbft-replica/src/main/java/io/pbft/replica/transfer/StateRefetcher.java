package io.pbft.replica.transfer;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStore.LostNodes;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.CoreEvent;
import java.util.List;
import java.util.TreeSet;

/**
 * Refetches individual corrupt state nodes from peers while the replica keeps running.
 *
 * <p>Peers are tried in turn until one has the nodes. Requests name the checkpoint of the local state, which peers
 * retain while it is recent. The local tree has the expected digest of each node, so a peer that sends different
 * content is faulty or has a different state. That peer is reported and banned (see {@link SourceBans}), and the
 * next peer is tried immediately. Nodes that are unrequested, duplicated or from a different checkpoint are ignored.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateRefetcher {
    /** The interval between requests. */
    static final int REQUEST_INTERVAL_MILLIS = 100;

    /** The maximum number of nodes per request. */
    static final int PATHS_MAX = 64;

    private final int self;
    private final Members members;
    private final StateStore store;
    private final Outbox outbox;
    private final StateSync.EventListener eventListener;
    private final long requestIntervalTicks;
    private final SourceBans bans;

    /** The nodes of {@link #lostNodes} that have been received and are being written. */
    private final TreeSet<Bytes> receivedPaths = new TreeSet<>();

    private LostNodes lostNodes;
    private int lastSource;
    private long tick;

    public StateRefetcher(
            int self,
            Members members,
            int tickMillis,
            StateStore store,
            Outbox outbox,
            StateSync.EventListener eventListener) {
        this.self = self;
        this.members = members;
        this.store = store;
        this.outbox = outbox;
        this.eventListener = eventListener;
        this.requestIntervalTicks = Math.max(1, REQUEST_INTERVAL_MILLIS / tickMillis);
        this.bans = new SourceBans(members.ids().size() - 1, tickMillis);
        this.lastSource = self;
        this.lostNodes = store.lostNodes();
    }

    public void tick() {
        tick++;
        bans.liftIfDue(tick);
        if (tick % requestIntervalTicks == 0) {
            requestNodes();
        }
    }

    private void requestNodes() {
        refreshLostNodes();
        List<Bytes> paths = lostNodes.nodes().keySet().stream()
                .filter(path -> !receivedPaths.contains(path))
                .limit(PATHS_MAX)
                .toList();
        if (paths.isEmpty()) {
            return;
        }
        do {
            lastSource = members.ids()
                    .get((members.rank(lastSource) + 1) % members.ids().size());
        } while (lastSource == self || bans.contains(lastSource));
        outbox.send(NodeId.replica(lastSource), new StateFetch(lostNodes.seq(), paths));
    }

    /** Refreshes the set of lost nodes, which changes when a node is refetched or the state advances. */
    private void refreshLostNodes() {
        LostNodes now = store.lostNodes();
        if (!now.equals(lostNodes)) {
            lostNodes = now;
            receivedPaths.clear();
        }
    }

    /** Handles a peer's response. */
    public void onNodes(int from, StateNodes response) {
        refreshLostNodes();
        if (response.seq() != lostNodes.seq() || bans.contains(from)) {
            return;
        }
        for (StateNodes.Node node : response.nodes()) {
            Digest wanted = lostNodes.nodes().get(node.path());
            if (wanted == null || receivedPaths.contains(node.path())) {
                continue;
            }
            if (!StateStore.digest(node).equals(wanted)) {
                banSource(from, node.path());
                return;
            }
            receivedPaths.add(node.path());
            store.restoreNode(node);
        }
    }

    private void banSource(int faultyReplica, Bytes path) {
        eventListener.onEvent(
                CoreEvent.STATE_SOURCE_BANNED,
                lostNodes.seq(),
                "replica " + faultyReplica + " sent a node at path '" + path
                        + "' that does not belong to this checkpoint");
        bans.add(faultyReplica, tick);
        bans.liftIfDue(tick);
        requestNodes();
    }
}
