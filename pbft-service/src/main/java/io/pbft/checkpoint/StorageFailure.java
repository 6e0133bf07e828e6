package io.pbft.checkpoint;

import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Reports a storage failure. The message names the action, the file, the system's error and the remedy. The replica
 * halts, because it must not send messages that depend on data that may not be durable.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class StorageFailure extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** The corrupt part of a data directory. Each part is recovered differently. */
    public enum Part {
        /** The replica's own votes. Its peers cannot restore them, so the replica must rejoin. */
        JOURNAL,
        /** The replicated state, which the replica can fetch from its peers. */
        STATE
    }

    private enum Condition {
        DISK_FULL,
        IN_USE,
        INTERNAL,
        OTHER
    }

    private final @Nullable Part damaged;
    private final Condition condition;

    public StorageFailure(String message) {
        this(message, null, Condition.OTHER);
    }

    public StorageFailure(String message, Throwable cause) {
        super(message, cause);
        damaged = null;
        condition = Condition.OTHER;
    }

    private StorageFailure(String message, @Nullable Part damaged, Condition condition) {
        super(message);
        this.damaged = damaged;
        this.condition = condition;
    }

    /** Creates a failure for a full disk, an exhausted quota or a limit on the file size. */
    public static StorageFailure diskFull(String message, Throwable cause) {
        StorageFailure failure = new StorageFailure(message, null, Condition.DISK_FULL);
        failure.initCause(cause);
        return failure;
    }

    public boolean isDiskFull() {
        return condition == Condition.DISK_FULL;
    }

    /** Creates a failure for a directory that another process or store has locked. */
    public static StorageFailure inUse(String message) {
        return new StorageFailure(message, null, Condition.IN_USE);
    }

    public boolean isInUse() {
        return condition == Condition.IN_USE;
    }

    /** Creates a failure for a writer that ended although its disk reported no error, for example without memory. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static StorageFailure internal(String message, Throwable cause) {
        StorageFailure failure = new StorageFailure(message, null, Condition.INTERNAL);
        failure.initCause(cause);
        return failure;
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public boolean isInternal() {
        return condition == Condition.INTERNAL;
    }

    /** Creates a failure for corrupt or missing data, which a retry cannot fix. */
    public static StorageFailure damaged(Part part, String message) {
        return new StorageFailure(message, part, Condition.OTHER);
    }

    public boolean isDamageOf(Part part) {
        return damaged == part;
    }
}
