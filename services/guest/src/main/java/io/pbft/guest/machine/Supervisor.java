package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.Guest;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.StepResult;
import io.pbft.replica.Operation;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/** Starts, runs and stops one guest during one operation. */
final class Supervisor {
    /** The minimum time between two automatic starts of a program. */
    static final long RESTART_MILLIS = 1_000;

    /** The cost of a step in addition to its instructions. It covers scanning the connections and writing the log. */
    static final long STEP_CHARGE = 10_000;

    /** A step that can end with a snapshot may exceed its limit on dirty pages by one part in this many. */
    private static final int OVERSHOOT_DIVISOR = 4;

    private static final int TEXT_CHARS_MAX = 300;
    private static final int CALLS_SHOWN_MAX = 256;

    private final String name;
    private final GuestProgress head;
    private final CachedGuest cache;
    private final Operation operation;
    private final State state;
    private final SnapshotPolicy policy;
    private final KernelVersion version;
    private final GuestListener listener;
    private final BatchBudget budget;
    private final HeapQuota quota;

    Supervisor(
            String name,
            GuestProgress head,
            CachedGuest cache,
            Operation operation,
            State state,
            SnapshotPolicy policy,
            KernelVersion version,
            GuestListener listener) {
        this.name = name;
        this.head = head;
        this.cache = cache;
        this.operation = operation;
        this.state = state;
        this.policy = policy;
        this.version = version;
        this.listener = listener;
        this.budget = new BatchBudget(state, operation.seq(), name);
        this.quota = new HeapQuota(state, operation.seq(), policy);
    }

    /** Returns the guest for inspection. */
    Guest guest() {
        return cache.load(head);
    }

    /** Stores the definition and starts its program at the owner's request. */
    void start(GuestDefinition definition) {
        if (head.starts > 0) {
            cache.load(head);
        }
        state.put(Keys.definition(name), definition.encode());
        head.stopping = false;
        head.lastExit = "";
        boot(definition);
        quota.recordLaunch();
        commit();
    }

    /** A start is not a log entry, so it ends with a snapshot. */
    private void boot(GuestDefinition definition) {
        budget.chargeMain(cache.start(head, definition, version, operation.timeMillis(), operation.seed()));
        recordExit();
        snapshot();
    }

    void stop() {
        if (head.stopping) {
            // Only steps take snapshots, so repeated requests must not extend the log.
            return;
        }
        cache.load(head);
        head.stopping = true;
        run(new LogEntry(
                operation.timeMillis(), operation.seed(), 0, 0, Guest.SIGTERM, 0, 0, List.of(), List.of(), List.of()));
        commit();
    }

    private void commit() {
        quota.recordDirty(name, cache.guest().dirtyBytes());
        cache.commit(head);
    }

    /** Runs a step whose result has space for {@code outputBytes} of output. */
    StepResult step(GuestRequest.Step step, int outputBytes) {
        Sessions.Session session = null;
        if (step.session() != 0) {
            session = head.sessions.admit(step, operation.client());
            if (session == null) {
                return StepResult.OUT_OF_SEQUENCE;
            }
        }
        if (budget.grant() == 0) {
            return defer(step);
        }
        boolean restart = cache.load(head).exit() != null && millisUntilDue() == 0;
        if (maySnapshot() && (restart || isSnapshotDue())) {
            if (restart) {
                boot(GuestDefinition.of(state, name));
            } else {
                snapshot();
            }
        } else if (isSnapshotDue()) {
            return defer(step);
        }
        List<Integer> ended = head.sessions.advance(operation.timeMillis(), session, step.last());
        LogEntry entry = new LogEntry(
                operation.timeMillis(),
                operation.seed(),
                grant(),
                outputBytes,
                0,
                operation.client(),
                session == null ? 0 : session.serial,
                step.inputs(),
                step.blocked(),
                ended);
        LogEntry.Effect effect = run(entry);
        budget.charge(STEP_CHARGE + entry.cost(effect));
        if (effect.instructions() > 0) {
            notifyOtherForwarders(session == null ? 0 : session.serial);
        }
        if (isSnapshotDue() && maySnapshot()) {
            snapshot();
        }
        commit();
        boolean busy = effect.truncated() || cache.guest().runnable();
        return new StepResult(true, busy, millisUntilDue(), effect.outputs());
    }

    /** Keeps the forwarder's session alive. It uses the stored head, in which the step has not been admitted. */
    private StepResult defer(GuestRequest.Step step) {
        GuestProgress stored = GuestProgress.of(state, name);
        if (stored.sessions.keepAlive(step, operation.client())) {
            state.put(Keys.head(name), stored.encode());
        }
        return StepResult.DEFERRED;
    }

    /** A guest waits longer for its own last snapshot than the other guests do, so it cannot keep them from theirs. */
    private boolean maySnapshot() {
        return quota.allowsSnapshot() && head.maySnapshot(operation.seq());
    }

    /** Keeps the dirty pages close to their limit, especially if they would have to wait on the heap for a snapshot. */
    private long grant() {
        long limit = quota.dirtyLimit(name);
        long headroom =
                Math.max(0, limit - cache.guest().dirtyBytes()) + (maySnapshot() ? limit / OVERSHOOT_DIVISOR : 0);
        return Math.min(budget.grant(), headroom / LogEntry.BYTES_PER_INSTRUCTION + BatchBudget.RESERVE_GRANT);
    }

    private LogEntry.Effect run(LogEntry entry) {
        LogEntry.Effect effect;
        try {
            effect = cache.execute(entry);
        } catch (StorageFailure e) {
            throw e;
        } catch (RuntimeException e) {
            // Failing the operation would make every retry replay the whole log and fail again.
            listener.emulatorFailed(name, e);
            cache.load(head);
            LogEntry kill = entry.asKill();
            effect = cache.execute(kill);
            cache.append(head, kill, effect);
            head.lastExit = "killed because of a defect in the emulator; see the log of a replica";
            return effect;
        }
        cache.append(head, entry, effect);
        if (effect.instructions() > 0 || entry.signal() != 0) {
            recordExit();
        }
        return effect;
    }

    private void recordExit() {
        Guest.Exit exit = cache.guest().exit();
        if (exit != null) {
            String reason = exit.reason().replaceAll("[^ -~]", "?");
            head.lastExit =
                    "status " + exit.status() + ": " + reason.substring(0, Math.min(reason.length(), TEXT_CHARS_MAX));
        }
    }

    /** Returns the time until the guest's next timer or its automatic restart. */
    private int millisUntilDue() {
        long due = cache.guest().deadlineMillis();
        if (cache.guest().exit() != null) {
            due = head.stopping ? Long.MAX_VALUE : head.startedMillis + RESTART_MILLIS;
        }
        return (int) Math.max(0, Math.min(Integer.MAX_VALUE, due - operation.timeMillis()));
    }

    private boolean isSnapshotDue() {
        return cache.guest().dirtyBytes() >= quota.dirtyLimit(name) || policy.isLogFull(head);
    }

    private void snapshot() {
        // The log occupies the heap too, but it reuses its keys, so an unwritten checkpoint holds at most one log per
        // guest. Charging the sum would count large writes twice, as input and as changed pages.
        long bytes = Math.max(head.logBytes, cache.snapshot(head));
        quota.recordSnapshot(bytes);
        budget.chargeMain(bytes / LogEntry.BYTES_PER_INSTRUCTION);
        head.snapshotSeq = operation.seq();
        head.snapshotBatches =
                policy.batchesAfter(bytes, GuestDefinition.names(state).size());
    }

    /** Notifies the other forwarders that have output waiting. */
    private void notifyOtherForwarders(int own) {
        if (head.sessions.all().stream().allMatch(session -> session.serial == own || session.notified)) {
            return;
        }
        SortedSet<Integer> waiting = new TreeSet<>();
        cache.guest().pending().forEach(id -> waiting.add(LogEntry.serial(id)));
        for (Sessions.Session session : head.sessions.all()) {
            if (session.serial != own && !session.notified && waiting.contains(session.serial)) {
                try {
                    state.emit(GuestRequest.wakeKey(session.id), Bytes.EMPTY);
                    session.notified = true;
                } catch (IllegalStateException e) {
                    // The batch has no space for more events. The forwarder's next heartbeat fetches the output.
                }
            }
        }
    }

    GuestStatus status() {
        GuestDefinition definition = GuestDefinition.of(state, name);
        LaunchSpec launch = definition.launch();
        Guest guest = guest();
        GuestStatus.Phase alive = head.stopping ? GuestStatus.Phase.STOPPING : GuestStatus.Phase.RUNNING;
        GuestStatus.Phase dead = head.stopping ? GuestStatus.Phase.STOPPED : GuestStatus.Phase.EXITED;
        return new GuestStatus(
                definition.owner(),
                new LaunchSpec(launch.image(), launch.argv(), List.of(), launch.memoryBytes()),
                guest.exit() == null ? alive : dead,
                head.lastExit,
                guest.ports(),
                head.sessions.all().size(),
                guest.connections().size(),
                guest.memoryBytes(),
                head.starts,
                head.steps,
                head.instructions,
                head.snapshots,
                guest.unsupportedCalls().entrySet().stream()
                        .limit(CALLS_SHOWN_MAX)
                        .map(call -> new GuestStatus.CallCount(call.getKey(), call.getValue()))
                        .toList());
    }
}
