package io.pbft.zookeeper.core;

import io.pbft.zookeeper.mirror.TreeMirror;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Formats the responses to ZooKeeper's four-letter monitoring commands. Tools parse these responses, so they must keep
 * ZooKeeper's layout.
 *
 * @param handler null while the front end is not serving
 * @param client the front end's client ID in the cluster
 */
record FourLetterWords(
        @Nullable ClientHandler handler,
        Collection<Connection> connections,
        TrafficStats totalTraffic,
        ProcessInfo process,
        int client,
        long zxid,
        int pendingWriteCount,
        long nowMillis) {
    /** The ZooKeeper version whose protocol is implemented. Some clients enable features based on it. */
    private static final String VERSION = "3.9.6-pbft, built on 2026-12-18 00:00 UTC";

    private static final String NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

    String respond(String word) {
        return switch (word) {
            // Liveness probes use ruok. If it depended on the cluster, an outage would restart every front end.
            case "ruok" -> "imok";
            case "isro" -> handler == null ? "null" : "rw";
            case "envi" -> "Environment:\nzookeeper.version=" + VERSION + "\n";
            case "srvr", "stat", "cons", "mntr", "conf" -> handler == null ? NOT_SERVING : report(word, handler);
            default -> word + " is not executed because it is not in the whitelist.\n";
        };
    }

    private String report(String word, ClientHandler serving) {
        return switch (word) {
            case "srvr" -> "Zookeeper version: " + VERSION + "\n" + serverSummary(serving);
            case "stat" ->
                "Zookeeper version: " + VERSION + "\nClients:\n" + connectionList(false) + serverSummary(serving);
            case "cons" -> connectionList(true);
            case "mntr" -> metrics(serving);
            default -> configuration();
        };
    }

    private String serverSummary(ClientHandler serving) {
        return "Latency min/avg/max: " + totalTraffic.minLatency + "/" + totalTraffic.averageLatency() + "/"
                + totalTraffic.maxLatency
                + "\nReceived: " + totalTraffic.packetsReceived
                + "\nSent: " + totalTraffic.packetsSent
                + "\nConnections: " + connections.size()
                + "\nOutstanding: " + pendingWriteCount
                + "\nZxid: 0x" + Long.toHexString(zxid)
                + "\nMode: observer"
                + "\nNode count: " + serving.mirror().nodeCount() + "\n";
    }

    private String connectionList(boolean withSessions) {
        StringBuilder text = new StringBuilder();
        for (Connection connection : connections) {
            String host = connection.address.contains(":") ? "[" + connection.address + "]" : connection.address;
            text.append(" /" + host + ":" + connection.port + (connection.isFull() ? "[0]" : "[1]"))
                    .append("(queued=" + connection.requests.size())
                    .append(",recved=" + connection.traffic.packetsReceived)
                    .append(",sent=" + connection.traffic.packetsSent)
                    .append(withSessions && connection.session != 0 ? sessionDetails(connection) : "")
                    .append(")\n");
        }
        return text.append('\n').toString();
    }

    private String sessionDetails(Connection connection) {
        long toWallClock = process.wallMillis() - nowMillis;
        TrafficStats traffic = connection.traffic;
        return ",sid=0x" + Long.toHexString(connection.session)
                + ",lop=" + Opcodes.abbreviation(connection.lastOpcode)
                + ",est=" + (connection.connectedMillis + toWallClock)
                + ",to=" + connection.timeoutMillis
                + (connection.lastXid < 0 ? "" : ",lcxid=0x" + Integer.toHexString(connection.lastXid))
                + ",lzxid=0x" + Long.toHexString(connection.lastZxid)
                + ",lresp=" + (connection.lastReplyMillis + toWallClock)
                + ",llat=" + traffic.lastLatency
                + ",minlat=" + traffic.minLatency
                + ",avglat=" + (long) traffic.averageLatency()
                + ",maxlat=" + traffic.maxLatency;
    }

    private String metrics(ClientHandler serving) {
        TreeMirror mirror = serving.mirror();
        Map<String, Number> metrics = new TreeMap<>();
        metrics.put("avg_latency", totalTraffic.averageLatency());
        metrics.put("min_latency", totalTraffic.minLatency);
        metrics.put("max_latency", totalTraffic.maxLatency);
        metrics.put("packets_received", totalTraffic.packetsReceived);
        metrics.put("packets_sent", totalTraffic.packetsSent);
        metrics.put("num_alive_connections", connections.size());
        metrics.put("outstanding_requests", pendingWriteCount);
        metrics.put("znode_count", mirror.nodeCount());
        metrics.put("ephemerals_count", mirror.ephemeralCount());
        metrics.put("approximate_data_size", mirror.contentBytes());
        metrics.put("global_sessions", mirror.sessionCount());
        metrics.put("watch_count", serving.watches().size());
        metrics.put("open_file_descriptor_count", process.openFiles().getAsLong());
        metrics.put("max_file_descriptor_count", process.maxFiles());
        metrics.put("uptime", process.uptimeMillis());
        StringBuilder text = new StringBuilder("zk_version\t" + VERSION + "\nzk_server_state\tobserver\n");
        metrics.forEach((name, value) -> text.append("zk_" + name + "\t" + value + "\n"));
        return text.toString();
    }

    /** In ZooKeeper, the minimum session timeout is two ticks, and {@code maxClientCnxns=0} means no limit per host. */
    private String configuration() {
        return "clientPort=" + process.port()
                + "\nsecureClientPort=-1"
                + "\ntickTime=" + ConnectRequest.TIMEOUT_MILLIS_MIN / 2
                + "\nmaxClientCnxns=0"
                + "\nminSessionTimeout=" + ConnectRequest.TIMEOUT_MILLIS_MIN
                + "\nmaxSessionTimeout=" + ConnectRequest.TIMEOUT_MILLIS_MAX
                + "\nserverId=" + client
                + "\nclientOfCluster=" + client + "\n";
    }
}
