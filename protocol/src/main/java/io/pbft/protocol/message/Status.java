package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/**
 * Where a replica stands: sent from time to time to all, so that each sends what the others lack (TOCS'02, section
 * 5.2).
 *
 * @param view its view; the one it wants while {@code changingView}
 * @param changingView whether it waits for that view's NEW-VIEW
 * @param lastExecuted the highest sequence number up to which it has executed everything
 * @param stable its low watermark
 * @param answer whether this answers another status: answers are not answered
 * @param awaited the sequence number that a stable checkpoint must reach, or that must be executed, before it votes again; 0
 *     where it waits for none, or 2^62 and the milliseconds that its clock says: a replica of version 1 takes that for a
 *     checkpoint out of reach, and does nothing for it. The same holds for 2^61, which makes this a complaint
 */
public record Status(long view, boolean changingView, long lastExecuted, long stable, boolean answer, long awaited)
        implements Message {
    private static final long COMPLAINT = 1L << 61;

    /** Of one that waits for no checkpoint. */
    public Status(long view, boolean changingView, long lastExecuted, long stable, boolean answer) {
        this(view, changingView, lastExecuted, stable, answer, 0);
    }

    /** The same, to say that its sender finds the primary of {@code view} slow. */
    public Status asComplaint() {
        return new Status(view, changingView, lastExecuted, stable, answer, COMPLAINT);
    }

    public boolean isComplaint() {
        return awaited == COMPLAINT;
    }

    @Override
    public MessageType type() {
        return MessageType.STATUS;
    }
}
