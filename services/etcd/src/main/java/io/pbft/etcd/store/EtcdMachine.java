package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.CallContext;
import java.util.OptionalLong;

/**
 * The state machine behind the etcd front end. Host it as the service {@value #SERVICE}:
 *
 * <pre>{@code
 * Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine())
 * }</pre>
 *
 * <p>An etcd error, such as a missing lease, is a regular result. An operation fails only if it is malformed, or if its
 * client has restricted permissions. An operation that changes keys emits one event, whose body is the new revision.
 */
public final class EtcdMachine implements StateMachine {
    public static final String SERVICE = "etcd";

    private static final long QUOTA_BYTES = LargeDelete.BYTES_MAX;

    /** A restore advances the revision by at least this much in case the clock is behind. */
    private static final long RESTORE_REVISION_JUMP_MIN = 1_000_000_000;

    /** 2025-01-01T00:00:00Z. */
    private static final long RESTORE_ORIGIN_MILLIS = 1_735_689_600_000L;

    /** Exceeds the long-term write rate of a cluster. At this rate, positions last until the year 2114. */
    private static final long REVISIONS_PER_MILLI = 50;

    /** Leaves revisions for the future even if the clock of a restore is wrong. */
    private static final long RESTORE_CLOCK_REVISION_MAX = HistoryPosition.revision(Long.MAX_VALUE) / 8 * 7;

    private final long quotaBytes;
    private final boolean hasIndex;

    /** Creates version 3 of the service, which stores up to 2 GiB. */
    public EtcdMachine() {
        this(QUOTA_BYTES);
    }

    /**
     * Creates version 3 with a smaller quota.
     *
     * @param quotaBytes the size above which puts and lease grants fail. It must be the same on all replicas
     */
    public EtcdMachine(long quotaBytes) {
        this(quotaBytes, true);
    }

    private EtcdMachine(long quotaBytes, boolean hasIndex) {
        if (quotaBytes > QUOTA_BYTES) {
            throw new IllegalArgumentException("the quota may be at most " + QUOTA_BYTES + " bytes, not " + quotaBytes);
        }
        this.quotaBytes = quotaBytes;
        this.hasIndex = hasIndex;
    }

    /**
     * Creates version 2, whose results and state equal those of release 0.3.0. It has no index of the keys, so it counts
     * them one by one and cannot delete large ranges. Version 3 can continue on its state without a migration, because
     * heartbeats build the index.
     */
    public static EtcdMachine version2() {
        return new EtcdMachine(QUOTA_BYTES, false);
    }

    /**
     * Moves a restored state to a revision that no client has seen, and compacts the history up to it. The original
     * cluster may have run long after the backup, and the backup may have been restored before, so the revision derives
     * from the time. Afterwards, the state needs version 3.
     *
     * @return the new revision, or empty if the service has never been used
     */
    public static OptionalLong advanceAfterRestore(State state, long nowMillis) {
        if (state.get(Keys.META).isEmpty()) {
            return OptionalLong.empty();
        }
        return OptionalLong.of(advance(StoreMetadata.read(state, true), state, nowMillis));
    }

    private static long advance(StoreMetadata meta, State state, long nowMillis) {
        long byClock = (nowMillis - RESTORE_ORIGIN_MILLIS) * REVISIONS_PER_MILLI;
        meta.revision =
                Math.max(meta.revision + RESTORE_REVISION_JUMP_MIN, Math.min(byClock, RESTORE_CLOCK_REVISION_MAX));
        meta.compactRevision = meta.revision;
        state.put(Keys.META, meta.encode());
        return meta.revision;
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        // Deletes, compactions and heartbeats write too, so the cluster's size limit only lowers the quota.
        return state.sizeLimit().exempt(() -> execute(operation, state));
    }

    private Bytes execute(Operation operation, State state) {
        Command command = authorizeAndDecode(operation);
        StoreMetadata meta = StoreMetadata.read(state, hasIndex);
        if (CallContext.current().followsRestore() && state.get(Keys.META).isEmpty()) {
            advance(meta, state, operation.timeMillis());
        }
        long quota = meta.usedBytes
                + Math.min(quotaBytes - meta.usedBytes, state.sizeLimit().availableBytes());
        long before = meta.revision;
        // Only one heartbeat in a batch cleans up. Its result is too small to be rejected and rolled back.
        boolean cleans = isHeartbeat(command) && meta.cleanupSeq != operation.seq();
        if (cleans) {
            meta.cleanupSeq = operation.seq();
        }
        int units = cleans ? CommandBudget.BULK_UNITS : CommandBudget.OPERATION_UNITS;
        Bytes result = new CommandExecution(operation, state, meta, quota, units).run(command, cleans);
        if (!isReadOnly(command)) {
            state.put(Keys.META, meta.encode());
        }
        if (meta.revision > before) {
            emitRevision(meta.revision, state);
        }
        return result;
    }

    private static void emitRevision(long revision, State state) {
        WireWriter body = new WireWriter();
        body.i64(revision);
        try {
            state.emit(Keys.META, body.toBytes());
        } catch (IllegalStateException batchIsFull) {
            // Front ends learn the revision from their next heartbeat, whereas a failure would roll back the work.
        }
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        Command command = authorizeAndDecode(operation);
        if (!isReadOnly(command)) {
            throw new IllegalArgumentException("this request writes, so it must be ordered");
        }
        return new CommandExecution(
                        operation, state, StoreMetadata.read(state, hasIndex), quotaBytes, CommandBudget.BULK_UNITS)
                .run(command, false);
    }

    private static Command authorizeAndDecode(Operation operation) {
        if (operation.rights().readOnly() || !operation.rights().prefixes().isEmpty()) {
            throw new IllegalStateException("client " + operation.client()
                    + " has restricted permissions, but the etcd front end needs a client without restrictions");
        }
        return Command.decode(operation.payload());
    }

    private static boolean isReadOnly(Command command) {
        return command instanceof Command.Batch batch && batch.calls().stream().allMatch(Call::isReadOnly);
    }

    private static boolean isHeartbeat(Command command) {
        return command instanceof Command.Batch batch
                && batch.calls().size() == 1
                && batch.calls().get(0) instanceof Call.Heartbeat;
    }
}
