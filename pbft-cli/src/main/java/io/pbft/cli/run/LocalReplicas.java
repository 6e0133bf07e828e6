package io.pbft.cli.run;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;

/** Inspects the replicas of a cluster directory on this machine, regardless of which process started them. */
public final class LocalReplicas {
    private static final int CONNECT_MILLIS_MAX = 500;

    private LocalReplicas() {}

    /**
     * Returns whether the replica's process is running. A killed replica leaves its {@code admin.json} behind and its
     * process ID can be reused, so the port must be open as well. No response is required, because a slow or paused
     * replica is still running.
     */
    public static boolean isRunning(Path directory, int id) {
        try {
            AdminEndpoint.Address address =
                    AdminEndpoint.readAddress(ReplicaFolder.of(directory, id).admin());
            if (ProcessHandle.of(address.pid()).isEmpty()) {
                return false;
            }
            try (Socket socket = new Socket(Proxy.NO_PROXY)) {
                socket.connect(new InetSocketAddress("127.0.0.1", address.port()), CONNECT_MILLIS_MAX);
                return true;
            }
        } catch (SocketTimeoutException e) {
            // The port is open, but its accept queue is full.
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the configuration of the latest era that any replica has reached, or {@code known} if that is later. */
    public static ClusterConfig newestConfig(Path directory, ClusterConfig known) {
        ClusterConfig newest = known;
        for (int id = 0; id < Limits.REPLICAS_MAX; id++) {
            newest = ReplicaFolder.of(directory, id).newest(newest);
        }
        return newest;
    }
}
