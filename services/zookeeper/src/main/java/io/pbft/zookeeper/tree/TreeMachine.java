package io.pbft.zookeeper.tree;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.zookeeper.tree.internal.TreeExecutor;

/**
 * The state machine that stores ZooKeeper's nodes and sessions. Front ends submit writes on behalf of their sessions
 * and mirror the resulting events.
 *
 * <p>A ZooKeeper error, such as NoNode, is a regular result. An operation fails only if it violates the {@link
 * TreeRequest} protocol or a limit, or if its client has restricted permissions.
 */
public final class TreeMachine implements StateMachine {
    private final TreeExecutor executor;

    /** Creates version 1, which checks for empty containers and expired TTL nodes at every heartbeat. */
    public TreeMachine() {
        this(false);
    }

    private TreeMachine(boolean expiresNodesOnceAMinute) {
        executor = new TreeExecutor(expiresNodesOnceAMinute);
    }

    /**
     * Returns version 2, which checks for empty containers and expired TTL nodes once a minute, as ZooKeeper does. It reads
     * the state of version 1 without a migration, but all replicas must switch at the same operation. Use {@link
     * io.pbft.replica.Releases} for that in an existing cluster.
     */
    public static TreeMachine version2() {
        return new TreeMachine(true);
    }

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return executor.apply(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return executor.query(operation, state);
    }
}
