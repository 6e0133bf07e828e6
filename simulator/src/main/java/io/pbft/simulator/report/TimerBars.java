package io.pbft.simulator.report;

import java.util.ArrayList;
import java.util.List;

/** Derives the periods during which each replica's timer ran, and how each period ended. Not thread-safe. */
final class TimerBars {
    /** The reason why a timer period ended. */
    enum EndReason {
        /** The awaited event occurred and nothing else is pending. */
        STOPPED,
        /** The awaited event occurred and the timer restarted for the next event. */
        RESTARTED,
        /** The timer expired, so the replica leaves the view. */
        EXPIRED,
        /** The replica crashed or the run ended. */
        CUT_OFF
    }

    /**
     * One timer period.
     *
     * @param awaited REQUEST or NEW_VIEW
     * @param from the event that started it
     * @param to the event that ended it
     * @param ticks the timeout
     */
    record Bar(int lane, int from, int to, String awaited, long ticks, EndReason end) {}

    private record RunningTimer(int from, String awaited, long ticks) {}

    private final List<Bar> all = new ArrayList<>();
    private final List<Event> events;
    private final RunningTimer[] running;

    /** @param events the events of the run so far, to which the caller keeps appending */
    TimerBars(int lanes, List<Event> events) {
        this.running = new RunningTimer[lanes];
        this.events = events;
    }

    List<Bar> all() {
        return List.copyOf(all);
    }

    /** Processes the event at {@code index}. */
    void onEvent(Event event, int index) {
        if (event.lane() < 0) {
            return;
        }
        switch (event.kind()) {
            case "timer" -> {
                end(event.lane(), index, event.detail().isEmpty() ? EndReason.STOPPED : EndReason.RESTARTED);
                if (!event.detail().isEmpty()) {
                    running[event.lane()] = new RunningTimer(index, event.detail(), event.second());
                }
            }
            case "crash", "halt", "lose-disk" -> end(event.lane(), index, EndReason.CUT_OFF);
            case "note" -> {
                if (event.detail().startsWith("REQUEST_TIMED_OUT")) {
                    markExpired(event, "REQUEST");
                } else if (event.detail().startsWith("VIEW_CHANGE_TIMED_OUT")) {
                    markExpired(event, "NEW_VIEW");
                }
            }
            default -> {}
        }
    }

    /** Marks the last period as expired. A core reports a timeout in the same step, just after the timer has ended. */
    private void markExpired(Event note, String awaited) {
        for (int i = all.size() - 1; i >= 0; i--) {
            Bar bar = all.get(i);
            if (bar.lane() == note.lane()) {
                boolean same =
                        bar.awaited().equals(awaited) && events.get(bar.to()).atMicros() == note.atMicros();
                if (same) {
                    all.set(i, new Bar(bar.lane(), bar.from(), bar.to(), awaited, bar.ticks(), EndReason.EXPIRED));
                }
                return;
            }
        }
    }

    private void end(int lane, int index, EndReason end) {
        RunningTimer was = running[lane];
        running[lane] = null;
        if (was != null) {
            all.add(new Bar(lane, was.from(), index, was.awaited(), was.ticks(), end));
        }
    }

    void end(int lastEvent) {
        for (int lane = 0; lane < running.length; lane++) {
            end(lane, lastEvent, EndReason.CUT_OFF);
        }
    }
}
