package io.pbft.zookeeper.tree.internal;

/**
 * Signals that a request fails with a ZooKeeper error code. Such failures are normal results, so no stack trace is
 * captured.
 */
public final class TreeError extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final int code;

    /** @param code a constant from {@link Errors} */
    public TreeError(int code) {
        super("ZooKeeper's error " + code, null, false, false);
        this.code = code;
    }

    public int code() {
        return code;
    }
}
