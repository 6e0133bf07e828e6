package io.pbft.replica.transfer;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStore.Lost;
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
 * Repairs individual corrupt state nodes by fetching them from peers while the replica keeps running.
 *
 * <p>Peers are tried in turn until one has the nodes. Requests name the checkpoint of the local state, which peers
 * retain while it is recent. The local tree has the expected digest of each node, so a peer that sends different
 * content is faulty. That peer is reported and banned until the process exits or all peers are banned, and the next
 * peer is tried immediately. Nodes that are unrequested, duplicated or from a different checkpoint are ignored.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateRestore {
    /** The interval between requests. */
    static final int ASK_MILLIS = 100;

    /** The maximum number of nodes per request. */
    static final int PATHS_MAX = 64;

    private final int self;
    private final Members members;
    private final StateStore store;
    private final Outbox outbox;
    private final StateSync.Notes notes;
    private final long askTicks;

    /** The peers that sent a node with an incorrect digest. */
    private final TreeSet<Integer> banned = new TreeSet<>();

    /** The nodes of {@link #lost} that have been received and are being written. */
    private final TreeSet<Bytes> arrived = new TreeSet<>();

    private Lost lost;
    private int asked;
    private long tick;

    public StateRestore(
            int self, Members members, int tickMillis, StateStore store, Outbox outbox, StateSync.Notes notes) {
        this.self = self;
        this.members = members;
        this.store = store;
        this.outbox = outbox;
        this.notes = notes;
        this.askTicks = Math.max(1, ASK_MILLIS / tickMillis);
        this.asked = self;
        this.lost = store.lost();
    }

    public void tick() {
        tick++;
        if (tick % askTicks == 0) {
            ask();
        }
    }

    private void ask() {
        look();
        List<Bytes> paths = lost.nodes().keySet().stream()
                .filter(path -> !arrived.contains(path))
                .limit(PATHS_MAX)
                .toList();
        if (paths.isEmpty()) {
            return;
        }
        do {
            asked = members.ids().get((members.rank(asked) + 1) % members.ids().size());
        } while (asked == self || banned.contains(asked));
        outbox.send(NodeId.replica(asked), new StateFetch(lost.seq(), paths));
    }

    /** Refreshes the set of lost nodes, which changes when a node is repaired or the state advances. */
    private void look() {
        Lost now = store.lost();
        if (!now.equals(lost)) {
            lost = now;
            arrived.clear();
        }
    }

    /** Handles a peer's response. */
    public void onNodes(int from, StateNodes answer) {
        look();
        if (answer.seq() != lost.seq() || banned.contains(from)) {
            return;
        }
        for (StateNodes.Node node : answer.nodes()) {
            Digest wanted = lost.nodes().get(node.path());
            if (wanted == null || arrived.contains(node.path())) {
                continue;
            }
            if (!StateStore.digest(node).equals(wanted)) {
                ban(from, node.path());
                return;
            }
            arrived.add(node.path());
            store.restore(node);
        }
    }

    private void ban(int liar, Bytes path) {
        notes.note(
                CoreEvent.STATE_SOURCE_BANNED,
                lost.seq(),
                "replica " + liar + " sent a node at path '" + path + "' that does not belong to this checkpoint");
        banned.add(liar);
        // At most f peers are faulty. If all appear to be, the error is local, so lift all bans.
        if (banned.size() == members.ids().size() - 1) {
            banned.clear();
        }
        ask();
    }
}
