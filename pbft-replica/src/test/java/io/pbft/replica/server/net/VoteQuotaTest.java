package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.Vote;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class VoteQuotaTest {
    private static final int WINDOW = 256;
    private static final int AT_ONCE = VoteQuota.BURST_WINDOWS * WINDOW;
    private static final NodeId SENDER = NodeId.replica(2);

    private long now;
    private final VoteQuota quota = new VoteQuota(WINDOW, () -> now);

    /** The quota applies before verification, so the signature is irrelevant. */
    private static Message unsigned(Vote vote) {
        return new Signed<>(vote, Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE));
    }

    private static Message commit(int replica, long view, long seq, int what) {
        return unsigned(new Commit(view, seq, Digest.of(Bytes.utf8("batch " + what)), replica));
    }

    @Test
    void votesOfACorrectReplicaAreAdmitted() {
        for (int seq = 1; seq <= 10 * AT_ONCE; seq++) {
            assertThat(quota.tryAdmit(SENDER, unsigned(new Prepare(0, seq, Digest.ZERO, 2))))
                    .isTrue();
            assertThat(quota.tryAdmit(SENDER, commit(2, 0, seq, 0))).isTrue();
        }
        // The next view repeats the votes for a whole window.
        for (int seq = 10 * AT_ONCE - WINDOW + 1; seq <= 10 * AT_ONCE; seq++) {
            assertThat(quota.tryAdmit(SENDER, unsigned(new Prepare(1, seq, Digest.ZERO, 2))))
                    .isTrue();
            assertThat(quota.tryAdmit(SENDER, commit(2, 1, seq, 0))).isTrue();
        }
    }

    @Test
    void voteFloodIsRateLimited() {
        int looked = 0;
        for (int i = 0; i < 100_000; i++) {
            looked += quota.tryAdmit(SENDER, commit(2, i % 7, 1 + i % WINDOW, i)) ? 1 : 0;
        }
        assertThat(looked).isEqualTo(WINDOW + AT_ONCE);
        now += TimeUnit.SECONDS.toNanos(1);
        for (int i = 0; i < 100_000; i++) {
            looked += quota.tryAdmit(SENDER, commit(2, 0, 1, i)) ? 1 : 0;
        }
        assertThat(looked).isEqualTo(WINDOW + AT_ONCE + VoteQuota.REFILL_PER_SECOND);
        assertThat(quota.tryAdmit(NodeId.replica(1), commit(1, 0, 1, 0)))
                .as("different sender")
                .isTrue();
        assertThat(quota.tryAdmit(SENDER, new Status(0, false, 0, 0, false, 0)))
                .as("not a vote")
                .isTrue();
    }

    @Test
    void forwardedVotesAlwaysConsumeQuota() {
        int looked = 0;
        for (int seq = 1; seq <= 2 * AT_ONCE; seq++) {
            looked += quota.tryAdmit(SENDER, commit(1, 0, seq, 0)) ? 1 : 0;
        }
        assertThat(looked).isEqualTo(AT_ONCE);
    }

    @Test
    void onlyAnOwnVoteForADifferentBatchInTheSameSlotConflicts() {
        quota.tryAdmit(SENDER, commit(2, 0, 1, 0));

        assertThat(quota.isEquivocation(SENDER, commit(2, 0, 1, 1))).isTrue();
        assertThat(quota.isEquivocation(SENDER, commit(2, 0, 1, 0)))
                .as("duplicate")
                .isFalse();
        assertThat(quota.isEquivocation(SENDER, commit(2, 1, 1, 1)))
                .as("in another view")
                .isFalse();
        assertThat(quota.isEquivocation(SENDER, commit(2, 0, 1 + 2 * WINDOW, 1)))
                .as("a later number")
                .isFalse();
        assertThat(quota.isEquivocation(SENDER, commit(1, 0, 1, 1)))
                .as("forwarded vote")
                .isFalse();
        assertThat(quota.isEquivocation(NodeId.replica(1), commit(2, 0, 1, 1)))
                .as("forwarded by a different replica")
                .isFalse();
        assertThat(quota.isEquivocation(SENDER, unsigned(new Prepare(0, 1, Digest.ZERO, 2))))
                .as("a PREPARE")
                .isFalse();
    }
}
