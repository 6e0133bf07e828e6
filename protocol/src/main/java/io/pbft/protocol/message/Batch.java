package io.pbft.protocol.message;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.EncodedSizes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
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

    /** The offset of the batch in a PRE-PREPARE's frame. */
    private static final int PRE_PREPARE_HEAD_BYTES = 1 + EncodedSizes.SIGNED_VOTE_BYTES;

    /** Added to the request count of a batch that lists the requests' keys. */
    private static final int HAS_KEYS_FLAG = 1 << 30;

    private final long timeMillis;
    private final List<Signed<Request>> requests;
    private final List<PublicKey> keys;

    /** Computed lazily. The race is benign, because all threads compute the same immutable value. */
    private @Nullable Digest digest;

    /** Supplies the frame of a PRE-PREPARE of this batch while it is in memory, or is null. Races are benign. */
    private @Nullable Supplier<@Nullable Bytes> frameSupplier;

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
    public Batch withTimeAndRequests(long otherTimeMillis, List<Signed<Request>> others) {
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

    /** Returns whether this is the null request, which changes nothing. */
    public boolean isNull() {
        return timeMillis == 0 && requests.isEmpty();
    }

    /** Returns whether this is a timer batch, which has no requests and only advances the time, so that due timers fire. */
    public boolean isTimerBatch() {
        return timeMillis != 0 && requests.isEmpty();
    }

    /** Returns the signing key of each request, or an empty list if {@code cluster.json} defines the clients. */
    public List<PublicKey> keys() {
        return keys;
    }

    /** Returns the number of operations across all requests. */
    public int operationCount() {
        int operations = 0;
        for (Signed<Request> request : requests) {
            operations += request.statement().operations().size();
        }
        return operations;
    }

    /** Returns the SHA-256 of the encoding that {@link #put} writes. */
    public Digest digest() {
        Digest known = digest;
        if (known == null) {
            known = computeDigest();
            digest = known;
        }
        return known;
    }

    private Digest computeDigest() {
        Bytes encoding = cachedEncoding();
        if (encoding != null) {
            return Digest.of(encoding);
        }
        WireWriter out = WireWriter.scratch();
        put(out);
        return out.digest();
    }

    /** Writes the canonical encoding. */
    public void put(WireWriter out) {
        out.i64(timeMillis);
        boolean named = !keys.isEmpty();
        out.u32(requests.size() + (named ? HAS_KEYS_FLAG : 0));
        for (int i = 0; i < requests.size(); i++) {
            Signed<Request> request = requests.get(i);
            request.statement().put(out);
            out.signature(request.signature());
            if (named) {
                Registration.putKey(out, keys.get(i));
            }
        }
    }

    public static Batch read(WireReader in) {
        int start = in.position();
        long timeMillis = in.i64("timeMillis");
        int head = in.elementCount("requests", HAS_KEYS_FLAG + Limits.BATCH_REQUESTS_MAX, 0);
        boolean named = head > HAS_KEYS_FLAG;
        int count = named ? head - HAS_KEYS_FLAG : head;
        if (count > Limits.BATCH_REQUESTS_MAX) {
            throw in.malformed(Reason.TOO_MANY, "requests", "at most " + Limits.BATCH_REQUESTS_MAX, count);
        }
        if ((long) count * EncodedSizes.SIGNED_REQUEST_BYTES_MIN > in.remaining()) {
            throw in.malformed(Reason.TRUNCATED, "requests", "room for them", count);
        }
        List<Signed<Request>> requests = new ArrayList<>(count);
        List<PublicKey> keys = new ArrayList<>(named ? count : 0);
        int operations = 0;
        for (int i = 0; i < count; i++) {
            Signed<Request> request = new Signed<>(Request.read(in), in.signature("signature"));
            if (named) {
                keys.add(Registration.readKey(in));
            }
            operations += request.statement().operations().size();
            requests.add(request);
            if (operations > Limits.BATCH_OPERATIONS_MAX) {
                throw in.malformed(
                        Reason.TOO_MANY, "operations of a batch", "at most " + Limits.BATCH_OPERATIONS_MAX, operations);
            }
            if (in.position() - start > Limits.BATCH_BYTES_MAX) {
                throw in.malformed(
                        Reason.TOO_LONG, "batch", "at most " + Limits.BATCH_BYTES_MAX, in.position() - start);
            }
        }
        return new Batch(timeMillis, requests, keys);
    }

    /** Returns the encoding as a view of a PRE-PREPARE's frame, or null if no such frame is in memory. */
    public @Nullable Bytes cachedEncoding() {
        Bytes proposed = cachedFrame();
        return proposed == null ? null : proposed.view(PRE_PREPARE_HEAD_BYTES, proposed.size());
    }

    /** Returns the frame of a PRE-PREPARE of this batch, or null if none is in memory. */
    public @Nullable Bytes cachedFrame() {
        Supplier<@Nullable Bytes> known = frameSupplier;
        return known == null ? null : known.get();
    }

    /** Retains the frame that this batch was decoded from. This is free, because the requests share its memory. */
    public void retainReceivedFrame(Bytes proposed) {
        frameSupplier = () -> proposed;
    }

    /** Retains a locally encoded frame by weak reference, because the requests do not share its memory. */
    public void cacheEncodedFrame(Bytes proposed) {
        frameSupplier = new WeakReference<>(proposed)::get;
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
