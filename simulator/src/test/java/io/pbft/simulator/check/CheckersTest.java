package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Statement;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Verifies that each checker detects an injected violation and accepts correct behaviour. */
class CheckersTest {
    private static final Signature SIGNATURE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
    private static final Digest A = Digest.of(Bytes.utf8("a"));
    private static final Digest B = Digest.of(Bytes.utf8("b"));

    private long now;
    private final ViolationCollector findings = new ViolationCollector(() -> now);
    private final OrderCheck order = new OrderCheck(findings, client -> client < 2);
    private final CheckpointCheck checkpoints = new CheckpointCheck(findings);
    private final ClientHistory history = new ClientHistory(findings, false);
    private final List<String> named = new ArrayList<>();
    private boolean durable = true;
    private final PromiseCheck promises = new PromiseCheck(findings, (replica, kind, seq, view) -> durable);

    private static Effect.Execute batch(long seq, int client, Call... calls) {
        return new Effect.Execute(
                seq,
                1_000,
                A,
                List.of(calls).stream()
                        .map(call -> new Effect.OperationCall(client, call.encode()))
                        .toList(),
                ResultBudget.UNBOUNDED);
    }

    private static Call put(long number, String key, String value) {
        return new Call(number, "put", key, value, "");
    }

    private static Call get(long number, String key) {
        return new Call(number, "get", key, "", "");
    }

    private static Signed<?> signed(Statement statement) {
        return new Signed<>(statement, SIGNATURE);
    }

    private void found(Check check) {
        assertThat(findings.violations())
                .extracting(ViolationCollector.Violation::check)
                .containsExactly(check);
    }

    private void issue(int client, Call... calls) {
        for (Call call : calls) {
            order.onIssued(client, call.encode());
        }
    }

    @Test
    void agreementFindsTwoBatchesAtOneSequenceNumber() {
        Call x = put(0, "k", "x");
        Call y = put(1, "k", "y");
        issue(0, x, y);
        order.onExecuted(0, batch(1, 0, x));
        order.onExecuted(1, batch(1, 0, x));
        assertThat(findings.isEmpty()).isTrue();
        order.onExecuted(2, batch(1, 0, y));
        found(Check.AGREEMENT);
    }

    @Test
    void agreementFindsDifferentTimestamps() {
        order.onExecuted(0, new Effect.Execute(1, 1_000, A, List.of(), ResultBudget.UNBOUNDED));
        order.onExecuted(1, new Effect.Execute(1, 1_001, A, List.of(), ResultBudget.UNBOUNDED));
        found(Check.AGREEMENT);
    }

    @Test
    void agreementIsCheckedBeyondAnAllowedGap() {
        order.allowGapUpTo(8);
        order.onExecutionStarted(2, 9);
        order.onExecuted(2, batch(9, 2));
        assertThat(findings.isEmpty()).isTrue();
        order.onExecuted(3, batch(9, 2, put(0, "k", "x")));
        found(Check.AGREEMENT);
    }

    @Test
    void agreementFindsAGap() {
        order.onExecutionStarted(0, 2);
        found(Check.AGREEMENT);
    }

    @Test
    void validityFindsATimeThatGoesBack() {
        order.onExecuted(0, new Effect.Execute(1, 1_000, A, List.of(), ResultBudget.UNBOUNDED));
        order.onExecuted(0, new Effect.Execute(2, 1_000, A, List.of(), ResultBudget.UNBOUNDED));
        assertThat(findings.isEmpty()).isTrue();
        order.onExecuted(0, new Effect.Execute(3, 999, A, List.of(), ResultBudget.UNBOUNDED));
        found(Check.VALIDITY);
    }

    @Test
    void logReplayFindsStateThatDiffersFromTheLog() {
        for (boolean lost : new boolean[] {false, true}) {
            Call x = put(0, "k", "x");
            LogReplayCheck log = new LogReplayCheck(findings, Digest.ZERO, List.of());
            log.onSnapshot(new Effect.TakeSnapshot(1, Map.of(Bytes.utf8("T"), Optional.of(Bytes.utf8("7")))));
            MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
            if (!lost) {
                store.state().put(Bytes.utf8("k"), Bytes.utf8("x"));
            }
            CheckpointCheck claimed = new CheckpointCheck(findings);
            store.takeCheckpoint(
                    1, Map.of(Bytes.utf8("T"), Optional.of(Bytes.utf8("7"))), root -> claimed.onCheckpoint(2, 1, root));
            assertThat(findings.isEmpty()).isTrue();
            log.replayAndCompare(List.of(batch(1, 0, x)), claimed, seq -> true);
        }
        found(Check.CHECKPOINTS);
    }

    @Test
    void validityFindsUnsignedOperation() {
        order.onExecuted(0, batch(1, 2, put(0, "k", "of a Byzantine client")));
        assertThat(findings.isEmpty()).isTrue();
        order.onExecuted(0, batch(2, 0, put(1, "k", "forged")));
        found(Check.VALIDITY);
    }

    @Test
    void validityFindsAnotherClientsOperation() {
        Call x = put(0, "k", "x");
        issue(0, x);
        order.onExecuted(0, batch(1, 1, x));
        found(Check.VALIDITY);
    }

    @Test
    void exactlyOnceFindsASecondExecutionButNotAReplayAfterARestart() {
        Call x = put(0, "k", "x");
        issue(0, x);
        order.onExecuted(0, batch(1, 0, x));
        order.onExecuted(0, batch(1, 0, x));
        assertThat(findings.isEmpty()).isTrue();
        order.onExecuted(0, batch(2, 0, x));
        found(Check.EXACTLY_ONCE);
    }

    @Test
    void promisesFindConflictingVotes() {
        promises.onSent(1, signed(new Prepare(0, 3, A, 1)));
        promises.onSent(1, signed(new Prepare(0, 3, A, 1)));
        promises.onSent(1, signed(new Prepare(1, 3, B, 1)));
        promises.onSent(2, signed(new Prepare(0, 3, B, 2)));
        promises.onSent(1, signed(new Prepare(0, 3, B, 2)));
        assertThat(findings.isEmpty()).isTrue();
        promises.onSent(1, signed(new Prepare(0, 3, B, 1)));
        found(Check.PROMISES);
    }

    @Test
    void promisesFindTwoCheckpointsAndTwoViewChanges() {
        promises.onSent(1, signed(new Checkpoint(8, A, 1)));
        promises.onSent(1, signed(new Checkpoint(8, B, 1)));
        promises.onSent(1, signed(new ViewChange(1, CheckpointCertificate.GENESIS, List.of(), 1)));
        promises.onSent(1, signed(new ViewChange(1, new CheckpointCertificate(8, A, List.of()), List.of(), 1)));
        assertThat(findings.count(Check.PROMISES)).isEqualTo(2);
    }

    @Test
    void promisesFindAVoteInAViewThatWasLeft() {
        promises.onDurable(1, entry(JournalEntry.Kind.COMMIT, 2, 0, signed(new Commit(0, 2, A, 1))));
        Message leave = signed(new ViewChange(1, CheckpointCertificate.GENESIS, List.of(), 1));
        promises.onDurable(1, entry(JournalEntry.Kind.VIEW_CHANGE, 0, 0, leave));
        promises.onDurable(1, entry(JournalEntry.Kind.PREPARE, 3, 1, signed(new Prepare(1, 3, A, 1))));
        assertThat(findings.isEmpty()).isTrue();
        promises.onDurable(1, entry(JournalEntry.Kind.COMMIT, 3, 0, signed(new Commit(0, 3, A, 1))));
        found(Check.PROMISES);
    }

    private static JournalEntry entry(JournalEntry.Kind kind, long seq, long view, Message message) {
        return new JournalEntry(kind, seq, view, Bytes.wrap(Codec.encode(message)));
    }

    @Test
    void persistenceFindsAVoteSentBeforeItIsDurable() {
        promises.onSent(1, signed(new Commit(0, 3, A, 1)));
        assertThat(findings.isEmpty()).isTrue();
        durable = false;
        promises.onSent(1, signed(new Commit(0, 4, A, 1)));
        found(Check.PERSISTENCE);
    }

    @Test
    void checkpointsFindsTwoStatesAtOneSequenceNumber() {
        checkpoints.onCheckpoint(0, 8, A);
        checkpoints.onCheckpoint(1, 8, A);
        checkpoints.onCheckpoint(1, 16, B);
        assertThat(findings.isEmpty()).isTrue();
        checkpoints.onCheckpoint(2, 8, B);
        found(Check.CHECKPOINTS);
    }

    @Test
    void evidenceFindsStatementsThatDoNotConflict() {
        EvidenceCheck evidence =
                new EvidenceCheck(findings, Set.of(3), client -> client == 1, signed -> true, named::add);
        evidence.onAccusation(0, signed(new PrePrepare(3, 1, A, 3)), signed(new PrePrepare(3, 1, B, 3)));
        assertThat(findings.isEmpty()).isTrue();
        assertThat(named).containsExactly(CoverageProbes.EVIDENCE_STORED);
        evidence.onAccusation(0, signed(new PrePrepare(3, 1, A, 3)), signed(new PrePrepare(7, 1, B, 3)));
        found(Check.EVIDENCE);
    }

    @Test
    void evidenceFindsAccusationOfCorrectClient() {
        EvidenceCheck evidence =
                new EvidenceCheck(findings, Set.of(3), client -> client == 1, signed -> true, named::add);
        evidence.checkClientAccusation(0, 1);
        assertThat(findings.isEmpty()).isTrue();
        assertThat(named).containsExactly(CoverageProbes.CLIENT_EQUIVOCATED);
        evidence.checkClientAccusation(0, 2);
        found(Check.EVIDENCE);
    }

    @Test
    void evidenceFindsInvalidSignature() {
        Signed<?> forged = signed(new PrePrepare(3, 1, B, 3));
        EvidenceCheck evidence = new EvidenceCheck(
                findings, Set.of(3), client -> client == 1, signed -> !signed.equals(forged), named::add);
        evidence.onAccusation(0, signed(new PrePrepare(3, 1, A, 3)), forged);
        found(Check.EVIDENCE);
    }

    @Test
    void evidenceFindsAccusationOfCorrectReplica() {
        EvidenceCheck evidence =
                new EvidenceCheck(findings, Set.of(3), client -> client == 1, signed -> true, named::add);
        evidence.onAccusation(3, signed(new Prepare(3, 1, A, 2)), signed(new Prepare(3, 1, B, 2)));
        found(Check.EVIDENCE);
    }

    private void answer(Call call, String text, long seq, long last) {
        history.onReturned(call.number(), new KeyModel.Response(false, text), now, seq, last);
    }

    @Test
    void theSearchFindsAStaleRead() {
        Call write = put(0, "k", "x");
        Call read = get(1, "k");
        history.onInvoked(0, write, false, 0);
        now = 5;
        answer(write, "-", 1, 1);
        history.onInvoked(1, read, true, 6);
        now = 7;
        answer(read, "-", 0, 1);
        assertThat(history.checkLinearizable()).isTrue();
        found(Check.LINEARIZABILITY);
    }

    @Test
    void theReplayFindsAStaleReadOnItsOwn() {
        Call write = put(0, "k", "x");
        Call read = get(1, "k");
        history.onInvoked(0, write, false, 0);
        now = 5;
        answer(write, "-", 1, 1);
        history.onInvoked(1, read, true, 6);
        now = 7;
        answer(read, "-", 0, 1);
        history.checkByReplay(List.of(batch(1, 0, write)));
        found(Check.REPLAY);
    }

    @Test
    void replayAcceptsEitherValueDuringAConcurrentWrite() {
        Call write = put(0, "k", "x");
        history.onInvoked(0, write, false, 0);
        now = 1;
        for (long number = 1; number <= 2; number++) {
            history.onInvoked(1, get(number, "k"), true, 1);
            answer(get(number, "k"), number == 1 ? "-" : "x", 0, 1);
        }
        now = 5;
        answer(write, "-", 1, 1);
        history.checkByReplay(List.of(batch(1, 0, write)));
        assertThat(history.checkLinearizable()).isTrue();
        assertThat(findings.violations()).isEmpty();
    }

    @Test
    void replayFindsIncorrectResult() {
        Call write = put(0, "k", "x");
        history.onInvoked(0, write, false, 0);
        answer(write, "incorrect", 1, 1);
        history.checkByReplay(List.of(batch(1, 0, write)));
        found(Check.REPLAY);
    }

    @Test
    void replayFindsViolationOfRealTimeOrder() {
        Call first = put(0, "k", "x");
        Call second = put(1, "j", "y");
        history.onInvoked(0, first, false, 0);
        answer(first, "-", 2, 2);
        now = 5;
        history.onInvoked(1, second, false, 5);
        answer(second, "-", 1, 2);
        history.checkByReplay(List.of(batch(1, 1, second), batch(2, 0, first)));
        found(Check.REPLAY);
    }

    @Test
    void durabilityFindsAcknowledgedOperationMissingFromTheLog() {
        Call write = put(0, "k", "x");
        history.onInvoked(0, write, false, 0);
        answer(write, "-", 1, 1);
        history.checkByReplay(List.of(batch(1, 0)));
        found(Check.DURABILITY);
    }

    @Test
    void durabilityFindsASecondAnswer() {
        Call write = put(0, "k", "x");
        history.onInvoked(0, write, false, 0);
        answer(write, "-", 1, 1);
        answer(write, "-", 1, 1);
        found(Check.DURABILITY);
    }
}
