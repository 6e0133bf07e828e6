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
 * Stores the requests that clients broadcast with {@link Spread} until they are proposed. They start no timer, because
 * the client may not have sent them to the primary. They use the capacity that the {@link RequestQueue} leaves free,
 * and the client with the most bytes is evicted first. Eviction is harmless, because the primary sends any request that
 * a backup lacks. Not thread-safe.
 */
public final class HeldRequests {
    /** The limit per client, which allows four requests for each of its sessions with the default parameters. */
    public static final int CLIENT_REQUESTS_MAX = 64;

    /** The minimum charge per request, which bounds the total number of requests. */
    static final int BYTES_MIN = 16 << 10;

    private record Kept(Verified<?> spread, Request request, long bytes, long tick) {}

    /** The stored requests of one client, oldest first. */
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

    /** Stores a request. Returns false if it is already stored or does not fit. */
    public boolean add(Verified<?> spread) {
        Request request = spread.message(Spread.class).request().statement();
        long size = Math.max(BYTES_MIN, Codec.size(spread.message(Spread.class).request()));
        Share share = byClient.getOrDefault(request.client(), new Share());
        // Drop settled requests, which arrived after their proposals or were executed through catch-up.
        List.copyOf(share.kept).stream()
                .filter(kept -> state.clients.settled(kept.request()))
                .forEach(this::remove);
        if (byDigest.containsKey(request.digest())
                || share.kept.size() >= CLIENT_REQUESTS_MAX
                || share.bytes + size > RequestQueue.CLIENT_BYTES_MAX
                || !makeRoom(size, share.bytes + size)) {
            return false;
        }
        Kept kept = new Kept(spread, request, size, state.tick());
        byDigest.put(request.digest(), kept);
        byClient.put(request.client(), share);
        share.kept.add(kept);
        share.bytes += size;
        bytes += size;
        return true;
    }

    /**
     * Evicts the newest requests of the largest clients until {@code size} more bytes fit. Only clients with more than
     * {@code own} bytes are considered.
     */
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

    /** Removes a request and returns the message in which it arrived. */
    public Optional<Verified<?>> take(Digest digest) {
        Kept kept = byDigest.get(digest);
        if (kept == null) {
            return Optional.empty();
        }
        remove(kept);
        return Optional.of(kept.spread());
    }

    /** Removes the requests of {@code batch}, which the log now contains. */
    public void proposed(Batch batch) {
        if (!byDigest.isEmpty()) {
            batch.requests().forEach(request -> take(request.statement().digest()));
        }
    }

    public void tick() {
        if (byDigest.isEmpty()) {
            return;
        }
        long oldest = state.tick() - state.ticks(state.parameters.fairnessTimeoutMillis());
        for (Share share : List.copyOf(byClient.values())) {
            while (!share.kept.isEmpty() && share.kept.get(0).tick() < oldest) {
                remove(share.kept.get(0));
            }
        }
        makeRoom(0, 0);
    }

    private void remove(Kept kept) {
        int client = kept.request().client();
        Share share = InvariantViolation.present(
                byClient.get(client), "a stored request is missing from its client's share of the buffer");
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
