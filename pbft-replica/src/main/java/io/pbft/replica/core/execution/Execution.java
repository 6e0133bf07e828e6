package io.pbft.replica.core.execution;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.Registry;
import io.pbft.replica.core.state.AnswerQuota;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Executes what committed, in order and once, and answers clients. However a decision arrives, it ends here: there is
 * one {@code lastExecuted}, which moves by one, or to an installed checkpoint. NOT thread-safe.
 */
public final class Execution {
    /** Settled requests of one client that are answered again within one tick. */
    public static final int ANSWERS_AGAIN_PER_TICK = 16;

    /** Request timeouts for which the null requests up to one checkpoint count as progress where the log is filling up. */
    public static final int ROOM_TIMEOUTS = 8;

    /** What an answer takes besides its result, about: the leaf, its path and a share of the signature. */
    private static final int ANSWER_BYTES = 512;

    /** The quota charge for signing a reply, which takes about as long as hashing this many bytes. */
    public static final int SIGNATURE_BYTES = 16 << 10;

    /** Of a list of who is registered, besides what it lists. */
    private static final int PAGE_HEAD_BYTES = 32;

    /** A result no longer than its digest is sent by everyone. */
    private static final int SMALL_RESULT_BYTES = 2 * Digest.SIZE;

    static final Bytes TIME_KEY = Bytes.utf8("T");

    private static final Bytes STANDING = new AdminOperation.Standing().encode();

    /** A batch that runs now. */
    private record Running(
            long seq, Digest digest, Batch batch, List<Request> requests, List<ClientTable.Planned> planned) {}

    private final ReplicaState state;
    private @Nullable Running running;
    private final WaitingReads reads = new WaitingReads();
    private long executedOperations;

    /** The view and the checkpoint interval of the last null request that made room, and when they began to. */
    private long roomView = Slot.NEVER;

    private long roomInterval;
    private long roomSinceTick;

    /** Whether verifier and transport have to learn who is served. */
    private boolean servesOthers = true;

    private long answeredAgainTick;
    private final TreeMap<Integer, Integer> answeredAgain = new TreeMap<>();
    private final AnswerQuota quota;

    /** The roots of checkpoints taken here that are not below the stable one. */
    public final TreeMap<Long, Digest> roots = new TreeMap<>();

    public Execution(ReplicaState state) {
        this.state = state;
        this.quota = new AnswerQuota(state);
    }

    /** Checkpoints whose snapshot is on its way to the disk. */
    private final TreeSet<Long> snapshots = new TreeSet<>();

    public boolean takesSnapshots() {
        return !snapshots.isEmpty();
    }

    public void snapshotTaken(long seq) {
        snapshots.remove(seq);
    }

    public boolean isRunning() {
        return running != null;
    }

    public long executedOperations() {
        return executedOperations;
    }

    /** Begins the next batch when it is there and nothing else runs. */
    public void runNext(Effects out) {
        if (servesOthers && state.registry.exists()) {
            out.add(new Effect.Serve(state.registry.keys(), state.registry.successions()));
        }
        servesOthers = false;
        if (state.registry.hasBegun(state.lastExecuted)) {
            state.note(
                    out, CoreEvent.ADMINISTRATORS_BEGAN, state.lastExecuted, "clients change while the cluster runs");
        }
        if (running != null || state.installing != null) {
            return;
        }
        Slot slot = state.slots.get(state.lastExecuted + 1);
        if (slot == null) {
            return;
        }
        Batch batch = slot.executable();
        CommitCertificate committed = slot.committed();
        if (batch == null || committed == null) {
            return;
        }
        // The null request leaves the agreed time alone; a time that would go back counts as the one before.
        long timeMillis = Math.max(state.agreedTimeMillis, batch.timeMillis());
        state.agreedTimeMillis = timeMillis;
        ExecutionParameters terms = ExecutionParameters.at(state.config.terms(), slot.seq);
        state.clients.under(state.registry.isInForce(slot.seq) ? terms.forClients(state.registry.clients()) : terms);
        state.events.under(terms.eventBytesMax(), slot.seq);
        List<Request> requests = admitted(slot.seq, batch);
        List<ClientTable.Planned> planned = new ArrayList<>();
        List<Effect.Call> calls = new ArrayList<>();
        TreeSet<Integer> clients = new TreeSet<>();
        for (Request request : requests) {
            clients.add(request.client());
            for (ClientTable.Planned operation : state.clients.admit(slot.seq, timeMillis, request)) {
                planned.add(operation);
                if (operation.refused() == null && isForService(slot.seq, operation)) {
                    calls.add(new Effect.Call(
                            request.client(), operation.operation(), state.registry.rights(request.client())));
                }
            }
        }
        running = new Running(slot.seq, committed.digest(), batch, requests, planned);
        out.add(new Effect.Execute(slot.seq, timeMillis, committed.digest(), calls, state.clients.room(clients)));
    }

    /**
     * What of a batch is executed. A request that is not signed with the key that its client has now is taken out before
     * anything else looks at it: it gets no answer, uses up no number, begins no session and is no progress.
     */
    private List<Request> admitted(long seq, Batch batch) {
        List<Request> admitted = new ArrayList<>(batch.requests().size());
        for (int i = 0; i < batch.requests().size(); i++) {
            if (state.registry.admits(seq, batch, i)) {
                admitted.add(batch.requests().get(i).statement());
            } else {
                state.ignore("ordered under a key that its client does not have now");
            }
        }
        return admitted;
    }

    private static boolean isAdministrators(Request request) {
        return request.client() >= Administrators.FIRST_ID;
    }

    /** Whether the application runs it, and not the registry. */
    private boolean isForService(long seq, ClientTable.Planned planned) {
        return !isAdministrators(planned.request())
                || state.registry.isForService(seq, planned.operation(), state.agreedTimeMillis);
    }

    /**
     * Where the log is filling up, null requests are how it gets empty, and where all wait for a number they lead to it: that
     * is progress, for as long as a checkpoint interval of them takes on a slow network, and no longer. A correct primary
     * orders nothing between them while the log is full, so a request in their midst gives a lying one no more time.
     */
    private boolean makesRoom(long seq, Batch batch) {
        if (!batch.requests().isEmpty() || !(state.logSize.fillsUp() || state.awaitsNumber())) {
            return false;
        }
        long interval = state.config.checkpointFrom(seq);
        if (roomView != state.view() || roomInterval != interval) {
            roomView = state.view();
            roomInterval = interval;
            roomSinceTick = state.tick;
        }
        long patience = (long) ROOM_TIMEOUTS * state.patienceTicks(state.parameters.requestTimeoutMillis());
        return state.tick - roomSinceTick < patience;
    }

    public void onExecuted(Input.Executed executed, Effects out) {
        Running done = InvariantViolation.present(running, "what was executed was running");
        InvariantViolation.check(done.seq() == executed.seq(), "what was executed was to be executed");
        running = null;
        List<Effect.UnsignedReply> answers = new ArrayList<>(done.planned().size());
        int next = 0;
        int served = -1;
        List<ClientTable.Planned> administrators = new ArrayList<>();
        for (ClientTable.Planned planned : done.planned()) {
            Outcome refused = planned.refused();
            if (refused != null) {
                answers.add(answer(planned, cached(done.seq(), planned, refused, Bytes.EMPTY)));
                continue;
            }
            if (!isForService(done.seq(), planned)) {
                administrators.add(planned);
                continue;
            }
            Input.Result result = executed.results().get(next++);
            ClientTable.Cached reply = cached(done.seq(), planned, result.outcome(), result.content());
            state.clients.executed(planned, reply);
            state.events.add(
                    done.seq(), state.agreedTimeMillis, planned.request().client(), result.events());
            answers.add(answer(planned, reply));
            if (planned.request().client() != served) {
                served = planned.request().client();
                state.queue.served(served, state.tick);
            }
        }
        InvariantViolation.check(next == executed.results().size(), "each call has one result");
        // Behind all others: these found room for their results before any of this was there.
        for (ClientTable.Planned planned : administrators) {
            answers.add(answer(planned, administer(done.seq(), planned)));
        }
        executedOperations += next + administrators.size();
        // A null request is no progress. Nor is a request that was executed before, or never will be, unless somebody
        // here waits for it: anybody can keep old requests, and a primary that orders nothing else would never be
        // replaced.
        boolean progress = next > 0 || !administrators.isEmpty();
        for (Request request : done.requests()) {
            if (state.queue.contradicts(request)) {
                state.contradicts(request, out);
            }
            progress |= state.queue.executed(request, state.tick);
        }
        state.lastExecuted = done.seq();
        Slot slot = state.slots.get(done.seq());
        if (slot != null) {
            slot.archive();
        }
        if (progress || makesRoom(done.seq(), done.batch())) {
            state.progressTick = state.tick;
            if (state.normal()) {
                state.progressed = true;
                state.failedViews = 0;
            }
        }
        if (!answers.isEmpty()) {
            out.add(new Effect.Reply(state.view(), answers));
        }
        if (state.config.isCheckpoint(done.seq())) {
            Map<Bytes, Optional<Bytes>> changes = state.clients.checkpoint(state.agreedTimeMillis);
            state.events.trim();
            // A backup that waits for what the primary has given up would read no more from its client.
            state.queue.dropSettled(state.clients);
            takeSnapshot(done.seq(), changes, out);
        } else if (state.statesDiffer && DivergenceRecovery.isTry(state, done.seq(), done.batch())) {
            takeSnapshot(done.seq(), state.clients.drainChanges(), out);
        }
    }

    private void takeSnapshot(long seq, Map<Bytes, Optional<Bytes>> changes, Effects out) {
        state.registry.drain(seq, changes);
        state.events.drain(changes);
        changes.put(TIME_KEY, Optional.of(ClientTable.numbers(state.agreedTimeMillis)));
        snapshots.add(seq);
        out.add(new Effect.TakeSnapshot(seq, changes));
    }

    /** A change by an administrator holds from the next batch on. */
    private ClientTable.Cached administer(long seq, ClientTable.Planned planned) {
        int client = planned.request().client();
        ResultBudget room = state.clients.room(Collections.singleton(client));
        // Whoever fills what all share must not keep administrators from finding out whom to revoke.
        Map<Integer, PublicKey> learners = state.registry.learners();
        boolean hasRoom = room.meter().take(client, AdminResult.Page.BYTES);
        long pageBytes = hasRoom ? AdminResult.Page.BYTES : room.share() - PAGE_HEAD_BYTES;
        Registry.Executed executed =
                state.registry.execute(seq, client, planned.operation(), state.agreedTimeMillis, pageBytes);
        executed.changed().ifPresent(this::hasAnotherKey);
        learnersAreOthers(learners);
        Bytes result = executed.result();
        boolean fits = room.meter().take(client, result.size());
        ClientTable.Cached reply = fits
                ? cached(seq, planned, Outcome.EXECUTED, result)
                : cached(seq, planned, Outcome.RESULTS_FULL, Bytes.EMPTY);
        state.clients.executed(planned, reply);
        return reply;
    }

    /**
     * What waits was verified with the key of before, and must not be proposed under another. Whoever has none any more never
     * gets one again: nobody may ask for what it was answered.
     */
    private void hasAnotherKey(int client) {
        servesOthers = true;
        state.queue.forget(client);
        if (!state.registry.serves(client)) {
            state.clients.forgetClient(client);
        }
    }

    /** The same where a plan says who is to join. What they were answered stays: more of theirs may run in this batch. */
    private void learnersAreOthers(Map<Integer, PublicKey> before) {
        servesOthers(before, state.registry.learners());
    }

    /** The same where the registry came with another state. */
    private void registryReplaced(Map<Integer, PublicKey> before) {
        servesOthers(before, state.registry.keys());
        servesOthers |= !state.registry.successions().isEmpty();
    }

    private void servesOthers(Map<Integer, PublicKey> before, Map<Integer, PublicKey> after) {
        if (!after.equals(before)) {
            servesOthers = true;
            before.forEach((client, key) -> {
                if (!key.equals(after.get(client))) {
                    state.queue.forget(client);
                }
            });
        }
    }

    private ClientTable.Cached cached(long seq, ClientTable.Planned planned, Outcome outcome, Bytes result) {
        return new ClientTable.Cached(seq, state.agreedTimeMillis, Digest.of(planned.operation()), outcome, result);
    }

    private Effect.UnsignedReply answer(ClientTable.Planned planned, ClientTable.Cached reply) {
        Request request = planned.request();
        return answer(request.client(), request.epoch(), planned.number(), reply, isFull(request, reply));
    }

    /** Whether this replica sends the result, and not its digest alone: so do all where the one that was named is no member. */
    private boolean isFull(Request request, ClientTable.Cached reply) {
        return !state.members.has(request.replier())
                || request.replier() == state.self
                || reply.result().size() <= SMALL_RESULT_BYTES;
    }

    private static Effect.UnsignedReply answer(
            int client, long epoch, long number, ClientTable.Cached reply, boolean full) {
        return new Effect.UnsignedReply(
                client,
                epoch,
                number,
                reply.seq(),
                reply.timeMillis(),
                reply.operation(),
                reply.outcome(),
                reply.result(),
                full);
    }

    /**
     * Answers again what was executed of {@code request} and is still remembered (TOCS'02, section 2.3.1). A bounded number of
     * times a tick for each client: an answer costs a signature, and an old request costs its sender nothing.
     */
    public void answerAgain(Request request, Effects out) {
        if (answeredAgainTick != state.tick) {
            answeredAgainTick = state.tick;
            answeredAgain.clear();
        }
        if (answeredAgain.merge(request.client(), 1, Integer::sum) > ANSWERS_AGAIN_PER_TICK
                || !quota.isLeft(request.client())) {
            state.ignore("a settled request is repeated too often");
            return;
        }
        if (state.clients.contradicts(request)) {
            // Its client has no use for the answer to another operation.
            state.contradicts(request, out);
            return;
        }
        List<Effect.UnsignedReply> answers = new ArrayList<>();
        for (long number = request.first(); number <= request.last(); number++) {
            ClientTable.Cached reply = state.clients.cached(request.client(), request.epoch(), number);
            if (reply != null) {
                boolean full = isFull(request, reply);
                answers.add(answer(request.client(), request.epoch(), number, reply, full));
                // The result is hashed again even if only its digest is sent.
                quota.draw(request.client(), ANSWER_BYTES + reply.result().size());
            }
        }
        if (!answers.isEmpty()) {
            out.add(new Effect.Reply(state.view(), answers));
        }
    }

    /** A client has the digest of a result and wants the result. */
    public void onReplyFetch(NodeId client, long epoch, long number, Effects out) {
        ClientTable.Cached reply = state.clients.cached(client.index(), epoch, number);
        if (reply == null) {
            state.ignore("REPLY-FETCH for what is not remembered");
            return;
        }
        if (!quota.isLeft(client.index())) {
            state.ignore("REPLY-FETCH asks for too much");
            return;
        }
        quota.draw(client.index(), SIGNATURE_BYTES + reply.result().size());
        out.add(new Effect.Reply(state.view(), List.of(answer(client.index(), epoch, number, reply, true))));
    }

    /**
     * A query outside of the order. One that must be up to date waits until everything is executed for which this replica had
     * promised COMMIT when it came: a quorum promised COMMIT for every write that a client was told of, so any quorum of such
     * answers has a correct one among them that has seen the write.
     */
    public void onRead(NodeId client, ReadRequest request, Effects out) {
        if (state.status() == ReplicaReport.Status.REJOINING) {
            state.ignore("READ-REQUEST while rejoining");
        } else if (client.index() >= Administrators.FIRST_ID) {
            standing(client, request, out);
        } else if (state.isAtBorder() || !state.registry.plans().mayRead(request.era())) {
            // Its client would count answers of two eras, and miss what the later one has decided.
            state.ignore("READ-REQUEST across the border of an era");
        } else if (running == null
                && state.installing == null
                && (!request.upToDate() || state.lastExecuted >= state.commitPromised)) {
            query(client.index(), request, out);
        } else {
            long running = this.running == null ? 0 : this.running.seq();
            long promised = request.upToDate() ? state.commitPromised : 0;
            CheckpointCertificate installing = state.installing;
            long installed = installing == null ? 0 : installing.seq();
            long afterSeq = Math.max(installed, Math.max(running, promised));
            if (!reads.add(new WaitingReads.Waiting(afterSeq, client.index(), request))) {
                state.ignore("READ-REQUEST while too many wait");
            }
        }
    }

    /**
     * Administrators ask which era is in force, and nothing else, outside of the order: where the members of a new one need the
     * newest of them to order anything, that one is started with the answer.
     */
    private void standing(NodeId administrator, ReadRequest request, Effects out) {
        if (!state.registry.serves(administrator.index())
                || !request.operation().equals(STANDING)) {
            state.ignore("READ-REQUEST of an administrator");
            return;
        }
        Bytes result = state.registry.plans().standing().encode();
        out.add(new Effect.Send(
                administrator,
                new ReadReply(
                        request.nonce(),
                        state.lastExecuted,
                        state.agreedTimeMillis,
                        Outcome.EXECUTED,
                        Digest.of(result),
                        request.full() ? Optional.of(result) : Optional.empty())));
    }

    /**
     * Answers the reads whose time has come. They wait in the order of what they wait for. None is answered while the state is
     * being replaced: the one before may be known to be wrong, and which of the two is there the store alone knows.
     */
    public void answerReads(Effects out) {
        if (state.installing != null) {
            return;
        }
        for (var read = reads.poll(state.lastExecuted); read != null; read = reads.poll(state.lastExecuted)) {
            query(read.client(), read.request(), out);
        }
    }

    private void query(int reader, ReadRequest request, Effects out) {
        // It may have been served when it asked.
        if (!state.registry.serves(reader)) {
            state.ignore("READ-REQUEST of a client that is not served");
            return;
        }
        out.add(new Effect.Query(
                reader,
                request.nonce(),
                state.lastExecuted,
                state.agreedTimeMillis,
                request.full(),
                request.operation(),
                state.registry.rights(reader)));
    }

    /** See {@link io.pbft.replica.core.Core#mayRead}: as {@link #onRead} and {@link #query} have it for a read that comes now. */
    public Optional<Rights> mayRead(int client) {
        boolean answers =
                state.status() != ReplicaReport.Status.REJOINING && state.installing == null && !state.isAtBorder();
        return answers && state.registry.serves(client) ? Optional.of(state.registry.rights(client)) : Optional.empty();
    }

    /** What the system's entries of a state say; 0 where they say nothing. */
    public static long agreedTimeMillis(List<StateView.Entry> system) {
        for (StateView.Entry entry : system) {
            if (entry.key().equals(TIME_KEY)) {
                return entry.value().asReadOnlyBuffer().getLong();
            }
        }
        return 0;
    }

    /** The state is now that of the checkpoint at {@code seq}, whatever was executed before. */
    public void restart(long seq, Digest root, List<StateView.Entry> system) {
        InvariantViolation.check(running == null, "nothing runs while the state is replaced");
        snapshots.clear();
        state.lastExecuted = seq;
        state.progressTick = state.tick;
        state.clients.load(system);
        state.events.load(system);
        state.events.under(ExecutionParameters.at(state.config.terms(), seq + 1).eventBytesMax(), seq + 1);
        if (state.registry.exists()) {
            Map<Integer, PublicKey> before = state.registry.keys();
            state.registry.load(system);
            registryReplaced(before);
        }
        state.agreedTimeMillis = agreedTimeMillis(system);
        roots.tailMap(seq, false).clear();
        roots.put(seq, root);
        state.queue.dropSettled(state.clients);
    }
}
