package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import java.io.PrintWriter;
import java.nio.file.Files;

/** Records the steps of a reconfiguration in the cluster directory, and reports them on standard error. */
record ReconfigurationProgress(ClusterDirectory clusterDirectory, PrintWriter err) implements Reconfiguration.Listener {
    @Override
    public void ledgerWillStart() {
        err.println("Note: the ledger cannot be disabled again.");
    }

    @Override
    public void configChanged(ClusterConfig config) {
        clusterDirectory.replaceConfig(config);
    }

    /** Shows the whole pending change, because the operator has just signed all of it, including earlier parts. */
    @Override
    public void pendingPlanSigned(PendingPlan pending) {
        err.println("Pending membership change: " + pending.describe() + ".");
    }

    /** Keeps {@code pbft up} from starting a local replica that will no longer join. */
    @Override
    public void joinerWithdrawn(int replicaId) {
        ReplicaFolder replica = ReplicaFolder.of(clusterDirectory.path(), replicaId);
        if (Files.exists(replica.path())) {
            replica.setJoined();
        }
    }
}
