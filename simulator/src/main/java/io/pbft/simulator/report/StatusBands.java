package io.pbft.simulator.report;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Derives each replica's status and view over time. NORMAL, VIEW_CHANGE and REJOINING come from the replica's own
 * reports, and DOWN and PAUSED from injected faults. Not thread-safe.
 */
final class StatusBands {
    private final List<StatusBand> bands = new ArrayList<>();
    private final int[] bandStartEvent;
    private final long[] view;
    private final String[] status;
    private final String[] statusBeforePause;

    StatusBands(int lanes) {
        bandStartEvent = new int[lanes];
        view = new long[lanes];
        status = new String[lanes];
        statusBeforePause = new String[lanes];
        java.util.Arrays.fill(status, "");
        java.util.Arrays.fill(statusBeforePause, "NORMAL");
    }

    List<StatusBand> all() {
        return List.copyOf(bands);
    }

    void onEvent(TraceEvent event, int index) {
        int lane = event.laneIndex();
        if (lane < 0) {
            return;
        }
        switch (event.kind()) {
            case "start" -> setStatus(lane, index, view[lane], event.secondValue() == 1 ? "REJOINING" : "NORMAL");
            case "crash", "lose-disk", "halt" -> setStatus(lane, index, view[lane], "DOWN");
            case "pause" -> {
                statusBeforePause[lane] = status[lane];
                setStatus(lane, index, view[lane], "PAUSED");
            }
            case "resume" -> setStatus(lane, index, view[lane], statusBeforePause[lane]);
            case "note" -> {
                String[] words = event.detail().split(": ", 3);
                boolean changed = words.length > 1 && words[0].equals("STATUS_CHANGED");
                setStatus(lane, index, event.firstValue(), changed ? words[1] : status[lane]);
            }
            default -> {}
        }
    }

    /**
     * Reads a correct replica's view from its STATUS messages, because it emits no note about the view after a restart.
     */
    void onMessage(String kind, int from, JsonNode line, List<NodeLane> lanes, int index) {
        if (kind.equals("send")
                && line.path("m").asText().equals("STATUS")
                && lanes.get(from).replica()
                && !lanes.get(from).faulty()) {
            String statusName = line.path("changing").asBoolean() ? "VIEW_CHANGE" : status[from];
            setStatus(from, index, line.path("view").asLong(), statusName);
        }
    }

    private void setStatus(int lane, int index, long newView, String newStatus) {
        if (view[lane] == newView && status[lane].equals(newStatus)) {
            return;
        }
        closeBand(lane, index);
        bandStartEvent[lane] = index;
        view[lane] = newView;
        status[lane] = newStatus;
    }

    private void closeBand(int lane, int index) {
        if (!status[lane].isEmpty() && index > bandStartEvent[lane]) {
            bands.add(new StatusBand(lane, bandStartEvent[lane], index, view[lane], status[lane]));
        }
    }

    void closeAllBands(int lastEvent) {
        for (int lane = 0; lane < status.length; lane++) {
            closeBand(lane, lastEvent);
        }
        bands.sort(Comparator.comparingInt(StatusBand::lane).thenComparingInt(StatusBand::fromEvent));
    }
}
