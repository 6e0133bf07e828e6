package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.Upload;
import io.pbft.zookeeper.tree.internal.TreeCodec;
import io.pbft.zookeeper.tree.internal.TreeLog;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.ArrayList;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * A request from a front end to the replicas. {@link Entries} and {@link Log} are queries, and all other requests must
 * be ordered. A {@code speaker} is the random number that identifies one run of a front end.
 */
public sealed interface TreeRequest {
    /** The name under which the replicas run the tree. */
    String SERVICE = "zookeeper";

    /** The maximum {@linkplain #sizeOf size} of a write that is sent in one operation. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    int WRITE_BYTES_MAX = 250_000;

    /**
     * The maximum size of a write that is uploaded in parts. It allows for a full ZooKeeper packet and the caller's
     * identities.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    int LARGE_BYTES_MAX = (1 << 20) + (16 << 10);

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    int WRITES_MAX = 1_000;

    /** Executes writes in the given order. The result is a {@link TreeResult.WriteResult}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Writes(long speaker, List<SessionWrite> writes) implements TreeRequest {}

    /**
     * Uploads one part of a large write. A front end uploads one write at a time. The result is a {@link
     * TreeResult.WriteResult}.
     *
     * @param part the index of the part, starting at 0
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Part(long speaker, int part, Bytes content) implements TreeRequest {}

    /** Executes the write whose parts have been uploaded. The result is a {@link TreeResult.WriteResult}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Whole(long speaker, int parts) implements TreeRequest {}

    /**
     * A heartbeat, which keeps all sessions of a front end alive. The result is a {@link TreeResult.WriteResult}.
     *
     * @param clockMillis the front end's monotonic clock, which has an arbitrary origin
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Beat(long speaker, long clockMillis) implements TreeRequest {}

    /** Reads the state, except for the event log, starting at a key. The result is a {@link TreeResult.Page}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Entries(Bytes from) implements TreeRequest {}

    /**
     * Reads the event log. The result is a {@link TreeResult.Page}.
     *
     * @param block the block of events at which to start
     * @param part the entry within that block at which to start
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record Log(long block, int part) implements TreeRequest {}

    /**
     * A write and the session on whose behalf it is executed.
     *
     * @param number increases with each write of the front end
     * @param turn the session's reconnect counter at the time of the request
     * @param ids the identities of the ZooKeeper client
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    record SessionWrite(long number, long session, int turn, List<Id> ids, Write write) {}

    /** Returns the encoded size of a write in bytes. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    static int sizeOf(SessionWrite write) {
        WireWriter out = new WireWriter();
        TreeCodec.put(out, write);
        return out.size();
    }

    /** Encodes a write for an upload in parts. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    static Bytes encode(SessionWrite write) {
        WireWriter out = new WireWriter();
        TreeCodec.put(out, write);
        return out.toBytes();
    }

    @ApiStatus.Internal
    @SuppressWarnings("exports")
    default Bytes encode() {
        WireWriter out = new WireWriter();
        switch (this) {
            case Writes writes -> {
                out.u8(0);
                out.i64(writes.speaker);
                out.u32(writes.writes.size());
                writes.writes.forEach(write -> TreeCodec.put(out, write));
            }
            case Beat beat -> {
                out.u8(1);
                out.i64(beat.speaker);
                out.i64(beat.clockMillis);
            }
            case Entries entries -> {
                out.u8(2);
                out.bytes(entries.from);
            }
            case Log log -> {
                out.u8(3);
                out.i64(log.block);
                out.u32(log.part);
            }
            case Part part -> {
                out.u8(4);
                out.i64(part.speaker);
                out.u32(part.part);
                out.bytes(part.content);
            }
            case Whole whole -> {
                out.u8(5);
                out.i64(whole.speaker);
                out.u32(whole.parts);
            }
        }
        return out.toBytes();
    }

    /** @throws MalformedMessage if the payload is not a valid request */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    static TreeRequest decode(Bytes payload) {
        WireReader in = new WireReader(payload);
        TreeRequest request = switch (in.u8("kind of request", 5)) {
            case 0 -> new Writes(in.i64("speaker"), writes(in));
            case 1 -> new Beat(in.i64("speaker"), in.signedI64("clock"));
            case 2 -> new Entries(in.bytes("from", TreeCodec.KEY_BYTES_MAX));
            case 3 -> new Log(in.i64("block"), in.u32("part", TreeLog.PARTS_MAX));
            case 4 ->
                new Part(in.i64("speaker"), in.u32("part", Upload.PARTS_MAX - 1), in.bytes("content", WRITE_BYTES_MAX));
            default -> new Whole(in.i64("speaker"), in.u32("parts", Upload.PARTS_MAX));
        };
        in.requireEnd();
        return request;
    }

    private static List<SessionWrite> writes(WireReader in) {
        int count = in.elementCount("writes", WRITES_MAX, 1);
        List<SessionWrite> writes = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            int from = in.position();
            SessionWrite write = TreeCodec.readSessionWrite(in);
            if (in.position() - from > WRITE_BYTES_MAX) {
                throw in.malformed(
                        Reason.TOO_LONG, "write", "at most " + WRITE_BYTES_MAX + " bytes", in.position() - from);
            }
            if (i > 0 && write.number <= writes.get(i - 1).number) {
                throw in.malformed(Reason.OUT_OF_ORDER, "number", "a greater one", write.number);
            }
            writes.add(write);
        }
        return writes;
    }
}
