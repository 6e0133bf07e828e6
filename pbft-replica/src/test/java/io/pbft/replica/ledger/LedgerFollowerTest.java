package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests that an observer reports every fork among its sources and no other, and that it keeps checking its copy. */
class LedgerFollowerTest {
    private final SignedHistory history = common().execute(9, "b").checkpoint();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final LedgerDirectory directory = history.open(files);
    private final TestFollower observer = new TestFollower(directory);

    private static SignedHistory common() {
        return new SignedHistory().execute(5, "a").checkpoint();
    }

    private static LedgerSource copyOf(SignedHistory written) {
        return written.write(new MemoryLedgerFiles()).source();
    }

    private void assertForkAt(CheckpointCertificate evidence, SignedHistory branch) {
        observer.follow(copyOf(history)).follow(copyOf(history), copyOf(branch));

        assertThat(observer.forks).containsExactly(evidence);
        assertThat(directory.head()).contains(history.head());
        assertThat(observer.follower.pollFailures()).singleElement().asString().contains("has forked");
    }

    @Test
    void longerBranchIsAFork() {
        SignedHistory branch = common().execute(12, "other").checkpoint();
        assertForkAt(branch.head(), branch);
    }

    @Test
    void shorterBranchIsAFork() {
        SignedHistory branch = common().execute(2, "other").checkpoint();
        assertForkAt(branch.head(), branch);
    }

    @Test
    void shorterHeadThatOmitsABatchIsAFork() {
        SignedHistory branch = common().skip(3).checkpoint();
        assertForkAt(branch.head(), branch);
    }

    @Test
    void headWithABatchThatTheOwnHeadOmitsIsAFork() {
        observer.follow(copyOf(common().skip(3).checkpoint())).follow(copyOf(history));

        assertThat(observer.forks).containsExactly(history.head());
    }

    @Test
    void branchInAnEarlierEraIsAFork() {
        history.reconfigure().execute(1, "c").checkpoint();
        SignedHistory branch = common().execute(2, "other").checkpoint();
        assertForkAt(branch.head(), branch);
    }

    @Test
    void branchWithItsOwnErasIsAFork() {
        history.reconfigure().reconfigure().checkpoint();
        SignedHistory branch = common().execute(2, "other").reconfigure();
        assertForkAt(branch.head(), branch.reconfigure().checkpoint());
    }

    @Test
    void copyDoesNotEnterTheNextEraOfADifferentBranch() {
        SignedHistory branch = common().execute(12, "other").reconfigure();
        assertForkAt(branch.head(), branch.checkpoint());

        observer.follow(copyOf(history.execute(1, "c").checkpoint()));

        assertThat(directory.head()).contains(history.head());
    }

    @Test
    void sourceIsComparedWhileAnotherOneAlwaysHasANewerHead() {
        SignedHistory branch = common().execute(20, "other").checkpoint();
        LedgerSource forked = copyOf(branch);
        observer.follow(copyOf(history));
        MemoryLedgerFiles busy = new MemoryLedgerFiles();
        LedgerSource growing = (file, offset, length) -> {
            if (file.equals(LedgerLayout.HEAD)) {
                history.execute(1, "c").checkpoint().write(busy);
            }
            return LedgerSource.of(busy).read(file, offset, length);
        };

        for (int step = 0; step < 4; step++) {
            assertThat(observer.follower.step(List.of(growing, forked), List.of()))
                    .isTrue();
        }

        assertThat(observer.forks).containsExactly(branch.head());
    }

    @Test
    void leakedRetiredKeysProveNoFork() {
        history.reconfigure().replacingKeyOf(1).reconfigure().checkpoint();
        SignedHistory forged = common().execute(2, "other").checkpoint();

        observer.follow(copyOf(forged), copyOf(history));

        assertThat(directory.head()).contains(history.head());
        assertThat(observer.forks).isEmpty();
        assertThat(observer.signedByRetiredKeys).containsExactly(forged.head());
    }

    @Test
    void outdatedUnsignedOrCorruptSourceProvesNoFork() {
        LedgerSource outdated = copyOf(history);
        history.reconfigure().execute(1, "c").checkpoint();
        observer.follow(copyOf(history));
        MemoryLedgerFiles unsigned = new MemoryLedgerFiles();
        CheckpointCertificate other = common().execute(2, "other").checkpoint().head();
        unsigned.replace(
                LedgerLayout.HEAD,
                HeadFrames.encode(new CheckpointCertificate(
                        other.seq(), other.state(), other.proof().subList(0, 2))));
        MemoryLedgerFiles corrupt = new MemoryLedgerFiles();
        history.execute(3, "d").checkpoint().write(corrupt);
        corrupt.write("index/0/0", LedgerLayout.hashOffset(new Subtree(3, 0)), Digest.ZERO.toBytes());

        observer.follow(outdated, LedgerSource.of(unsigned), LedgerSource.of(corrupt));

        assertThat(observer.forks).isEmpty();
        assertThat(observer.signedByRetiredKeys).isEmpty();
        assertThat(observer.follower.pollFailures()).hasSize(2);
    }

    @Test
    void corruptOwnIndexProvesNoFork() {
        observer.follow(copyOf(history));
        files.write("index/0/0", LedgerLayout.hashOffset(new Subtree(2, 0)), Digest.ZERO.toBytes());

        observer.follow(copyOf(common()));

        assertThat(observer.forks).isEmpty();
        assertThat(observer.follower.sourceFailure().orElseThrow()).contains("cannot check that earlier head");
    }

    @Test
    void corruptionAfterTheFirstPassIsRefetched() {
        LedgerSource source = copyOf(history);
        for (int step = 0; step < 20; step++) {
            if (step == 10) {
                files.write("bodies/0/0", 20, Bytes.utf8("corrupt"));
            }
            observer.nanos.addAndGet(TimeUnit.SECONDS.toNanos(10));
            observer.follow(source);
        }

        assertThat(observer.corruptions).hasSize(1);
        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
    }

    @Test
    void lagGrowsWhileNoSourceRespondsOrEntriesAreMissing() {
        LedgerSource complete = copyOf(history);
        LedgerSource onlyHead = (file, offset, length) ->
                complete.read(file.equals(LedgerLayout.HEAD) ? file : "missing", offset, length);
        observer.nanos.addAndGet(5);
        assertThat(observer.follow(LedgerSource.of(new MemoryLedgerFiles()))
                        .follower
                        .lagNanos())
                .isEqualTo(5);
        observer.nanos.addAndGet(5);
        assertThat(observer.follow(onlyHead).follower.lagNanos()).isEqualTo(10);
        assertThat(observer.follow(complete).follower.lagNanos()).isZero();
    }

    @Test
    void deadSourceIsNotPolledInEveryRound() {
        LedgerSource correct = copyOf(history);
        AtomicInteger timeouts = new AtomicInteger();
        LedgerSource dead = (file, offset, length) -> {
            timeouts.incrementAndGet();
            observer.nanos.addAndGet(RemoteLedgerSource.TIMEOUT_NANOS);
            return CompletableFuture.failedFuture(new IOException("no response"));
        };

        for (int poll = 0; poll < 50; poll++) {
            observer.follow(dead, correct);
        }
        assertThat(timeouts).hasValue(1);
        assertThat(directory.head()).contains(history.head());

        observer.nanos.addAndGet(10 * RemoteLedgerSource.TIMEOUT_NANOS);
        observer.follow(dead, correct);
        assertThat(timeouts).hasValue(2);
    }
}
