package io.pbft.etcd.store;

/**
 * Ends a command before a write that must wait for a {@link LargeDelete}. The write has changed nothing and gets no
 * result, so the front end sends it again.
 */
final class CallPostponedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    CallPostponedException() {
        super(null, null, false, false);
    }
}
