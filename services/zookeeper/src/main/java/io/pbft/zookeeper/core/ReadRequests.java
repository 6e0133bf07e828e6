package io.pbft.zookeeper.core;

import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.internal.Caller;
import io.pbft.zookeeper.tree.internal.Errors;
import io.pbft.zookeeper.tree.internal.Node;
import io.pbft.zookeeper.tree.internal.TreeError;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/** Serves reads from the mirror, and requests that manage watches. Not thread-safe. */
final class ReadRequests {
    /** Notifies a client of a change that happened while it was disconnected. */
    interface Notifier {
        void send(Connection connection, int type, String path);
    }

    private final TreeMirror mirror;
    private final Watches watches;
    private final Notifier notifier;
    private final Runnable enforceWatchLimit;
    private final int client;

    ReadRequests(TreeMirror mirror, Watches watches, Notifier notifier, Runnable enforceWatchLimit, int client) {
        this.mirror = mirror;
        this.watches = watches;
        this.notifier = notifier;
        this.enforceWatchLimit = enforceWatchLimit;
        this.client = client;
    }

    /**
     * Writes the body of the reply.
     *
     * @throws TreeError if the request fails
     */
    void respond(Connection connection, int opcode, JuteReader in, JuteWriter out) {
        switch (opcode) {
            case Opcodes.EXISTS -> exists(connection, in, out);
            case Opcodes.GET_DATA -> getData(connection, in, out);
            case Opcodes.GET_CHILDREN -> getChildren(connection, in, out, false);
            case Opcodes.GET_CHILDREN_2 -> getChildren(connection, in, out, true);
            case Opcodes.GET_ACL -> getAcl(connection, in, out);
            case Opcodes.GET_ALL_CHILDREN_NUMBER -> {
                String path = in.string();
                requirePermission(connection, mirror.node(path), Acl.READ);
                out.i32(mirror.countDescendants(path));
            }
            case Opcodes.GET_EPHEMERALS -> {
                String prefix = in.string().strip();
                out.strings(mirror.ephemerals(connection.session).stream()
                        .filter(path -> path.startsWith(prefix))
                        .toList());
            }
            case Opcodes.WHO_AM_I -> {
                out.i32(connection.authIds.size());
                connection.authIds.forEach(id -> out.string(id.scheme()).string(userName(id)));
            }
            case Opcodes.MULTI_READ -> multiRead(connection, in, out);
            case Opcodes.SET_WATCHES -> setWatches(connection, in, false);
            case Opcodes.SET_WATCHES_2 -> setWatches(connection, in, true);
            case Opcodes.ADD_WATCH -> addWatch(connection, in, out);
            case Opcodes.CHECK_WATCHES -> {
                String path = in.string();
                requireWatch(watches.has(connection.number, path, watchKindsOf(in.i32())));
            }
            case Opcodes.REMOVE_WATCHES -> {
                String path = in.string();
                requireWatch(watches.remove(connection.number, path, watchKindsOf(in.i32())));
            }
            case Opcodes.RECONFIG -> throw new TreeError(Errors.RECONFIG_DISABLED);
            default -> throw new TreeError(Errors.UNIMPLEMENTED);
        }
    }

    static boolean isKnownOpcode(int opcode) {
        return switch (opcode) {
            case Opcodes.EXISTS,
                    Opcodes.GET_DATA,
                    Opcodes.GET_CHILDREN,
                    Opcodes.GET_CHILDREN_2,
                    Opcodes.GET_ACL,
                    Opcodes.GET_ALL_CHILDREN_NUMBER,
                    Opcodes.GET_EPHEMERALS,
                    Opcodes.WHO_AM_I,
                    Opcodes.MULTI_READ,
                    Opcodes.SET_WATCHES,
                    Opcodes.SET_WATCHES_2,
                    Opcodes.ADD_WATCH,
                    Opcodes.CHECK_WATCHES,
                    Opcodes.REMOVE_WATCHES,
                    Opcodes.RECONFIG -> true;
            default -> false;
        };
    }

    /** Enforces the limit for each watch, because the watches of one request can exceed all of it. */
    private void watch(Connection connection, String path, int kind) {
        if (!connection.closing) {
            watches.add(connection.number, path, kind);
            enforceWatchLimit.run();
        }
    }

    private void requirePermission(Connection connection, Node node, int perms) {
        connection.caller(client).require(perms, node.acl());
    }

    private static void requireWatch(boolean found) {
        if (!found) {
            throw new TreeError(Errors.NO_WATCHER);
        }
    }

    private void exists(Connection connection, JuteReader in, JuteWriter out) {
        String path = in.string();
        mirror.find(path).ifPresent(node -> requirePermission(connection, node, Acl.READ));
        if (in.bool()) {
            watch(connection, path, Watches.DATA);
        }
        out.stat(mirror.node(path));
    }

    private void getData(Connection connection, JuteReader in, JuteWriter out) {
        String path = in.string();
        Node node = mirror.node(path);
        requirePermission(connection, node, Acl.READ);
        if (in.remaining() > 0 && in.bool()) {
            watch(connection, path, Watches.DATA);
        }
        out.buffer(mirror.data(path)).stat(node);
    }

    private void getChildren(Connection connection, JuteReader in, JuteWriter out, boolean withStat) {
        String path = in.string();
        Node node = mirror.node(path);
        requirePermission(connection, node, Acl.READ);
        if (in.remaining() > 0 && in.bool()) {
            watch(connection, path, Watches.CHILDREN);
        }
        out.strings(mirror.children(path));
        if (withStat) {
            out.stat(node);
        }
    }

    /** Masks password hashes unless the client has ADMIN permission, as ZooKeeper does. */
    private void getAcl(Connection connection, JuteReader in, JuteWriter out) {
        Node node = mirror.node(in.string());
        requirePermission(connection, node, Acl.READ | Acl.ADMIN);
        Caller caller = connection.caller(client);
        List<Acl> visibleAcl = caller.hasPermission(Acl.ADMIN, node.acl())
                ? node.acl()
                : node.acl().stream().map(ReadRequests::withoutDigest).toList();
        out.acl(visibleAcl).stat(node);
    }

    private static Acl withoutDigest(Acl entry) {
        Id id = entry.id();
        return id.scheme().equals(Id.DIGEST) ? new Acl(entry.perms(), new Id(Id.DIGEST, userName(id) + ":x")) : entry;
    }

    private static String userName(Id id) {
        return id.scheme().equals(Id.DIGEST) ? id.id().split(":", 2)[0] : id.id();
    }

    /** Serves a read-only multi. Its parts succeed or fail independently. */
    private void multiRead(Connection connection, JuteReader in, JuteWriter out) {
        int opcode = in.i32();
        boolean done = in.bool();
        in.i32();
        while (!done) {
            if (opcode != Opcodes.GET_DATA && opcode != Opcodes.GET_CHILDREN) {
                throw new TreeError(Errors.UNIMPLEMENTED);
            }
            multiReadPart(connection, opcode, in, out);
            opcode = in.i32();
            done = in.bool();
            in.i32();
        }
        WriteRequests.writeEndOfMulti(out);
    }

    private void multiReadPart(Connection connection, int opcode, JuteReader in, JuteWriter out) {
        String path = in.string();
        in.bool();
        Optional<Node> node = mirror.find(path);
        int error = node.map(
                        found -> connection.caller(client).hasPermission(Acl.READ, found.acl()) ? 0 : Errors.NO_AUTH)
                .orElse(Errors.NO_NODE);
        out.i32(error == 0 ? opcode : -1).bool(false).i32(error);
        if (error != 0) {
            out.i32(error);
        } else if (opcode == Opcodes.GET_DATA) {
            out.buffer(mirror.data(path)).stat(node.orElseThrow());
        } else {
            out.strings(mirror.children(path));
        }
    }

    private void addWatch(Connection connection, JuteReader in, JuteWriter out) {
        String path = in.string();
        int mode = in.i32();
        if (mode != 0 && mode != 1) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        watch(connection, path, mode == 0 ? Watches.PERSISTENT : Watches.RECURSIVE);
        out.i32(Errors.OK);
    }

    private static int watchKindsOf(int type) {
        return switch (type) {
            case 1 -> Watches.CHILDREN;
            case 2 -> Watches.DATA;
            case 3 -> Watches.ANY;
            case 4 -> Watches.PERSISTENT;
            case 5 -> Watches.RECURSIVE;
            default -> throw new TreeError(Errors.BAD_ARGUMENTS);
        };
    }

    /**
     * Restores the watches of a reconnected client. A one-time watch fires immediately if its node has changed since
     * the client's last zxid.
     */
    private void setWatches(Connection connection, JuteReader in, boolean persistent) {
        long seen = in.i64();
        for (String path : in.strings()) {
            Optional<Node> node = mirror.find(path);
            boolean same = node.isPresent() && node.get().mzxid() <= seen;
            restoreOrFire(
                    connection,
                    path,
                    Watches.DATA,
                    same,
                    node.isPresent() ? WatchNotifier.DATA_CHANGED : WatchNotifier.DELETED);
        }
        for (String path : in.strings()) {
            boolean same = mirror.find(path).isEmpty();
            restoreOrFire(connection, path, Watches.DATA, same, WatchNotifier.CREATED);
        }
        for (String path : in.strings()) {
            Optional<Node> node = mirror.find(path);
            boolean same = node.isPresent() && node.get().pzxid() <= seen;
            restoreOrFire(
                    connection,
                    path,
                    Watches.CHILDREN,
                    same,
                    node.isPresent() ? WatchNotifier.CHILDREN_CHANGED : WatchNotifier.DELETED);
        }
        Collection<String> persistentPaths = persistent ? in.strings() : new TreeSet<>();
        persistentPaths.forEach(path -> watch(connection, path, Watches.PERSISTENT));
        Collection<String> recursive = persistent ? in.strings() : new TreeSet<>();
        recursive.forEach(path -> watch(connection, path, Watches.RECURSIVE));
    }

    private void restoreOrFire(Connection connection, String path, int kind, boolean same, int change) {
        if (same) {
            watch(connection, path, kind);
        } else {
            notifier.send(connection, change, path);
        }
    }
}
