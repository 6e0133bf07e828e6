package io.pbft.etcd.api;

import io.pbft.crypto.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The messages of etcd's Watch service, and the two directions of a watch stream. */
public final class Watch {
    private Watch() {}

    /** A message from the client. */
    public sealed interface WatchRequest {}

    public enum FilterType {
        NOPUT,
        NODELETE
    }

    /**
     * Adds a watcher to the stream.
     *
     * @param startRevision the first revision to report, or 0 to report only future changes
     * @param watchId the ID for the watcher, or 0 to have one assigned
     */
    public record WatchCreateRequest(
            Bytes key,
            Bytes rangeEnd,
            long startRevision,
            boolean progressNotify,
            List<FilterType> filters,
            boolean prevKv,
            long watchId,
            boolean fragment)
            implements WatchRequest {
        /** Returns a request without options. */
        public static WatchCreateRequest of(Bytes key, Bytes rangeEnd, long startRevision) {
            return new WatchCreateRequest(key, rangeEnd, startRevision, false, List.of(), false, 0, false);
        }
    }

    public record WatchCancelRequest(long watchId) implements WatchRequest {}

    public record WatchProgressRequest() implements WatchRequest {}

    public enum EventType {
        PUT,
        DELETE
    }

    /** A change of one key. For a delete, {@code kv} has only the key and the modification revision. */
    public record Event(
            EventType type, KeyValue kv, @Nullable KeyValue prevKv) {}

    /** A message to the client. In etcd's message, {@code events} has the field number 11. */
    public record WatchResponse(
            ResponseHeader header,
            long watchId,
            boolean created,
            boolean canceled,
            long compactRevision,
            String cancelReason,
            boolean fragment,
            List<Event> events) {}

    /** Receives the responses of one stream, in order. Its methods must not block. */
    public interface Listener {
        /** Receives a response. Call {@link Stream#acknowledge} when the response no longer occupies memory. */
        void onResponse(WatchResponse response);

        /** Reports that the front end has ended the stream. No response follows. */
        void onError(EtcdException error);
    }

    /** The client's side of a stream, which carries any number of watchers. Thread-safe. */
    public interface Stream extends AutoCloseable {
        /** Sends a request. Requests are handled in order. */
        void send(WatchRequest request);

        /**
         * Acknowledges the oldest unacknowledged response. The front end stops sending events while about 1 MiB is
         * unacknowledged, and later reads the missed events from the cluster.
         */
        void acknowledge();

        /** Cancels all watchers of this stream. */
        @Override
        void close();
    }
}
