package io.pbft.replica;

import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.transfer.StateRestore;
import io.pbft.replica.transfer.StateServer;
import io.pbft.replica.transfer.StateSync;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Executes the effects of a replica's core. The driver is the only connection between the protocol and its environment,
 * and servers and the simulator use the same class. It has no threads, clock or randomness of its own.
 *
 * <p><b>Ordering.</b> The core processes one input at a time, and all effects of an input are executed in order before
 * the next input. If an effect produces an input immediately, such as an execution result, that input is queued. Long
 * chains of events therefore never recurse:
 *
 * <pre>
 * handle(input) -> inputs -> core.step -> effects -> executed -> inputs (Executed, own promise, ...) -> ...
 * </pre>
 *
 * <p><b>Promises.</b> A promise is signed and written to the journal with its evidence. Only when the journal reports
 * it durable does the driver send it and feed it back to the core (persist before send). There is no other path for
 * sending promises. PRE-PREPAREs and PREPAREs that a durable {@link Reservation} covers do not wait for the disk. After
 * a crash, the replica neither repeats those votes nor casts different ones in their place.
 *
 * <p><b>Halting.</b> A disk failure, a violated core invariant or an {@link Error} in the state machine halts the
 * driver. A halted driver ignores all input and sends nothing, and the replica must restart from its durable state. The
 * driver also stops at the end of an era, and the replica starts a new driver for the next era.
 *
 * <p>Not thread-safe. {@link #handle} and the callbacks of the journal and the state store must run on the same thread.
 */
public final class ReplicaDriver {
    /**
     * The driver's dependencies, which are the only difference between a server and a simulation.
     *
     * @param sealer signs messages; also used on the journal's thread and by {@code replies}
     * @param replies signs and sends replies, in any order. {@code Runnable::run} does so on the driver's thread
     */
    public record Seams(
            Sealer sealer,
            Journal journal,
            StateStore store,
            StateMachine stateMachine,
            Outbox outbox,
            DriverListener listener,
            Executor replies) {}

    /** The limit on result bytes of unordered reads per tick, for all clients together. */
    public static final long READ_BYTES_MAX = ReadRoom.BYTES_MAX;

    private final Core core;
    private final Seams seams;
    private final PromiseSealer promises;
    private final ReplySealer replies;
    private final Sealer learner;
    private final ActiveSettings settings;
    private final OperationRunner operations;
    private final QueryMeter queryMeter;
    private final OperationRunner queries;
    private final ReadRoom readRoom;
    private final StateSync stateSync;
    private final StateServer stateServer;
    private final StateRestore stateRestore;
    private final SpentVotes spentVotes;
    private final ReservedVotes reserved;

    /** The sequence number of the current state. It is set by the first execution or query. */
    private long executedSeq;

    private long executedMillis;

    private final Deque<Input> inputs = new ArrayDeque<>();
    private final Deque<Effect> pending = new ArrayDeque<>();
    private final Effects emitted = new Effects();
    private boolean running;

    /** Volatile because the reply executor also reads it. */
    private volatile boolean halted;

    /** Creates a driver that runs state transfers at full speed. */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams) {
        this(config, core, found, seams, FetchPace.FULL);
    }

    /**
     * Creates a driver with the default read budget.
     *
     * @param found the reservation that an earlier process left in the journal
     * @param pace throttles state transfers
     */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams, FetchPace pace) {
        this(config, core, found, seams, pace, READ_BYTES_MAX);
    }

    /** Creates a driver with a read budget of {@code readBytes}; see {@link #READ_BYTES_MAX}. */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams, FetchPace pace, long readBytes) {
        this.core = core;
        this.seams = seams;
        this.promises = new PromiseSealer(config.self(), seams.sealer().in(config.era()));
        this.replies = new ReplySealer(config.self(), seams.sealer());
        this.learner = seams.sealer().asLearner();
        this.settings = new ActiveSettings(seams.store(), seams.sealer().clusterId());
        this.operations = new OperationRunner(seams.stateMachine(), seams.store(), settings, seams.listener()::failed);
        this.queryMeter = new QueryMeter(seams.stateMachine());
        this.queries = new OperationRunner(queryMeter, seams.store(), settings, seams.listener()::failed);
        this.readRoom = new ReadRoom(config.parameters(), readBytes);
        this.reserved = new ReservedVotes(found);
        this.spentVotes = new SpentVotes(config.parameters().window());
        spentVotes.stable(core.report().stableCheckpoint());
        int tickMillis = config.parameters().tickMillis();
        StateSync.Notes notes = (event, seq, detail) ->
                seams.listener().note(new Effect.Note(event, core.report().view(), seq, detail));
        this.stateSync = new StateSync(
                config.self(),
                config.era().members(),
                tickMillis,
                seams.store(),
                seams.outbox(),
                notes,
                this::installed,
                pace);
        seams.store().pauses(pace::await);
        this.stateServer = new StateServer(seams.store(), seams.outbox(), tickMillis);
        this.stateRestore = new StateRestore(
                config.self(), config.era().members(), tickMillis, seams.store(), seams.outbox(), notes);
    }

    /** Processes an input and all of its immediate consequences. Does nothing if the driver has halted. */
    public void handle(Input input) {
        if (halted) {
            return;
        }
        inputs.add(input);
        if (running) {
            return;
        }
        running = true;
        try {
            work();
        } catch (Throwable cause) {
            halt(cause);
        } finally {
            running = false;
        }
    }

    /** Halts the driver permanently. Only the first cause is reported. Must be called on the driver's thread. */
    public void halt(Throwable cause) {
        inputs.clear();
        pending.clear();
        stateSync.stop();
        if (!halted) {
            halted = true;
            seams.listener().halted(cause);
        }
    }

    /** Returns whether the driver has halted. Thread-safe. */
    public boolean halted() {
        return halted;
    }

    /** Returns the filter for messages that need not be verified or passed to {@link #handle}. Thread-safe. */
    public SpentVotes spentVotes() {
        return spentVotes;
    }

    public ReplicaReport report() {
        return core.report();
    }

    /** See {@link Core#waiting}. Must be called on the driver's thread, or after that thread has ended. */
    public List<Signed<Request>> waiting() {
        return core.waiting();
    }

    /** Returns {@link Core#waitingOf} plus a charge for dropped reads. Must be called on the driver's thread. */
    public int waitingOf(int client) {
        return core.waitingOf(client) + readRoom.inVain(client);
    }

    /** Returns the progress of the current state transfer, if any. Must be called on the driver's thread. */
    public Optional<TransferReport> transfer() {
        return stateSync.report();
    }

    /** Returns the settings as of the last executed operation. Thread-safe. */
    public ClusterSettings settings() {
        return settings.get();
    }

    private void installed(Input.StateInstalled state) {
        settings.reload(state.system());
        handle(state);
    }

    private void work() {
        while (!halted) {
            Effect effect = pending.poll();
            if (effect != null) {
                carryOut(effect);
                continue;
            }
            Input input = inputs.poll();
            if (input == null) {
                return;
            }
            if (!forStateSync(input)) {
                core.step(input, emitted);
                pending.addAll(emitted.drain());
            }
        }
    }

    /** Stops this driver at the era boundary. The next era's driver takes over. */
    private void cross(Link link) {
        // If the listener cannot persist the link, it throws and the driver halts, as after any disk failure.
        seams.listener().crosses(link);
        inputs.clear();
        pending.clear();
        stateSync.stop();
        halted = true;
    }

    /**
     * Handles state transfer messages, which bypass the core. The core only starts a transfer and receives its result.
     * Returns whether the input was consumed.
     */
    private boolean forStateSync(Input input) {
        if (input instanceof Input.Tick) {
            readRoom.tick(this::answerLate);
            stateSync.tick();
            spentVotes.farBehind(stateSync.isOvertaken() && core.report().status() == ReplicaReport.Status.REJOINING);
            stateServer.tick();
            if (!stateSync.isAtWork()) {
                stateRestore.tick();
            }
            return false;
        }
        if (!(input instanceof Input.Received received)) {
            return false;
        }
        if (received.message().message() instanceof StateFetch fetch) {
            stateServer.onFetch(received.message().from().index(), fetch);
            return true;
        }
        if (received.message().message() instanceof StateNodes nodes) {
            int from = received.message().from().index();
            if (stateSync.isAtWork()) {
                stateSync.onNodes(from, nodes);
            } else {
                stateRestore.onNodes(from, nodes);
            }
            return true;
        }
        return false;
    }

    private void carryOut(Effect effect) {
        if (effect instanceof Effect.Bind e) {
            bind(e.promise());
        } else if (effect instanceof Effect.Send e) {
            seams.outbox().send(e.to(), e.message());
        } else if (effect instanceof Effect.Broadcast e) {
            seams.outbox().broadcast(e.message());
        } else if (effect instanceof Effect.Verify e) {
            seams.listener().completes(e.from(), e.proposal());
        } else if (effect instanceof Effect.Execute e) {
            execute(e);
        } else if (effect instanceof Effect.Reply e) {
            reply(e);
        } else if (effect instanceof Effect.Ask e) {
            seams.outbox().broadcast(learner.seal(e.request()).message());
        } else if (effect instanceof Effect.Query e) {
            query(e);
        } else if (effect instanceof Effect.TakeSnapshot e) {
            seams.store()
                    .checkpoint(
                            e.seq(),
                            settings.addTo(e.systemChanges()),
                            root -> handle(new Input.SnapshotTaken(e.seq(), root)));
        } else if (effect instanceof Effect.InstallState e) {
            readRoom.drop();
            stateSync.start(e.checkpoint());
        } else if (effect instanceof Effect.KeepProof e) {
            keepProof(e.stable());
        } else if (effect instanceof Effect.Truncate e) {
            truncate(e.stable());
        } else if (effect instanceof Effect.Accuse e) {
            seams.listener().accuse(e.first(), e.second());
        } else if (effect instanceof Effect.Contradicts e) {
            seams.listener().contradicts(e.client());
        } else if (effect instanceof Effect.Serve e) {
            seams.listener().serves(e.keys(), e.successions());
        } else if (effect instanceof Effect.Note e) {
            seams.listener().note(e);
        } else if (effect instanceof Effect.Cross e) {
            cross(e.link());
        } else {
            throw new IllegalStateException("unknown effect type: " + effect);
        }
    }

    private void execute(Effect.Execute batch) {
        spentVotes.executed(batch.seq(), batch.seed());
        seams.listener().enters(batch.seq(), Stage.EXECUTE);
        List<Input.Result> results = operations.run(batch);
        executedSeq = batch.seq();
        executedMillis = batch.timeMillis();
        batch.calls().forEach(call -> readRoom.serves(call.client()));
        seams.listener().enters(batch.seq(), Stage.REPLY);
        handle(new Input.Executed(batch.seq(), results));
    }

    private void bind(Promise promise) {
        if (promise instanceof Promise.CommitTo commit) {
            spentVotes.prepared(commit.commit());
            seams.listener().enters(commit.commit().seq(), Stage.JOURNAL);
            bindVote(promise, commit.commit());
        } else if (promise instanceof Promise.Propose propose) {
            bindVote(promise, propose.prePrepare());
        } else if (promise instanceof Promise.AgreeTo agree) {
            bindVote(promise, agree.prepare());
        } else {
            waitForDisk(new Bound(promise, Optional.empty()));
        }
    }

    private void bindVote(Promise promise, Vote vote) {
        if (vote instanceof Commit || !reserved.cover(vote)) {
            waitForDisk(new Bound(promise, reserved.with(vote)));
        } else {
            Bound bound = new Bound(promise, Optional.empty());
            seams.journal().appendReserved(bound.get());
            bound.run();
        }
    }

    private void waitForDisk(Bound bound) {
        seams.journal().append(bound, bound);
    }

    /**
     * Releases this process's reservation during a graceful shutdown. No further messages may be sent after this call.
     * The closed journal then contains every promise of this process, so the next process does not need the
     * reservation.
     */
    public void rest() {
        if (!halted) {
            reserved.atRest()
                    .ifPresent(left -> seams.journal().append(() -> List.of(ReservedVotes.entry(left)), () -> {}));
        }
    }

    /**
     * A promise that is being journaled. The journal's thread signs it, and the driver's thread then sends it. A
     * promise that does not wait for the disk is signed on the driver's thread.
     */
    private final class Bound implements Supplier<List<JournalEntry>>, Runnable {
        private final Promise promise;
        private final Optional<Reservation> reservation;
        private Optional<Verified<?>> message = Optional.empty();

        Bound(Promise promise, Optional<Reservation> reservation) {
            this.promise = promise;
            this.reservation = reservation;
        }

        @Override
        public List<JournalEntry> get() {
            PromiseSealer.Sealed sealed = promises.seal(promise);
            message = sealed.message();
            if (reservation.isEmpty()) {
                return sealed.entries();
            }
            List<JournalEntry> entries = new ArrayList<>(sealed.entries());
            entries.add(ReservedVotes.entry(reservation.get()));
            return entries;
        }

        @Override
        public void run() {
            if (halted || message.isEmpty()) {
                return;
            }
            reservation.ifPresent(reserved::durable);
            Verified<?> kept = message.get();
            try {
                leaves(promise);
                send(promise, kept.message());
            } catch (Throwable cause) {
                halt(cause);
            }
            handle(new Input.Received(kept));
        }
    }

    private void send(Promise promise, Message kept) {
        if (promise instanceof Promise.Propose propose && !propose.held().isEmpty()) {
            Proposal proposal = (Proposal) kept;
            Map<Integer, Outline> outlines = new TreeMap<>();
            propose.held().forEach((backup, held) -> outlines.put(backup, Outline.of(proposal, held)));
            seams.outbox().propose(proposal, outlines);
        } else {
            seams.outbox().broadcast(kept);
        }
    }

    private void leaves(Promise promise) {
        if (promise instanceof Promise.Propose propose) {
            seams.listener().enters(propose.prePrepare().seq(), Stage.PREPARE);
        } else if (promise instanceof Promise.AgreeTo agree) {
            seams.listener().enters(agree.prepare().seq(), Stage.PREPARE);
        } else if (promise instanceof Promise.CommitTo commit) {
            seams.listener().enters(commit.commit().seq(), Stage.COMMIT);
        }
    }

    private void reply(Effect.Reply effect) {
        seams.replies().execute(() -> {
            if (!halted && !effect.answers().isEmpty()) {
                replies.seal(effect, seams.outbox()::send);
                seams.listener()
                        .answered(
                                effect.answers().get(0).seq(), effect.answers().size());
            }
        });
    }

    private void query(Effect.Query query) {
        executedSeq = query.seq();
        executedMillis = query.timeMillis();
        if (readRoom.admits(query)) {
            readRoom.take(query.client(), answer(query));
        }
    }

    /** Runs a queued query against the current state, with the client's current permissions. */
    private int answerLate(Effect.Query query) {
        return core.mayRead(query.client())
                .map(rights -> answer(new Effect.Query(
                        query.client(),
                        query.nonce(),
                        executedSeq,
                        executedMillis,
                        query.full(),
                        query.operation(),
                        rights)))
                .orElse(0);
    }

    /**
     * Returns the cost in bytes: the operation, and either its result or the state that it read, whichever is larger.
     */
    private int answer(Effect.Query query) {
        Input.Result result = queries.query(query);
        Digest digest = Digest.of(result.content());
        Optional<Bytes> content = query.full() ? Optional.of(result.content()) : Optional.empty();
        seams.outbox()
                .send(
                        NodeId.client(query.client()),
                        new ReadReply(
                                query.nonce(), query.seq(), query.timeMillis(), result.outcome(), digest, content));
        return query.operation().size() + Math.max(result.content().size(), queryMeter.bytesRead());
    }

    private void keepProof(CheckpointCertificate stable) {
        spentVotes.stable(stable.seq());
        seams.journal().append(() -> List.of(PromiseSealer.stable(stable)), () -> {});
    }

    private void truncate(CheckpointCertificate stable) {
        // Journal the certificate first, so that it is durable before the entries that it supersedes are deleted.
        keepProof(stable);
        seams.journal().truncate(stable.seq());
        stateServer.release(stable);
        seams.listener().stable(stable);
    }
}
