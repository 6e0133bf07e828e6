package io.pbft.checkpoint;

import io.pbft.crypto.Bytes;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The limits that administrators have set on the state's size and on the growth that each client causes (its quota), as one
 * operation sees them. They are identical on all replicas.
 *
 * <p>By default, a replica rolls back an operation that increases the size and leaves it above a limit. A service needs
 * this interface only if that rule is too coarse, for example because its deletes write tombstones:
 *
 * <pre>{@code
 * return state.sizeLimit().exempt(() -> writeTombstone(key, state));
 * }</pre>
 */
public interface SizeLimit {
    /** The size of an entry in addition to its key and value. */
    int ENTRY_BYTES = 64;

    /** The argument of {@link #chargeTo} for a service's own bookkeeping, which counts toward no quota. */
    int NO_CLIENT = -1;

    /** The absence of a limit. */
    SizeLimit NONE = new SizeLimit() {
        @Override
        public long availableBytes() {
            return Long.MAX_VALUE;
        }

        @Override
        public void require(long bytes) {}

        @Override
        public <T> T enforce(Supplier<T> work) {
            return work.get();
        }

        @Override
        public <T> T exempt(Supplier<T> work) {
            return work.get();
        }
    };

    /** Returns the bytes that an entry counts against the limit. */
    static long sizeOf(Bytes key, Bytes value) {
        return (long) ENTRY_BYTES + key.size() + value.size();
    }

    /** Returns the bytes by which a write grows the state, which may be negative. Empty stands for an absent key. */
    static long growth(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {
        return (after.isPresent() ? sizeOf(key, after.get()) : 0)
                - (before.isPresent() ? sizeOf(key, before.get()) : 0);
    }

    /**
     * Returns the bytes by which the state can still grow after the writes so far. The result is negative if the state
     * exceeds the limit or the client exceeds its quota, and {@link Long#MAX_VALUE} if neither is set.
     */
    long availableBytes();

    /**
     * Checks in advance that the state can grow, so that an operation can fail before it does expensive work.
     *
     * @throws IllegalStateException if {@code bytes} is positive and exceeds {@link #availableBytes}
     */
    void require(long bytes);

    /**
     * Applies the default rule to a part of the operation. If it throws, the caller must fail or undo that part's writes.
     *
     * @throws IllegalStateException if the part's writes, except for exempt ones, grew the state beyond the limit
     */
    <T> T enforce(Supplier<T> work);

    /**
     * Runs a part of the operation whose writes may exceed the limits. They still count toward the state's size and the
     * client's usage. The operation fails only if they raise the usage above twice the quota plus 64 MiB, so the service
     * must bound them in a different way for clients without a quota.
     */
    <T> T exempt(Supplier<T> work);

    /**
     * Runs a part of the operation on behalf of a client, for example its timer. The writes count toward that client's quota
     * instead of the caller's. They are {@link #exempt}, except within a nested call of {@link #enforce}.
     * The bound on exempt writes applies only if that client is the caller. From feature level 5 on, an enclosing call with
     * {@link #NO_CLIENT} lifts it.
     */
    default <T> T chargeTo(int client, Supplier<T> work) {
        return exempt(work);
    }
}
