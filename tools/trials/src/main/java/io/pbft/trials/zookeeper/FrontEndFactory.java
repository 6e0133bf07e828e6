package io.pbft.trials.zookeeper;

import io.pbft.client.ClientConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.zookeeper.server.ServerCnxn;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.jspecify.annotations.Nullable;

/**
 * Redirects ZooKeeper's own tests to pbft. The tests start a ZooKeeper server as usual, but their clients connect to
 * the front end of a four-replica cluster, and the ZooKeeper server stays idle.
 *
 * <p>The system property {@code zookeeper.serverCnxnFactory} selects this class. The tree is preserved if a server
 * restarts with the same data directory.
 */
public final class FrontEndFactory extends ServerCnxnFactory {
    private static @Nullable TestCluster cluster;
    private static Path lastDataDirectory = Path.of("");

    private InetSocketAddress address = new InetSocketAddress(0);
    private @Nullable ZookeeperFrontEnd frontEnd;
    private @Nullable SessionBeans beans;

    private static synchronized ClientConfig startOrResetCluster(Path folder) {
        if (cluster == null) {
            cluster = TestCluster.of(
                            () -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new ResettableTree()))
                    .withClients(2)
                    .start();
        } else if (!folder.equals(lastDataDirectory)) {
            cluster.client(1).call(ResettableTree.RESET_OPERATION);
        }
        lastDataDirectory = folder;
        return cluster.clientConfig(0);
    }

    @Override
    public void configure(InetSocketAddress addr, int maxConnections, int backlog, boolean encrypted)
            throws IOException {
        if (encrypted) {
            throw new IOException("pbft's front end has no TLS");
        }
        // ZooKeeper's tests listen on all interfaces, but connect only through the loopback interface.
        address = addr.getAddress().isAnyLocalAddress()
                ? new InetSocketAddress(InetAddress.getLoopbackAddress(), addr.getPort())
                : addr;
    }

    @Override
    public void startup(ZooKeeperServer server, boolean startServer) throws IOException, InterruptedException {
        setZooKeeperServer(server);
        if (startServer) {
            server.startdata();
            server.startup();
        }
        Path folder = server.getTxnLogFactory().getDataLogDir().toPath();
        frontEnd = ZookeeperFrontEnd.start(startOrResetCluster(folder), address);
        beans = new SessionBeans(frontEnd.address());
    }

    @Override
    public void shutdown() {
        if (beans != null) {
            beans.close();
            beans = null;
        }
        if (frontEnd != null) {
            frontEnd.close();
            frontEnd = null;
        }
        if (zkServer != null) {
            zkServer.shutdown();
        }
    }

    @Override
    public int getLocalPort() {
        return getLocalAddress().getPort();
    }

    @Override
    public InetSocketAddress getLocalAddress() {
        return frontEnd == null ? address : frontEnd.address();
    }

    @Override
    public Iterable<ServerCnxn> getConnections() {
        return List.of();
    }

    @Override
    public Iterable<Map<String, Object>> getAllConnectionInfo(boolean brief) {
        return List.of();
    }

    @Override
    public int getMaxClientCnxnsPerHost() {
        return 0;
    }

    @Override
    public int getSocketListenBacklog() {
        return -1;
    }

    @Override
    public void reconfigure(InetSocketAddress addr) {
        throw new UnsupportedOperationException("a front end keeps its address");
    }

    @Override
    public void setMaxClientCnxnsPerHost(int max) {
        // The front end has only a global connection limit.
    }

    @Override
    public void start() {
        // The front end is already started by startup().
    }

    @Override
    public void join() {
        // shutdown() already waits for the front end's thread.
    }

    @Override
    public void closeAll(ServerCnxn.DisconnectReason reason) {
        // Connections are closed together with the front end.
    }

    @Override
    public void resetAllConnectionStats() {
        // The front end's per-connection statistics cannot be reset.
    }
}
