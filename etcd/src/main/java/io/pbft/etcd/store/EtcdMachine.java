package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Command;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.List;
import java.util.Optional;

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
        Bytes result = new Execution(operation, state, meta, quotaBytes).run(command);
        if (!isReadOnly(command)) {
            state.put(Keys.META, meta.encode());
        }
        if (meta.revision > before) {
            WireWriter revision = new WireWriter();
            revision.i64(meta.revision);
            state.emit(Keys.META, revision.toBytes());
        }
        return result;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        Command command = command(operation);
        if (!isReadOnly(command)) {
            throw new IllegalArgumentException("this request writes, so it must be ordered");
        }
        return new Execution(operation, new ReadOnly(state), Meta.read(state), quotaBytes).run(command);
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

    /** Lets queries use the same code as operations. */
    private record ReadOnly(StateView view) implements State {
        @Override
        public Optional<Bytes> get(Bytes key) {
            return view.get(key);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            return view.scan(prefix, from, limit);
        }

        @Override
        public void put(Bytes key, Bytes value) {
            throw new IllegalStateException("a query cannot write");
        }

        @Override
        public boolean delete(Bytes key) {
            throw new IllegalStateException("a query cannot write");
        }
    }
}
