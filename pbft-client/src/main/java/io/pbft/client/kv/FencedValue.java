package io.pbft.client.kv;

import io.pbft.crypto.Bytes;
import java.util.Optional;

/**
 * A value that is protected by fencing tokens. It rejects writes from a former lock holder, such as a process that was
 * paused and has not noticed that it lost the lock. Each value is stored with the writer's token, and a write with a
 * lower token is rejected.
 *
 * <pre>{@code
 * KvClient.Answer<Boolean> taken = KvClient.await(kv.compareAndSetAsync(lock, Optional.empty(), me));
 * if (taken.value()) {
 *     boolean written = new FencedValue(kv, key).put(taken.seq(), value);  // false if a later holder has written
 * }
 * }</pre>
 *
 * <p>The token must increase with each holder, and all tokens for one value must come from the same lock. For a lock in
 * the key-value service, use the sequence number at which it was acquired, as above. For a ZooKeeper lock, use the
 * czxid that the call which created the lock's node returned. The value is stored in the key-value service as the
 * decimal token, a space and the value. This class is thread-safe.
 *
 * <p>Release a key-value lock with {@code compareAndSet} on the value that the holder wrote. An unconditional delete
 * may remove a new holder's lock, and if that happens within one batch, two holders get the same token.
 */
public final class FencedValue {
    private static final byte TOKEN_SEPARATOR = ' ';

    private final KvClient client;
    private final Bytes key;

    public FencedValue(KvClient client, Bytes key) {
        this.client = client;
        this.key = key;
    }

    /**
     * A stored value.
     *
     * @param number the fencing token of its writer
     */
    public record Written(long number, Bytes value) {}

    /**
     * Writes the value, unless a later lock holder has already written one.
     *
     * @param number the caller's fencing token, at least 0
     * @return whether the value was written. If not, the caller no longer holds the lock
     * @throws IllegalStateException if the key contains a value that this class did not write
     */
    public boolean put(long number, Bytes value) {
        if (number < 0) {
            throw new IllegalArgumentException("a fencing token must be at least 0, not " + number);
        }
        Bytes written = Bytes.utf8(number + " ").concat(value);
        while (true) {
            Optional<Bytes> found = client.get(key);
            if (found.isPresent() && decode(found.get()).number() > number) {
                return false;
            }
            if (client.compareAndSet(key, found, written)) {
                return true;
            }
        }
    }

    /**
     * Returns the most recently written value, or empty if there is none.
     *
     * @throws IllegalStateException if the key contains a value that this class did not write
     */
    public Optional<Written> get() {
        return client.get(key).map(this::decode);
    }

    private Written decode(Bytes found) {
        byte[] bytes = found.toByteArray();
        int digits = 0;
        while (digits < bytes.length && bytes[digits] != TOKEN_SEPARATOR) {
            digits++;
        }
        try {
            long number = Long.parseLong(found.slice(0, digits).toUtf8());
            return new Written(number, found.slice(digits + 1, found.size()));
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new IllegalStateException(
                    "the value of " + key.toUtf8() + " does not start with a fencing token: it was not written by"
                            + " FencedValue, so delete it or use another key",
                    e);
        }
    }
}
