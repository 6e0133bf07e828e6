package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RecentEventsTest {
    @Test
    void retainsTheNewestEventsAcrossEras() {
        RecentEvents earlier = new RecentEvents();
        for (int i = 0; i < 2 * RecentEvents.EVENTS_MAX; i++) {
            earlier.add(false, "event " + i, "");
        }
        RecentEvents current = new RecentEvents();
        current.add(true, "newest", "");
        current.addEarlierEvents(earlier);
        assertThat(current.toJson().findValuesAsText("text"))
                .hasSize(RecentEvents.EVENTS_MAX)
                .startsWith("newest", "event 99", "event 98");
    }
}
