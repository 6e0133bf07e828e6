package io.pbft.replica;

import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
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
 * Carries out the effects of a replica's core. It is the only class between the protocol and the world, and the same
 * one in a server and in a simulation. It has no thread, no clock and no randomness of its own.
 *
 * <p><b>Order.</b> The core takes one input at a time. Its effects are carried out one after the other, and only when none is
 * left does the core see the next input. What an effect gives rise to at once (an execution, say) becomes an input behind those
 * that wait, so nothing here recurses, however long a chain of causes is:
 *
 * <pre>
 *   handle(input) -> inputs -> core.step -> effects -> carried out -> inputs (Executed, one's own promise, ...) -> ...
 * </pre>
 *
 * <p><b>Promises.</b> A promise goes to the journal, which signs it, makes it durable with its evidence, and then calls
 * back: only then is it sent, and only then does the core learn that it was made. Nothing else in this class sends what
 * the core binds itself to, so that none can leave before it is durable (persist before send). PRE-PREPAREs and
 * PREPAREs do not wait for the disk where a durable {@link Reservation} covers them: after a crash they are not
 * repeated, and no others are given in their place.
 *
 * <p><b>The end.</b> A failing disk, a broken invariant of the core or an {@link Error} of the state machine halts the driver:
 * from then on it takes nothing and sends nothing. There is no way back but a new start from what is durable. The same is true
 * where an era ends: the replica starts anew in the next.
 *
 * <p>NOT thread-safe: one thread calls {@link #handle}, and the callbacks of the journal and of the state store come on it.
 */
public final class ReplicaDriver {
    /**
     * What the driver works with. A server and a simulation differ here and nowhere else.
     *
     * @param sealer signs; used on the journal's thread and on that of {@code replies}
     * @param replies where replies are signed and sent; their order means nothing. {@code Runnable::run} does it at once
     */
    public record Seams(
            Sealer sealer,
            Journal journal,
            StateStore store,
            StateMachine stateMachine,
            Outbox outbox,
            DriverListener listener,
            Executor replies) {}

    /** What all clients together may read outside of the order between two ticks, in bytes of results. */
    public static final long READ_BYTES_MAX = ReadRoom.BYTES_MAX;

    private final Core core;
    private final Seams seams;
    private final PromiseSealer promises;
    private final ReplySealer replies;
    private final Sealer learner;
    private final OperationRunner operations;
    private final QueryMeter queryMeter;
    private final OperationRunner queries;
    private final ReadRoom readRoom;
    private final StateSync stateSync;
    private final StateServer stateServer;
    private final StateRestore stateRestore;
    private final SpentVotes spentVotes;
    private final ReservedVotes reserved;

    /** What the state is that of, once anything was executed or read. */
    private long executedSeq;

    private long executedMillis;

    private final Deque<Input> inputs = new ArrayDeque<>();
    private final Deque<Effect> pending = new ArrayDeque<>();
    private final Effects emitted = new Effects();
    private boolean running;

    /** Read by the replies' executor too. */
    private volatile boolean halted;

    /** One that fetches a state, when it has to, as fast as it can. */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams) {
        this(config, core, found, seams, FetchPace.FULL);
    }

    /**
     * @param found what the journal says that an earlier process had reserved
     * @param pace at which it fetches a state
     */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams, FetchPace pace) {
        this(config, core, found, seams, pace, READ_BYTES_MAX);
    }

    /** @param readBytes see {@link #READ_BYTES_MAX} */
    public ReplicaDriver(Config config, Core core, Reservation found, Seams seams, FetchPace pace, long readBytes) {
        this.core = core;
        this.seams = seams;
        this.promises = new PromiseSealer(config.self(), seams.sealer().in(config.era()));
        this.replies = new ReplySealer(config.self(), seams.sealer());
        this.learner = seams.sealer().asLearner();
        this.operations = new OperationRunner(seams.stateMachine(), seams.store(), seams.listener()::failed);
        this.queryMeter = new QueryMeter(seams.stateMachine());
        this.queries = new OperationRunner(queryMeter, seams.store(), seams.listener()::failed);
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
                this::handle,
                pace);
        seams.store().pauses(pace::await);
        this.stateServer = new StateServer(seams.store(), seams.outbox(), tickMillis);
        this.stateRestore = new StateRestore(
                config.self(), config.era().members(), tickMillis, seams.store(), seams.outbox(), notes);
    }

    /** Takes an input and carries out all that follows from it at once. Does nothing once halted. */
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

    /** Stops for good; on the thread that calls {@link #handle}. The first cause counts. */
    public void halt(Throwable cause) {
        inputs.clear();
        pending.clear();
        stateSync.stop();
        if (!halted) {
            halted = true;
            seams.listener().halted(cause);
        }
    }

    /** Any thread may ask. */
    public boolean halted() {
        return halted;
    }

    /** What need not be verified, nor handed to {@link #handle}. Any thread may ask. */
    public SpentVotes spentVotes() {
        return spentVotes;
    }

    public ReplicaReport report() {
        return core.report();
    }

    /** See {@link Core#waiting}. On the thread that calls {@link #handle}, or after its end. */
    public List<Signed<Request>> waiting() {
        return core.waiting();
    }

    /** See {@link Core#waitingOf}; reads that were dropped count too. On the thread that calls {@link #handle}. */
    public int waitingOf(int client) {
        return core.waitingOf(client) + readRoom.inVain(client);
    }

    /** How far a state transfer is; nothing when there is none. On the thread that calls {@link #handle}. */
    public Optional<TransferReport> transfer() {
        return stateSync.report();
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

    /** Ends, and leaves the rest to the one that begins in the next era. */
    private void cross(Link link) {
        // Where it cannot be written down this ends as any other failure of the disk.
        seams.listener().crosses(link);
        inputs.clear();
        pending.clear();
        stateSync.stop();
        halted = true;
    }

    /** State transfer is between the stores of replicas: the core asks for it and learns its end, its messages are not for it. */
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
                    .checkpoint(e.seq(), e.systemChanges(), root -> handle(new Input.SnapshotTaken(e.seq(), root)));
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
            throw new IllegalStateException("an effect that nobody carries out: " + effect);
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
     * The process ends in order: nothing leaves from here on, and what the journal holds once it is closed is all that this
     * process promised. So what it reserved need not hold for the next.
     */
    public void rest() {
        if (!halted) {
            reserved.atRest()
                    .ifPresent(left -> seams.journal().append(() -> List.of(ReservedVotes.entry(left)), () -> {}));
        }
    }

    /**
     * A promise on its way through the journal, whose thread signs it before the driver's thread sends it. One that need not
     * wait for the disk is signed where it is sent.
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

    /** The state has gone on since, and its client may have other rights: the answer is what one that came now would get. */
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

    /** Returns the cost in bytes: the operation, and either its result or the state that it read, whichever is larger. */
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
        // The proof goes first, so that what it makes superfluous is never gone before it is there.
        keepProof(stable);
        seams.journal().truncate(stable.seq());
        stateServer.release(stable);
        seams.listener().stable(stable);
    }
}
