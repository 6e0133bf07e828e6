package io.pbft.client.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;

/** Establishes and maintains an authenticated connection to every replica. Thread-safe. */
public interface Network extends AutoCloseable {
    /** Receives frames and connection changes. Methods may be called on any thread and must not block. */
    public interface Listener {
        void onFrame(int replica, Bytes frame);

        void onConnection(int replica, boolean up);

        /** Reports the era that a replica announced in its handshake, before the connection is reported as up. */
        public default void onEraAnnounced(int replica, long era) {}

        /** Reports whether a replica announced certified reads in its handshake, before the connection is reported as up. */
        default void onCertificationAnnounced(int replica, boolean isSupported) {}

        /** Reports each handshake before any frame of that connection. */
        default void onHandshake() {}

        /** Reports a new measurement of the round trip to a replica. */
        default void onRoundTrip(int replica, int millis) {}

        /** Reports that a replica rejected this client's key. */
        default void onKeyRejected(int replica) {}

        /** Reports the proven configuration that {@link #discoverLaterEra} found, which may not be new. */
        default void onConfigDiscovered(ClusterConfig proven) {}
    }

    /** Starts connecting. Called once. Every connection counts as down until the listener is notified. */
    void start(Listener listener);

    /** Queues a frame for a replica and returns false if it was dropped. A queued frame may still be lost. */
    boolean send(int replica, Bytes frame);

    /** Sends a replica its first copy of the client's only outstanding request, which may share a write with other clients. */
    default boolean sendSoleRequest(int replica, Bytes frame) {
        return send(replica, frame);
    }

    /**
     * Stops delivering frames from a replica, so that further frames fill that replica's send queue. If the listener
     * calls this method, it takes effect after the current frame. It does nothing if the replica has not sent a frame.
     */
    void pauseReading(int replica);

    /** Resumes delivering frames from a replica, if delivery was paused. */
    void resumeReading(int replica);

    /**
     * Switches to the replicas of {@code next}, and retains the connections to replicas whose key and address are
     * unchanged. The listener must treat all replicas as down; each connected replica is then reported again.
     */
    void switchMembership(ClusterConfig next);

    /** Looks for a later era in the background if unknown replica keys keep the client from reaching a quorum. */
    public default void discoverLaterEra(ClusterConfig known) {}

    /** Returns the reason why the last attempt to connect to a replica failed, if it did. */
    default Optional<String> connectFailure(int replica) {
        return Optional.empty();
    }

    /** Returns a single network thread. The client also runs on it, so that frames need no thread handoff. */
    ScheduledExecutorService executor();

    /** Returns the timer that the clients on {@link #executor} share. */
    TickTimer tickTimer();

    /** Returns whether the calling thread is the thread of {@link #executor}. */
    boolean isOnExecutor();

    /**
     * Closes the connections. The listener is not called after this method returns. The method is idempotent, and waits
     * for the connections to close unless it is called on {@link #executor}.
     */
    @Override
    void close();
}
