package io.pbft.cli.run;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.membership.Feature;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.function.ObjLongConsumer;

/**
 * Keeps a restored cluster or a successor from reissuing the etcd revisions or ZooKeeper zxids of a service that the
 * original cluster first used after the backup. The restore itself cannot store a counter for an unused service,
 * because an embedded state machine without named services would see that entry.
 *
 * @param initialize stores counters that derive from the given time, unless the service has already been used
 */
record FirstUseAfterRestore(StateMachine service, ObjLongConsumer<State> initialize) implements StateMachine {
    /**
     * Every restored cluster and successor {@linkplain Predecessor#firstUnusedSeq starts above} this sequence number.
     * If a different cluster ever reaches it, the higher counters are harmless.
     */
    private static final long RESTORED_SEQ_MIN = 1L << 36;

    static StateMachine wrap(ClusterConfig cluster, StateMachine service, ObjLongConsumer<State> initialize) {
        return Feature.FIRST_USE_AFTER_RESTORE.isInitialIn(cluster.clusterId())
                ? new FirstUseAfterRestore(service, initialize)
                : service;
    }

    @Override
    public boolean checksPermissions() {
        return service.checksPermissions();
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        if (operation.seq() >= RESTORED_SEQ_MIN) {
            // Heartbeats must also work at the size limit.
            state.sizeLimit().exempt(() -> {
                initialize.accept(state, operation.timeMillis());
                return true;
            });
        }
        return service.apply(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return service.query(operation, state);
    }
}
