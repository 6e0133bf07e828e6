package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Executes writes to nodes. Checks run in the same order as in ZooKeeper, so a request that violates several rules gets
 * the same error. Not thread-safe.
 */
final class Tree {
    /** Large data is split into state entries of at most this size. */
    static final int PART_BYTES = 200 << 10;

    private static final String RESERVED_PATH = "/zookeeper";
    private static final List<String> BUILT_IN_PATHS =
            List.of(Paths.ROOT, RESERVED_PATH, RESERVED_PATH + "/config", RESERVED_PATH + "/quota");

    private static final int SEQUENTIAL = 2;
    private static final int SEQUENCE_DIGITS = 10;
    private static final int EPHEMERAL = 1;
    private static final int MODE_CONTAINER = 4;
    private static final int MODE_TTL = 5;
    private static final int MODE_TTL_SEQUENTIAL = 6;

    /** The zxid and agreed time of the current write. */
    record WriteStamp(long zxid, long timeMillis) {}

    private final StateBuffer stateBuffer;

    Tree(StateBuffer stateBuffer) {
        this.stateBuffer = stateBuffer;
    }

    /** Creates the nodes that exist in an empty ZooKeeper. */
    void createBuiltInNodes() {
        Node open = Node.created(0, 0, 0, Optional.of(Bytes.EMPTY), Acl.OPEN);
        put(Paths.ROOT, open.withBuiltInChildren(1));
        put(RESERVED_PATH, open.withBuiltInChildren(2));
        put(RESERVED_PATH + "/config", open.withAcl(-1, Acl.READ_ONLY));
        put(RESERVED_PATH + "/quota", open);
    }

    /**
     * Executes a single write or one part of a multi.
     *
     * @param session the owner of a new ephemeral node
     * @throws TreeError if the write fails, in which case the caller must undo its partial changes
     */
    WriteOutcome run(Write write, Caller caller, long session, WriteStamp now) {
        return switch (write) {
            case Write.Create create -> create(create, caller, session, now);
            case Write.Delete delete -> delete(delete, caller, now);
            case Write.SetData set -> setData(set, caller, now);
            case Write.SetAcl set -> setAcl(set, caller);
            case Write.Check check -> check(check, caller);
            case Write.Multi _, Write.OpenSession _, Write.MoveSession _, Write.CloseSession _ ->
                throw new TreeError(Errors.UNIMPLEMENTED);
        };
    }

    private WriteOutcome create(Write.Create create, Caller caller, long session, WriteStamp now) {
        long owner = owner(create, session);
        String parentPath = Paths.parent(create.path());
        List<Acl> acl = caller.resolveAcl(create.acl());
        Node parent = node(parentPath);
        caller.require(Acl.CREATE, parent.acl());
        String path = isSequential(create.flags())
                ? create.path() + formatSequenceNumber(parent.childrenCreated())
                : create.path();
        Paths.check(path);
        if (stateBuffer.get(Keys.node(path)).isPresent()) {
            throw new TreeError(Errors.NODE_EXISTS);
        }
        if (parent.isEphemeral()) {
            throw new TreeError(Errors.NO_CHILDREN_FOR_EPHEMERALS);
        }
        put(parentPath, parent.withChildAdded(now.zxid()));
        Node created = Node.created(now.zxid(), now.timeMillis(), owner, create.data(), acl);
        insert(path, created, create.data());
        return new WriteOutcome(create.opcode(), Errors.OK, path, Optional.of(created));
    }

    /** Writes the entries of a new node, without updating its parent. */
    void insert(String path, Node node, Optional<Bytes> data) {
        put(path, node);
        putExternalData(path, 0, data);
        if (node.isEphemeral()) {
            stateBuffer.put(Keys.ephemeralsPrefix(node.owner()).concat(Bytes.utf8(path)), Bytes.EMPTY);
        } else if (node.owner() != 0) {
            stateBuffer.put(Keys.expirableNode(path), Bytes.EMPTY);
        }
    }

    private static long owner(Write.Create create, long session) {
        boolean hasTtl = create.flags() == MODE_TTL || create.flags() == MODE_TTL_SEQUENTIAL;
        boolean valid = create.flags() >= 0
                && create.flags() <= MODE_TTL_SEQUENTIAL
                && (hasTtl ? create.ttl() > 0 && create.ttl() <= Node.TTL_MAX : create.ttl() < 0);
        if (!valid) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        if (hasTtl) {
            return Node.ownerOfTtl(create.ttl());
        }
        if (create.flags() == MODE_CONTAINER) {
            return Node.CONTAINER_OWNER;
        }
        return (create.flags() & EPHEMERAL) != 0 ? session : 0;
    }

    /**
     * Formats a sequence number like {@code %010d}. As in ZooKeeper, the number turns negative after 2^31 creations.
     */
    static String formatSequenceNumber(int number) {
        String sign = number < 0 ? "-" : "";
        String digits = Long.toString(Math.abs((long) number));
        return sign + "0".repeat(Math.max(0, SEQUENCE_DIGITS - sign.length() - digits.length())) + digits;
    }

    private static boolean isSequential(int flags) {
        return (flags & SEQUENTIAL) != 0;
    }

    private WriteOutcome delete(Write.Delete delete, Caller caller, WriteStamp now) {
        String path = delete.path();
        if (BUILT_IN_PATHS.contains(path)) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        caller.require(Acl.DELETE, node(Paths.parent(path)).acl());
        Node node = node(path);
        checkAndIncrementVersion(node.version(), delete.version());
        if (node.childCount() > 0) {
            throw new TreeError(Errors.NOT_EMPTY);
        }
        return remove(path, node, now);
    }

    /** Deletes a node without checking permissions. */
    WriteOutcome remove(String path, Node node, WriteStamp now) {
        String parentPath = Paths.parent(path);
        put(parentPath, node(parentPath).withChildRemoved(now.zxid()));
        stateBuffer.delete(Keys.node(path));
        putExternalData(path, node.dataBytes(), Optional.empty());
        if (node.isEphemeral()) {
            stateBuffer.delete(Keys.ephemeralsPrefix(node.owner()).concat(Bytes.utf8(path)));
        } else if (node.owner() != 0) {
            stateBuffer.delete(Keys.expirableNode(path));
        }
        return new WriteOutcome(Write.DELETE, Errors.OK, path, Optional.empty());
    }

    private WriteOutcome setData(Write.SetData set, Caller caller, WriteStamp now) {
        Paths.check(set.path());
        Node node = node(set.path());
        caller.require(Acl.WRITE, node.acl());
        int version = checkAndIncrementVersion(node.version(), set.version());
        Node changed = node.withData(now.zxid(), now.timeMillis(), version, set.data());
        put(set.path(), changed);
        putExternalData(set.path(), node.dataBytes(), set.data());
        return new WriteOutcome(Write.SET_DATA, Errors.OK, set.path(), Optional.of(changed));
    }

    private WriteOutcome setAcl(Write.SetAcl set, Caller caller) {
        Paths.check(set.path());
        List<Acl> acl = caller.resolveAcl(set.acl());
        Node node = node(set.path());
        caller.require(Acl.ADMIN, node.acl());
        Node changed = node.withAcl(checkAndIncrementVersion(node.aversion(), set.version()), acl);
        put(set.path(), changed);
        return new WriteOutcome(Write.SET_ACL, Errors.OK, set.path(), Optional.of(changed));
    }

    private WriteOutcome check(Write.Check check, Caller caller) {
        Paths.check(check.path());
        Node node = node(check.path());
        caller.require(Acl.READ, node.acl());
        checkAndIncrementVersion(node.version(), check.version());
        return new WriteOutcome(Write.CHECK, Errors.OK, check.path(), Optional.empty());
    }

    /**
     * Checks the expected version and returns the next version. An overflow skips -1, because -1 matches any version.
     */
    private static int checkAndIncrementVersion(int version, int expected) {
        if (expected != -1 && expected != version) {
            throw new TreeError(Errors.BAD_VERSION);
        }
        return version == -2 ? 0 : version + 1;
    }

    /**
     * Returns expired container and TTL nodes. Each call checks up to {@code limit} candidates, starting after those of
     * the previous call.
     */
    List<String> findExpiredNodes(TreeCounters counters, long timeMillis, int limit) {
        Bytes from = counters.expiryScanKey.isEmpty() ? Keys.EXPIRABLE_NODES : counters.expiryScanKey;
        List<Bytes> candidates = stateBuffer.keys(Keys.EXPIRABLE_NODES, from, limit);
        counters.expiryScanKey =
                candidates.size() < limit ? Bytes.EMPTY : StateBuffer.keyPlusZeroByte(candidates.get(limit - 1));
        List<String> due = new ArrayList<>();
        for (Bytes key : candidates) {
            String path = Keys.decodePath(key, 1);
            if (node(path).isExpired(timeMillis)) {
                due.add(path);
            }
        }
        return due;
    }

    /**
     * Stores data that is too large to be inline, and deletes the parts that are no longer needed.
     *
     * @param before the previous length of the data
     */
    private void putExternalData(String path, int before, Optional<Bytes> data) {
        int bytes = data.map(Bytes::size).orElse(0);
        if (bytes > Node.INLINE_DATA_BYTES_MAX) {
            stateBuffer.put(Keys.data(path), data.orElseThrow().slice(0, Math.min(bytes, PART_BYTES)));
        } else if (before > Node.INLINE_DATA_BYTES_MAX) {
            stateBuffer.delete(Keys.data(path));
        }
        for (int part = 1; part * PART_BYTES < Math.max(before, bytes); part++) {
            int from = part * PART_BYTES;
            if (from < bytes) {
                stateBuffer.put(
                        Keys.dataContinuation(path, part),
                        data.orElseThrow().slice(from, Math.min(bytes, from + PART_BYTES)));
            } else {
                stateBuffer.delete(Keys.dataContinuation(path, part));
            }
        }
    }

    /** @throws TreeError if the node does not exist */
    Node node(String path) {
        return TreeCodec.decodeNode(stateBuffer.get(Keys.node(path)).orElseThrow(() -> new TreeError(Errors.NO_NODE)));
    }

    private void put(String path, Node node) {
        stateBuffer.put(Keys.node(path), TreeCodec.encode(node));
    }
}
