package io.pbft.cli.probe;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.replica.LedgerStatus;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class LedgerGapWarningTest {
    private static LedgerStatus statusOfOldRelease(int entries) throws IOException {
        return new ObjectMapper().readValue("{\"entries\":" + entries + ",\"missingEntries\":0}", LedgerStatus.class);
    }

    @Test
    void ledgerOfAnOldReleaseIsCompleteOnlyIfItIsTooShortToBePruned() throws IOException {
        assertThat(LedgerGapWarning.describeDeficit(statusOfOldRelease(4_095))).isEmpty();
        assertThat(LedgerGapWarning.describeDeficit(statusOfOldRelease(4_096)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("before 0.9.0"));
    }
}
