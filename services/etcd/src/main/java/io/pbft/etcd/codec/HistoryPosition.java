package io.pbft.etcd.codec;

/**
 * Packs a revision and the index of a change within that revision into one number. Positions order all changes, and 0
 * is not the position of any change.
 *
 * <p>A position also names a <i>view</i> of the store: the result of all changes before that position. Unlike a
 * revision, a view can describe the store in the middle of a transaction.
 */
public final class HistoryPosition {
    /** The limits on keys and operations keep a revision below 2^16 positions. The keys of a large delete share some. */
    private static final int INDEX_BITS = 16;

    private HistoryPosition() {}

    public static long of(long revision, int index) {
        return revision << INDEX_BITS | index;
    }

    /** Returns the view that contains all changes up to and including {@code revision}. */
    public static long afterRevision(long revision) {
        return of(revision + 1, 0);
    }

    public static long revision(long position) {
        return position >>> INDEX_BITS;
    }
}
