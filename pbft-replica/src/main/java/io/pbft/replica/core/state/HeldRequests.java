package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Verified;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Requests that clients have {@link Spread}, until they are proposed. No timer knows of them: their clients may not have told the
 * primary. They have the room that the {@link RequestQueue} leaves; where it is short, the client that has most gives way.
 * Whatever is forgotten here, the primary sends. NOT thread-safe.
 */
public final class HeldRequests {
    /** Four for each session that a client has by default. */
    public static final int CLIENT_REQUESTS_MAX = 64;

    /** What a request counts as at least: that bounds their number. */
    static final int BYTES_MIN = 16 << 10;

    private record Kept(Verified<?> spread, Request request, long bytes, long tick) {}

    /** What one client has here, the oldest first. */
    private static final class Share {
        final List<Kept> kept = new ArrayList<>();
        long bytes;
    }

    private final ReplicaState state;
    private final TreeMap<Digest, Kept> byDigest = new TreeMap<>();
    private final TreeMap<Integer, Share> byClient = new TreeMap<>();
    private long bytes;

    HeldRequests(ReplicaState state) {
        this.state = state;
    }

    /** Returns whether it is held from now on, and was not before. */
    public boolean add(Verified<?> spread) {
        Request request = spread.message(Spread.class).request().statement();
        long size = Math.max(BYTES_MIN, Codec.size(spread.message(Spread.class).request()));
        Share share = byClient.getOrDefault(request.client(), new Share());
        // They came after their proposals, or were executed by a decision.
        List.copyOf(share.kept).stream()
                .filter(kept -> state.clients.settled(kept.request()))
                .forEach(this::remove);
        if (byDigest.containsKey(request.digest())
                || share.kept.size() >= CLIENT_REQUESTS_MAX
                || share.bytes + size > RequestQueue.CLIENT_BYTES_MAX
                || !makeRoom(size, share.bytes + size)) {
            return false;
        }
        Kept kept = new Kept(spread, request, size, state.tick);
        byDigest.put(request.digest(), kept);
        byClient.put(request.client(), share);
        share.kept.add(kept);
        share.bytes += size;
        bytes += size;
        return true;
    }

    /** Forgets the newest of those who have most, as long as that is more than {@code own}. */
    private boolean makeRoom(long size, long own) {
        while (state.queue.bytes() + bytes + size > RequestQueue.BYTES_MAX) {
            Share most = null;
            for (Share share : byClient.values()) {
                if (share.bytes > (most == null ? own : most.bytes)) {
                    most = share;
                }
            }
            if (most == null) {
                return false;
            }
            remove(most.kept.get(most.kept.size() - 1));
        }
        return true;
    }

    public Optional<Request> request(Digest digest) {
        return Optional.ofNullable(byDigest.get(digest)).map(Kept::request);
    }

    /** The message that it came in; it is not held any more. */
    public Optional<Verified<?>> take(Digest digest) {
        Kept kept = byDigest.get(digest);
        if (kept == null) {
            return Optional.empty();
        }
        remove(kept);
        return Optional.of(kept.spread());
    }

    /** The log has them now. */
    public void proposed(Batch batch) {
        if (!byDigest.isEmpty()) {
            batch.requests().forEach(request -> take(request.statement().digest()));
        }
    }

    public void tick() {
        if (byDigest.isEmpty()) {
            return;
        }
        long oldest = state.tick - state.ticks(state.parameters.fairnessTimeoutMillis());
        for (Share share : List.copyOf(byClient.values())) {
            while (!share.kept.isEmpty() && share.kept.get(0).tick() < oldest) {
                remove(share.kept.get(0));
            }
        }
        makeRoom(0, 0);
    }

    private void remove(Kept kept) {
        int client = kept.request().client();
        Share share = InvariantViolation.present(byClient.get(client), "what is held is in its client's share");
        byDigest.remove(kept.request().digest());
        share.kept.removeIf(
                other -> other.request().digest().equals(kept.request().digest()));
        share.bytes -= kept.bytes();
        bytes -= kept.bytes();
        if (share.kept.isEmpty()) {
            byClient.remove(client);
        }
    }
}
