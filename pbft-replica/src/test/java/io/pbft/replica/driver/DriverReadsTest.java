package io.pbft.replica.driver;

import static io.pbft.replica.driver.DriverFixture.TICK;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.OwnRights;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests unordered reads and their rate limit. */
class DriverReadsTest {
    @Test
    void queryReadsTheStateButCannotModifyIt() {
        StateMachine cheating = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                if (operation.payload().toUtf8().equals("cheat")) {
                    ((State) state).put(Bytes.utf8("k"), Bytes.utf8("forged"));
                }
                return state.get(Bytes.utf8("k")).orElseThrow();
            }
        };
        DriverFixture bench = DriverFixture.emitting(
                cheating,
                new Effect.RunQuery(1, 11, 4, 400, true, Bytes.utf8("read")),
                new Effect.RunQuery(1, 12, 4, 400, false, Bytes.utf8("read")),
                new Effect.RunQuery(1, 13, 4, 400, true, Bytes.utf8("cheat")));
        bench.store.state.put(Bytes.utf8("k"), Bytes.utf8("v"));
        bench.driver.handle(TICK);
        Digest value = Digest.of(Bytes.utf8("v"));
        assertThat(bench.sent)
                .startsWith(
                        new DriverFixture.Sent(
                                "client-1",
                                new ReadReply(11, 4, 400, Outcome.EXECUTED, value, Optional.of(Bytes.utf8("v")))),
                        new DriverFixture.Sent(
                                "client-1", new ReadReply(12, 4, 400, Outcome.EXECUTED, value, Optional.empty())));
        assertThat(((ReadReply) bench.sent.get(2).message()).outcome()).isEqualTo(Outcome.FAILED);
        assertThat(bench.store.state.entries).containsEntry(Bytes.utf8("k"), Bytes.utf8("v"));
    }

    private static Effect certified(long nonce, long seq) {
        var certification = Optional.of(new ReadRequest.Certification(7, 900, 0));
        return new Effect.RunQuery(
                1, nonce, seq, 400, true, Bytes.utf8("k"), Rights.ALL, Ownership.NONE, true, certification);
    }

    @Test
    void certifiedReadsOfOnePassShareASignature() {
        DriverFixture bench = new DriverFixture(input -> List.of(certified(((Input.Tick) input).wallMillis(), 4)));

        bench.driver.sharingSignatures(
                () -> IntStream.range(0, 3).forEach(i -> bench.driver.handle(new Input.Tick(i))));

        Reply reply = (Reply) bench.sent.getFirst().message();
        assertThat(bench.sent).hasSize(1);
        assertThat(reply.type()).isEqualTo(MessageType.CERTIFIED_REPLY);
        assertThat(reply.items()).hasSize(3);
        assertThat(ReadLeaf.of(reply.items().getLast().leaf()))
                .isEqualTo(new ReadLeaf(
                        1, 2, 7, 0, 900, Digest.of(Bytes.utf8("k")), Outcome.EXECUTED, Digest.of(Bytes.EMPTY)));
    }

    @Test
    void certifiedReadIsSignedOnlyOnceItsStateIsConfirmed() {
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, certified(1, 4));
        bench.core.firstHeldSeq = 4;
        bench.driver.handle(TICK);
        assertThat(bench.sent).isEmpty();

        bench.core.firstHeldSeq = 5;
        bench.driver.handle(TICK);
        assertThat(bench.sent).hasSize(1);
    }

    @Test
    void failureOfThisReplicaIsNeverCertified() {
        List<Runnable> failures = List.of(
                () -> {
                    throw new OutOfMemoryError();
                },
                () -> {
                    throw new IllegalStateException(new StackOverflowError());
                });
        for (Runnable failure : failures) {
            StateMachine failing = new StateMachine() {
                @Override
                public Bytes apply(Operation operation, State state) {
                    return Bytes.EMPTY;
                }

                @Override
                public Bytes query(Operation operation, StateView state) {
                    failure.run();
                    return Bytes.EMPTY;
                }
            };
            DriverFixture bench = DriverFixture.emitting(failing, certified(1, 4));
            bench.driver.handle(TICK);
            assertThat(bench.sent).isEmpty();
        }
    }

    private static List<ReadReply> readReplies(DriverFixture bench) {
        return bench.sent.stream()
                .filter(sent -> sent.to().equals("client-1"))
                .map(sent -> (ReadReply) sent.message())
                .toList();
    }

    /** Without the limit, reads could occupy a replica for seconds and cause a view change. */
    @Test
    void readsBeyondTheTickBudgetAreQueued() {
        Bytes key = Bytes.utf8("k");
        int bytes = 200_000;
        int reads = 30;
        int perTick = (int) (ReadThrottle.BYTES_PER_TICK_MAX / bytes) + 1;
        List<Effect> first = new ArrayList<>();
        for (int nonce = 0; nonce < reads; nonce++) {
            first.add(new Effect.RunQuery(1, nonce, 4, 400, true, key));
        }
        Effect execute = new Effect.Execute(
                5, 500, Digest.ZERO, List.of(new Effect.OperationCall(1, Bytes.utf8("put"))), ResultBudget.UNBOUNDED);
        List<List<Effect>> steps = new ArrayList<>(List.of(first, List.of(execute)));
        DriverFixture bench = new DriverFixture(
                input -> input instanceof Input.Tick && !steps.isEmpty() ? steps.remove(0) : List.of());
        bench.store.state.put(key, Bytes.wrap(new byte[bytes]));
        bench.driver.handle(TICK);
        assertThat(readReplies(bench)).hasSize(perTick).allMatch(reply -> reply.seq() == 4);
        bench.driver.handle(TICK);
        bench.driver.handle(TICK);
        bench.driver.handle(TICK);
        assertThat(readReplies(bench))
                .as("replies in request order")
                .extracting(ReadReply::nonce)
                .containsExactlyElementsOf(LongStream.range(0, reads).boxed().toList());
        assertThat(readReplies(bench).get(perTick).seq()).isEqualTo(4);
        assertThat(readReplies(bench).get(reads - 1).seq()).isEqualTo(5);
        assertThat(readReplies(bench).get(reads - 1).timeMillis()).isEqualTo(500);
    }

    @Test
    void activeWritersReduceTheReadShare() {
        List<Effect> reads = new ArrayList<>();
        for (int nonce = 0; nonce < 30; nonce++) {
            reads.add(new Effect.RunQuery(1, nonce, 4, 400, true, Bytes.utf8("k")));
        }
        List<Effect.OperationCall> calls = IntStream.range(2, 12)
                .mapToObj(client -> new Effect.OperationCall(client, Bytes.utf8("put")))
                .toList();
        Effect execute = new Effect.Execute(5, 500, Digest.ZERO, calls, ResultBudget.UNBOUNDED);
        List<List<Effect>> steps = new ArrayList<>(List.of(List.of(execute), reads));
        DriverFixture bench = new DriverFixture(
                input -> input instanceof Input.Tick && !steps.isEmpty() ? steps.remove(0) : List.of());
        bench.store.state.put(Bytes.utf8("k"), Bytes.wrap(new byte[100_000]));
        bench.driver.handle(TICK);
        bench.driver.handle(TICK);
        assertThat(readReplies(bench)).hasSize((int) (ReadThrottle.BYTES_PER_TICK_MAX / 10 / 100_000) + 1);
    }

    /** Submits 60 reads, most of which are queued, then emits {@code then}, and returns the number of replies. */
    private static int answered(Consumer<DriverFixture> meanwhile, Effect... then) {
        Bytes key = Bytes.utf8("k");
        List<Effect> effects = new ArrayList<>();
        for (int nonce = 0; nonce < 60; nonce++) {
            effects.add(new Effect.RunQuery(1, nonce, 4, 400, true, key));
        }
        effects.addAll(List.of(then));
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, effects.toArray(Effect[]::new));
        bench.store.state.put(key, Bytes.wrap(new byte[200_000]));
        bench.driver.handle(TICK);
        meanwhile.accept(bench);
        for (int i = 0; i < 5; i++) {
            bench.driver.handle(TICK);
        }
        return readReplies(bench).size();
    }

    /** During a state transfer only the store knows which state is current, and a revoked client may not read. */
    @Test
    void queuedReadsAreDroppedOnStateTransferOrRevocation() {
        int atOnce = 11;
        CheckpointCertificate stable = new CheckpointCertificate(128, Digest.ZERO, List.of());
        assertThat(answered(bench -> {})).isEqualTo(60);
        assertThat(answered(bench -> assertThat(bench.halts).isEmpty(), new Effect.InstallState(stable)))
                .isEqualTo(atOnce);
        assertThat(answered(bench -> bench.core.mayRead = Optional.empty())).isEqualTo(atOnce);
    }

    @Test
    void queryOfAServiceWithoutWorkLimitsCanBeLong() {
        StateMachine searching = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.utf8(""
                        + IntStream.range(0, 15_000)
                                .filter(i -> state.get(Bytes.utf8("k" + i)).isPresent())
                                .count());
            }
        };
        Effect query = new Effect.RunQuery(1, 0, 4, 400, true, Bytes.utf8("k"));
        DriverFixture bench = DriverFixture.emitting(searching, query, query);
        bench.driver.handle(TICK);
        assertThat(readReplies(bench)).hasSize(1);
    }

    @Test
    void readOfOwnRightsIsNotChargedForTheWorkOfTheLastCall() {
        Effect query = new Effect.RunQuery(1, 0, 4, 400, true, OwnRights.QUERY);
        DriverFixture bench = DriverFixture.emitting(DriverFixture.IDLE, query, query);
        CallWork.ofThisThread().addMetered(10_000_000, 0);
        bench.driver.handle(TICK);
        assertThat(readReplies(bench)).hasSize(2);
    }

    @Test
    void queryWithAShortResultIsChargedForTheStateThatItReads() {
        StateMachine counting = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.utf8(
                        "" + state.get(operation.payload()).orElseThrow().size());
            }
        };
        Bytes key = Bytes.utf8("k");
        DriverFixture bench = DriverFixture.emitting(
                counting,
                IntStream.range(0, 30)
                        .mapToObj(nonce -> new Effect.RunQuery(1, nonce, 4, 400, true, key))
                        .toArray(Effect[]::new));
        bench.store.state.put(key, Bytes.wrap(new byte[200_000]));
        bench.driver.handle(TICK);
        assertThat(readReplies(bench)).hasSize((int) (ReadThrottle.BYTES_PER_TICK_MAX / 200_000) + 1);
    }
}
