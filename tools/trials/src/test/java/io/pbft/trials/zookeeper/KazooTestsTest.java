package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the parsing of pytest's output. */
class KazooTestsTest {
    @Test
    void summaryIsParsedDespiteTrailingOutput() {
        assertThat(KazooTests.parseOutput("""
                        test_barrier.py ..F
                        =========================== short test summary info ============================
                        FAILED test_barrier.py::Barrier::test_exists - assert False
                        = 1 failed, 302 passed, 2 skipped, 10 deselected, 319 warnings in 910.32s (0:15:10) =
                        Connection dropped: socket connection error: ECONNREFUSED
                        """))
                .isEqualTo(new KazooTests.Outcome(
                        302, 1, 2, List.of("FAILED test_barrier.py::Barrier::test_exists - assert False")));
        assertThat(KazooTests.parseOutput("")).isEqualTo(new KazooTests.Outcome(0, 0, 0, List.of()));
    }
}
