package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Runs {@code blame} after more than f replicas have forked the ledger. {@code -Dfork.seeds} sets the fewest runs. */
@Tag("slow")
class ForkCheckTest {
    private static final String TWO_TWINS = "--byzantine 0=twin=300ms --byzantine 1=twin";
    private static final String CULPRITS = "blame: two copies, fork and culprits";
    private static final int SEEDS_MAX = 30;

    @ParameterizedTest
    @ValueSource(
            strings = {
                TWO_TWINS,
                TWO_TWINS + " --drop-type checkpoint=0.5 --crash 2@500ms --restart 2@600ms",
                "--byzantine 0=twin=300ms,collude --byzantine 2=twin,collude --byzantine 4=twin --replicas 7",
                "--byzantine 0=twin=300ms@1s..9s --byzantine 1=twin --lose-disk 3@100ms",
                "--byzantine 0=twin=300ms@1s..9s --byzantine 1=twin --administrators 1 --rotate-replica 3@100ms"
            })
    void forksAreProvenAndOnlyFaultyReplicasAreNamed(String faults) {
        Map<String, Long> outcomes = new TreeMap<>();
        int seeds = Integer.getInteger("fork.seeds", 2);
        // Only some runs fork, and any change to the protocol changes which ones do.
        for (int seed = 1; seed <= seeds || (seed <= SEEDS_MAX && !outcomes.containsKey(CULPRITS)); seed++) {
            String words = "--seed " + seed + " --ops 600 --clients 2 --parameters ledger=1 " + faults;
            SimResult result = Simulation.run(SimOptions.parse(List.of(words.split(" "))), false);
            assertThat(result.violations()).as(words).isEmpty();
            result.probeHits().forEach((name, count) -> outcomes.merge(name, count, Long::sum));
        }
        outcomes.keySet().removeIf(name -> !name.startsWith("blame"));
        LoggerFactory.getLogger(ForkCheckTest.class).warn("{}: {}", faults, outcomes);
        assertThat(outcomes).containsKey(CULPRITS);
    }
}
