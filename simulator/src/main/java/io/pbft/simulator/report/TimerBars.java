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
     * @param timerKind REQUEST or NEW_VIEW
     * @param fromEvent the event that started it
     * @param toEvent the event that ended it
     * @param timeoutTicks the timeout
     */
    record Bar(int lane, int fromEvent, int toEvent, String timerKind, long timeoutTicks, EndReason endReason) {}

    private record RunningTimer(int fromEvent, String timerKind, long timeoutTicks) {}

    private final List<Bar> bars = new ArrayList<>();
    private final List<TraceEvent> events;
    private final RunningTimer[] runningTimers;

    /** @param events the events of the run so far, to which the caller keeps appending */
    TimerBars(int lanes, List<TraceEvent> events) {
        this.runningTimers = new RunningTimer[lanes];
        this.events = events;
    }

    List<Bar> all() {
        return List.copyOf(bars);
    }

    /** Processes the event at {@code index}. */
    void onEvent(TraceEvent event, int index) {
        if (event.laneIndex() < 0) {
            return;
        }
        switch (event.kind()) {
            case "timer" -> {
                end(event.laneIndex(), index, event.detail().isEmpty() ? EndReason.STOPPED : EndReason.RESTARTED);
                if (!event.detail().isEmpty()) {
                    runningTimers[event.laneIndex()] = new RunningTimer(index, event.detail(), event.secondValue());
                }
            }
            case "crash", "halt", "lose-disk" -> end(event.laneIndex(), index, EndReason.CUT_OFF);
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
    private void markExpired(TraceEvent note, String awaited) {
        for (int i = bars.size() - 1; i >= 0; i--) {
            Bar bar = bars.get(i);
            if (bar.lane() == note.laneIndex()) {
                boolean same = bar.timerKind().equals(awaited)
                        && events.get(bar.toEvent()).atMicros() == note.atMicros();
                if (same) {
                    bars.set(
                            i,
                            new Bar(
                                    bar.lane(),
                                    bar.fromEvent(),
                                    bar.toEvent(),
                                    awaited,
                                    bar.timeoutTicks(),
                                    EndReason.EXPIRED));
                }
                return;
            }
        }
    }

    private void end(int lane, int index, EndReason end) {
        RunningTimer was = runningTimers[lane];
        runningTimers[lane] = null;
        if (was != null) {
            bars.add(new Bar(lane, was.fromEvent(), index, was.timerKind(), was.timeoutTicks(), end));
        }
    }

    void end(int lastEvent) {
        for (int lane = 0; lane < runningTimers.length; lane++) {
            end(lane, lastEvent, EndReason.CUT_OFF);
        }
    }
}
