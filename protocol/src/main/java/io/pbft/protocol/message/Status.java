package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/**
 * A replica's progress. Replicas broadcast it periodically, so that peers can retransmit missing messages.
 *
 * @param view the current view, or the target view if {@code changingView}
 * @param changingView whether the replica is waiting for the NEW-VIEW of that view
 * @param lastExecuted the sequence number up to which the replica has executed all batches
 * @param stableSeq the low watermark
 * @param isResponse whether this is a response to a status, which must not trigger a further response
 * @param awaitedSeq the encoding of {@link #awaited}
 */
public record Status(
        long view, boolean changingView, long lastExecuted, long stableSeq, boolean isResponse, long awaitedSeq)
        implements Message {
    /** Creates the status of a replica that awaits no checkpoint. */
    public Status(long view, boolean changingView, long lastExecuted, long stableSeq, boolean isResponse) {
        this(view, changingView, lastExecuted, stableSeq, isResponse, 0);
    }

    public AwaitedField awaited() {
        return AwaitedField.decode(awaitedSeq);
    }

    /** Returns a copy that reports the primary of {@code view} as slow. */
    public Status asSlowPrimaryReport() {
        long report = new AwaitedField.SlowPrimaryReport().encode();
        return new Status(view, changingView, lastExecuted, stableSeq, isResponse, report);
    }

    /** Returns whether the replica reports that it waits for a checkpoint. It then reports its clock in every other status. */
    public boolean awaitsCheckpoint() {
        return awaited() instanceof AwaitedField.Checkpoint checkpoint && checkpoint.isAwaited();
    }

    public boolean isSlowPrimaryReport() {
        return awaited() instanceof AwaitedField.SlowPrimaryReport;
    }

    @Override
    public MessageType type() {
        return MessageType.STATUS;
    }
}
