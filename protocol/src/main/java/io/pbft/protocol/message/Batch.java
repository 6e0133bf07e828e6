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
 * What one sequence number orders: requests, and the time that the primary proposes for them. Its digest is the SHA-256
 * of its canonical encoding, client signatures included. Where the clients are a part of the replicated state, it also says
 * by which key each request is signed: so whoever verifies it needs not know them.
 *
 * <p>A value like the records beside it. It is not a record because it keeps its digest once it was computed: hashing
 * is expensive, and everybody who handles a batch needs it. Immutable and thread-safe.
 */
public final class Batch {
    /**
     * The null request, which fills gaps at a view change: it executes as nothing but counts (OSDI'99, section 4.4).
     */
    public static final Batch NULL = new Batch(0, List.of());

    private final long timeMillis;
    private final List<Signed<Request>> requests;
    private final List<PublicKey> keys;

    /** Computed at the first call of {@link #digest}: threads that race compute the same, and a Digest is immutable. */
    private @Nullable Digest digest;

    /** Gives the frame of a proposal of this batch, while that is in memory; null: of none. Threads may race here, too. */
    private @Nullable Supplier<@Nullable Bytes> frame;

    /**
     * @param timeMillis the agreed time, in milliseconds since 1970; 0 in the null batch, which leaves the agreed
     *     time alone
     */
    public Batch(long timeMillis, List<Signed<Request>> requests) {
        this(timeMillis, requests, List.of());
    }

    /** @param keys for each request the one that it is signed with, or none at all */
    public Batch(long timeMillis, List<Signed<Request>> requests, List<PublicKey> keys) {
        if (!keys.isEmpty() && keys.size() != requests.size()) {
            throw new IllegalArgumentException(keys.size() + " keys for " + requests.size() + " requests");
        }
        this.timeMillis = timeMillis;
        this.requests = List.copyOf(requests);
        this.keys = List.copyOf(keys);
    }

    /** Another batch in which each client has the key that it has in this one, where keys are named. */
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

    /** For each request the key that it is signed with; empty where {@code cluster.json} says who the clients are. */
    public List<PublicKey> keys() {
        return keys;
    }

    /** The number of its operations, over all requests. */
    public int operations() {
        int operations = 0;
        for (Signed<Request> request : requests) {
            operations += request.statement().operations().size();
        }
        return operations;
    }

    /** The SHA-256 of {@link Codec#encode(Batch)}. */
    public Digest digest() {
        Digest known = digest;
        if (known == null) {
            known = Codec.computeDigest(this);
            digest = known;
        }
        return known;
    }

    /** The frame of a proposal of this batch; null where none is at hand. */
    public @Nullable Bytes frame() {
        Supplier<@Nullable Bytes> known = frame;
        return known == null ? null : known.get();
    }

    /** Its requests share the memory of that frame, so that it costs nothing to keep it. */
    public void cameIn(Bytes proposal) {
        frame = () -> proposal;
    }

    /** Its requests do not share the memory of that frame: it is kept as long as somebody else uses it. */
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
