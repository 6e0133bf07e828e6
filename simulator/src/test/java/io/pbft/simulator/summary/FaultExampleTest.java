package io.pbft.simulator.summary;

import static io.pbft.simulator.summary.RunSummaryTest.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimResult;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class FaultExampleTest {
    static Stream<String> behaviours() {
        return Stream.concat(
                BehaviourSpec.REPLICA_BEHAVIOURS.stream().map(name -> "--byzantine " + name),
                BehaviourSpec.CLIENT_BEHAVIOURS.stream().map(name -> "--byzantine-client " + name));
    }

    /** Omits {@code --install-jars}, which needs the jars of SimulatedRolloutTest. */
    static Stream<String> otherFaults() {
        return Stream.of(
                        Stream.of("--drop", "--duplicate", "--reorder", "--tail", "--flip", "--partition", "--cut"),
                        Stream.of(MessageType.values())
                                .map(type -> "--drop-type " + type.name().toLowerCase(Locale.ROOT)),
                        Stream.of(NodeFault.Kind.values()).map(NodeFault.Kind::option))
                .flatMap(keys -> keys)
                .filter(key -> !key.equals("--install-jars"));
    }

    @ParameterizedTest
    @MethodSource("behaviours")
    void behaviourPassesWithDefaultOptionsAndActsInItsExample(String key) {
        String example = FaultExample.of(key).options();
        String[] words = example.split(" ");
        assertThat(words[0] + " " + words[1].split("=")[1]).isEqualTo(key);
        SimResult result = run(example);
        assertThat(RunSummary.outcome(result))
                .as("%s", RunSummary.details(result))
                .isEqualTo("ok");
        assertThat(result.traceHash())
                .isNotEqualTo(run(example.replace(words[1], words[1].charAt(0) + "=replay@3599s..3600s"))
                        .traceHash());
        if (words.length > 2) {
            assertThat(run(words[0] + " " + words[1]).violations()).isEmpty();
        }
    }

    @Test
    void targetedEquivocationActsInItsExample() {
        assertThat(RunSummary.outcome(
                        run(FaultExample.of("--byzantine equivocate=IDS").options())))
                .isEqualTo("ok");
    }

    @ParameterizedTest
    @MethodSource("otherFaults")
    void faultActsInItsExample(String key) {
        SimResult result = run(FaultExample.of(key).options());
        assertThat(result.runEvents().faults())
                .anyMatch(fault -> fault.option()
                        .startsWith(key.replace("reply_root", "reply").replace("read_root", "certified_reply")))
                .allMatch(RequestedFault::acted);
        // The current keys of a quorum are enough to forge decisions.
        assertThat(result.violations().isEmpty()).as("%s", result.violations()).isNotEqualTo(key.equals("--break-in"));
    }
}
