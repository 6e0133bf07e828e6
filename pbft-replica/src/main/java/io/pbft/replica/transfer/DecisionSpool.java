package io.pbft.replica.transfer;

import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Decision;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Input;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Collects the decisions after a checkpoint, in order and without gaps, before the peers discard them. The peers are
 * queried in rotation regardless of their responses, so a faulty one wastes only its own turn. Not thread-safe.
 */
public final class DecisionSpool {
    /** The number of requests per status interval, unless a round trip takes longer. */
    private static final int REQUESTS_PER_STATUS_INTERVAL = 4;

    private final SpoolFile file;
    private final Consumer<Input> toCore;
    private final List<Integer> peers;
    private final long requestIntervalTicks;

    private long endSeq;
    private long requestedAfterSeq;
    private long ticksSinceRequest;
    private int lastPeerIndex;

    public DecisionSpool(Config config, SpoolFile file, Consumer<Input> toCore) {
        this.file = file;
        this.toCore = toCore;
        this.peers = config.era().members().ids().stream()
                .filter(replica -> replica != config.self())
                .toList();
        this.requestIntervalTicks = config.parameters().statusIntervalMillis()
                / config.parameters().tickMillis()
                / REQUESTS_PER_STATUS_INTERVAL;
    }

    /** Discards all decisions, and requests those after {@code seq}. */
    public void restartAfter(long seq) {
        clear();
        endSeq = seq;
        requestFromNextPeer();
    }

    public void clear() {
        file.clear();
    }

    /** Returns the sequence number of the last decision that was collected. */
    public long endSeq() {
        return endSeq;
    }

    /** Stores a verified decision if it is the next one. Returns false if the file did not accept it. */
    public boolean offer(Decision decision) {
        if (decision.certificate().seq() != endSeq + 1) {
            return true;
        }
        if (!file.tryAppend(Codec.encodeShared(decision))) {
            return false;
        }
        if (++endSeq == requestedAfterSeq + Input.DecisionsWanted.RESPONSE_MAX) {
            requestFromNextPeer();
        }
        return true;
    }

    /** Removes and returns the oldest decision, or returns empty if the file has lost it. */
    public Optional<Decision> poll() {
        return file.poll().map(record -> (Decision) Codec.decode(record));
    }

    /** @param roundTripTicks the typical round trip. Earlier requests would only fetch the same decisions again */
    public void tick(long roundTripTicks) {
        if (++ticksSinceRequest >= Math.max(requestIntervalTicks, roundTripTicks)) {
            requestFromNextPeer();
        }
    }

    private void requestFromNextPeer() {
        ticksSinceRequest = 0;
        requestedAfterSeq = endSeq;
        lastPeerIndex = (lastPeerIndex + 1) % peers.size();
        toCore.accept(new Input.DecisionsWanted(peers.get(lastPeerIndex), endSeq));
    }
}
