package io.pbft.zookeeper.snapshot;

/** Signals that ZooKeeper's files cannot be imported. The message is meant for the operator. */
public final class ImportException extends Exception {
    private static final long serialVersionUID = 1L;

    ImportException(String message) {
        super(message);
    }

    ImportException(String message, Throwable cause) {
        super(message, cause);
    }

    /** Shortens a node's path and removes control characters, so that it can be printed. */
    static String printable(String path) {
        return (path.length() > 200 ? path.substring(0, 200) + "..." : path).replaceAll("\\p{Cc}", "?");
    }

    static String hex(long zxid) {
        return "0x" + Long.toHexString(zxid);
    }
}
