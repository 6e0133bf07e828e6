package io.pbft.trials.zookeeper;

import io.pbft.checkpoint.io.Directories;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** Runs an Apache ZooKeeper server and a pbft cluster with a front end in this process, each with an empty tree. */
final class ServerPair implements AutoCloseable {
    private static final int TICK_MILLIS = 2_000;
    private static final int CONNECTIONS_MAX = 100;

    private final Path directory;
    private final ServerCnxnFactory apacheServer = new NIOServerCnxnFactory();
    private final ServerCnxnFactory pbftServer = new FrontEndFactory();

    ServerPair() throws IOException, InterruptedException {
        directory = Files.createTempDirectory("zookeeper-");
        try {
            start(apacheServer, directory.resolve("theirs"));
            start(pbftServer, directory.resolve("ours"));
        } catch (IOException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private static void start(ServerCnxnFactory factory, Path data) throws IOException, InterruptedException {
        factory.configure(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), CONNECTIONS_MAX);
        File files = data.toFile();
        factory.startup(new ZooKeeperServer(files, files, TICK_MILLIS));
    }

    private static String address(ServerCnxnFactory factory) {
        return "127.0.0.1:" + factory.getLocalPort();
    }

    /** Returns the connection string of the pbft front end. */
    String pbftAddress() {
        return address(pbftServer);
    }

    /**
     * Makes the same random calls to both servers and reports each call to {@code shown}. Returns the first difference,
     * or empty if all results match.
     */
    Optional<String> firstDifference(long seed, int calls, Consumer<String> shown)
            throws IOException, InterruptedException {
        List<String> expected = RandomCalls.run(address(apacheServer), seed, calls);
        List<String> found = RandomCalls.run(address(pbftServer), seed, calls);
        for (int i = 0; i < calls; i++) {
            shown.accept(expected.get(i));
            if (!expected.get(i).equals(found.get(i))) {
                return Optional.of(
                        "seed " + seed + "\n  ZooKeeper " + expected.get(i) + "\n  pbft      " + found.get(i));
            }
        }
        return Optional.empty();
    }

    @Override
    public void close() {
        pbftServer.shutdown();
        apacheServer.shutdown();
        try {
            Directories.delete(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
