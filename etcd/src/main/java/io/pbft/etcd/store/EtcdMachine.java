package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Command;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;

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

    private static final long QUOTA_BYTES = 2L << 30;

    private final long quotaBytes;

    /** Creates a state machine that stores up to 2 GiB. */
    public EtcdMachine() {
        this(QUOTA_BYTES);
    }

    /**
     * Creates a state machine with a different quota.
     *
     * @param quotaBytes the size above which puts and lease grants fail. It must be the same on all replicas
     */
    public EtcdMachine(long quotaBytes) {
        this.quotaBytes = quotaBytes;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Command command = command(operation);
        Meta meta = Meta.read(state);
        long before = meta.revision;
        // Only one heartbeat in a batch cleans up. Its result is too small to be rejected and rolled back.
        boolean cleans = isHeartbeat(command) && meta.cleanupSeq != operation.seq();
        if (cleans) {
            meta.cleanupSeq = operation.seq();
        }
        int units = cleans ? Budget.BULK_UNITS : Budget.OPERATION_UNITS;
        Bytes result = new Execution(operation, state, meta, quotaBytes, units).run(command, cleans);
        if (!isReadOnly(command)) {
            state.put(Keys.META, meta.encode());
        }
        if (meta.revision > before) {
            announce(meta.revision, state);
        }
        return result;
    }

    private static void announce(long revision, State state) {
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
        Command command = command(operation);
        if (!isReadOnly(command)) {
            throw new IllegalArgumentException("this request writes, so it must be ordered");
        }
        return new Execution(operation, state, Meta.read(state), quotaBytes, Budget.BULK_UNITS).run(command, false);
    }

    private static Command command(Operation operation) {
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
                && batch.calls().get(0) instanceof Call.Beat;
    }
}
