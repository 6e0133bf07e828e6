package io.pbft.cli.run;

import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalInt;

/** Inspects the replicas of a cluster directory on this machine, regardless of which process started them. */
public final class LocalReplicas {
    private static final int CONNECT_MILLIS_MAX = 500;
    private static final Duration STATUS_TIMEOUT = Duration.ofMillis(500);

    private LocalReplicas() {}

    public static boolean isRunning(Path directory, int id) {
        return adminPortIfRunning(directory, id).isPresent();
    }

    /**
     * Returns the port of the replica's admin endpoint if the replica is running. It does not look for the process, which
     * may be in a different container. It does not probe the directory's lock either, because that could fail a start.
     */
    public static OptionalInt adminPortIfRunning(Path directory, int id) {
        try {
            AdminEndpoint.Address address =
                    AdminEndpoint.readAddress(ReplicaFolder.of(directory, id).admin());
            try (Socket socket = new Socket(Proxy.NO_PROXY)) {
                socket.connect(new InetSocketAddress("127.0.0.1", address.port()), CONNECT_MILLIS_MAX);
            } catch (SocketTimeoutException e) {
                // The port is open, but its accept queue is full.
                return OptionalInt.of(address.port());
            }
            return isDifferentProcess(address, id) ? OptionalInt.empty() : OptionalInt.of(address.port());
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }

    /** A killed replica leaves its {@code admin.json} behind, and its port can be reused. */
    private static boolean isDifferentProcess(AdminEndpoint.Address address, int id) {
        try {
            JsonNode status = LocalAdminClient.get(address.port(), "/status", STATUS_TIMEOUT, JsonNode.class);
            return status.path("id").asInt(-1) != id || status.path("pid").asLong(-1) != address.pid();
        } catch (IOException e) {
            // A slow or paused replica is still running. A replica never responds with 404 or with invalid JSON.
            return e instanceof FileNotFoundException || e instanceof JsonParseException;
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
