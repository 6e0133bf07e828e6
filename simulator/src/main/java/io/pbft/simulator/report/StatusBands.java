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
    private final List<StatusBand> all = new ArrayList<>();
    private final int[] since;
    private final long[] view;
    private final String[] status;
    private final String[] beforePause;

    StatusBands(int lanes) {
        since = new int[lanes];
        view = new long[lanes];
        status = new String[lanes];
        beforePause = new String[lanes];
        java.util.Arrays.fill(status, "");
        java.util.Arrays.fill(beforePause, "NORMAL");
    }

    List<StatusBand> all() {
        return List.copyOf(all);
    }

    void onEvent(Event event, int index) {
        int lane = event.lane();
        if (lane < 0) {
            return;
        }
        switch (event.kind()) {
            case "start" -> change(lane, index, view[lane], event.second() == 1 ? "REJOINING" : "NORMAL");
            case "crash", "lose-disk", "halt" -> change(lane, index, view[lane], "DOWN");
            case "pause" -> {
                beforePause[lane] = status[lane];
                change(lane, index, view[lane], "PAUSED");
            }
            case "resume" -> change(lane, index, view[lane], beforePause[lane]);
            case "note" -> {
                String[] words = event.detail().split(": ", 3);
                boolean changed = words.length > 1 && words[0].equals("STATUS_CHANGED");
                change(lane, index, event.first(), changed ? words[1] : status[lane]);
            }
            default -> {}
        }
    }

    /**
     * Reads a correct replica's view from its STATUS messages, because it emits no note about the view after a restart.
     */
    void onMessage(String kind, int from, JsonNode line, List<Lane> lanes, int index) {
        if (kind.equals("send")
                && line.path("m").asText().equals("STATUS")
                && lanes.get(from).replica()
                && !lanes.get(from).faulty()) {
            String said = line.path("changing").asBoolean() ? "VIEW_CHANGE" : status[from];
            change(from, index, line.path("view").asLong(), said);
        }
    }

    private void change(int lane, int index, long newView, String newStatus) {
        if (view[lane] == newView && status[lane].equals(newStatus)) {
            return;
        }
        close(lane, index);
        since[lane] = index;
        view[lane] = newView;
        status[lane] = newStatus;
    }

    private void close(int lane, int index) {
        if (!status[lane].isEmpty() && index > since[lane]) {
            all.add(new StatusBand(lane, since[lane], index, view[lane], status[lane]));
        }
    }

    void end(int lastEvent) {
        for (int lane = 0; lane < status.length; lane++) {
            close(lane, lastEvent);
        }
        all.sort(Comparator.comparingInt(StatusBand::lane).thenComparingInt(StatusBand::from));
    }
}
