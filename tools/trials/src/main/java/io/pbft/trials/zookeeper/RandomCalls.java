package io.pbft.trials.zookeeper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;

/**
 * Makes random ZooKeeper client calls and records one line per call with its result, error, Stat and watch events. The
 * same seed produces the same calls, so two servers can be compared line by line. Zxids are relative to the first call,
 * and timestamps are omitted.
 */
final class RandomCalls {
    private static final int SESSION_MILLIS = 30_000;
    private static final int CONNECT_SECONDS_MAX = 30;
    private static final int SESSIONS = 2;

    /** Exceeds the size limit of a single pbft operation. */
    private static final int LARGE_BYTES = 600_000;

    private static final String[] NODE_NAMES = {"a", "b", "c"};
    private static final CreateMode[] MODES = {
        CreateMode.PERSISTENT,
        CreateMode.PERSISTENT,
        CreateMode.PERSISTENT_SEQUENTIAL,
        CreateMode.EPHEMERAL,
        CreateMode.EPHEMERAL_SEQUENTIAL
    };

    private interface Call {
        String run() throws KeeperException, InterruptedException;
    }

    private final Random random;
    private final List<ZooKeeper> sessions = new ArrayList<>();
    private final List<BlockingQueue<String>> events = new ArrayList<>();
    private final List<String> transcript = new ArrayList<>();
    private final String root;
    private long firstZxid;

    private RandomCalls(long seed) {
        this.random = new Random(seed);
        this.root = "/r" + seed;
    }

    /** Makes {@code calls} calls under the node {@code /rSEED}, which must not exist yet. */
    static List<String> run(String server, long seed, int calls) throws IOException, InterruptedException {
        RandomCalls run = new RandomCalls(seed);
        try {
            run.connect(server);
            for (int i = 0; i < calls; i++) {
                run.makeCall(i);
            }
            return run.transcript;
        } catch (KeeperException e) {
            throw new IOException("Cannot create the root node on " + server + ": " + e.getMessage(), e);
        } finally {
            run.closeSessions();
        }
    }

    private void connect(String server) throws IOException, InterruptedException, KeeperException {
        for (int i = 0; i < SESSIONS; i++) {
            CountDownLatch connected = new CountDownLatch(1);
            BlockingQueue<String> seen = new LinkedBlockingQueue<>();
            sessions.add(new ZooKeeper(server, SESSION_MILLIS, event -> {
                if (event.getType() == Watcher.Event.EventType.None) {
                    connected.countDown();
                } else {
                    seen.add(event.getType() + " " + event.getPath());
                }
            }));
            events.add(seen);
            if (!connected.await(CONNECT_SECONDS_MAX, TimeUnit.SECONDS)) {
                throw new IOException("no ZooKeeper answers on " + server);
            }
        }
        Stat stat = new Stat();
        sessions.get(0).create(root, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT, stat);
        firstZxid = stat.getCzxid();
    }

    private void makeCall(int index) throws InterruptedException {
        int at = random.nextInt(SESSIONS);
        StringBuilder line = new StringBuilder(index + " session " + at + ": ");
        Call call = chooseCall(sessions.get(at), line);
        try {
            line.append(" -> ").append(call.run());
        } catch (KeeperException e) {
            line.append(" -> ").append(e.code()).append(' ').append(e.getPath());
        } catch (IllegalArgumentException e) {
            line.append(" -> refused by the client");
        }
        for (int i = 0; i < SESSIONS; i++) {
            awaitWatchEvents(sessions.get(i));
            List<String> seen = new ArrayList<>();
            events.get(i).drainTo(seen);
            if (!seen.isEmpty()) {
                line.append(" | session ").append(i).append(" saw ").append(seen);
            }
        }
        transcript.add(line.toString());
    }

    /**
     * Waits for pending watch events. A response follows all earlier events, and the event thread runs them in order.
     */
    private static void awaitWatchEvents(ZooKeeper session) throws InterruptedException {
        CountDownLatch answered = new CountDownLatch(1);
        session.exists("/", false, (code, path, context, stat) -> answered.countDown(), null);
        if (!answered.await(CONNECT_SECONDS_MAX, TimeUnit.SECONDS)) {
            throw new IllegalStateException("a read was not answered within " + CONNECT_SECONDS_MAX + " s");
        }
    }

    private String randomPath() {
        String path = root + "/" + NODE_NAMES[random.nextInt(NODE_NAMES.length)];
        return random.nextBoolean() ? path : path + "/" + NODE_NAMES[random.nextInt(NODE_NAMES.length)];
    }

    private int randomVersion() {
        return random.nextInt(3) == 0 ? random.nextInt(3) : -1;
    }

    private byte @Nullable [] randomData() {
        return switch (random.nextInt(40)) {
            case 0, 1, 2, 3 -> null;
            case 4 -> new byte[LARGE_BYTES];
            default -> "x".repeat(random.nextInt(20)).getBytes(StandardCharsets.US_ASCII);
        };
    }

    private List<ACL> randomAcl() {
        return switch (random.nextInt(12)) {
            case 0 -> ZooDefs.Ids.READ_ACL_UNSAFE;
            case 1 -> ZooDefs.Ids.CREATOR_ALL_ACL;
            case 2 -> Collections.singletonList(new ACL(ZooDefs.Perms.ALL, new Id("ip", "127.0.0.0/8")));
            case 3 -> Collections.singletonList(new ACL(ZooDefs.Perms.ALL, new Id("nobody", "knows")));
            case 4 -> withoutPermission(1 << random.nextInt(5));
            case 5, 6 -> withoutPermission(ZooDefs.Perms.READ);
            default -> ZooDefs.Ids.OPEN_ACL_UNSAFE;
        };
    }

    private static List<ACL> withoutPermission(int permission) {
        return Collections.singletonList(new ACL(ZooDefs.Perms.ALL & ~permission, ZooDefs.Ids.ANYONE_ID_UNSAFE));
    }

    private Call chooseCall(ZooKeeper zk, StringBuilder line) {
        String path = randomPath();
        return switch (random.nextInt(20)) {
            case 0, 1, 2, 3 -> {
                CreateMode mode = MODES[random.nextInt(MODES.length)];
                byte[] data = randomData();
                List<ACL> acl = randomAcl();
                line.append("create ")
                        .append(path)
                        .append(' ')
                        .append(mode)
                        .append(' ')
                        .append(acl);
                yield () -> {
                    Stat stat = new Stat();
                    return zk.create(path, data, acl, mode, stat) + " " + describe(stat);
                };
            }
            case 4, 5, 6 -> {
                int version = randomVersion();
                line.append("delete ").append(path).append(' ').append(version);
                yield () -> {
                    zk.delete(path, version);
                    return "done";
                };
            }
            case 7, 8 -> {
                int version = randomVersion();
                byte[] data = randomData();
                line.append("set ").append(path).append(' ').append(version);
                yield () -> describe(zk.setData(path, data, version));
            }
            case 9, 10 -> multi(zk, line);
            case 11 -> {
                List<ACL> acl = randomAcl();
                int version = randomVersion();
                line.append("setACL ")
                        .append(path)
                        .append(' ')
                        .append(acl)
                        .append(' ')
                        .append(version);
                yield () -> describe(zk.setACL(path, acl, version));
            }
            case 12 -> watch(zk, path, line);
            default -> read(zk, path, line);
        };
    }

    private Call read(ZooKeeper zk, String path, StringBuilder line) {
        boolean watch = random.nextBoolean();
        int what = random.nextInt(6);
        line.append("read ").append(what).append(' ').append(path).append(watch ? " and watch" : "");
        return () -> {
            Stat stat = new Stat();
            return switch (what) {
                case 0, 1 -> {
                    byte[] data = zk.getData(path, watch, stat);
                    yield describe(data) + " " + describe(stat);
                }
                case 2 -> describe(zk.exists(path, watch));
                case 3 -> sorted(zk.getChildren(path, watch, stat)) + " " + describe(stat);
                case 4 -> zk.getACL(path, stat) + " " + describe(stat);
                default -> zk.getAllChildrenNumber(path) + " below, own " + sorted(zk.getEphemerals(root));
            };
        };
    }

    private Call watch(ZooKeeper zk, String path, StringBuilder line) {
        AddWatchMode mode = random.nextBoolean() ? AddWatchMode.PERSISTENT : AddWatchMode.PERSISTENT_RECURSIVE;
        boolean remove = random.nextBoolean();
        line.append(remove ? "unwatch " : "watch ").append(path).append(' ').append(mode);
        return () -> {
            if (remove) {
                zk.removeAllWatches(path, Watcher.WatcherType.Any, false);
            } else {
                zk.addWatch(path, mode);
            }
            return "done";
        };
    }

    private Call multi(ZooKeeper zk, StringBuilder line) {
        List<Op> parts = new ArrayList<>();
        boolean hasLarge = false;
        for (int i = 0; i <= random.nextInt(4); i++) {
            String path = randomPath();
            int what = random.nextInt(4);
            int version = randomVersion();
            CreateMode mode = MODES[random.nextInt(MODES.length)];
            line.append(what)
                    .append(' ')
                    .append(path)
                    .append(' ')
                    .append(version)
                    .append(' ')
                    .append(mode)
                    .append(", ");
            byte @Nullable [] data = what == 0 || what == 2 ? randomData() : null;
            if (data != null && data.length == LARGE_BYTES) {
                // Two large values would exceed the packet limit, and the server would close the connection.
                data = hasLarge ? new byte[0] : data;
                hasLarge = true;
            }
            parts.add(
                    switch (what) {
                        case 0 -> Op.create(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, mode);
                        case 1 -> Op.delete(path, version);
                        case 2 -> Op.setData(path, data, version);
                        default -> Op.check(path, version);
                    });
        }
        return () -> {
            try {
                return describe(zk.multi(parts));
            } catch (KeeperException e) {
                // The results are null if the connection was lost.
                List<OpResult> results = e.getResults();
                return e.code() + " " + (results == null ? "without results" : describe(results));
            }
        };
    }

    private String describe(List<OpResult> results) {
        List<String> texts = new ArrayList<>();
        for (OpResult result : results) {
            if (result instanceof OpResult.CreateResult made) {
                texts.add(made.getPath());
            } else if (result instanceof OpResult.SetDataResult set) {
                texts.add(describe(set.getStat()));
            } else if (result instanceof OpResult.ErrorResult error) {
                texts.add("error " + error.getErr());
            } else {
                texts.add("type " + result.getType());
            }
        }
        return texts.toString();
    }

    private static String describe(byte @Nullable [] data) {
        if (data == null) {
            return "null";
        }
        return data.length == LARGE_BYTES ? "zeros" : new String(data, StandardCharsets.US_ASCII);
    }

    private static List<String> sorted(List<String> names) {
        List<String> sorted = new ArrayList<>(names);
        Collections.sort(sorted);
        return sorted;
    }

    private String describe(Stat stat) {
        if (stat == null) {
            return "no node";
        }
        int owner = -1;
        for (int i = 0; i < SESSIONS; i++) {
            owner = stat.getEphemeralOwner() == sessions.get(i).getSessionId() ? i : owner;
        }
        return "c" + (stat.getCzxid() - firstZxid) + " m" + (stat.getMzxid() - firstZxid) + " p"
                + (stat.getPzxid() - firstZxid) + " v" + stat.getVersion() + " cv" + stat.getCversion() + " av"
                + stat.getAversion() + " of " + (stat.getEphemeralOwner() == 0 ? "nobody" : owner) + " "
                + stat.getDataLength() + " bytes " + stat.getNumChildren() + " children";
    }

    private void closeSessions() throws InterruptedException {
        for (ZooKeeper session : sessions) {
            session.close();
        }
    }
}
