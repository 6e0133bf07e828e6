package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireWriter;

/**
 * Defines the keys of the replicated state. The first byte determines the kind of entry:
 *
 * <pre>
 *   A                           global counters ({@link TreeCounters})
 *   B speaker                   a front end, stored by the session clock
 *   D path                      the first {@link Tree#PART_BYTES} of data that is too large to be stored inline
 *   E session path              index of ephemeral nodes by session
 *   N path                      a node ({@link Node})
 *   P speaker part              a part of a large write that is being uploaded
 *   Q path 00 part              the remaining parts of a node's data
 *   S session                   a session ({@link SessionRecord})
 *   T speaker timeout session   index of each front end's sessions, shortest timeout first
 *   X path                      index of container and TTL nodes
 *   Z block part                the event log ({@link TreeLog})
 * </pre>
 */
public final class Keys {
    static final Bytes COUNTERS = Bytes.utf8("A");
    static final Bytes FRONT_ENDS = Bytes.utf8("B");
    public static final Bytes DATA = Bytes.utf8("D");
    public static final Bytes NODES = Bytes.utf8("N");
    static final Bytes UPLOADS = Bytes.utf8("P");
    public static final Bytes DATA_CONTINUATION = Bytes.utf8("Q");
    public static final Bytes SESSIONS = Bytes.utf8("S");
    static final Bytes EXPIRABLE_NODES = Bytes.utf8("X");
    static final Bytes LOG = Bytes.utf8("Z");

    private Keys() {}

    static Bytes data(String path) {
        return DATA.concat(Bytes.utf8(path));
    }

    /**
     * Paths never contain a zero byte, so the parts of one node sort next to each other.
     *
     * @param part starts at 1
     */
    static Bytes dataContinuation(String path, int part) {
        return DATA_CONTINUATION.concat(Bytes.utf8(path)).concat(Bytes.wrap(new byte[] {0, (byte) part}));
    }

    static Bytes ephemeralsPrefix(long session) {
        return encodeKey('E', session);
    }

    public static Bytes node(String path) {
        return NODES.concat(Bytes.utf8(path));
    }

    public static Bytes session(long session) {
        return encodeKey('S', session);
    }

    static Bytes sessionTimeoutPrefix(long frontEndId) {
        return encodeKey('T', frontEndId);
    }

    static Bytes sessionTimeout(long frontEndId, int timeoutMillis, long session) {
        return encodeKey('T', frontEndId, timeoutMillis, session);
    }

    static Bytes expirableNode(String path) {
        return EXPIRABLE_NODES.concat(Bytes.utf8(path));
    }

    static Bytes log(long block, int part) {
        return encodeKey('Z', block, part);
    }

    /** Returns whether front ends mirror this entry. Only replicas use the other entries. */
    public static boolean isMirrored(Bytes key) {
        return key.startsWith(NODES)
                || key.startsWith(DATA)
                || key.startsWith(DATA_CONTINUATION)
                || key.startsWith(SESSIONS);
    }

    /** Returns the path that starts at offset {@code from} of a key. */
    public static String decodePath(Bytes key, int from) {
        return key.slice(from, key.size()).toUtf8();
    }

    /** Returns the numeric field of a key at the given index. */
    public static long decodeNumber(Bytes key, int index) {
        return key.asReadOnlyBuffer().getLong(1 + index * Long.BYTES);
    }

    private static Bytes encodeKey(char kind, long... numbers) {
        WireWriter out = new WireWriter();
        out.u8(kind);
        for (long number : numbers) {
            out.i64(number);
        }
        return out.toBytes();
    }
}
