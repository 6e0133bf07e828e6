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
import io.pbft.protocol.check.MachineErrors;
import io.pbft.replica.Operation;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/** Starts, runs and stops one guest during one operation. */
final class Supervisor {
    /** The minimum time between two automatic starts of a program. */
    static final long RESTART_INTERVAL_MILLIS = 1_000;

    /** The cost of a step in addition to its instructions. It covers scanning the connections and writing the log. */
    static final long STEP_CHARGE = 10_000;

    /** A step that can end with a snapshot may exceed its limit on dirty pages by one part in this many. */
    private static final int OVERSHOOT_DIVISOR = 4;

    private static final int EXIT_REASON_CHARS_MAX = 300;
    private static final int UNSUPPORTED_CALLS_MAX = 256;

    private final String name;
    private final GuestProgress progress;
    private final CachedGuest cache;
    private final Operation operation;
    private final State state;
    private final SnapshotPolicy policy;
    private final KernelVersion kernelVersion;
    private final GuestListener listener;
    private final BatchBudget budget;
    private final HeapQuota quota;

    Supervisor(
            String name,
            GuestProgress progress,
            CachedGuest cache,
            Operation operation,
            State state,
            SnapshotPolicy policy,
            KernelVersion kernelVersion,
            GuestListener listener) {
        this.name = name;
        this.progress = progress;
        this.cache = cache;
        this.operation = operation;
        this.state = state;
        this.policy = policy;
        this.kernelVersion = kernelVersion;
        this.listener = listener;
        this.budget = new BatchBudget(state, operation.seq(), name);
        this.quota = new HeapQuota(state, operation.seq(), policy);
    }

    /** Returns the guest for inspection. */
    Guest guest() {
        return cache.load(progress);
    }

    /** Stores the definition and starts its program at the owner's request. */
    void start(GuestDefinition definition) {
        if (progress.startCount > 0) {
            cache.load(progress);
        }
        state.put(Keys.definition(name), definition.encode());
        progress.stopping = false;
        progress.lastExit = "";
        boot(definition);
        quota.recordLaunch();
        commit();
    }

    /** A start is not a log entry, so it ends with a snapshot. */
    private void boot(GuestDefinition definition) {
        budget.chargeMain(cache.start(progress, definition, kernelVersion, operation.timeMillis(), operation.seed()));
        recordExit();
        snapshot();
    }

    void stop() {
        if (progress.stopping) {
            // Only steps take snapshots, so repeated requests must not extend the log.
            return;
        }
        cache.load(progress);
        progress.stopping = true;
        run(new LogEntry(
                operation.timeMillis(), operation.seed(), 0, 0, Guest.SIGTERM, 0, 0, List.of(), List.of(), List.of()));
        commit();
    }

    private void commit() {
        quota.recordDirty(name, cache.guest().dirtyBytes());
        cache.commit(progress);
    }

    /** Runs a step whose result has space for {@code outputBytes} of output. */
    StepResult step(GuestRequest.Step step, int outputBytes) {
        Sessions.Session session = null;
        if (step.session() != 0) {
            session = progress.sessions.admitStep(step, operation.client());
            if (session == null) {
                return StepResult.OUT_OF_SEQUENCE;
            }
        }
        if (budget.availableInstructions() == 0) {
            return defer(step);
        }
        boolean restart = cache.load(progress).exitStatus() != null && millisUntilDue() == 0;
        if (maySnapshot() && (restart || isSnapshotDue())) {
            if (restart) {
                boot(GuestDefinition.of(state, name));
            } else {
                snapshot();
            }
        } else if (isSnapshotDue()) {
            return defer(step);
        }
        List<Integer> ended =
                progress.sessions.advanceClockAndExpire(operation.timeMillis(), session, step.endsSession());
        LogEntry entry = new LogEntry(
                operation.timeMillis(),
                operation.seed(),
                instructionBudget(),
                outputBytes,
                0,
                operation.client(),
                session == null ? 0 : session.serial,
                step.inputs(),
                step.blockedConnections(),
                ended);
        LogEntry.StepOutcome effect = run(entry);
        budget.charge(STEP_CHARGE + entry.cost(effect));
        if (effect.instructions() > 0) {
            notifyOtherForwarders(session == null ? 0 : session.serial);
        }
        if (isSnapshotDue() && maySnapshot()) {
            snapshot();
        }
        commit();
        boolean busy = effect.truncated() || cache.guest().isRunnable();
        return new StepResult(true, busy, millisUntilDue(), effect.outputs());
    }

    /** Keeps the forwarder's session alive. It uses the stored head, in which the step has not been admitted. */
    private StepResult defer(GuestRequest.Step step) {
        GuestProgress stored = GuestProgress.of(state, name);
        if (stored.sessions.keepAlive(step, operation.client())) {
            state.put(Keys.guestProgress(name), stored.encode());
        }
        return StepResult.DEFERRED;
    }

    /** A guest waits longer for its own last snapshot than the other guests do, so it cannot keep them from theirs. */
    private boolean maySnapshot() {
        return quota.allowsSnapshot() && progress.maySnapshot(operation.seq());
    }

    /** Keeps the dirty pages close to their limit, especially if they would have to wait on the heap for a snapshot. */
    private long instructionBudget() {
        long limit = quota.dirtyLimit(name);
        long headroom =
                Math.max(0, limit - cache.guest().dirtyBytes()) + (maySnapshot() ? limit / OVERSHOOT_DIVISOR : 0);
        return Math.min(
                budget.availableInstructions(), headroom / LogEntry.BYTES_PER_INSTRUCTION + BatchBudget.RESERVE_GRANT);
    }

    private LogEntry.StepOutcome run(LogEntry entry) {
        LogEntry.StepOutcome effect;
        try {
            effect = cache.execute(entry);
        } catch (StorageFailure e) {
            throw e;
        } catch (RuntimeException e) {
            MachineErrors.rethrow(e);
            // Failing the operation would make every retry replay the whole log and fail again.
            listener.emulatorFailed(name, e);
            cache.load(progress);
            LogEntry kill = entry.asKill();
            effect = cache.execute(kill);
            cache.appendToLog(progress, kill, effect);
            progress.lastExit = "killed because of a defect in the emulator; see the log of a replica";
            return effect;
        }
        cache.appendToLog(progress, entry, effect);
        if (effect.instructions() > 0 || entry.signal() != 0) {
            recordExit();
        }
        return effect;
    }

    private void recordExit() {
        Guest.Exit exit = cache.guest().exitStatus();
        if (exit != null) {
            String reason = exit.reason().replaceAll("[^ -~]", "?");
            progress.lastExit = "status " + exit.status() + ": "
                    + reason.substring(0, Math.min(reason.length(), EXIT_REASON_CHARS_MAX));
        }
    }

    /** Returns the time until the guest's next timer or its automatic restart. */
    private int millisUntilDue() {
        long due = cache.guest().deadlineMillis();
        if (cache.guest().exitStatus() != null) {
            due = progress.stopping ? Long.MAX_VALUE : progress.startedMillis + RESTART_INTERVAL_MILLIS;
        }
        return (int) Math.max(0, Math.min(Integer.MAX_VALUE, due - operation.timeMillis()));
    }

    private boolean isSnapshotDue() {
        return cache.guest().dirtyBytes() >= quota.dirtyLimit(name) || policy.isLogFull(progress);
    }

    private void snapshot() {
        // The log occupies the heap too, but it reuses its keys, so an unwritten checkpoint holds at most one log per
        // guest. Charging the sum would count large writes twice, as input and as changed pages.
        long bytes = Math.max(progress.logBytes, cache.snapshot(progress));
        quota.recordSnapshot(bytes);
        budget.chargeMain(bytes / LogEntry.BYTES_PER_INSTRUCTION);
        progress.lastSnapshotSeq = operation.seq();
        progress.snapshotCooldownBatches =
                policy.cooldownBatches(bytes, GuestDefinition.names(state).size());
    }

    /** Notifies the other forwarders that have output waiting. */
    private void notifyOtherForwarders(int ownSerial) {
        if (progress.sessions.all().stream().allMatch(session -> session.serial == ownSerial || session.notified)) {
            return;
        }
        SortedSet<Integer> waiting = new TreeSet<>();
        cache.guest().connectionsWithOutput().forEach(id -> waiting.add(LogEntry.sessionSerialOf(id)));
        for (Sessions.Session session : progress.sessions.all()) {
            if (session.serial != ownSerial && !session.notified && waiting.contains(session.serial)) {
                try {
                    state.emit(GuestRequest.outputEventKey(session.id), Bytes.EMPTY);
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
        GuestStatus.Phase alive = progress.stopping ? GuestStatus.Phase.STOPPING : GuestStatus.Phase.RUNNING;
        GuestStatus.Phase dead = progress.stopping ? GuestStatus.Phase.STOPPED : GuestStatus.Phase.EXITED;
        return new GuestStatus(
                definition.owner(),
                new LaunchSpec(launch.image(), launch.argv(), List.of(), launch.memoryBytes()),
                guest.exitStatus() == null ? alive : dead,
                progress.lastExit,
                guest.listeningPorts(),
                progress.sessions.all().size(),
                guest.connections().size(),
                guest.memoryBytes(),
                progress.startCount,
                progress.stepCount,
                progress.instructions,
                progress.snapshotCount,
                guest.unsupportedCalls().entrySet().stream()
                        .limit(UNSUPPORTED_CALLS_MAX)
                        .map(call -> new GuestStatus.CallCount(call.getKey(), call.getValue()))
                        .toList());
    }
}
