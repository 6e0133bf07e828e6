package io.pbft.etcd.core;

import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.codec.EtcdLimits;
import java.util.ArrayDeque;
import java.util.List;

/** Sends the responses of one watch stream, and tracks how many bytes are unacknowledged. Not thread-safe. */
final class WatchOutput {
    /** The ID in a response that concerns no particular watcher. */
    static final long NO_WATCHER = -1;

    private static final int RESPONSE_OVERHEAD_BYTES = 128;

    private final Watch.Listener listener;
    private final ResponseHeaders headers;
    private final long windowBytes;
    private final ArrayDeque<Long> unacknowledgedSizes = new ArrayDeque<>();
    private long unacknowledgedBytes;

    WatchOutput(Watch.Listener listener, ResponseHeaders headers, long windowBytes) {
        this.listener = listener;
        this.headers = headers;
        this.windowBytes = windowBytes;
    }

    /** Returns the bytes that may still be sent. The last response may exceed them, because it is never split. */
    long remainingBytes() {
        return windowBytes - unacknowledgedBytes;
    }

    boolean isFull() {
        return remainingBytes() <= 0;
    }

    void acknowledge() {
        if (!unacknowledgedSizes.isEmpty()) {
            unacknowledgedBytes -= unacknowledgedSizes.remove();
        }
    }

    void sendCreated(long id, long revision) {
        send(new WatchResponse(headers.forRevision(revision), id, true, false, 0, "", false, List.of()));
    }

    void sendRejected(long revision, String reason) {
        send(new WatchResponse(headers.forRevision(revision), NO_WATCHER, true, true, 0, reason, false, List.of()));
    }

    void sendCanceled(long id, String reason) {
        send(new WatchResponse(
                headers.forRevision(headers.latestRevision()), id, false, true, 0, reason, false, List.of()));
    }

    /** Cancels a watcher whose events have been compacted. As in etcd, the header has no revision. */
    void sendCompacted(long id, long compactRevision) {
        send(new WatchResponse(headers.forRevision(0), id, false, true, compactRevision, "", false, List.of()));
    }

    void sendProgress(long id, long revision) {
        send(new WatchResponse(headers.forRevision(revision), id, false, false, 0, "", false, List.of()));
    }

    /** Sends the events of complete revisions. They form one response unless the watcher has allowed fragments. */
    void sendEvents(Watcher watcher, long revision, List<Event> events) {
        ResponseHeader header = headers.forRevision(revision);
        int start = 0;
        long bytes = 0;
        for (int i = 0; watcher.allowsFragments && i < events.size(); i++) {
            long size = Watcher.estimateBytes(events.get(i));
            if (i > start && bytes + size > EtcdLimits.REQUEST_BYTES_MAX) {
                send(new WatchResponse(header, watcher.id, false, false, 0, "", true, events.subList(start, i)));
                start = i;
                bytes = 0;
            }
            bytes += size;
        }
        send(new WatchResponse(header, watcher.id, false, false, 0, "", false, events.subList(start, events.size())));
        watcher.idle = false;
    }

    private void send(WatchResponse response) {
        long size = RESPONSE_OVERHEAD_BYTES + Watcher.estimateBytes(response.events());
        unacknowledgedSizes.add(size);
        unacknowledgedBytes += size;
        listener.onResponse(response);
    }
}
