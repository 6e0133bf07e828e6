package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import org.junit.jupiter.api.Test;

/** Tests the lost-disk checker with hand-written votes. */
class LostDiskCheckTest {
    private final ViolationCollector findings = new ViolationCollector(() -> 0, violation -> {});
    private final LostDiskCheck lostDisks = new LostDiskCheck(findings);

    private static Message commit(int replica, long seq) {
        return new Signed<>(new Commit(0, seq, Digest.ZERO, replica), Signature.copyOf(new byte[64], 0, 64));
    }

    @Test
    void detectsVoteBeforeWindowPassesLostVotes() {
        lostDisks.onSent(2, 0, commit(2, 17));
        lostDisks.onDiskLost(2);
        lostDisks.onSent(2, 17, commit(2, 20));
        assertThat(findings.violations()).isEmpty();
        lostDisks.onSent(2, 16, commit(2, 18));
        assertThat(findings.violations()).singleElement().satisfies(violation -> {
            assertThat(violation.check()).isEqualTo(Check.PROMISES);
            assertThat(violation.text())
                    .contains("stable checkpoint 16, but the replica had voted up to sequence number 17");
        });
    }

    @Test
    void ignoresForwardedVotes() {
        lostDisks.onSent(2, 0, commit(2, 17));
        lostDisks.onDiskLost(2);
        lostDisks.onSent(2, 4, commit(1, 18));
        lostDisks.onSent(3, 4, commit(3, 5));
        assertThat(findings.violations()).isEmpty();
    }
}
