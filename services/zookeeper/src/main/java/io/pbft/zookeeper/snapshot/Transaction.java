package io.pbft.zookeeper.snapshot;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.core.Opcodes;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.tree.internal.Node;
import java.util.ArrayList;
import java.util.List;

/**
 * One transaction from a ZooKeeper log.
 *
 * <p>ZooKeeper keeps accepting writes while it takes a snapshot, so the snapshot may already contain the effects of this or of a
 * later transaction. Replay still converges, because a transaction contains resulting values rather than increments, and all
 * later transactions are replayed too. A create therefore overwrites an existing node, and a change to a missing node is ignored.
 *
 * @param body positioned after the header
 */
record Transaction(long session, long zxid, long timeMillis, int opcode, JuteReader body) {
    static Transaction decode(byte[] encoded) {
        JuteReader in = new JuteReader(encoded);
        long session = in.i64();
        in.i32(); // The client's xid.
        return new Transaction(session, in.i64(), in.i64(), in.i32(), in);
    }

    void applyTo(SourceTree tree) throws ImportException {
        switch (opcode) {
            case Opcodes.CREATE, Opcodes.CREATE_2, Opcodes.CREATE_CONTAINER, Opcodes.CREATE_TTL -> create(tree);
            case Opcodes.DELETE, Opcodes.DELETE_CONTAINER -> tree.delete(body.string(), zxid);
            case Opcodes.SET_DATA, Opcodes.RECONFIG ->
                tree.find(body.string()).ifPresent(node -> {
                    node.data = body.buffer();
                    node.version = body.i32();
                    node.mzxid = zxid;
                    node.mtime = timeMillis;
                });
            case Opcodes.SET_ACL ->
                tree.find(body.string()).ifPresent(node -> {
                    node.acl = body.acl();
                    node.aversion = body.i32();
                });
            case Opcodes.MULTI -> multi(tree);
            case Opcodes.CLOSE_SESSION -> {
                listedEphemerals().forEach(path -> tree.delete(path, zxid));
                tree.closeSession(session, zxid);
            }
            case Opcodes.CREATE_SESSION, Opcodes.CHECK, Opcodes.ERROR -> {}
            default ->
                throw new ImportException("Transaction " + ImportException.hex(zxid) + " has the unknown type " + opcode
                        + ". Only the transactions of ZooKeeper 3.9 and earlier are supported.");
        }
    }

    private void create(SourceTree tree) {
        String path = body.string();
        SourceNode node = new SourceNode();
        node.data = body.buffer();
        node.acl = body.acl();
        if (opcode == Opcodes.CREATE_CONTAINER) {
            node.owner = Node.CONTAINER_OWNER;
        } else if (opcode != Opcodes.CREATE_TTL && body.bool()) {
            node.owner = session;
        }
        int parentCreations = body.i32();
        if (opcode == Opcodes.CREATE_TTL) {
            node.owner = SourceNode.ttlOwner(body.i64());
        }
        node.czxid = zxid;
        node.mzxid = zxid;
        node.pzxid = zxid;
        node.ctime = timeMillis;
        node.mtime = timeMillis;
        tree.put(path, node);
        tree.parentOf(path).ifPresent(parent -> {
            parent.childrenCreated = parentCreations;
            parent.pzxid = Math.max(parent.pzxid, zxid);
        });
    }

    /** A failed multi is logged too. It contains at least one error, and none of its parts takes effect. */
    private void multi(SourceTree tree) throws ImportException {
        List<Transaction> parts = new ArrayList<>();
        for (int count = body.i32(); count > 0; count--) {
            int type = body.i32();
            JuteReader part = new JuteReader(body.buffer().orElse(Bytes.EMPTY).toByteArray());
            parts.add(new Transaction(session, zxid, timeMillis, type, part));
        }
        if (parts.stream().noneMatch(part -> part.opcode == Opcodes.ERROR)) {
            for (Transaction part : parts) {
                part.applyTo(tree);
            }
        }
    }

    /** Since 3.6, ZooKeeper can list the nodes that a session's end deletes. Otherwise the body is empty or holds a digest. */
    private List<String> listedEphemerals() {
        try {
            return body.strings().stream()
                    .filter(path -> path.length() > 1 && path.startsWith("/"))
                    .toList();
        } catch (JuteReader.Malformed e) {
            return List.of();
        }
    }
}
