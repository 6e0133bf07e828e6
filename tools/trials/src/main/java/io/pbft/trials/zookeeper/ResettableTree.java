package io.pbft.trials.zookeeper;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.util.List;

/** Extends the ZooKeeper tree with a reset operation, so that consecutive tests can reuse one cluster. */
final class ResettableTree implements StateMachine {
    /** The encoded reset operation. */
    static final Bytes RESET_OPERATION = Service.prefix(TreeRequest.SERVICE).concat(Bytes.utf8("empty"));

    private static final int ENTRIES_PER_SCAN = 100;

    private final TreeMachine tree = new TreeMachine();

    @Override
    public Bytes apply(Operation operation, State state) {
        if (!operation.payload().equals(Bytes.utf8("empty"))) {
            return tree.apply(operation, state);
        }
        List<StateView.Entry> entries = state.scan(Bytes.EMPTY, Bytes.EMPTY, ENTRIES_PER_SCAN);
        while (!entries.isEmpty()) {
            entries.forEach(entry -> state.delete(entry.key()));
            entries = state.scan(Bytes.EMPTY, Bytes.EMPTY, ENTRIES_PER_SCAN);
        }
        return Bytes.EMPTY;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return tree.query(operation, state);
    }
}
