package io.pbft.replica.driver;

import static io.pbft.replica.driver.DriverFixture.TICK;
import static io.pbft.replica.driver.DriverFixture.batch;
import static io.pbft.replica.driver.DriverFixture.machine;
import static io.pbft.replica.driver.DriverFixture.signed;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.repair.KeptState;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.journal.ReservedVotes;
import io.pbft.replica.limits.FailureText;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ReplicaDriverTest {
    private static final Batch BATCH = batch(0, 1, "put");

    private static Effect propose(long seq) {
        return new Effect.JournalAndSend(new Promise.SendPrePrepare(
                new PrePrepare(0, seq, BATCH.digest(), 0), BATCH, Collections.emptySortedMap()));
    }

    private static Effect vouch(long seq) {
        return new Effect.JournalAndSend(new Promise.SendCheckpoint(new Checkpoint(seq, Digest.ZERO, 0)));
    }

    private static Effect.Execute execute(long seq, String... operations) {
        List<Effect.OperationCall> calls = new ArrayList<>();
        for (String operation : operations) {
            calls.add(new Effect.OperationCall(1, Bytes.utf8(operation)));
        }
        return new Effect.Execute(seq, 5_000 + seq, Digest.of(Bytes.utf8("seed")), calls, ResultBudget.UNBOUNDED);
    }

    @Test
    void promiseIsSentAndFedBackOnlyWhenDurable() {
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, propose(1));
        bench.driver.handle(TICK);

        assertThat(bench.sent).isEmpty();
        assertThat(bench.core.inputs).containsExactly(TICK);
        assertThat(bench.journal.durable).isEmpty();

        bench.journal.sync();
        assertThat(bench.journal.load()).extracting(JournalEntry::kind).containsExactly(Kind.PROPOSAL, Kind.RESERVED);
        assertThat(bench.journal.load()).first().satisfies(entry -> {
            assertThat(entry.seq()).isEqualTo(1);
            assertThat(Codec.decode(entry.content()))
                    .isEqualTo(bench.sent.get(0).message());
        });
        assertThat(bench.sent)
                .singleElement()
                .satisfies(sent -> assertThat(sent.to()).isEqualTo("all"));
        Input.Received own = bench.core.learned(Input.Received.class).get(0);
        assertThat(own.message().from()).isEqualTo(NodeId.replica(0));
        assertThat(own.message().message()).isEqualTo(bench.sent.get(0).message());
    }

    @Test
    void keptStateIsInstalledOnceIfATransferOfItStartsDuringItsWrite() {
        Map<Bytes, Optional<Bytes>> changes = Map.of(Bytes.utf8("k"), Optional.of(Bytes.utf8("v")));
        MemoryStateStore peer = new MemoryStateStore(new MemoryStateStore.Disk());
        peer.state().put(Bytes.utf8("k"), Bytes.utf8("v"));
        peer.takeCheckpoint(8, Map.of(), root -> {});
        List<Effect> effects = List.of(
                new Effect.InstallKeptState(new KeptState(8, peer.durableRoot(), Map.of(), changes)),
                new Effect.InstallState(new CheckpointCertificate(4, BATCH.digest(), List.of())),
                new Effect.InstallState(new CheckpointCertificate(8, peer.durableRoot(), List.of())));
        List<Runnable> writes = new ArrayList<>();
        DriverFixture bench = new DriverFixture(
                input -> input.equals(TICK) ? effects : List.of(),
                new MemoryStateStore(new MemoryStateStore.Disk(), writes::add),
                LedgerSink.NONE);

        bench.driver.handle(TICK);
        while (!writes.isEmpty()) {
            writes.remove(0).run();
            bench.driver.handle(new Input.Tick(2_000));
        }

        assertThat(bench.halts).isEmpty();
        assertThat(bench.driver.transferReport()).isEmpty();
        assertThat(bench.core.learned(Input.StateInstalled.class)).hasSize(1);
    }

    /** Until then, a crash leaves a journal that shows a held outcome, so a repair could drop the revealed batch. */
    @Test
    void replyAfterAFetchedChainWaitsUntilTheJournalShowsTheTransfer() {
        Effect.UnsignedReply reply =
                new Effect.UnsignedReply(1, 1, 1, 129, 5_000, Digest.ZERO, Outcome.EXECUTED, Bytes.EMPTY, true);
        DriverFixture bench =
                DriverFixture.emitting(DriverFixture.IDLE, vouch(128), new Effect.SendReplies(0, List.of(reply)));
        StateView.Entry chain = new StateView.Entry(SystemEntry.LAST_OUTCOME.key(), Bytes.EMPTY);

        bench.driver.handle(new Input.StateInstalled(128, Digest.ZERO, List.of(chain)));
        bench.driver.handle(TICK);
        assertThat(bench.sent).isEmpty();

        bench.journal.sync();
        bench.driver.handle(TICK);
        assertThat(bench.sent).extracting(DriverFixture.Sent::to).containsExactly("all", "client-1");
    }

    @Test
    void reservedVoteDoesNotWaitForTheDisk() {
        List<Effect> wanted = new ArrayList<>();
        DriverFixture bench = new DriverFixture(
                input -> {
                    List<Effect> now = List.copyOf(wanted);
                    wanted.clear();
                    return now;
                },
                DriverFixture.IDLE);
        wanted.add(propose(1));
        bench.driver.handle(TICK);
        wanted.add(propose(2));
        bench.driver.handle(TICK);
        // The reservation is not durable yet.
        assertThat(bench.sent).isEmpty();
        bench.journal.sync();
        assertThat(bench.sent).hasSize(2);

        wanted.add(propose(2 + ReservedVotes.SEQS_RESERVED_AHEAD));
        wanted.add(vouch(5));
        bench.driver.handle(TICK);
        assertThat(bench.sent)
                .extracting(sent -> sent.message().type())
                .containsExactly(MessageType.PROPOSAL, MessageType.PROPOSAL);
        bench.journal.sync();
        wanted.add(propose(3));
        bench.driver.handle(TICK);
        assertThat(bench.sent).hasSize(5);
        assertThat(bench.journal.durable.values()).extracting(JournalEntry::seq).doesNotContain(3L);
    }

    /** A graceful shutdown leaves only the reservation that was found at startup. */
    @Test
    void gracefulShutdownReleasesTheReservation() {
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, propose(1));
        bench.driver.releaseReservation();
        bench.journal.sync();
        assertThat(bench.journal.load()).isEmpty();
        bench.driver.handle(TICK);
        bench.driver.releaseReservation();
        bench.journal.sync();
        assertThat(bench.journal.load())
                .last()
                .satisfies(
                        entry -> assertThat(Reservation.decode(entry.content())).isEqualTo(DriverFixture.FOUND));
    }

    @Test
    void promisesStayOrderedAndDoNotDelayOtherMessages() {
        Status status = new Status(0, false, 0, 0, false);
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE, propose(1), vouch(5), new Effect.Broadcast(status), propose(2));
        bench.driver.handle(TICK);
        assertThat(bench.sent).extracting(sent -> sent.message().type()).containsExactly(MessageType.STATUS);

        bench.journal.syncOne();
        assertThat(bench.sent)
                .extracting(sent -> sent.message().type())
                .containsExactly(MessageType.STATUS, MessageType.PROPOSAL);
        bench.journal.sync();
        assertThat(bench.sent)
                .extracting(sent -> sent.message().type())
                .containsExactly(
                        MessageType.STATUS, MessageType.PROPOSAL, MessageType.CHECKPOINT, MessageType.PROPOSAL);
        assertThat(bench.core.learned(Input.Received.class))
                .extracting(received -> received.message().type())
                .containsExactly(MessageType.PROPOSAL, MessageType.CHECKPOINT, MessageType.PROPOSAL);
    }

    @Test
    void eachPromiseIsWrittenWithItsEvidence() {
        ProposedBatch proposed = new ProposedBatch(signed(new PrePrepare(1, 7, BATCH.digest(), 1)), BATCH);
        Prepare prepare = new Prepare(1, 7, BATCH.digest(), 0);
        PreparedCertificate certificate = new PreparedCertificate(
                proposed.prePrepare(), List.of(signed(prepare), signed(new Prepare(1, 7, BATCH.digest(), 2))));
        ViewChange viewChange = new ViewChange(4, CheckpointCertificate.GENESIS, List.of(certificate), 0);
        List<Signed<ViewChange>> viewChanges = List.of(signed(viewChange));
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE,
                new Effect.JournalAndSend(new Promise.SendPrepare(prepare, proposed)),
                new Effect.JournalAndSend(
                        new Promise.SendCommit(new Commit(1, 7, BATCH.digest(), 0), certificate, Optional.empty())),
                vouch(128),
                new Effect.JournalAndSend(new Promise.SendViewChange(viewChange)),
                new Effect.JournalAndSend(new Promise.SendNewView(
                        4, viewChanges, List.of(new PrePrepare(4, 7, BATCH.digest(), 0)), List.of(BATCH))));
        bench.driver.handle(TICK);
        bench.journal.sync();

        assertThat(bench.halts).isEmpty();
        assertThat(bench.journal.load())
                .extracting(entry -> entry.kind() + " " + entry.seq() + " " + entry.view())
                .containsExactly(
                        "PROPOSAL 7 1",
                        "PROPOSAL 7 4",
                        "PREPARED 7 1",
                        "PREPARE 7 1",
                        "COMMIT 7 1",
                        "CHECKPOINT 128 0",
                        "VIEW_CHANGE 0 0",
                        "NEW_VIEW 0 0",
                        "RESERVED 0 0");
        Signed<NewView> newView = ((Signed<?>) bench.sent.get(4).message()).as(NewView.class);
        assertThat(newView.statement().prePrepares())
                .singleElement()
                .satisfies(signed -> assertThat(DriverFixture.SCHEME.verify(
                                DriverFixture.signer(NodeId.replica(0)).publicKey(),
                                SigningPayload.of(DriverFixture.CLUSTER, signed.statement()),
                                signed.signature()))
                        .isTrue());
    }

    @Test
    void newViewIsJournaledBeforeItsVotesAndNotResent() {
        Signed<NewView> newView = signed(new NewView(1, List.of(), List.of(), 1));
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE, new Effect.JournalAndSend(new Promise.EnterView(newView)), vouch(128));
        bench.driver.handle(TICK);
        bench.journal.syncOne();
        assertThat(bench.sent).isEmpty();
        assertThat(bench.core.inputs).hasSize(1);
        assertThat(bench.journal.load())
                .singleElement()
                .satisfies(entry -> assertThat(Codec.decode(entry.content())).isEqualTo(newView));
        bench.journal.sync();
        assertThat(bench.sent).hasSize(1);
    }

    @Test
    void listenerIsNotifiedOfEachStage() {
        Prepare prepare = new Prepare(0, 7, BATCH.digest(), 0);
        ProposedBatch proposed = new ProposedBatch(signed(new PrePrepare(0, 7, BATCH.digest(), 1)), BATCH);
        PreparedCertificate certificate = new PreparedCertificate(proposed.prePrepare(), List.of(signed(prepare)));
        Commit commit = new Commit(0, 7, BATCH.digest(), 0);
        Effect.UnsignedReply answer =
                new Effect.UnsignedReply(1, 1, 1, 6, 5_000, Digest.ZERO, Outcome.EXECUTED, Bytes.EMPTY, true);
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE,
                propose(6),
                new Effect.JournalAndSend(new Promise.SendPrepare(prepare, proposed)),
                new Effect.JournalAndSend(new Promise.SendCommit(commit, certificate, Optional.empty())),
                execute(6, "a", "b"),
                new Effect.SendReplies(0, List.of(answer, answer)));
        bench.driver.handle(TICK);
        assertThat(bench.stages).containsExactly("7 JOURNAL", "6 EXECUTE", "6 REPLY", "6 answered: 2");
        bench.stages.clear();
        // The first two votes waited for the journal, because no reservation covered them yet.
        bench.journal.sync();
        assertThat(bench.stages).containsExactly("6 PREPARE", "7 PREPARE", "7 COMMIT");
    }

    @Test
    void batchesExecuteInOrderAndResultsFollowTheCurrentStep() {
        List<String> ran = new ArrayList<>();
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    ran.add(operation.payload().toUtf8() + "@" + operation.seq() + "," + operation.timeMillis());
                    return operation.payload();
                }),
                execute(1, "a", "b"),
                execute(2, "c"));
        bench.driver.handle(TICK);
        assertThat(ran).containsExactly("a@1,5001", "b@1,5001", "c@2,5002");
        assertThat(bench.core.inputs)
                .containsExactly(
                        TICK,
                        new Input.Executed(
                                1,
                                List.of(
                                        new Input.Result(Outcome.EXECUTED, Bytes.utf8("a")),
                                        new Input.Result(Outcome.EXECUTED, Bytes.utf8("b")))),
                        new Input.Executed(2, List.of(new Input.Result(Outcome.EXECUTED, Bytes.utf8("c")))));
    }

    @Test
    void longChainOfEffectsDoesNotRecurse() {
        AtomicInteger left = new AtomicInteger(100_000);
        DriverFixture bench = new DriverFixture(
                input -> left.getAndDecrement() > 0 ? List.of(execute(left.get(), "again")) : List.of());
        bench.driver.handle(TICK);
        assertThat(bench.halts).isEmpty();
        assertThat(bench.core.inputs).hasSize(100_001);
    }

    @Test
    void failedOperationIsRolledBackAndTheBatchContinues() {
        Bytes kept = Bytes.utf8("kept");
        Bytes made = Bytes.utf8("made");
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    if (operation.payload().toUtf8().equals("fail")) {
                        state.put(kept, Bytes.utf8("overwritten"));
                        state.put(made, Bytes.utf8("1"));
                        state.put(made, Bytes.utf8("2"));
                        state.delete(kept);
                        throw new IllegalArgumentException("no such account");
                    }
                    state.put(kept, operation.payload());
                    return state.get(made).orElse(Bytes.utf8("nothing"));
                }),
                execute(1, "first", "fail"),
                execute(2, "fail", "last"));
        bench.driver.handle(TICK);
        assertThat(bench.store.state.entries).isEqualTo(Map.of(kept, Bytes.utf8("last")));
        assertThat(bench.core.learned(Input.Executed.class))
                .last()
                .satisfies(executed -> assertThat(executed.results())
                        .containsExactly(
                                new Input.Result(Outcome.FAILED, Bytes.utf8("no such account")),
                                new Input.Result(Outcome.EXECUTED, Bytes.utf8("nothing"))));
    }

    @Test
    void operationOverTheResultBudgetIsRolledBack() {
        Effect.Execute roomy = execute(1, "a", "b", "c");
        ResultBudget room = new ResultBudget(100, 100, 100, 0, new TreeMap<>(Map.of(1, 20L)));
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    state.put(operation.payload(), Bytes.EMPTY);
                    return Bytes.wrap(new byte[operation.payload().equals(Bytes.utf8("c")) ? 64 : 70]);
                }),
                new Effect.Execute(1, roomy.timeMillis(), roomy.seed(), roomy.calls(), room));
        bench.driver.handle(TICK);
        assertThat(bench.core.learned(Input.Executed.class).get(0).results())
                .extracting(Input.Result::outcome)
                .containsExactly(Outcome.EXECUTED, Outcome.RESULTS_FULL, Outcome.EXECUTED);
        assertThat(bench.store.state.entries).containsOnlyKeys(Bytes.utf8("a"), Bytes.utf8("c"));
    }

    @Test
    void rolledBackOperationEmitsNoEvents() {
        Effect.Execute roomy = execute(1, "fine", "fail", "full");
        ResultBudget room = new ResultBudget(100, 100, 100, 0, new TreeMap<>(Map.of(1, 20L)));
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    state.emit(operation.payload(), Bytes.utf8("1"));
                    state.emit(operation.payload(), Bytes.utf8("2"));
                    if (operation.payload().equals(Bytes.utf8("fail"))) {
                        throw new IllegalArgumentException("no");
                    }
                    return Bytes.wrap(new byte[70]);
                }),
                new Effect.Execute(1, roomy.timeMillis(), roomy.seed(), roomy.calls(), room));
        bench.driver.handle(TICK);
        List<Input.Result> results =
                bench.core.learned(Input.Executed.class).get(0).results();
        assertThat(results)
                .extracting(Input.Result::outcome)
                .containsExactly(Outcome.EXECUTED, Outcome.FAILED, Outcome.RESULTS_FULL);
        assertThat(results.get(0).events())
                .containsExactly(
                        new Input.Event(Bytes.utf8("fine"), Bytes.utf8("1")),
                        new Input.Event(Bytes.utf8("fine"), Bytes.utf8("2")));
        assertThat(results.get(1).events()).isEmpty();
        assertThat(results.get(2).events()).isEmpty();
    }

    /** The limit bounds memory regardless of how much an application emits for a short request. */
    @Test
    void eventBytesPerBatchAreLimited() {
        int fits = Limits.EMITTED_BYTES_MAX / (Limits.VALUE_BYTES_MAX + Limits.EMITTED_EVENT_BYTES);
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    int events = Integer.parseInt(operation.payload().toUtf8());
                    for (int i = 0; i < events; i++) {
                        state.emit(Bytes.EMPTY, Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX]));
                    }
                    return Bytes.EMPTY;
                }),
                execute(1, "1", "" + fits, "" + (fits - 1), "1"));
        bench.driver.handle(TICK);
        assertThat(bench.core.learned(Input.Executed.class).get(0).results())
                .extracting(Input.Result::outcome)
                .containsExactly(Outcome.EXECUTED, Outcome.FAILED, Outcome.EXECUTED, Outcome.FAILED);
    }

    @Test
    void oversizedEventIsRejected() {
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    boolean key = operation.payload().equals(Bytes.utf8("key"));
                    state.emit(
                            Bytes.wrap(new byte[key ? Limits.KEY_BYTES_MAX + 1 : 0]),
                            Bytes.wrap(new byte[key ? 0 : Limits.VALUE_BYTES_MAX + 1]));
                    return Bytes.EMPTY;
                }),
                execute(1, "key", "body"));
        bench.driver.handle(TICK);
        assertThat(bench.core.learned(Input.Executed.class).get(0).results())
                .extracting(result -> result.content().toUtf8())
                .containsExactly(
                        "an event's key has at most 4096 bytes, this one has 4097",
                        "an event has at most 262144 bytes, this one has 262145");
    }

    @Test
    void theLimitsOfKeysValuesAndResultsAreTheSameForEveryStateMachine() {
        Bytes longKey = Bytes.wrap(new byte[Limits.KEY_BYTES_MAX + 1]);
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> switch (operation.payload().toUtf8()) {
                    case "key" -> {
                        state.put(longKey, Bytes.EMPTY);
                        yield Bytes.EMPTY;
                    }
                    case "no key" -> {
                        state.put(Bytes.EMPTY, Bytes.EMPTY);
                        yield Bytes.EMPTY;
                    }
                    case "value" -> {
                        state.put(Bytes.utf8("k"), Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX + 1]));
                        yield Bytes.EMPTY;
                    }
                    case "result" -> {
                        state.put(Bytes.utf8("k"), Bytes.EMPTY);
                        yield Bytes.wrap(new byte[Limits.RESULT_BYTES_MAX + 1]);
                    }
                    default -> state.get(longKey).orElse(Bytes.utf8("none"));
                }),
                execute(1, "key", "no key", "value", "result", "get"));
        bench.driver.handle(TICK);
        assertThat(bench.core.learned(Input.Executed.class).get(0).results())
                .extracting(Input.Result::outcome)
                .containsExactly(Outcome.FAILED, Outcome.FAILED, Outcome.FAILED, Outcome.FAILED, Outcome.EXECUTED);
        assertThat(bench.store.state.entries).isEmpty();
    }

    @Test
    void failureTextOmitsJdkExceptionMessages() {
        assertThat(FailureText.describe(new NullPointerException("Cannot invoke because \"<local4>\" is null")))
                .isEqualTo("java.lang.NullPointerException");
        assertThat(FailureText.describe(new NumberFormatException("For input string: \"x\" under radix 16")))
                .isEqualTo("java.lang.NumberFormatException");
        assertThat(FailureText.describe(new IllegalStateException("closed"))).isEqualTo("closed");
        assertThat(FailureText.describe(new IllegalStateException())).isEqualTo("java.lang.IllegalStateException");
        assertThat(FailureText.describe(new IllegalStateException("\ud83d\ude80".repeat(1_000))))
                .isEqualTo("\ud83d\ude80".repeat(FailureText.CHARS_MAX));
    }

    @Test
    void stateMachineErrorHaltsTheDriver() {
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    throw new StackOverflowError();
                }),
                execute(1, "x"),
                new Effect.Broadcast(new Status(0, false, 0, 0, false)));
        bench.driver.handle(TICK);
        assertThat(bench.halts).singleElement().isInstanceOf(StackOverflowError.class);
        assertThat(bench.sent).isEmpty();
        assertThat(bench.core.inputs).containsExactly(TICK);
    }

    @Test
    void storageFailureHaltsEvenIfTheStateMachineCatchesIt() {
        DriverFixture bench = DriverFixture.emitting(
                machine((operation, state) -> {
                    try {
                        return state.get(operation.payload()).orElse(Bytes.EMPTY);
                    } catch (RuntimeException e) {
                        return Bytes.utf8("swallowed");
                    }
                }),
                execute(1, "x"));
        bench.store.state.failure = new StorageFailure("the disk is gone");
        bench.driver.handle(TICK);
        assertThat(bench.halts).containsExactly(bench.store.state.failure);
        assertThat(bench.core.learned(Input.Executed.class)).isEmpty();
    }

    @Test
    void haltedDriverIgnoresInputAndSendsNothing() {
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, propose(1), propose(2));
        bench.driver.handle(TICK);
        bench.journal.syncOne();
        assertThat(bench.sent).hasSize(1);

        StorageFailure failure = new StorageFailure("the journal cannot be written");
        bench.driver.halt(failure);
        bench.driver.halt(new StorageFailure("again"));
        bench.journal.sync();
        bench.driver.handle(TICK);
        assertThat(bench.halts).containsExactly(failure);
        assertThat(bench.driver.isHalted()).isTrue();
        assertThat(bench.sent).hasSize(1);
        assertThat(bench.core.inputs).hasSize(2);
    }

    @Test
    void coreInvariantViolationHaltsTheDriver() {
        DriverFixture bench = new DriverFixture(input -> {
            throw new IllegalStateException("two batches at one sequence number");
        });
        bench.driver.handle(TICK);
        assertThat(bench.halts).singleElement().isInstanceOf(IllegalStateException.class);
    }

    @Test
    void repliesOfABatchShareOneSignatureAndEachClientGetsItsOwnLeaves() {
        List<Effect.UnsignedReply> answers = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            answers.add(new Effect.UnsignedReply(
                    i % 2,
                    77,
                    i,
                    9,
                    5_009,
                    Digest.of(Bytes.utf8("op" + i)),
                    Outcome.EXECUTED,
                    Bytes.utf8("result" + i),
                    i != 4));
        }
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, new Effect.SendReplies(3, answers));
        bench.driver.handle(TICK);

        assertThat(bench.sent).extracting(DriverFixture.Sent::to).containsExactly("client-0", "client-1");
        List<Reply> replies =
                bench.sent.stream().map(sent -> (Reply) sent.message()).toList();
        Signed<ReplyRoot> root = replies.get(0).root();
        assertThat(replies.get(1).root()).isEqualTo(root);
        assertThat(root.statement()).isEqualTo(new ReplyRoot(3, root.statement().root(), 5, 0));
        assertThat(DriverFixture.SCHEME.verify(
                        DriverFixture.signer(NodeId.replica(0)).publicKey(),
                        SigningPayload.of(DriverFixture.CLUSTER, root.statement()),
                        root.signature()))
                .isTrue();
        assertThat(replies.get(0).items()).extracting(Reply.Item::index).containsExactly(0, 2, 4);
        for (Reply reply : replies) {
            for (Reply.Item item : reply.items()) {
                assertThat(MerkleTree.verify(
                                root.statement().root(),
                                MerkleTree.leafHash(Codec.encodeLeaf(item.leaf())),
                                item.index(),
                                5,
                                item.path()))
                        .isTrue();
                assertThat(item.leaf().result()).isEqualTo(Digest.of(Bytes.utf8("result" + item.index())));
                assertThat(item.result().isPresent()).isEqualTo(item.index() != 4);
            }
        }
    }

    @Test
    void largeRepliesAreSplitIntoSeveralMessages() {
        Bytes large = Bytes.wrap(new byte[Limits.RESULT_BYTES_MAX]);
        List<Effect.UnsignedReply> answers = new ArrayList<>();
        for (int i = 0; i < 9; i++) {
            answers.add(new Effect.UnsignedReply(0, 77, i, 9, 5_009, Digest.ZERO, Outcome.EXECUTED, large, true));
        }
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, new Effect.SendReplies(0, answers));
        bench.driver.handle(TICK);
        assertThat(bench.sent)
                .extracting(sent -> ((Reply) sent.message()).items().size())
                .containsExactly(4, 4, 1);
        assertThat(bench.sent)
                .allSatisfy(sent ->
                        assertThat(Codec.encode(sent.message()).length).isLessThan(2 * ReplySealer.REPLY_BYTES_MAX));
    }

    @Test
    void resultsBeyondAClientsSendQueueAreSentAsDigests() {
        Bytes large = Bytes.wrap(new byte[200_000]);
        List<Effect.UnsignedReply> answers = new ArrayList<>();
        for (int i = 0; i < Limits.REQUEST_OPERATIONS_MAX; i++) {
            Bytes result = i < 70 ? large : Bytes.utf8("small");
            answers.add(new Effect.UnsignedReply(0, 77, i, 9, 5_009, Digest.ZERO, Outcome.EXECUTED, result, true));
        }
        answers.add(new Effect.UnsignedReply(1, 77, 1, 9, 5_009, Digest.ZERO, Outcome.EXECUTED, large, true));
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, new Effect.SendReplies(0, answers));
        bench.driver.handle(TICK);

        assertThat(bench.sent.stream()
                        .mapToInt(sent -> Codec.encode(sent.message()).length)
                        .sum())
                .isLessThan(4 << 20);
        assertThat(bench.sent.stream().flatMap(sent -> ((Reply) sent.message()).items().stream()))
                .hasSameSizeAs(answers)
                .allMatch(item -> item.result().isEmpty() == (item.index() >= 15 && item.index() < 70));
    }

    @Test
    void keepProofJournalsTheCertificateWithoutTruncating() {
        CheckpointCertificate stable = new CheckpointCertificate(128, Digest.ZERO, List.of());
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, new Effect.PersistStableProof(stable));
        bench.driver.handle(TICK);
        bench.journal.sync();
        assertThat(bench.journal.load())
                .singleElement()
                .satisfies(entry -> assertThat(Codec.decodeCheckpointCertificate(entry.content()))
                        .isEqualTo(stable));
        assertThat(bench.journal.truncations).isEmpty();
        assertThat(bench.store.released).isEmpty();
    }

    @Test
    void checkpointNoteAndAccusationEffectsAreDispatched() {
        CheckpointCertificate stable = new CheckpointCertificate(128, Digest.ZERO, List.of());
        Effect.ReportEvent note = new Effect.ReportEvent(CoreEvent.CHECKPOINT_STABLE, 0, 128, "");
        Signed<?> first = signed(new Prepare(0, 1, Digest.ZERO, 2));
        Signed<?> second = signed(new Prepare(0, 1, BATCH.digest(), 2));
        DriverFixture bench = DriverFixture.emitting(
                DriverFixture.IDLE,
                new Effect.TakeSnapshot(128, Map.of(SystemEntry.AGREED_TIME.key(), Optional.of(Bytes.utf8("9")))),
                new Effect.TruncateJournal(stable),
                note,
                new Effect.StoreEvidence(first, second));
        bench.driver.handle(TICK);
        bench.journal.sync();
        assertThat(bench.core.learned(Input.SnapshotTaken.class))
                .containsExactly(new Input.SnapshotTaken(128, bench.store.durableRoot()));
        assertThat(bench.store.systemEntries()).hasSize(1);
        assertThat(bench.journal.load())
                .singleElement()
                .satisfies(entry -> assertThat(Codec.decodeCheckpointCertificate(entry.content()))
                        .isEqualTo(stable));
        assertThat(bench.journal.truncations).containsExactly(128L);
        assertThat(bench.store.released).containsExactly(128L);
        assertThat(bench.notes).containsExactly(note);
        assertThat(bench.accused).containsExactly(first, second);
    }
}
