package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.replica.frontend.Upload;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.CallWork;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Executes the operations and queries of a {@link TreeMachine}. */
public final class TreeExecutor implements StateMachine {
    /** Limits on the work of one heartbeat: sessions to expire, and container or TTL nodes to check. */
    private static final int EXPIRED_SESSIONS_MAX = 200;

    private static final int EXPIRY_CHECKS_MAX = 100;

    /** ZooKeeper's default for {@code znode.container.checkIntervalMs}, which also applies to TTL nodes. */
    private static final int EXPIRY_INTERVAL_MILLIS = 60_000;

    private final boolean expiresNodesOnceAMinute;

    public TreeExecutor(boolean expiresNodesOnceAMinute) {
        this.expiresNodesOnceAMinute = expiresNodesOnceAMinute;
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        // Sessions, heartbeats and the event log must work at the size limit, so only writes to nodes are checked.
        return state.sizeLimit().exempt(() -> execute(operation, state));
    }

    private Bytes execute(Operation operation, State state) {
        TreeRequest request = authorizeAndDecode(operation);
        return switch (request) {
            case TreeRequest.Writes(long speaker, List<TreeRequest.SessionWrite> writes) ->
                change(operation, state, speaker, run -> writes.forEach(write -> run.write(write, speaker)));
            case TreeRequest.Part(long speaker, int part, Bytes content) ->
                change(operation, state, speaker, run -> run.uploadOf(speaker).add(part, content));
            case TreeRequest.Whole(long speaker, int parts) ->
                change(operation, state, speaker, run -> run.writeUpload(speaker, parts));
            case TreeRequest.Beat beat ->
                change(operation, state, beat.speaker(), run -> run.heartbeat(beat, expiresNodesOnceAMinute));
            case TreeRequest.Entries _, TreeRequest.Log _ -> read(request, state);
        };
    }

    private static Bytes change(
            Operation operation, State state, long frontEndId, Consumer<OperationExecution> action) {
        OperationExecution run = new OperationExecution(operation, state);
        action.accept(run);
        return run.commitAndEncodeResult(state, frontEndId);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return read(authorizeAndDecode(operation), state);
    }

    private static TreeRequest authorizeAndDecode(Operation operation) {
        if (operation.rights().readOnly() || !operation.rights().prefixes().isEmpty()) {
            throw new IllegalStateException("client " + operation.client()
                    + " may only read, or only use some keys; a front end for ZooKeeper needs one without such limits");
        }
        return TreeRequest.decode(operation.payload());
    }

    private static Bytes read(TreeRequest request, StateView state) {
        TreeCounters counters =
                state.get(Keys.COUNTERS).map(TreeCounters::decode).orElseGet(TreeCounters::new);
        return switch (request) {
            case TreeRequest.Entries(Bytes from) -> page(state, counters, Bytes.EMPTY, from);
            case TreeRequest.Log(long block, int part) -> page(state, counters, Keys.LOG, Keys.log(block, part));
            case TreeRequest.Writes _, TreeRequest.Part _, TreeRequest.Whole _, TreeRequest.Beat _ ->
                throw new IllegalArgumentException("this changes the tree, so it must be ordered");
        };
    }

    /** Returns as many entries as fit into one result. Log entries are included only if {@code prefix} selects them. */
    private static Bytes page(StateView state, TreeCounters counters, Bytes prefix, Bytes from) {
        List<StateView.Entry> page = new ArrayList<>();
        int capacity = TreeResult.Page.BYTES_MAX;
        Bytes next = from;
        while (true) {
            List<StateView.Entry> chunk = state.scan(prefix, next, 16);
            CallWork.ofThisThread().addScanned(chunk.size());
            for (StateView.Entry entry : chunk) {
                boolean end = prefix.isEmpty() && entry.key().startsWith(Keys.LOG);
                capacity -= TreeResult.Page.sizeOf(entry);
                if (end || capacity < 0) {
                    return new TreeResult.Page(counters.lastZxid, counters.oldestZxid, !end, page).encode();
                }
                page.add(entry);
            }
            if (chunk.size() < 16) {
                return new TreeResult.Page(counters.lastZxid, counters.oldestZxid, false, page).encode();
            }
            next = StateBuffer.keyPlusZeroByte(chunk.get(chunk.size() - 1).key());
        }
    }

    /** The execution of one ordered operation. */
    private static final class OperationExecution {
        private final Operation operation;
        private final long availableBytes;
        private final StateBuffer stateBuffer;
        private final TreeCounters counters;
        private final Tree tree;
        private final SessionClock clock;
        private final Sessions sessions;
        private final List<Bytes> events = new ArrayList<>();

        OperationExecution(Operation operation, State state) {
            this.operation = operation;
            this.availableBytes = state.sizeLimit().availableBytes();
            this.stateBuffer = new StateBuffer(state, availableBytes != Long.MAX_VALUE);
            this.tree = new Tree(stateBuffer);
            Optional<Bytes> counted = stateBuffer.get(Keys.COUNTERS);
            this.counters = counted.map(TreeCounters::decode).orElseGet(TreeCounters::new);
            if (counted.isEmpty()) {
                tree.createBuiltInNodes();
                stateBuffer.commit();
                if (CallContext.current().followsRestore()) {
                    RestoredTree.advance(counters, state, operation.timeMillis());
                }
            }
            this.clock = new SessionClock(stateBuffer, Keys.FRONT_ENDS, counters.clock);
            this.sessions = new Sessions(stateBuffer, clock, tree);
        }

        Upload uploadOf(long frontEndId) {
            if (!clock.isRegistered(frontEndId, operation.client())) {
                throw new IllegalStateException("this front end has not been heard of lately");
            }
            return new Upload(stateBuffer, Keys.UPLOADS, frontEndId);
        }

        void writeUpload(long frontEndId, int parts) {
            Bytes whole = uploadOf(frontEndId).assemble(parts);
            if (whole.size() > TreeRequest.LARGE_BYTES_MAX) {
                throw new IllegalArgumentException(
                        "a write has at most " + TreeRequest.LARGE_BYTES_MAX + " bytes, not " + whole.size());
            }
            WireReader in = new WireReader(whole);
            TreeRequest.SessionWrite write = TreeCodec.readSessionWrite(in);
            in.requireEnd();
            write(write, frontEndId);
        }

        void write(TreeRequest.SessionWrite write, long frontEndId) {
            stateBuffer.commit();
            Tree.WriteStamp now = allocateWriteStamp();
            long session = write.session();
            int error = Errors.OK;
            List<WriteOutcome> outcomes = List.of();
            try {
                if (write.write() instanceof Write.OpenSession open) {
                    session = sessions.open(open, frontEndId, operation.client(), now.zxid());
                } else if (write.write() instanceof Write.MoveSession move) {
                    sessions.move(move, session, frontEndId, operation.client());
                } else {
                    sessions.requireOwner(write, frontEndId, operation.client());
                    outcomes = run(write, now);
                }
            } catch (TreeError e) {
                stateBuffer.rollback();
                error = e.code();
            }
            recordEvent(now, frontEndId, write.number(), session, write.write().opcode(), error, outcomes);
        }

        private List<WriteOutcome> run(TreeRequest.SessionWrite write, Tree.WriteStamp now) {
            Caller caller = new Caller(write.ids(), operation.client());
            if (write.write() instanceof Write.CloseSession) {
                return sessions.end(write.session(), now);
            }
            if (write.write() instanceof Write.Multi multi) {
                return multi(multi.parts(), caller, write.session(), now);
            }
            WriteOutcome outcome = runWithinSizeLimit(write.write(), caller, write.session(), now);
            return List.of(new WriteOutcome(outcome.opcode(), outcome.error(), outcome.path(), Optional.empty()));
        }

        /** Executes a write to a node, which fails if it grows the state beyond the size limit. */
        private WriteOutcome runWithinSizeLimit(Write write, Caller caller, long session, Tree.WriteStamp now) {
            long before = stateBuffer.growthBytes();
            WriteOutcome outcome = tree.run(write, caller, session, now);
            if (stateBuffer.growthBytes() > Math.max(before, availableBytes)) {
                throw new TreeError(Errors.QUOTA_EXCEEDED);
            }
            return outcome;
        }

        /**
         * Executes a multi atomically. If a part fails, the earlier parts report OK and the later parts report
         * RuntimeInconsistency, as in ZooKeeper.
         */
        private List<WriteOutcome> multi(List<Write> parts, Caller caller, long session, Tree.WriteStamp now) {
            List<WriteOutcome> outcomes = new ArrayList<>(parts.size());
            for (Write part : parts) {
                try {
                    outcomes.add(runWithinSizeLimit(part, caller, session, now));
                } catch (TreeError e) {
                    stateBuffer.rollback();
                    int failed = outcomes.size();
                    outcomes.replaceAll(done -> WriteOutcome.failed(Errors.OK));
                    outcomes.add(WriteOutcome.failed(e.code()));
                    for (int i = failed + 1; i < parts.size(); i++) {
                        outcomes.add(WriteOutcome.failed(Errors.RUNTIME_INCONSISTENCY));
                    }
                    break;
                }
            }
            return outcomes;
        }

        /** Advances the session clock, and then deletes expired sessions, containers and TTL nodes. */
        void heartbeat(TreeRequest.Beat beat, boolean onceAMinute) {
            long minuteBefore = counters.clock.millis() / EXPIRY_INTERVAL_MILLIS;
            clock.heartbeat(beat.speaker(), beat.clockMillis(), operation.client(), operation.timeMillis());
            for (long session : sessions.findExpiredAndEvict(EXPIRED_SESSIONS_MAX)) {
                Tree.WriteStamp now = allocateWriteStamp();
                recordEvent(now, 0, 0, session, Write.CLOSE_SESSION, Errors.OK, sessions.end(session, now));
            }
            // A check of all nodes starts with each minute of the clock, and may need several heartbeats.
            boolean inProgress = !counters.expiryScanKey.isEmpty();
            if (!onceAMinute || inProgress || counters.clock.millis() / EXPIRY_INTERVAL_MILLIS > minuteBefore) {
                expireNodes();
            }
            stateBuffer.commit();
        }

        private void expireNodes() {
            for (String path : tree.findExpiredNodes(counters, operation.timeMillis(), EXPIRY_CHECKS_MAX)) {
                Tree.WriteStamp now = allocateWriteStamp();
                recordEvent(now, 0, 0, 0, Write.DELETE, Errors.OK, List.of(tree.remove(path, tree.node(path), now)));
            }
        }

        private Tree.WriteStamp allocateWriteStamp() {
            counters.lastZxid++;
            return new Tree.WriteStamp(counters.lastZxid, operation.timeMillis());
        }

        private void recordEvent(
                Tree.WriteStamp now,
                long frontEndId,
                long number,
                long session,
                int opcode,
                int error,
                List<WriteOutcome> outcomes) {
            events.add(TreeCodec.encode(new TreeEvent(
                    now.zxid(),
                    now.timeMillis(),
                    frontEndId,
                    number,
                    session,
                    opcode,
                    error,
                    outcomes,
                    stateBuffer.commit().stream()
                            .filter(change -> Keys.isMirrored(change.key()))
                            .toList())));
        }

        Bytes commitAndEncodeResult(State state, long frontEndId) {
            stateBuffer.commit();
            stateBuffer.writeTo(state);
            TreeLog.append(state, counters, events);
            state.put(Keys.COUNTERS, counters.encode());
            if (!events.isEmpty()) {
                state.emit(ChangeNotice.KEY, new ChangeNotice(frontEndId, counters.lastZxid).encode());
            }
            return TreeResult.WriteResult.encode(counters.lastZxid, counters.clock.frontEndCount(), events);
        }
    }
}
