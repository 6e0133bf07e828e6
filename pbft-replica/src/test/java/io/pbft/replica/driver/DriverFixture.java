package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.replica.Operation;
import io.pbft.replica.Outbox;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.transfer.MemorySpoolFile;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** A driver with fake dependencies, in a cluster of four replicas and two clients. */
public final class DriverFixture {
    public static final Digest CLUSTER = Digest.of(Bytes.utf8("a cluster of tests"));
    public static final Config CONFIG = new Config(0, new Quorum(4), 2, ProtocolParameters.DEFAULT);
    public static final Ed25519 SCHEME = new Ed25519();
    private static final VerifierContext CONTEXT = new VerifierContext(
            CLUSTER,
            new Quorum(4),
            List.of(key(NodeId.replica(0)), key(NodeId.replica(1)), key(NodeId.replica(2)), key(NodeId.replica(3))),
            List.of(key(NodeId.client(0)), key(NodeId.client(1))),
            ProtocolParameters.DEFAULT,
            Optional.of(NodeId.replica(0)));
    public static final Verifier VERIFIER = verifier(SCHEME);
    /** The reservation left by an earlier process. */
    public static final Reservation FOUND = new Reservation(0, 0);

    public static final Input TICK = new Input.Tick(1_000);

    public final FakeJournal journal = new FakeJournal();
    public final FakeStore store = new FakeStore();
    public final List<Sent> sent = new ArrayList<>();
    public final List<Effect.ReportEvent> notes = new ArrayList<>();
    public final List<Signed<?>> accused = new ArrayList<>();
    public final List<Throwable> halts = new ArrayList<>();

    /** Entries of the form "SEQ STAGE" or "SEQ answered: OPERATIONS". */
    public final List<String> stages = new ArrayList<>();

    public final ScriptedCore core;
    public final ReplicaDriver driver;

    /** A sent message. The recipient of a broadcast is "all". */
    public record Sent(String to, Message message) {}

    /** A state machine that does nothing. */
    public static final StateMachine IDLE = machine((operation, state) -> Bytes.EMPTY);

    /** The apply method of a test state machine. */
    public interface Apply {
        Bytes apply(Operation operation, io.pbft.checkpoint.State state);
    }

    public DriverFixture(Function<Input, List<Effect>> script) {
        this(script, IDLE);
    }

    public DriverFixture(Function<Input, List<Effect>> script, StateMachine stateMachine) {
        core = new ScriptedCore(script);
        driver = new ReplicaDriver(CONFIG, core, FOUND, seams(stateMachine, store, LedgerSink.NONE));
    }

    /** Creates a driver with a ledger, which uses {@code ownStore} instead of {@link #store}. */
    public DriverFixture(Function<Input, List<Effect>> script, StateStore ownStore, LedgerSink ledger) {
        core = new ScriptedCore(script);
        driver = new ReplicaDriver(CONFIG, core, FOUND, seams(IDLE, ownStore, ledger));
    }

    /** A driver whose core emits {@code effects} at its first input and nothing afterwards. */
    public static DriverFixture emitting(StateMachine stateMachine, Effect... effects) {
        List<Effect> once = new ArrayList<>(List.of(effects));
        return new DriverFixture(
                input -> {
                    List<Effect> now = List.copyOf(once);
                    once.clear();
                    return now;
                },
                stateMachine);
    }

    private ReplicaDriver.Dependencies seams(StateMachine stateMachine, StateStore usedStore, LedgerSink ledger) {
        Outbox outbox = new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                sent.add(new Sent(to.toString(), message));
            }

            @Override
            public void broadcast(Message message) {
                sent.add(new Sent("all", message));
            }
        };
        DriverListener listener = new DriverListener() {
            @Override
            public void onCoreEvent(Effect.ReportEvent note) {
                notes.add(note);
            }

            @Override
            public void onEquivocation(Signed<?> first, Signed<?> second) {
                accused.add(first);
                accused.add(second);
            }

            @Override
            public void onStageEntered(long seq, Stage stage) {
                stages.add(seq + " " + stage);
            }

            @Override
            public void onRepliesSent(long seq, int operations) {
                stages.add(seq + " answered: " + operations);
            }

            @Override
            public void onHalted(Throwable cause) {
                halts.add(cause);
            }
        };
        return new ReplicaDriver.Dependencies(
                sealer(NodeId.replica(0)),
                journal,
                usedStore,
                stateMachine,
                outbox,
                listener,
                Runnable::run,
                ledger,
                new MemorySpoolFile(1 << 20),
                false);
    }

    public static StateMachine machine(Apply apply) {
        return new StateMachine() {
            @Override
            public Bytes apply(Operation operation, io.pbft.checkpoint.State state) {
                return apply.apply(operation, state);
            }

            @Override
            public Bytes query(Operation operation, io.pbft.checkpoint.StateView state) {
                return state.get(operation.payload()).orElse(Bytes.EMPTY);
            }
        };
    }

    public static Signer signer(NodeId node) {
        byte[] seed = new byte[Ed25519.PRIVATE_KEY_SIZE];
        seed[0] = (byte) node.index();
        seed[1] = (byte) (node.isReplica() ? 0 : 1);
        return SCHEME.signer(Bytes.wrap(seed));
    }

    public static PublicKey key(NodeId node) {
        return signer(node).publicKey();
    }

    public static Sealer sealer(NodeId node) {
        return new Sealer(CLUSTER, node, signer(node));
    }

    public static <S extends Statement> Signed<S> signed(S statement) {
        return sealer(statement.signer()).seal(statement).message();
    }

    public static Batch batch(int client, long number, String operation) {
        return new Batch(
                1_000,
                List.of(signed(new Request(client, 1L << 20, number, number, -1, List.of(Bytes.utf8(operation))))));
    }

    /** Returns a verifier for this cluster that uses the given signature scheme. */
    public static Verifier verifier(SignatureScheme scheme, int cacheEntriesMax) {
        return new Verifier(CONTEXT, scheme, cacheEntriesMax);
    }

    public static Verifier verifier(SignatureScheme scheme) {
        return new Verifier(CONTEXT, scheme, 1_000);
    }
}
