package io.pbft.guest.front.core;

import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.GuestRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Records what a forwarder's core does. */
public final class RecordedEffects implements Effects {
    public final Deque<GuestRequest.Step> steps = new ArrayDeque<>();
    public final Map<Integer, Bytes> written = new TreeMap<>();

    /** The ends of connections and the warnings, such as "close 1". */
    public final List<String> events = new ArrayList<>();

    private long sessions;

    @Override
    public void submit(GuestRequest.Step step) {
        steps.add(step);
    }

    @Override
    public void write(int connection, Bytes data) {
        written.merge(connection, data, Bytes::concat);
    }

    @Override
    public void shutdown(int connection) {
        events.add("shutdown " + connection);
    }

    @Override
    public void close(int connection) {
        events.add("close " + connection);
    }

    @Override
    public void abort(int connection) {
        events.add("abort " + connection);
    }

    @Override
    public void warn(String message) {
        events.add("warn");
    }

    @Override
    public long newSessionId() {
        return ++sessions;
    }
}
