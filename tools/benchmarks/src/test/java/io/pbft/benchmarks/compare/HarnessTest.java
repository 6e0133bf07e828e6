package io.pbft.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.benchmarks.compare.LoadCommand.Progress;
import org.junit.jupiter.api.Test;

/** Smoke tests for the parts of the comparison that can run in one process. */
class HarnessTest {

    @Test
    void loadIsSteadyWhenThroughputStopsChangingAndCompilationHasEnded() {
        assertThat(isSteady(300, 600, 0.5)).isTrue();
        assertThat(isSteady(300, 600, Double.NaN)).isTrue();
        assertThat(isSteady(300, 600, 2)).isFalse();
        assertThat(isSteady(300, 640, 0)).isFalse();
        assertThat(isSteady(0, 0, 0)).isFalse();
    }

    private static boolean isSteady(long middle, long last, double compilerSeconds) {
        return LoadCommand.isSteady(new Progress(0, 0), new Progress(middle, 0), new Progress(last, compilerSeconds));
    }

    @Test
    void cellEncodingRoundTrips() {
        WorkloadCell cell = new WorkloadCell(1_024, 3, 300, 1234.5);
        assertThat(WorkloadCell.decode(cell.encode())).isEqualTo(cell);
        assertThatThrownBy(() -> new WorkloadCell(0, 2, 1, 0)).hasMessageContaining("every client");
    }

    @Test
    void machineUtilizationIsTheBusyFraction() {
        assertThat(new MachineCpuUsage(150, 400).utilizationSince(new MachineCpuUsage(100, 200)))
                .isEqualTo(0.25);
        assertThat(new MachineCpuUsage(0, 0).utilizationSince(new MachineCpuUsage(0, 0)))
                .isZero();
    }
}
