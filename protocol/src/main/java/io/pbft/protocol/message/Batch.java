package io.pbft.protocol.message;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.client.Request;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The requests that one sequence number orders, with the time that the primary proposes for them. The digest is the
 * SHA-256 of the canonical encoding, including the client signatures. If clients are part of the replicated state, the
 * batch also lists the key of each request, so that it can be verified without that state.
 *
 * <p>This is a value class. It is not a record because it caches its digest, which is expensive and needed often.
 * Immutable and thread-safe.
 */
public final class Batch {
    /** The null request, a no-op that fills a sequence number gap in a view change (OSDI'99, section 4.4). */
    public static final Batch NULL = new Batch(0, List.of());

    private final long timeMillis;
    private final List<Signed<Request>> requests;
    private final List<PublicKey> keys;

    /** Computed lazily. The race is benign, because all threads compute the same immutable value. */
    private @Nullable Digest digest;

    /** Supplies the frame of a proposal of this batch while it is in memory, or is null. Races are benign. */
    private @Nullable Supplier<@Nullable Bytes> frame;

    /**
     * Creates a batch that lists no keys.
     *
     * @param timeMillis the agreed time in milliseconds since 1970; 0 in the null batch, which does not advance the
     *     time
     */
    public Batch(long timeMillis, List<Signed<Request>> requests) {
        this(timeMillis, requests, List.of());
    }

    /**
     * Creates a batch.
     *
     * @param keys the signing key of each request, or an empty list
     */
    public Batch(long timeMillis, List<Signed<Request>> requests, List<PublicKey> keys) {
        if (!keys.isEmpty() && keys.size() != requests.size()) {
            throw new IllegalArgumentException(keys.size() + " keys for " + requests.size() + " requests");
        }
        this.timeMillis = timeMillis;
        this.requests = List.copyOf(requests);
        this.keys = List.copyOf(keys);
    }

    /** Returns a batch with a different time and requests. If this batch lists keys, each client retains its key. */
    public Batch with(long otherTimeMillis, List<Signed<Request>> others) {
        if (keys.isEmpty()) {
            return new Batch(otherTimeMillis, others);
        }
        Map<Integer, PublicKey> known = new HashMap<>();
        for (int i = 0; i < keys.size(); i++) {
            known.put(requests.get(i).statement().client(), keys.get(i));
        }
        List<PublicKey> named = others.stream()
                .map(request -> known.getOrDefault(request.statement().client(), keys.get(0)))
                .toList();
        return new Batch(otherTimeMillis, others, named);
    }

    public long timeMillis() {
        return timeMillis;
    }

    public List<Signed<Request>> requests() {
        return requests;
    }

    /** Returns the signing key of each request, or an empty list if {@code cluster.json} defines the clients. */
    public List<PublicKey> keys() {
        return keys;
    }

    /** Returns the number of operations across all requests. */
    public int operations() {
        int operations = 0;
        for (Signed<Request> request : requests) {
            operations += request.statement().operations().size();
        }
        return operations;
    }

    /** Returns the SHA-256 of {@link Codec#encode(Batch)}. */
    public Digest digest() {
        Digest known = digest;
        if (known == null) {
            known = Codec.computeDigest(this);
            digest = known;
        }
        return known;
    }

    /** Returns the frame of a proposal of this batch, or null if none is in memory. */
    public @Nullable Bytes frame() {
        Supplier<@Nullable Bytes> known = frame;
        return known == null ? null : known.get();
    }

    /** Retains the frame that this batch was decoded from. This is free, because the requests share its memory. */
    public void cameIn(Bytes proposal) {
        frame = () -> proposal;
    }

    /** Retains a locally encoded frame by weak reference, because the requests do not share its memory. */
    public void madeFrame(Bytes proposal) {
        frame = new WeakReference<>(proposal)::get;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Batch that
                && timeMillis == that.timeMillis
                && requests.equals(that.requests)
                && keys.equals(that.keys);
    }

    @Override
    public int hashCode() {
        return 31 * Long.hashCode(timeMillis) + requests.hashCode();
    }

    @Override
    public String toString() {
        return "Batch[" + requests.size() + " requests at " + timeMillis + "]";
    }
}
