package io.pbft.zookeeper.core;

/** A session that this front end currently owns. Not thread-safe. */
final class LocalSession {
    final long id;
    int generation;
    int timeoutMillis;
    long lastSeenMillis;

    /** The ID of the session's connection, or -1 if the client is disconnected. */
    long connection = -1;

    /** Whether a write that closes the session has been queued. */
    boolean closeQueued;

    LocalSession(long id) {
        this.id = id;
    }
}
