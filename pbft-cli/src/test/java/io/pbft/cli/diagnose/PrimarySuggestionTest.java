package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class PrimarySuggestionTest {
    /** Replica 0 is far from the other three, of which replica 2 is in the middle. */
    private final Map<Integer, Map<Integer, Integer>> roundTrips = new TreeMap<>(Map.of(
            0, Map.of(1, 200, 2, 200, 3, 200),
            1, Map.of(0, 200, 2, 20, 3, 40),
            2, Map.of(0, 200, 1, 20, 3, 20),
            3, Map.of(0, 200, 1, 40, 2, 20)));

    @Test
    void centralReplicaIsSuggestedOnlyIfTheGainIsSignificant() {
        assertThat(PrimarySuggestion.of(roundTrips, 0))
                .map(PrimarySuggestion::replica)
                .contains(2);
        assertThat(PrimarySuggestion.of(roundTrips, 2)).isEmpty();
        roundTrips.replaceAll((id, peers) -> Map.of(0, 80, 1, 80, 2, 80, 3, 78));
        assertThat(PrimarySuggestion.of(roundTrips, 0)).isEmpty();
    }

    @Test
    void falseReportOfADistantReplicaChangesNothing() {
        PrimarySuggestion honest = PrimarySuggestion.of(roundTrips, 0).orElseThrow();
        roundTrips.put(0, Map.of(1, 0, 2, -5, 3, 0));
        assertThat(PrimarySuggestion.of(roundTrips, 0)).contains(honest);
        roundTrips.put(0, Map.of(1, 200, 2, Integer.MAX_VALUE, 3, Integer.MAX_VALUE));
        assertThat(PrimarySuggestion.of(roundTrips, 2)).isEmpty();
    }

    @Test
    void missingMeasurementPreventsASuggestion() {
        roundTrips.put(3, Map.of());
        assertThat(PrimarySuggestion.of(roundTrips, 0)).isEmpty();
    }
}
