package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the ledgers of four voters on one manual executor. A voter without an instance is unreachable. */
class VoterLedgerTest {
    private final SignedHistory history = new SignedHistory().execute(5, "put").checkpoint();
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final Map<Integer, VoterLedger> voters = new TreeMap<>();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private Era era = history.genesis.era();
    private Optional<Link> ownProof = Optional.empty();
    private long nanos;

    private VoterLedger start(int id, LedgerFiles disk) {
        NodeId self = NodeId.replica(id);
        Config first = new Config(id, new Quorum(4), 1, history.genesis.parameters());
        VoterLedger voter = new VoterLedger(
                new Config(id, first.quorum(), 1, first.parameters(), first.terms(), first.founders(), era, List.of()),
                new VoterLedger.Environment(
                        disk,
                        SignedHistory.SCHEME,
                        tasks::add,
                        () -> nanos,
                        (to, frame) -> deliver(self, to, frame),
                        number -> id == 0 ? ownProof : Optional.empty(),
                        Optional.of(Bytes.utf8(history.genesis.toJson())),
                        cause -> {
                            throw new AssertionError(cause);
                        }));
        voters.put(id, voter);
        return voter;
    }

    private boolean deliver(NodeId from, NodeId to, Bytes frame) {
        VoterLedger receiver = voters.get(to.index());
        return receiver != null && receiver.tryHandleFrame(from, frame, response -> deliver(to, from, response));
    }

    private void startWithWholeHistory(int id, LedgerFiles disk) {
        history.write(disk);
        start(id, disk);
    }

    private static void executeAndCheckpoint(VoterLedger voter, SignedHistory executed) {
        for (int i = 0; i < executed.entries.size(); i++) {
            LedgerBody body = executed.bodies.get(i);
            voter.append(new Effect.AppendLedger(
                    executed.frontier(i), executed.entries.get(i), body.batch(), body.leaves()));
        }
        voter.flushBeforeNextCheckpoint(new MemoryStateStore(new MemoryStateStore.Disk(), Runnable::run));
    }

    private void runSeconds(int seconds) {
        for (int tick = 0; tick < seconds * 1_000 / VoterLedger.TICK_MILLIS; tick++) {
            nanos += TimeUnit.MILLISECONDS.toNanos(VoterLedger.TICK_MILLIS);
            voters.values().forEach(VoterLedger::tick);
            while (!tasks.isEmpty()) {
                tasks.remove().run();
            }
        }
    }

    private void corruptFirstBody() {
        files.write(LedgerLayout.bodiesFile(0), 20, Bytes.utf8("corrupt"));
    }

    private void assertComplete(VoterLedger voter) {
        assertThat(voter.status().hasGaps()).isFalse();
        assertThat(history.read(LedgerSource.of(files))).isEqualTo(history.bodies);
    }

    @Test
    void entriesThatARollbackReplacedCanStillBeCertified() {
        VoterLedger before = start(0, files);
        executeAndCheckpoint(before, history);
        executeAndCheckpoint(before, new SignedHistory().execute(5, "diverged"));
        files.crash(new Random(1));

        VoterLedger restarted = start(0, files);
        restarted.certify(history.head());
        runSeconds(2);

        assertComplete(restarted);
        assertThat(files.size("superseded")).isZero();
    }

    @Test
    void resumingFromAnOutvotedCheckpointKeepsTheCertifiedHashes() {
        // The copier has replaced the first five entries, but the replica still has its own checkpoint after the sixth.
        LedgerDirectory directory = history.write(files);
        new SignedHistory().execute(7, "diverged").append(directory, 6, 7);
        directory.sync();

        VoterLedger voter = start(0, files);
        runSeconds(11);
        assertThat(voter.status().corruptions()).isZero();
        assertComplete(voter);
    }

    @ParameterizedTest
    @CsvSource({"5, 20", "6, 1"})
    void ownFeatureLevelDecidesHowOftenExecutedAndFetchedRequestsAreStored(int level, int copies) {
        history.execute(20, "x".repeat(100_000)).checkpoint();
        MemoryLedgerFiles executed = new MemoryLedgerFiles();
        VoterLedger peer = start(1, executed);
        peer.useFeatureLevel(() -> level == 5 ? 6 : 5);
        executeAndCheckpoint(peer, history);
        peer.certify(history.head());

        VoterLedger joined = start(0, files);
        joined.useFeatureLevel(() -> level);
        LedgerBody last = history.bodies.get(history.bodies.size() - 1);
        int index = history.entries.size() - 1;
        joined.append(new Effect.AppendLedger(
                history.frontier(index), history.entries.get(index), last.batch(), last.leaves()));
        joined.flushBeforeNextCheckpoint(new MemoryStateStore(new MemoryStateStore.Disk(), Runnable::run));
        joined.certify(history.head());
        runSeconds(5);

        assertComplete(joined);
        assertThat(files.size("bodies/0/0") / 100_000).isEqualTo(copies);
        assertThat(executed.size("bodies/0/0") / 100_000).isEqualTo(level == 5 ? 1 : 20);
    }

    @Test
    void joiningReplicaDoesNotExpandTheLedgerWhileItFetchesTheState() {
        history.execute(20, "x".repeat(100_000)).checkpoint();
        VoterLedger peer = start(1, new MemoryLedgerFiles());
        peer.useFeatureLevel(() -> 6);
        executeAndCheckpoint(peer, history);
        peer.certify(history.head());

        VoterLedger joined = start(0, files);
        joined.certify(history.head());
        runSeconds(2);
        joined.useFeatureLevel(() -> 6);
        runSeconds(2);

        assertComplete(joined);
        assertThat(files.size("bodies/0/0") / 100_000).isEqualTo(2);
    }

    @Test
    void emptyLedgerIsNotReportedAsCorrupt() {
        VoterLedger voter = start(0, files);
        runSeconds(11);
        assertThat(voter.status().corruptions()).isZero();
    }

    @Test
    void corruptEntryIsReportedAndFetchedAgain() {
        startWithWholeHistory(0, files);
        corruptFirstBody();
        runSeconds(1);
        VoterLedger voter = Objects.requireNonNull(voters.get(0));
        assertThat(voter.status().corruptions()).isOne();
        assertThat(voter.status().missingEntries()).isPositive();

        startWithWholeHistory(1, new MemoryLedgerFiles());
        runSeconds(1);
        assertComplete(voter);
    }

    @ParameterizedTest
    @CsvSource({"heads/0/0, 2", "heads/0/0, 12", "heads/0/0, 900", "eras/0/1, 0", "eras/0/2, 900"})
    void corruptHeadOrTransitionProofIsReportedAndFetchedAgain(String file, int offset) {
        history.reconfigure().execute(1, "put").reconfigure().checkpoint();
        startWithWholeHistory(0, files);
        startWithWholeHistory(1, new MemoryLedgerFiles());
        runSeconds(1);
        Bytes intact = files.read(file, 0, 1 << 20);
        files.write(file, offset, Bytes.utf8("x"));

        runSeconds(25);

        assertThat(Objects.requireNonNull(voters.get(0)).status().corruptions()).isOne();
        assertThat(Objects.requireNonNull(voters.get(1)).status().corruptions()).isZero();
        assertThat(files.read(file, 0, 1 << 20)).isEqualTo(intact);
    }

    @ParameterizedTest
    @ValueSource(strings = {"bodies/0/0", "index/0/0", "heads/0/0", "eras/0/1", "pruned", "newest-era.json"})
    void unreadableBlockDoesNotHaltTheReplica(String unreadable) {
        history.reconfigure().checkpoint().write(files);
        startWithWholeHistory(1, new MemoryLedgerFiles());
        VoterLedger voter = start(0, new BadBlock(files, unreadable));

        runSeconds(25);

        assertThat(voter.status().corruptions())
                .isEqualTo(unreadable.startsWith("eras") || unreadable.endsWith(".json") ? 0 : 1);
        assertComplete(voter);
    }

    /** Fails to read the first byte of one file until that byte is written again. */
    private static final class BadBlock implements LedgerFiles {
        private final LedgerFiles disk;
        private final Set<String> unreadable;

        BadBlock(LedgerFiles disk, String file) {
            this.disk = disk;
            this.unreadable = new HashSet<>(Set.of(file));
        }

        @Override
        public Bytes read(String file, long offset, int length) {
            if (offset == 0 && unreadable.contains(file)) {
                throw new StorageFailure("cannot read " + file);
            }
            return disk.read(file, offset, length);
        }

        @Override
        public long size(String file) {
            return disk.size(file);
        }

        @Override
        public void write(String file, long offset, Bytes content) {
            if (offset == 0) {
                unreadable.remove(file);
            }
            disk.write(file, offset, content);
        }

        @Override
        public void sync(String file) {}

        @Override
        public void replace(String file, Bytes content) {
            unreadable.remove(file);
            disk.replace(file, content);
        }

        @Override
        public void close() {}
    }

    @Test
    void recoveredReplicaTrustsNoRecordOfWhatItVerifiedOrPruned() {
        MemoryLedgerFiles intruded = new MemoryLedgerFiles();
        history.write(intruded)
                .certify(new SignedHistory().execute(9, "forged").checkpoint().head());
        prune(intruded, 5);
        carryOver(intruded);

        VoterLedger voter = start(0, files);
        assertThat(voter.status().entries()).isZero();
        voter.certify(history.head());
        runSeconds(1);

        assertComplete(voter);
        assertThat(files.size(LedgerLayout.PRUNED)).isZero();
    }

    private void carryOver(MemoryLedgerFiles old) {
        for (String file : old.names()) {
            VoterLedger.nameAfterRecovery(file)
                    .ifPresent(name -> files.replace(name, old.read(file, 0, Integer.MAX_VALUE)));
        }
    }

    /** Recovers a pruned replica 0, while its first peer has the whole ledger. */
    private VoterLedger recoverPruned() {
        carryOver(PrunedSourcesTest.prunedCopy());
        MemoryLedgerFiles complete = new MemoryLedgerFiles();
        PrunedSourcesTest.HISTORY.write(complete);
        start(1, complete);
        VoterLedger voter = start(0, files);
        voter.certify(PrunedSourcesTest.HISTORY.head());
        return voter;
    }

    @Test
    void recoveryLeavesEntriesPrunedThatMoreThanFPeersHavePrunedAndRefetchesTheirIndex() {
        VoterLedger voter = recoverPruned();
        Bytes index = files.read(LedgerLayout.indexFile(0), 0, 1 << 20);
        files.write(LedgerLayout.indexFile(0), 10, Bytes.utf8("forged"));
        start(2, PrunedSourcesTest.prunedCopy());
        runSeconds(2);
        start(3, PrunedSourcesTest.prunedCopy());
        runSeconds(2);

        assertThat(voter.status().hasGaps()).isFalse();
        assertThat(files.size(LedgerLayout.bodiesFile(0))).isZero();
        assertThat(new LedgerReader(LedgerSource.of(files)).pruned()).isCompletedWithValue(4_096L);
        assertThat(files.read(LedgerLayout.indexFile(0), 0, 1 << 20)).isEqualTo(index);
    }

    @Test
    void recoveryRestoresEntriesThatAnIntruderPrunedEvenIfAPeerAgreesAndAnotherIsSilent() {
        VoterLedger voter = recoverPruned();
        start(2, PrunedSourcesTest.prunedCopy());
        runSeconds(2);
        assertThat(voter.status().hasGaps()).isTrue();

        runSeconds(62);

        assertThat(voter.status().hasGaps()).isFalse();
        assertThat(PrunedSourcesTest.HISTORY.read(LedgerSource.of(files))).isEqualTo(PrunedSourcesTest.HISTORY.bodies);
    }

    @Test
    void recoveryLeavesEntriesPrunedThatTheAgentConfirms() {
        files.replace(LedgerLayout.PRUNED, new PruneMark(4_096, 4_096).encode());
        VoterLedger voter = recoverPruned();
        runSeconds(2);

        assertThat(voter.status().hasGaps()).isFalse();
        assertThat(files.size(LedgerLayout.bodiesFile(0))).isZero();
    }

    @Test
    void gapIsGivenUpOnlyIfMoreThanFPeersHavePrunedIt() {
        VoterLedger voter = start(0, files);
        voter.certify(history.head());
        for (int peer = 1; peer <= 2; peer++) {
            MemoryLedgerFiles pruned = new MemoryLedgerFiles();
            startWithWholeHistory(peer, pruned);
            prune(pruned, LedgerLayout.SEGMENT_ENTRIES);
            runSeconds(2);
            assertThat(voter.status().missingEntries()).isEqualTo(peer == 1 ? 5 : 0);
            assertThat(voter.status().prunedEntries()).isEqualTo(peer == 1 ? 0 : LedgerLayout.SEGMENT_ENTRIES);
            assertThat(new LedgerReader(LedgerSource.of(files)).pruned().join())
                    .isEqualTo(peer == 1 ? 0 : LedgerLayout.SEGMENT_ENTRIES);
        }
    }

    @Test
    void restartDoesNotReplaceAVerifiedTransitionProofWithAnUnverifiedOne() {
        Link valid = history.reconfigure().checkpoint().eras.get(0).proofs().get(0);
        era = history.genesis.next(valid).era();
        Signer stranger = SignedHistory.SCHEME.signer(Digest.ZERO.toBytes());
        ownProof = Optional.of(
                new Link(valid.plan().plan().approve(history.genesis.clusterId(), List.of(stranger)), valid.border()));
        startWithWholeHistory(1, new MemoryLedgerFiles());
        for (int run = 0; run < 2; run++) {
            start(0, files).certify(history.head());
            runSeconds(2);
            assertThat(new LedgerReader(LedgerSource.of(files)).era(1)).isCompletedWithValue(history.eras.get(0));
        }
    }

    @Test
    void gapThatPeersHavePrunedDoesNotHideTheEntriesOfThisCopy() {
        startWithWholeHistory(0, files);
        files.write(LedgerLayout.bodiesFile(0), files.size(LedgerLayout.bodiesFile(0)) - 10, Bytes.utf8("corrupt"));
        for (int peer = 1; peer <= 2; peer++) {
            MemoryLedgerFiles pruned = new MemoryLedgerFiles();
            startWithWholeHistory(peer, pruned);
            prune(pruned, LedgerLayout.SEGMENT_ENTRIES);
        }
        runSeconds(2);

        assertThat(Objects.requireNonNull(voters.get(0)).status().hasGaps()).isFalse();
        assertThat(files.size(LedgerLayout.PRUNED)).isZero();
    }

    private static void prune(LedgerFiles disk, long entries) {
        disk.replace(LedgerLayout.PRUNED, new PruneMark(entries, entries).encode());
    }
}
