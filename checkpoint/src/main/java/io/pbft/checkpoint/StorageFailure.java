package io.pbft.checkpoint;

import org.jspecify.annotations.Nullable;

/**
 * Reports a storage failure. The message names the action, the file, the system's error and the remedy. The replica
 * halts, because it must not send messages that depend on data that may not be durable.
 */
public final class StorageFailure extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** The corrupt part of a data directory. Each part is recovered differently. */
    public enum Part {
        /** The replica's own votes. Its peers cannot restore them, so the replica must rejoin. */
        JOURNAL,
        /** The replicated state, which the replica can fetch from its peers. */
        STATE
    }

    private final @Nullable Part damaged;

    public StorageFailure(String message) {
        this(message, (Part) null);
    }

    public StorageFailure(String message, Throwable cause) {
        super(message, cause);
        damaged = null;
    }

    private StorageFailure(String message, @Nullable Part damaged) {
        super(message);
        this.damaged = damaged;
    }

    /** Creates a failure for corrupt or missing data, which a retry cannot fix. */
    public static StorageFailure damaged(Part part, String message) {
        return new StorageFailure(message, part);
    }

    public boolean isDamageOf(Part part) {
        return damaged == part;
    }
}
