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
    public void membersWillChange() {
        err.println("Note: clients of release 0.1.0 do not follow changes of replicas or their keys. They keep"
                + " trusting the old set and lose their tolerance of faulty replicas. Upgrade any such clients.");
    }

    @Override
    public void ledgerWillStart() {
        warnOfOldPrograms("the ledger cannot be disabled again");
    }

    @Override
    public void primaryWillBePreferred() {
        warnOfOldPrograms("a preferred primary rules out a downgrade");
    }

    private void warnOfOldPrograms(String consequence) {
        err.println("Note: " + consequence + ". Clients, front ends and recovery agents of "
                + "releases before 0.4.0 cannot read the new configuration or follow any later change. Upgrade "
                + "any such programs.");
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
