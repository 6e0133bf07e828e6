package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that neither a read error nor a refetch destroys intact heads or transition proofs. */
class StoredCertificatesTest {
    private static final String HEADS = "heads/0/0";

    private final SignedHistory history = new SignedHistory().execute(1, "a");
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final List<RuntimeException> corruptions = new ArrayList<>();

    private record UnreadableHeads(LedgerFiles disk) implements LedgerFiles {
        @Override
        public Bytes read(String file, long offset, int length) {
            if (file.equals(HEADS)) {
                throw new StorageFailure("too many open files");
            }
            return disk.read(file, offset, length);
        }

        @Override
        public long size(String file) {
            return disk.size(file);
        }

        @Override
        public void write(String file, long offset, Bytes content) {
            disk.write(file, offset, content);
        }

        @Override
        public void sync(String file) {}

        @Override
        public void replace(String file, Bytes content) {
            disk.replace(file, content);
        }

        @Override
        public void close() {}
    }

    private void signHeads(int count) {
        for (int i = 0; i < count; i++) {
            history.checkpoint();
        }
    }

    private List<CheckpointCertificate> storedHeads() {
        return new LedgerReader(LedgerSource.of(files)).heads(0).join();
    }

    private static LedgerCopier copier(LedgerDirectory directory) {
        LedgerCopier copier = new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run);
        copier.fillGap(List.of()).join();
        return copier;
    }

    @Test
    void readErrorDoesNotDeleteTheStoredHeads() {
        CheckpointCertificate first = history.checkpoint().head();
        history.write(files);

        LedgerDirectory restarted = history.open(new UnreadableHeads(files));
        restarted.certify(history.checkpoint().head());
        assertThat(restarted.head()).contains(history.head());
        assertThat(storedHeads()).startsWith(first);

        restarted.certify(history.execute(1, "missing").checkpoint().head());
        history.open(new UnreadableHeads(files));
        assertThat(storedHeads()).startsWith(first);
    }

    @Test
    @Tag("slow")
    void newHeadDoesNotDeleteTheHeadsAfterAMalformedOne() {
        signHeads(40);
        history.write(files);
        files.write(HEADS, 0, Bytes.utf8("x"));

        LedgerDirectory restarted = history.open(files);
        restarted.certify(history.checkpoint().head());
        LedgerCopier copier = copier(restarted);
        new LedgerScrubber(restarted, copier, corruptions::add).step();
        copier.fillGap(List.of(history.write(new MemoryLedgerFiles()).source())).join();

        assertThat(corruptions).hasSize(1);
        assertThat(storedHeads()).isEqualTo(history.heads);
    }

    @Test
    @Tag("slow")
    void headsOfAnEarlierEraThatArriveDuringAPassAreNotCorrupt() {
        signHeads(33);
        history.reconfigure();
        signHeads(33);
        LedgerDirectory directory = history.write(files);
        Bytes all = files.read(HEADS, 0, 1 << 20);
        files.replace(HEADS, all.view(HeadFrames.decodeAll(all).get(34).offset(), all.size()));
        LedgerScrubber scrubber = new LedgerScrubber(directory, copier(directory), corruptions::add);
        scrubber.step();

        files.replace(HEADS, all);
        for (int steps = 0; scrubber.step(); steps++) {
            assertThat(steps).isLessThan(10);
        }

        assertThat(corruptions).isEmpty();
    }

    @Test
    void transitionOfADifferentChainDoesNotReplaceACorruptOne() {
        history.reconfigure().reconfigure().reconfigure().checkpoint();
        SignedHistory branch = new SignedHistory().execute(1, "a").skip(1);
        branch.reconfigure().reconfigure().reconfigure().checkpoint();
        List<LedgerSource> sources = List.of(
                branch.write(new MemoryLedgerFiles()).source(),
                history.write(new MemoryLedgerFiles()).source());
        LedgerDirectory directory = history.write(files);
        LedgerCopier copier = copier(directory);
        LedgerScrubber scrubber = new LedgerScrubber(directory, copier, corruptions::add);
        List.of(1, 2, 3).forEach(era -> files.write(LedgerLayout.eraFile(era), 0, Bytes.utf8("x")));

        for (int era = 1; era <= 3; era++) {
            scrubber.step();
            copier.fillGap(sources).join();
            assertThat(new LedgerReader(directory.source()).era(era)).isCompletedWithValue(history.eras.get(era - 1));
        }
    }
}
