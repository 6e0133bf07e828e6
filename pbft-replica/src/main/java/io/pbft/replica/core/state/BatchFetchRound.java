package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Builds one round of requests for missing batches. Each batch is requested from up to f + 1 replicas that claim to
 * have it, so that at least one of them is correct. Each round starts with a different replica. Not thread-safe.
 */
public final class BatchFetchRound {
    private final ReplicaState state;
    private final int round;
    private final TreeMap<Integer, List<Digest>> digestsByPeer = new TreeMap<>();

    public BatchFetchRound(ReplicaState state, int round) {
        this.state = state;
        this.round = round;
    }

    /** Adds a missing batch. {@code holders} must not contain this replica. */
    public void add(Digest digest, List<Integer> holders) {
        for (int i = 0; i < Math.min(state.quorum.weak(), holders.size()); i++) {
            int holder = holders.get((i + round) % holders.size());
            digestsByPeer.computeIfAbsent(holder, h -> new ArrayList<>()).add(digest);
        }
    }

    /**
     * Sends each chosen replica one request for at most {@code batchesMax} batches, starting at index {@code first} and
     * wrapping around. Returns the requested digests.
     */
    public Set<Digest> send(int batchesMax, long first, Effects out) {
        Set<Digest> requested = new TreeSet<>();
        for (Map.Entry<Integer, List<Digest>> peerDigests : digestsByPeer.entrySet()) {
            List<Digest> all = peerDigests.getValue();
            List<Digest> digests = new ArrayList<>();
            for (int i = 0; i < Math.min(all.size(), batchesMax); i++) {
                digests.add(all.get((int) ((first + i) % all.size())));
            }
            requested.addAll(digests);
            out.add(new Effect.Send(ReplicaState.replicaNode(peerDigests.getKey()), new BatchFetch(digests)));
        }
        return requested;
    }
}
