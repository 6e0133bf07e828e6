package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Verified;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.replica.core.InvariantViolation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Stores the requests that clients send to all replicas with {@link SpreadRequest}, until they are proposed. The
 * primary can then omit their operations when it sends the batch. Not thread-safe.
 *
 * <p>A backup starts no timer for these requests. A faulty client could otherwise send a request only to the backups,
 * and make them suspect a primary that never received it.
 *
 * <p>The requests use the capacity that the {@link RequestQueue} leaves free, and the client with the most bytes loses
 * its requests first. Eviction is harmless, because a backup that lacks a request fetches the batch from the primary.
 */
public final class SpreadRequests {
    /** The limit per client, which allows four requests for each of its sessions with the default parameters. */
    public static final int CLIENT_REQUESTS_MAX = 64;

    /** The minimum charge per request, which bounds the total number of requests. */
    static final int REQUEST_CHARGE_BYTES_MIN = 16 << 10;

    private record StoredRequest(Verified<?> message, Request request, long bytes, long tick) {}

    /** The stored requests of one client, oldest first. */
    private static final class ClientRequests {
        final List<StoredRequest> requests = new ArrayList<>();
        long bytes;
    }

    private final ReplicaState state;
    private final TreeMap<Digest, StoredRequest> byDigest = new TreeMap<>();
    private final TreeMap<Integer, ClientRequests> byClient = new TreeMap<>();
    private long bytes;

    SpreadRequests(ReplicaState state) {
        this.state = state;
    }

    /** Stores a request. Returns false if it is already stored or does not fit. */
    public boolean add(Verified<?> broadcast) {
        Request request = broadcast.message(SpreadRequest.class).request().statement();
        long size = Math.max(
                REQUEST_CHARGE_BYTES_MIN,
                Codec.encodedSize(broadcast.message(SpreadRequest.class).request()));
        ClientRequests share = byClient.getOrDefault(request.client(), new ClientRequests());
        // Drop settled requests, which arrived after their PRE-PREPAREs or were executed through catch-up.
        List.copyOf(share.requests).stream()
                .filter(stored -> state.clientTable.isSettled(stored.request()))
                .forEach(this::remove);
        if (byDigest.containsKey(request.digest())
                || share.requests.size() >= CLIENT_REQUESTS_MAX
                || share.bytes + size > RequestQueue.CLIENT_BYTES_MAX
                || !evictToFit(size, share.bytes + size)) {
            return false;
        }
        StoredRequest stored = new StoredRequest(broadcast, request, size, state.currentTick());
        byDigest.put(request.digest(), stored);
        byClient.put(request.client(), share);
        share.requests.add(stored);
        share.bytes += size;
        bytes += size;
        return true;
    }

    /**
     * Evicts the newest requests of the largest clients until {@code size} more bytes fit. Only clients with more than
     * {@code ownBytes} bytes are considered.
     */
    private boolean evictToFit(long size, long ownBytes) {
        while (bytes + size > state.queue.freeBytes()) {
            ClientRequests most = null;
            for (ClientRequests share : byClient.values()) {
                if (share.bytes > (most == null ? ownBytes : most.bytes)) {
                    most = share;
                }
            }
            if (most == null) {
                return false;
            }
            remove(most.requests.get(most.requests.size() - 1));
        }
        return true;
    }

    public Optional<Request> find(Digest digest) {
        return Optional.ofNullable(byDigest.get(digest)).map(StoredRequest::request);
    }

    /** Removes a request and returns the message in which it arrived. */
    public Optional<Verified<?>> take(Digest digest) {
        StoredRequest stored = byDigest.get(digest);
        if (stored == null) {
            return Optional.empty();
        }
        remove(stored);
        return Optional.of(stored.message());
    }

    /** Removes the requests of {@code batch}, which the log now contains. */
    public void removeProposed(Batch batch) {
        if (!byDigest.isEmpty()) {
            batch.requests().forEach(request -> take(request.statement().digest()));
        }
    }

    public void tick() {
        if (byDigest.isEmpty()) {
            return;
        }
        long oldest = state.currentTick() - state.toTicks(state.parameters.fairnessTimeoutMillis());
        for (ClientRequests share : List.copyOf(byClient.values())) {
            while (!share.requests.isEmpty() && share.requests.get(0).tick() < oldest) {
                remove(share.requests.get(0));
            }
        }
        evictToFit(0, 0);
    }

    private void remove(StoredRequest stored) {
        int client = stored.request().client();
        ClientRequests share = InvariantViolation.checkNotNull(
                byClient.get(client), "a stored request is missing from its client's share of the buffer");
        byDigest.remove(stored.request().digest());
        share.requests.removeIf(
                other -> other.request().digest().equals(stored.request().digest()));
        share.bytes -= stored.bytes();
        bytes -= stored.bytes();
        if (share.requests.isEmpty()) {
            byClient.remove(client);
        }
    }
}
