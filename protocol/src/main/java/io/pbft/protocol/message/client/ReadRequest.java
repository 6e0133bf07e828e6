package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;
import java.util.Optional;

/**
 * An unordered query on one replica's committed state. The connection identifies the client.
 *
 * @param nonce a value that the client never repeats on a connection and that the reply echoes
 * @param upToDate whether the replica first executes every batch for which it had sent a COMMIT when the query arrived.
 *     Fast reads need this to be linearizable
 * @param fullResult whether to send the result or only its digest
 * @param era the era that the client knows. Only replies from members of that era count towards its quorum
 * @param certification present if the replica must sign its answer
 */
public record ReadRequest(
        long nonce,
        boolean upToDate,
        boolean fullResult,
        Bytes operation,
        long era,
        Optional<Certification> certification)
        implements Message {
    /**
     * The further fields of a certified read. See "Certified reads" in spec/reads.md.
     *
     * @param nonceLow the second half of the nonce
     * @param timeMillis the time that the query sees and the replica signs
     * @param repeats the number of following batches after which the replica answers again
     */
    public record Certification(long nonceLow, long timeMillis, int repeats) {
        public static final int REPEATS_MAX = 16;
    }

    /** Creates a request for an unsigned answer. */
    public ReadRequest(long nonce, boolean upToDate, boolean fullResult, Bytes operation, long era) {
        this(nonce, upToDate, fullResult, operation, era, Optional.empty());
    }

    /** Creates a certified read. It is always up to date, and it needs no era, because the replica signs its own. */
    public static ReadRequest certified(long nonce, Certification certification, Bytes operation) {
        return new ReadRequest(nonce, true, true, operation, 0, Optional.of(certification));
    }

    /** Creates a request for era 0. */
    public ReadRequest(long nonce, boolean upToDate, boolean fullResult, Bytes operation) {
        this(nonce, upToDate, fullResult, operation, 0);
    }

    /** Returns the request that remains after one answer, or empty if that answer is the last. */
    public Optional<ReadRequest> nextRepeat() {
        return certification
                .filter(read -> read.repeats() > 0)
                .map(read -> certified(
                        nonce, new Certification(read.nonceLow(), read.timeMillis(), read.repeats() - 1), operation));
    }

    @Override
    public MessageType type() {
        return MessageType.READ_REQUEST;
    }
}
