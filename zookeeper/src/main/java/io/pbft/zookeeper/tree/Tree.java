package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * ZooKeeper's rules of what may be done to a tree of nodes, in the order in which its server checks them, so that a call which
 * breaks several gets the same error. NOT thread-safe.
 */
final class Tree {
    /** Data stands in entries of at most so many bytes. */
    static final int PART_BYTES = 200 << 10;

    private static final String RESERVED = "/zookeeper";
    private static final List<String> FIXED = List.of(Paths.ROOT, RESERVED, RESERVED + "/config", RESERVED + "/quota");

    private static final int SEQUENTIAL = 2;
    private static final int SEQUENCE_DIGITS = 10;
    private static final int EPHEMERAL = 1;
    private static final int MODE_CONTAINER = 4;
    private static final int MODE_TTL = 5;
    private static final int MODE_TTL_SEQUENTIAL = 6;

    /** Which write is being run, and when. */
    record Now(long zxid, long timeMillis) {}

    private final Draft draft;

    Tree(Draft draft) {
        this.draft = draft;
    }

    /** The nodes that each tree begins with. */
    void plant() {
        Node open = Node.created(0, 0, 0, Optional.of(Bytes.EMPTY), Acl.OPEN);
        put(Paths.ROOT, open.withPlanted(1));
        put(RESERVED, open.withPlanted(2));
        put(RESERVED + "/config", open.withAcl(-1, Acl.READ_ONLY));
        put(RESERVED + "/quota", open);
    }

    /**
     * Runs one write that is no multi.
     *
     * @param session who owns what is made as an ephemeral node
     * @throws TreeError when it cannot be; the draft may have some of its changes then
     */
    WriteOutcome run(Write write, Caller caller, long session, Now now) {
        if (write instanceof Write.Create create) {
            return create(create, caller, session, now);
        }
        if (write instanceof Write.Delete delete) {
            return delete(delete, caller, now);
        }
        if (write instanceof Write.SetData set) {
            return setData(set, caller, now);
        }
        if (write instanceof Write.SetAcl set) {
            return setAcl(set, caller);
        }
        if (write instanceof Write.Check check) {
            return check(check, caller);
        }
        throw new TreeError(Errors.UNIMPLEMENTED);
    }

    private WriteOutcome create(Write.Create create, Caller caller, long session, Now now) {
        long owner = owner(create, session);
        String parentPath = Paths.parent(create.path());
        List<Acl> acl = caller.complete(create.acl());
        Node parent = node(parentPath);
        caller.require(Acl.CREATE, parent.acl());
        String path = isSequential(create.flags()) ? create.path() + tenDigits(parent.creations()) : create.path();
        Paths.check(path);
        if (draft.get(Keys.node(path)).isPresent()) {
            throw new TreeError(Errors.NODE_EXISTS);
        }
        if (parent.isEphemeral()) {
            throw new TreeError(Errors.NO_CHILDREN_FOR_EPHEMERALS);
        }
        put(parentPath, parent.withChild(now.zxid()));
        Node made = Node.created(now.zxid(), now.timeMillis(), owner, create.data(), acl);
        insert(path, made, create.data());
        return new WriteOutcome(create.opcode(), Errors.OK, path, Optional.of(made));
    }

    /** Writes the entries of a new node, without updating its parent. */
    void insert(String path, Node node, Optional<Bytes> data) {
        put(path, node);
        putApart(path, 0, data);
        if (node.isEphemeral()) {
            draft.put(Keys.ephemerals(node.owner()).concat(Bytes.utf8(path)), Bytes.EMPTY);
        } else if (node.owner() != 0) {
            draft.put(Keys.fading(path), Bytes.EMPTY);
        }
    }

    private static long owner(Write.Create create, long session) {
        boolean lives = create.flags() == MODE_TTL || create.flags() == MODE_TTL_SEQUENTIAL;
        boolean valid = create.flags() >= 0
                && create.flags() <= MODE_TTL_SEQUENTIAL
                && (lives ? create.ttl() > 0 && create.ttl() <= Node.TTL_MAX : create.ttl() < 0);
        if (!valid) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        if (lives) {
            return Node.ownerOfTtl(create.ttl());
        }
        if (create.flags() == MODE_CONTAINER) {
            return Node.CONTAINER;
        }
        return (create.flags() & EPHEMERAL) != 0 ? session : 0;
    }

    /** As ZooKeeper writes {@code %010d}; after 2^31 creations the number is negative. */
    static String tenDigits(int number) {
        String sign = number < 0 ? "-" : "";
        String digits = Long.toString(Math.abs((long) number));
        return sign + "0".repeat(Math.max(0, SEQUENCE_DIGITS - sign.length() - digits.length())) + digits;
    }

    private static boolean isSequential(int flags) {
        return (flags & SEQUENTIAL) != 0;
    }

    private WriteOutcome delete(Write.Delete delete, Caller caller, Now now) {
        String path = delete.path();
        if (FIXED.contains(path)) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        caller.require(Acl.DELETE, node(Paths.parent(path)).acl());
        Node node = node(path);
        nextVersion(node.version(), delete.version());
        if (node.children() > 0) {
            throw new TreeError(Errors.NOT_EMPTY);
        }
        return remove(path, node, now);
    }

    /** Without asking whether somebody may. */
    WriteOutcome remove(String path, Node node, Now now) {
        String parentPath = Paths.parent(path);
        put(parentPath, node(parentPath).withoutChild(now.zxid()));
        draft.delete(Keys.node(path));
        putApart(path, node.dataBytes(), Optional.empty());
        if (node.isEphemeral()) {
            draft.delete(Keys.ephemerals(node.owner()).concat(Bytes.utf8(path)));
        } else if (node.owner() != 0) {
            draft.delete(Keys.fading(path));
        }
        return new WriteOutcome(Write.DELETE, Errors.OK, path, Optional.empty());
    }

    private WriteOutcome setData(Write.SetData set, Caller caller, Now now) {
        Paths.check(set.path());
        Node node = node(set.path());
        caller.require(Acl.WRITE, node.acl());
        int version = nextVersion(node.version(), set.version());
        Node changed = node.withData(now.zxid(), now.timeMillis(), version, set.data());
        put(set.path(), changed);
        putApart(set.path(), node.dataBytes(), set.data());
        return new WriteOutcome(Write.SET_DATA, Errors.OK, set.path(), Optional.of(changed));
    }

    private WriteOutcome setAcl(Write.SetAcl set, Caller caller) {
        Paths.check(set.path());
        List<Acl> acl = caller.complete(set.acl());
        Node node = node(set.path());
        caller.require(Acl.ADMIN, node.acl());
        Node changed = node.withAcl(nextVersion(node.aversion(), set.version()), acl);
        put(set.path(), changed);
        return new WriteOutcome(Write.SET_ACL, Errors.OK, set.path(), Optional.of(changed));
    }

    private WriteOutcome check(Write.Check check, Caller caller) {
        Paths.check(check.path());
        Node node = node(check.path());
        caller.require(Acl.READ, node.acl());
        nextVersion(node.version(), check.version());
        return new WriteOutcome(Write.CHECK, Errors.OK, check.path(), Optional.empty());
    }

    /** Where versions overflow, -1 is left out: it stands for any. */
    private static int nextVersion(int version, int expected) {
        if (expected != -1 && expected != version) {
            throw new TreeError(Errors.BAD_VERSION);
        }
        return version == -2 ? 0 : version + 1;
    }

    /** Nodes that go by themselves and are due: a hundred are looked at each time, in turns. */
    List<String> due(TreeCounters counters, long timeMillis, int limit) {
        Bytes from = counters.fading.isEmpty() ? Keys.FADING : counters.fading;
        List<Bytes> looked = draft.keys(Keys.FADING, from, limit);
        counters.fading = looked.size() < limit ? Bytes.EMPTY : Draft.behind(looked.get(limit - 1));
        List<String> due = new ArrayList<>();
        for (Bytes key : looked) {
            String path = Keys.path(key, 1);
            if (node(path).isDue(timeMillis)) {
                due.add(path);
            }
        }
        return due;
    }

    /**
     * Writes data that is too long to stand in the node itself, in parts.
     *
     * @param before how many bytes it had
     */
    private void putApart(String path, int before, Optional<Bytes> data) {
        int bytes = data.map(Bytes::size).orElse(0);
        if (bytes > Node.SHORT_DATA_BYTES_MAX) {
            draft.put(Keys.data(path), data.orElseThrow().slice(0, Math.min(bytes, PART_BYTES)));
        } else if (before > Node.SHORT_DATA_BYTES_MAX) {
            draft.delete(Keys.data(path));
        }
        for (int part = 1; part * PART_BYTES < Math.max(before, bytes); part++) {
            int from = part * PART_BYTES;
            if (from < bytes) {
                draft.put(
                        Keys.moreData(path, part), data.orElseThrow().slice(from, Math.min(bytes, from + PART_BYTES)));
            } else {
                draft.delete(Keys.moreData(path, part));
            }
        }
    }

    /** @throws TreeError when there is none */
    Node node(String path) {
        return TreeCodec.node(draft.get(Keys.node(path)).orElseThrow(() -> new TreeError(Errors.NO_NODE)));
    }

    private void put(String path, Node node) {
        draft.put(Keys.node(path), TreeCodec.encode(node));
    }
}
