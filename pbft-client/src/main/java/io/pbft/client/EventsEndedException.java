package io.pbft.client;

import io.pbft.protocol.Place;

/** Reports that a subscription to events cannot start or continue. At least f + 1 replicas agree on the reason. */
public final class EventsEndedException extends PbftException {
    private static final long serialVersionUID = 1L;

    /** Why there is not. */
    public enum Reason {
        /**
         * The log does not contain the requested position. Either later events were already discarded, or the position
         * is from before a restore or from a different cluster. Read the state again and follow from that read.
         */
        GONE,
        /** This cluster keeps no events. */
        NOT_KEPT,
        /** The client's permissions do not cover the prefix, the client was revoked, or its key was rotated. */
        NOT_ALLOWED
    }

    private final Reason reason;
    private final transient Place place;

    EventsEndedException(Reason reason, Place place, String message) {
        super(message);
        this.reason = reason;
        this.place = place;
    }

    public Reason reason() {
        return reason;
    }

    /** With {@link Reason#GONE}, what lies behind this place is still there. */
    public Place place() {
        return place;
    }
}
