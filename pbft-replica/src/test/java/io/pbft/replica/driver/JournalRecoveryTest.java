package io.pbft.replica.driver;

import static io.pbft.replica.driver.DriverFixture.CONFIG;
import static io.pbft.replica.driver.DriverFixture.TICK;
import static io.pbft.replica.driver.DriverFixture.VERIFIER;
import static io.pbft.replica.driver.DriverFixture.batch;
import static io.pbft.replica.driver.DriverFixture.signed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.replica.journal.PromiseSealer;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class JournalRecoveryTest {
    private static final Batch BATCH = batch(0, 1, "put");
    private static final Digest D = BATCH.digest();

    private static Recovered recover(DriverFixture bench) {
        return JournalRecovery.recover(CONFIG, bench.journal, bench.store, VERIFIER, "in this test", false);
    }

    private static Effect bind(Promise promise) {
        return new Effect.JournalAndSend(promise);
    }

    private static JournalEntry entry(Kind kind, long seq, long view, Message message) {
        return new JournalEntry(kind, seq, view, Bytes.wrap(Codec.encode(message)));
    }

    private static CheckpointCertificate checkpoint(long seq, Digest root) {
        return new CheckpointCertificate(
                seq,
                root,
                List.of(
                        signed(new Checkpoint(seq, root, 0)),
                        signed(new Checkpoint(seq, root, 1)),
                        signed(new Checkpoint(seq, root, 3))));
    }

    @Test
    void emptyJournalRecoversNothing() {
        assertThat(recover(new DriverFixture(input -> List.of()))).isEqualTo(Recovered.nothing());
    }

    @Test
    void journaledPromisesAreRecovered() {
        ProposedBatch proposed = new ProposedBatch(signed(new PrePrepare(1, 7, D, 1)), BATCH);
        Prepare prepare = new Prepare(1, 7, D, 0);
        PreparedCertificate certificate = new PreparedCertificate(
                proposed.prePrepare(), List.of(signed(prepare), signed(new Prepare(1, 7, D, 2))));
        ViewChange viewChange = new ViewChange(2, CheckpointCertificate.GENESIS, List.of(certificate), 0);
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE,
                bind(new Promise.SendPrepare(prepare, proposed)),
                bind(new Promise.SendCommit(new Commit(1, 7, D, 0), certificate, Optional.empty())),
                bind(new Promise.SendViewChange(viewChange)));
        bench.driver.handle(TICK);
        bench.journal.sync();

        Recovered found = recover(bench);
        assertThat(found.prePrepares()).containsExactly(proposed);
        assertThat(found.prepared()).containsExactly(certificate);
        assertThat(found.prepares()).containsExactly(signed(prepare));
        assertThat(found.commits()).containsExactly(signed(new Commit(1, 7, D, 0)));
        assertThat(found.viewChange()).contains(signed(viewChange));
        assertThat(found.newView()).isEmpty();
        assertThat(found.stable()).isEqualTo(CheckpointCertificate.GENESIS);
    }

    @Test
    void entriesBelowTheStableCheckpointAreSkipped() {
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE,
                new Effect.TakeSnapshot(128, Map.of()),
                bind(new Promise.SendPrePrepare(new PrePrepare(0, 128, D, 0), BATCH, Collections.emptySortedMap())),
                bind(new Promise.SendPrePrepare(new PrePrepare(0, 129, D, 0), BATCH, Collections.emptySortedMap())));
        bench.driver.handle(TICK);
        Digest root = bench.store.durableRoot();
        bench.journal.put(List.of(
                PromiseSealer.stableCheckpointEntry(checkpoint(128, root)),
                entry(Kind.CHECKPOINT, 64, 0, signed(new Checkpoint(64, D, 0))),
                entry(Kind.CHECKPOINT, 128, 0, signed(new Checkpoint(128, root, 0)))));
        bench.journal.sync();

        Recovered found = recover(bench);
        assertThat(found.stable()).isEqualTo(checkpoint(128, root));
        assertThat(found.stateSeq()).isEqualTo(128);
        assertThat(found.stateRoot()).isEqualTo(root);
        assertThat(found.prePrepares())
                .extracting(proposed -> proposed.prePrepare().statement().seq())
                .containsExactly(129L);
        assertThat(found.checkpoints())
                .extracting(signed -> signed.statement().seq())
                .containsExactly(128L);
    }

    @Test
    void corruptEntryFailsRecoveryAndIsIdentified() {
        Signed<Prepare> good = signed(new Prepare(1, 7, D, 0));
        Signed<Prepare> forged = new Signed<>(good.statement(), Signature.copyOf(new byte[Signature.SIZE], 0, 64));
        refused(
                entry(Kind.PREPARE, 7, 1, forged),
                "PREPARE of sequence number 7 in view 1: it does not verify: BAD_SIG");
        refused(entry(Kind.PREPARE, 8, 1, good), "it is about sequence number 7 in view 1");
        refused(entry(Kind.PREPARE, 7, 1, signed(new Prepare(1, 7, D, 2))), "replica-2's, not this replica's own");
        refused(entry(Kind.COMMIT, 7, 1, good), "COMMIT of sequence number 7");
        refused(new JournalEntry(Kind.PREPARED, 7, 1, Bytes.utf8("?")), "PREPARED of sequence number 7");
        refused(
                new JournalEntry(Kind.PROPOSAL, 7, 1, Bytes.wrap(Codec.encode(good))),
                "it is not what this kind of entry holds");
        refused(
                entry(Kind.PROPOSAL, 7, 1, new ProposedBatch(signed(new PrePrepare(1, 7, Digest.ZERO, 1)), BATCH)),
                "DIGEST_MISMATCH");
        refused(
                PromiseSealer.stableCheckpointEntry(new CheckpointCertificate(
                        128, D, checkpoint(128, D).proof().subList(0, 2))),
                "STABLE of sequence number 0");
    }

    @Test
    void stateOlderThanTheStableCheckpointIsAccepted() {
        DriverFixture bench = new DriverFixture(input -> List.of());
        bench.journal.put(List.of(PromiseSealer.stableCheckpointEntry(checkpoint(128, D))));
        Recovered found = recover(bench);
        assertThat(found.stable().seq()).isEqualTo(128);
        assertThat(found.stateSeq()).isZero();
    }

    private static void refused(JournalEntry entry, String why) {
        DriverFixture bench = new DriverFixture(input -> List.of());
        bench.journal.put(List.of(entry));
        assertThatThrownBy(() -> recover(bench))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("in this test")
                .hasMessageContaining(why)
                .hasMessageContaining("install the newer release again")
                .hasMessageContaining("--rejoin");
    }
}
