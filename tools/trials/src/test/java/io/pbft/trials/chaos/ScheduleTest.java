package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ScheduleTest {
    private static final List<Fault.Kind> ALL = List.of(Fault.Kind.values());

    private static List<Schedule.Episode> episodes(long seed) {
        return Stream.generate(new Schedule(seed, ALL)::next).limit(100).toList();
    }

    @Test
    void seedDeterminesTheSchedule() {
        assertThat(episodes(1)).isEqualTo(episodes(1)).isNotEqualTo(episodes(2));
    }

    @Test
    void onlyOutagesExceedTheToleratedFaults() {
        for (long seed = 0; seed < 40; seed++) {
            int replicas = new Schedule(seed, ALL).founders;
            Set<Fault.Kind> seen = EnumSet.noneOf(Fault.Kind.class);
            for (Schedule.Episode episode : episodes(seed)) {
                assertThat(replicas).isBetween(4, 7);
                assertThat(episode.faults()).hasSizeBetween(1, (replicas - 1) / 3);
                assertThat(episode.outage()).allMatch(fault -> Fault.Kind.OUTAGES.contains(fault.kind()));
                assertThat(episode.faults().size() + episode.outage().size()).isLessThan(replicas);
                Fault.Kind first = episode.faults().get(0).kind();
                replicas += first == Fault.Kind.ADMIT ? 1 : first == Fault.Kind.EXPEL ? -1 : 0;
                seen.add(first);
            }
            assertThat(seen).containsAll(ALL);
        }
    }
}
