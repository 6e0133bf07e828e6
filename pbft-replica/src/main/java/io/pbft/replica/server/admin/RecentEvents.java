package io.pbft.replica.server.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Retains a replica's latest notable events in memory, for the status page. Thread-safe. */
public final class RecentEvents {
    static final int EVENTS_MAX = 50;

    private record Event(long timeMillis, boolean warning, String text, String sentence) {}

    /** Newest first. */
    @GuardedBy("this")
    private final Deque<Event> events = new ArrayDeque<>();

    /** Creates an empty history. */
    public RecentEvents() {}

    /**
     * Records an event at the current time, and discards the oldest one if the history is full.
     *
     * @param text the short form, which programs may match
     * @param sentence the form that the status page shows
     */
    public synchronized void add(boolean warning, String text, String sentence) {
        events.addFirst(new Event(System.currentTimeMillis(), warning, text, sentence));
        trim();
    }

    /** Adds the history of the previous era, whose events all precede those recorded here. */
    public void addEarlierEvents(RecentEvents earlier) {
        List<Event> older = earlier.snapshot();
        synchronized (this) {
            events.addAll(older);
            trim();
        }
    }

    /** Returns the events, newest first. */
    public ArrayNode toJson() {
        ArrayNode list = JsonNodeFactory.instance.arrayNode();
        for (Event event : snapshot()) {
            list.addObject()
                    .put("timeMillis", event.timeMillis())
                    .put("warning", event.warning())
                    .put("text", event.text())
                    .put("sentence", event.sentence());
        }
        return list;
    }

    private synchronized List<Event> snapshot() {
        return List.copyOf(events);
    }

    @GuardedBy("this")
    private void trim() {
        while (events.size() > EVENTS_MAX) {
            events.removeLast();
        }
    }
}
