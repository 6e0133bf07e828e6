package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HeadLogTest {
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();

    /** A faulty primary can create any number of heads with null requests, and a faulty peer can supply them all. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void headsWithoutNewEntriesCannotFillASegment(boolean copied) {
        SignedHistory history = new SignedHistory().execute(1, "a");
        for (int i = 0; i < 700; i++) {
            history.checkpoint();
        }
        history.execute(1, "b").checkpoint();

        HeadLog log = new HeadLog(files);
        if (copied) {
            log.merge(history.heads);
        } else {
            history.heads.forEach(log::append);
        }

        assertThat(new LedgerReader(LedgerSource.of(files)).heads(0).join())
                .hasSize(2 + 512)
                .startsWith(history.heads.get(0), history.heads.get(1))
                .endsWith(history.head());
    }

    /** An auditor of release 0.4.0 expects every published head, so ordinary operation must omit none. */
    @Test
    void busySegmentKeepsOccasionalHeadsWithoutNewEntries() {
        SignedHistory history = new SignedHistory();
        for (int i = 0; i < 350; i++) {
            history.execute(1, "a").checkpoint().checkpoint();
        }
        history.heads.forEach(new HeadLog(files)::append);

        assertThat(new LedgerReader(LedgerSource.of(files)).heads(0).join().size())
                .isEqualTo(700);
    }

    /** The charge for an empty request with a quorum of 3 is 1,145 bytes, and a head is largest at an era boundary. */
    @Test
    void budgetChargeCoversAnEntryWithItsOwnHead() {
        SignedHistory history = new SignedHistory();
        for (int i = 0; i < 8; i++) {
            history.execute(1, "").reconfigure();
        }
        history.write(files);

        assertThat(files.size(LedgerLayout.headsFile(0))
                        + files.size(LedgerLayout.bodiesFile(0))
                        + files.size(LedgerLayout.indexFile(0)))
                .isBetween(8 * 1_000L, 8 * 1_145L);
    }
}
