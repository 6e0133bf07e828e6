package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Encodes writes, events and state entries. Nodes use variable-length integers, and all other numbers have a fixed
 * width. Strings are UTF-8, and an optional value is preceded by a flag.
 */
public final class TreeCodec {
    public static final int KEY_BYTES_MAX = Limits.KEY_BYTES_MAX;

    private static final int LIST_SIZE_MAX = 100_000;
    private static final int NESTING_MAX = 1;

    private TreeCodec() {}

    public static void put(WireWriter out, TreeRequest.SessionWrite write) {
        out.i64(write.number());
        out.i64(write.session());
        out.u32(write.turn());
        out.u32(write.ids().size());
        write.ids().forEach(id -> put(out, id));
        put(out, write.write());
    }

    public static TreeRequest.SessionWrite readSessionWrite(WireReader in) {
        return new TreeRequest.SessionWrite(
                in.i64("number"),
                in.signedI64("session"),
                in.u32("turn", Integer.MAX_VALUE),
                readIds(in),
                readWrite(in, 0));
    }

    private static List<Id> readIds(WireReader in) {
        int count = in.elementCount("ids", LIST_SIZE_MAX, 2 * Integer.BYTES);
        List<Id> ids = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            ids.add(readId(in));
        }
        return ids;
    }

    private static void put(WireWriter out, Id id) {
        put(out, id.scheme());
        put(out, id.id());
    }

    private static Id readId(WireReader in) {
        return new Id(readText(in), readText(in));
    }

    private static void put(WireWriter out, Write write) {
        out.i64(write.opcode());
        switch (write) {
            case Write.Create create -> {
                put(out, create.path());
                put(out, create.data());
                put(out, create.acl());
                out.i64(create.flags());
                out.i64(create.ttl());
            }
            case Write.Delete delete -> {
                put(out, delete.path());
                out.i64(delete.version());
            }
            case Write.SetData set -> {
                put(out, set.path());
                put(out, set.data());
                out.i64(set.version());
            }
            case Write.SetAcl set -> {
                put(out, set.path());
                put(out, set.acl());
                out.i64(set.version());
            }
            case Write.Check check -> {
                put(out, check.path());
                out.i64(check.version());
            }
            case Write.Multi multi -> {
                out.u32(multi.parts().size());
                multi.parts().forEach(part -> put(out, part));
            }
            case Write.OpenSession open -> {
                out.u32(open.timeoutMillis());
                out.bytes(open.key());
            }
            case Write.MoveSession move -> {
                out.u32(move.timeoutMillis());
                out.bytes(move.key());
                out.signature(move.proof());
            }
            case Write.CloseSession _ -> {}
        }
    }

    private static Write readWrite(WireReader in, int depth) {
        int opcode = readInt(in);
        return switch (opcode) {
            case Write.CREATE, Write.CREATE_2 ->
                new Write.Create(opcode, readText(in), readData(in), readAcl(in), readInt(in), in.signedI64("ttl"));
            case Write.DELETE -> new Write.Delete(readText(in), readInt(in));
            case Write.SET_DATA -> new Write.SetData(readText(in), readData(in), readInt(in));
            case Write.SET_ACL -> new Write.SetAcl(readText(in), readAcl(in), readInt(in));
            case Write.CHECK -> new Write.Check(readText(in), readInt(in));
            case Write.MULTI -> new Write.Multi(readMultiParts(in, depth + 1));
            case Write.OPEN_SESSION -> new Write.OpenSession(in.u32("timeout", Integer.MAX_VALUE), readKey(in));
            case Write.MOVE_SESSION ->
                new Write.MoveSession(in.u32("timeout", Integer.MAX_VALUE), readKey(in), in.signature("proof"));
            case Write.CLOSE_SESSION -> new Write.CloseSession();
            default -> throw new IllegalArgumentException("no write of the tree has the number " + opcode);
        };
    }

    private static List<Write> readMultiParts(WireReader in, int depth) {
        if (depth > NESTING_MAX) {
            throw new IllegalArgumentException("a multi has no other in it");
        }
        int count = in.elementCount("parts", LIST_SIZE_MAX, Long.BYTES);
        List<Write> parts = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            parts.add(readWrite(in, depth));
        }
        return parts;
    }

    static Bytes encode(TreeEvent event) {
        WireWriter out = new WireWriter();
        out.i64(event.zxid());
        out.i64(event.timeMillis());
        out.i64(event.frontEndId());
        out.i64(event.writeId());
        out.i64(event.session());
        out.i64(event.opcode());
        out.i64(event.error());
        out.u32(event.outcomes().size());
        for (WriteOutcome outcome : event.outcomes()) {
            out.i64(outcome.opcode());
            out.i64(outcome.error());
            put(out, outcome.path());
            out.bool(outcome.node().isPresent());
            outcome.node().ifPresent(node -> put(out, node));
        }
        out.u32(event.changes().size());
        for (TreeEvent.Change change : event.changes()) {
            out.bytes(change.key());
            put(out, change.value());
        }
        return out.toBytes();
    }

    public static TreeEvent decodeEvent(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        TreeEvent event = new TreeEvent(
                in.i64("zxid"),
                in.i64("time"),
                in.i64("speaker"),
                in.i64("number"),
                in.signedI64("session"),
                readInt(in),
                readInt(in),
                readOutcomes(in),
                readChanges(in));
        in.requireEnd();
        return event;
    }

    private static List<WriteOutcome> readOutcomes(WireReader in) {
        int count = in.elementCount("outcomes", Integer.MAX_VALUE, 2 * Long.BYTES + Integer.BYTES + 1);
        List<WriteOutcome> outcomes = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            outcomes.add(new WriteOutcome(
                    readInt(in),
                    readInt(in),
                    readText(in),
                    in.bool("node") ? Optional.of(decodeNode(in)) : Optional.empty()));
        }
        return outcomes;
    }

    private static List<TreeEvent.Change> readChanges(WireReader in) {
        int count = in.elementCount("changes", Integer.MAX_VALUE, Integer.BYTES + 1);
        List<TreeEvent.Change> changes = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            changes.add(new TreeEvent.Change(in.bytes("key", KEY_BYTES_MAX), readData(in)));
        }
        return changes;
    }

    static Bytes encode(Node node) {
        WireWriter out = new WireWriter();
        put(out, node);
        return out.toBytes();
    }

    public static Node decodeNode(Bytes encoded) {
        return decodeNode(new WireReader(encoded));
    }

    /**
     * Encodes a node compactly, because every change rewrites the Merkle leaf that contains it. Values that are usually
     * close to each other are stored as differences.
     */
    private static void put(WireWriter out, Node node) {
        varint(out, node.czxid());
        varint(out, node.mzxid() - node.czxid());
        varint(out, node.pzxid() - node.czxid());
        varint(out, node.ctime());
        varint(out, node.mtime() - node.ctime());
        varint(out, node.version());
        varint(out, node.childrenCreated());
        varint(out, node.aversion());
        varint(out, node.owner());
        varint(out, node.childCount());
        varint(out, node.dataBytes());
        put(out, node.data());
        boolean isOpen = node.acl().equals(Acl.OPEN);
        out.bool(isOpen);
        if (!isOpen) {
            put(out, node.acl());
        }
    }

    private static Node decodeNode(WireReader in) {
        long czxid = varint(in);
        long mzxid = czxid + varint(in);
        long pzxid = czxid + varint(in);
        long ctime = varint(in);
        return new Node(
                czxid,
                mzxid,
                pzxid,
                ctime,
                ctime + varint(in),
                (int) varint(in),
                (int) varint(in),
                (int) varint(in),
                varint(in),
                (int) varint(in),
                (int) varint(in),
                readData(in),
                in.bool("open") ? Acl.OPEN : readAcl(in));
    }

    /** Writes a zigzag varint, as in Protocol Buffers. */
    private static void varint(WireWriter out, long number) {
        long left = number << 1 ^ number >> 63;
        while ((left & ~0x7fL) != 0) {
            out.u8((int) (left & 0x7f) | 0x80);
            left >>>= 7;
        }
        out.u8((int) left);
    }

    private static long varint(WireReader in) {
        long found = 0;
        int octet = 0x80;
        for (int shift = 0; shift < Long.SIZE && (octet & 0x80) != 0; shift += 7) {
            octet = in.u8("number", 0xff);
            found |= (octet & 0x7fL) << shift;
        }
        return found >>> 1 ^ -(found & 1);
    }

    static Bytes encode(SessionRecord session) {
        WireWriter out = new WireWriter();
        out.u32(session.client());
        out.i64(session.frontEndId());
        out.u32(session.generation());
        out.u32(session.timeoutMillis());
        out.bytes(session.publicKey());
        return out.toBytes();
    }

    public static SessionRecord decodeSession(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        return new SessionRecord(
                in.u32("client", Integer.MAX_VALUE),
                in.i64("speaker"),
                in.u32("turn", Integer.MAX_VALUE),
                in.u32("timeout", Integer.MAX_VALUE),
                readKey(in));
    }

    private static void put(WireWriter out, List<Acl> acl) {
        out.u32(acl.size());
        for (Acl entry : acl) {
            out.i64(entry.perms());
            put(out, entry.id());
        }
    }

    private static List<Acl> readAcl(WireReader in) {
        int count = in.elementCount("ACL", LIST_SIZE_MAX, Long.BYTES + 2 * Integer.BYTES);
        List<Acl> acl = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            acl.add(new Acl(readInt(in), readId(in)));
        }
        return List.copyOf(acl);
    }

    private static void put(WireWriter out, String text) {
        out.bytes(Bytes.utf8(text));
    }

    private static String readText(WireReader in) {
        return in.bytes("text", TreeRequest.LARGE_BYTES_MAX).toUtf8();
    }

    private static void put(WireWriter out, Optional<Bytes> data) {
        out.bool(data.isPresent());
        data.ifPresent(out::bytes);
    }

    private static Optional<Bytes> readData(WireReader in) {
        return in.bool("data") ? Optional.of(in.bytes("data", TreeRequest.LARGE_BYTES_MAX)) : Optional.empty();
    }

    private static Bytes readKey(WireReader in) {
        return in.bytes("key", KEY_BYTES_MAX);
    }

    private static int readInt(WireReader in) {
        return (int) in.signedI64("number");
    }
}
