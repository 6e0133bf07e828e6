package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One or more operations of a client under a single signature (TOCS'02, section 4.2, REQUEST, extended to several
 * operations). Operation i has the number {@code first + i} and is ordered and executed once.
 *
 * <p>This is a value class. It is not a record because it caches its digest. Immutable and thread-safe.
 */
public final class Request implements Statement {
    /** The number of a probe's only operation. It is beyond the window of every new session. */
    public static final long PROBE_NUMBER = 1L << 40;

    private final int client;
    private final long epoch;
    private final long lowestUnacked;
    private final long firstNumber;
    private final int replier;
    private final PackedOperations operations;

    /** Computed lazily. The race is benign, because all threads compute the same immutable value. */
    private @Nullable Digest digest;

    /**
     * Creates a request.
     *
     * @param client the client ID
     * @param epoch the session ID, which a client never reuses. The upper 44 bits are the session's start time in
     *     milliseconds since 1970, and the lower 20 bits are random
     * @param lowestUnacked the lowest operation number in this session whose result the client still needs, at least 1.
     *     Replicas discard earlier results
     * @param firstNumber the number of the first operation, at least {@code lowestUnacked}
     * @param replier the replica that sends full results while its peers send digests, or -1 for full results from all
     * @param operations 1 to {@link Limits#REQUEST_OPERATIONS_MAX} operations, each of at most {@link
     *     Limits#OPERATION_BYTES_MAX} bytes and in total at most {@link
     *     Limits#REQUEST_BYTES_MAX}
     */
    public Request(int client, long epoch, long lowestUnacked, long firstNumber, int replier, List<Bytes> operations) {
        this.client = client;
        this.epoch = epoch;
        this.lowestUnacked = lowestUnacked;
        this.firstNumber = firstNumber;
        this.replier = replier;
        this.operations = PackedOperations.copyOf(operations);
    }

    /** Returns an equal request that does not keep the rest of its frame in memory. */
    public Request compact() {
        return new Request(client, epoch, lowestUnacked, firstNumber, replier, operations.compact());
    }

    public int client() {
        return client;
    }

    public long epoch() {
        return epoch;
    }

    public long lowestUnacked() {
        return lowestUnacked;
    }

    public long firstNumber() {
        return firstNumber;
    }

    public int replier() {
        return replier;
    }

    /** Returns the operations. They are stored packed, so accessing an element copies it. */
    public List<Bytes> operations() {
        return operations;
    }

    /** Returns a {@link Bytes#view} of an operation, for uses that do not outlive the request. */
    public Bytes operation(int index) {
        return operations.view(index);
    }

    /** Returns the total size of the operations. */
    public int operationBytes() {
        return operations.payloadBytes();
    }

    /** Returns the packed operations, for protocol code that avoids copying them. */
    public PackedOperations packedOperations() {
        return operations;
    }

    /** Returns whether this is a probe, which only checks whether the replicas accept its session. */
    public boolean isProbe() {
        return firstNumber == PROBE_NUMBER && lowestUnacked == 1 && operations.size() == 1 && operationBytes() == 0;
    }

    /** Returns the number of the last operation. */
    public long lastNumber() {
        return firstNumber + operations.size() - 1;
    }

    /** Returns the SHA-256 of the encoding without type and signature. It is signed and identifies the request. */
    public Digest digest() {
        Digest known = digest;
        if (known == null) {
            WireWriter head = WireWriter.scratch();
            putHeader(head);
            known = Digest.ofBoth(head.toBytes(), operations.encoding());
            digest = known;
        }
        return known;
    }

    /** Writes the encoding without type and signature. */
    public void put(WireWriter out) {
        putHeader(out);
        out.raw(operations.encoding());
    }

    /** Writes the fields that precede the operations. */
    private void putHeader(WireWriter out) {
        out.u32(client);
        out.i64(epoch);
        out.i64(lowestUnacked);
        out.i64(firstNumber);
        out.u8(replier + 1);
        out.u32(operations.size());
    }

    public static Request read(WireReader in) {
        int client = in.u32("client", RecoveryAgentIds.LAST_ID);
        long epoch = in.i64("epoch");
        long lowest = in.i64("lowest");
        long first = in.i64("first");
        int replier = in.u8("replier", Limits.REPLICAS_MAX) - 1;
        int count = in.elementCount("operations", Limits.REQUEST_OPERATIONS_MAX, Integer.BYTES);
        int start = in.position();
        int[] ends = new int[count];
        int left = Limits.REQUEST_BYTES_MAX;
        for (int i = 0; i < count; i++) {
            left -= in.skipBytes("operation", Math.min(left, Limits.OPERATION_BYTES_MAX));
            ends[i] = in.position() - start;
        }
        PackedOperations operations = new PackedOperations(in.bytesSince(start), ends);
        return new Request(client, epoch, lowest, first, replier, operations);
    }

    @Override
    public MessageType type() {
        return MessageType.REQUEST;
    }

    @Override
    public NodeId signer() {
        return NodeId.client(client);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Request that
                && client == that.client
                && epoch == that.epoch
                && lowestUnacked == that.lowestUnacked
                && firstNumber == that.firstNumber
                && replier == that.replier
                && operations.equals(that.operations);
    }

    @Override
    public int hashCode() {
        int hash = 31 * client + Long.hashCode(epoch);
        hash = 31 * hash + Long.hashCode(lowestUnacked);
        hash = 31 * hash + Long.hashCode(firstNumber);
        return 31 * hash + 31 * replier + operations.hashCode();
    }

    @Override
    public String toString() {
        return "Request[client=" + client + ", epoch=" + epoch + ", lowest=" + lowestUnacked + ", first=" + firstNumber
                + ", replier=" + replier + ", " + operations.size() + " operations]";
    }
}
