package io.pbft.replica.outcome;

import static io.pbft.replica.driver.DriverFixture.VERIFIER;
import static io.pbft.replica.driver.DriverFixture.signed;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class OutcomeHistoryTest {
    private final OutcomeRecord first = outcome(1, Digest.ZERO, "x");
    private final OutcomeRecord second = outcome(2, first.digest(), "x");

    private static OutcomeRecord outcome(long seq, Digest parent, String body) {
        return OutcomeRecord.of(seq, parent, Digest.ZERO, out -> out.raw(Bytes.utf8(body)));
    }

    private static Signed<OutcomeVote> vote(OutcomeRecord outcome, int replica) {
        return signed(new OutcomeVote(0, outcome.seq(), outcome.digest(), replica));
    }

    private OutcomeCertificate certificateWith(Signed<OutcomeVote> last) {
        return new OutcomeCertificate(2, second.digest(), List.of(vote(second, 0), vote(second, 1), last));
    }

    @Test
    void certificateCoversOnlyItsOwnChain() {
        List<OutcomeRecord> all =
                List.of(outcome(3, second.digest(), "x"), second, outcome(1, Digest.ZERO, "y"), first);
        WireWriter out = new WireWriter();
        new OutcomeHistory(all, List.of(certificateWith(vote(second, 2)))).put(out);
        assertThat(OutcomeHistory.read(new WireReader(out.toBytes())).certifiedRecords())
                .containsExactly(first, second);
    }

    @Test
    void certificateNeedsAQuorumOfMatchingVotesFromThisEra() {
        assertThat(VERIFIER.verify(certificateWith(vote(second, 2)))).isEmpty();
        assertThat(List.of(
                        new OutcomeCertificate(2, second.digest(), List.of(vote(second, 0), vote(second, 1))),
                        certificateWith(vote(second, 1)),
                        certificateWith(vote(second, 4)),
                        certificateWith(vote(outcome(2, first.digest(), "y"), 2)),
                        certificateWith(signed(new OutcomeVote(0, 3, second.digest(), 2))),
                        certificateWith(signed(new OutcomeVote(1, 2, second.digest(), 2))),
                        certificateWith(new Signed<>(
                                vote(second, 2).statement(), vote(second, 3).signature()))))
                .allMatch(certificate -> VERIFIER.verify(certificate).isPresent());
    }
}
