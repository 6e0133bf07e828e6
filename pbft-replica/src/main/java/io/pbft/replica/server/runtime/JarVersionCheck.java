package io.pbft.replica.server.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.PeerJars;
import io.pbft.replica.server.config.ServiceBuild;
import java.util.List;

/** Halts the replica if its service jars conflict with those of its peers, given the versions that the state determines. */
final class JarVersionCheck {
    private final EraContext context;
    private final EraStorage eraStorage;
    private final JarServices jars;
    private final PeerJars peerJars;

    /** Whether the state determines the version of every service in the jars, which then remains true. */
    private boolean versionsDetermined;

    JarVersionCheck(EraContext context, EraStorage eraStorage, JarServices jars, PeerJars peerJars) {
        this.context = context;
        this.eraStorage = eraStorage;
        this.jars = jars;
        this.peerJars = peerJars;
    }

    /** Reads the state, so it runs on the core's thread or before that thread starts. */
    void checkActiveVersions() {
        if (versionsDetermined) {
            return;
        }
        List<ServiceBuild> undetermined = jars.buildsWithUndeterminedVersion(
                eraStorage.openStores().store().state(), context.driver().jars());
        versionsDetermined = undetermined.isEmpty();
        ReplicaReport report = context.driver().report();
        // The checkpoint of a rejoining replica may precede an activation.
        boolean current = report.lastExecuted() > 0 && report.status() != ReplicaReport.Status.REJOINING;
        peerJars.onStateChanged(undetermined, current).ifPresent(this::haltOnConflict);
    }

    void checkGreeting(int replica, Bytes greeting) {
        peerJars.onGreeting(replica, greeting).ifPresent(this::haltOnConflict);
    }

    /** See {@link PeerJars#shouldDrop}. */
    boolean shouldDrop(int replica, Bytes frame) {
        return peerJars.shouldDrop(replica, frame);
    }

    private void haltOnConflict(String reason) {
        context.halt(new ConfigException("--service", "", reason));
    }
}
