package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.client.ReadReply;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FastReadCheckTest {
    @ParameterizedTest
    @CsvSource({"4, false", "5, true", "6, false", "7, true", "8, false"})
    void exactSeqMustBeAStateInWhichACorrectReplicaComputedTheResult(long seq, boolean valid) {
        ViolationCollector findings = new ViolationCollector(() -> 0);
        FastReadCheck check = new FastReadCheck(findings);
        Digest result = Digest.of(Bytes.utf8("value"));
        check.onCorrectReply(new ReadReply(1, 5, 0, Outcome.EXECUTED, result, Optional.empty()));
        check.onCorrectReply(new ReadReply(1, 6, 0, Outcome.EXECUTED, Digest.ZERO, Optional.empty()));
        check.onCorrectReply(new ReadReply(1, 7, 0, Outcome.EXECUTED, result, Optional.empty()));

        check.onExactSeqReturned(0, 1, 1, result, seq);

        assertThat(findings.isEmpty()).isEqualTo(valid);
    }
}
