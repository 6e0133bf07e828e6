package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.StateMachine;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.workload.WorkloadMachine;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class CertifiedReadSimulationTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "--codec --crypto real",
                "--byzantine 2=lie-read",
                "--byzantine 0=lie-reply,false-view,forge-signature",
                "--confirm-outcomes --lose-disk 3@300",
                "--rotate-replica 2@200",
                "--replace-replica 1@200",
                "--step-client-clock 0@100=60s"
            })
    void certificatesAreFreshAndTrueUnderFaults(String faults) {
        TracedRun run = TracedRun.run("--certified-reads --ops 96 --read-share 0.5 " + faults);

        assertExercised(run.result());
        assertThat(run.sent("r3", "CERTIFIED_REPLY")).isNotEmpty();
        assertThat(run.sent("r3", "READ_REPLY"))
                .filteredOn(line -> TracedRun.text(line, "to").equals("c0"))
                .isEmpty();
    }

    /** Client 0 reads a counter that all other clients increment, so the result changes in every batch. */
    private static final class HotCounter implements Application {
        static final int CLIENTS = 8;

        private final Map<Long, Integer> writesBeforeRead = new HashMap<>();
        private int writes;
        private int writesDuringReadMax;

        @Override
        public StateMachine newMachine(String node, boolean correct) {
            return new WorkloadMachine();
        }

        @Override
        public Call generateCall(long number) {
            if (number % CLIENTS != 0) {
                return new Call(number, "add", "k", "1", "");
            }
            writesBeforeRead.put(number, writes);
            return new Call(number, "get", "k", "", "");
        }

        @Override
        public void onCallEnded(Call call, Optional<KeyModel.Response> response) {
            assertThat(response).isPresent();
            if (call.isRead()) {
                writesDuringReadMax = Math.max(writesDuringReadMax, writes - writesBeforeRead.get(call.number()));
            } else {
                writes++;
            }
        }

        @Override
        public boolean isFastRead(long number) {
            return true;
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--byzantine 3=mute",
                "--byzantine 3=lie-read",
                "--byzantine 1=mute --topology wan5",
                "--byzantine 1=lie-read --topology wan5"
            })
    void readOfAResultThatChangesInEveryBatchDoesNotStarve(String faults) {
        HotCounter counter = new HotCounter();
        String line = "--certified-reads --clients " + HotCounter.CLIENTS
                + " --ops 1600 --think 1ms --parameters batchOperationsMax=1 " + faults;

        SimResult result = Simulation.run(SimOptions.parse(List.of(line.split(" "))), false, _ -> counter);

        assertThat(result.violations()).isEmpty();
        assertThat(counter.writesDuringReadMax).isLessThan(counter.writes / 8);
    }
}
