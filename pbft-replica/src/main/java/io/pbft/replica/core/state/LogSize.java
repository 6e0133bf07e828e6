package io.pbft.replica.core.state;

import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;

/**
 * How many bytes of operations the log above the stable checkpoint holds. NOT thread-safe.
 *
 * <p>The window bounds the log in sequence numbers, and a batch may be large. A primary whose log holds
 * {@link Limits#LOG_BYTES_MAX} proposes null requests up to the next checkpoint, which lets go of it all: to move
 * checkpoints to other numbers would need an agreement of its own. A backup accepts twice as much, because a checkpoint
 * may become stable here a little later than at the primary. Only a lying primary sends more, and that is not accepted.
 */
public final class LogSize {
    /** Estimated bytes of a request besides its operations: digest, signature and objects. */
    public static final int REQUEST_BYTES = 256;

    private long bytes;

    /**
     * What views before this one, or the life before, left and is not known to be gone. It counts against no backup's
     * primary: its numbers are proposed anew, and then it goes.
     */
    private long inherited;

    /** What a batch takes in the log, about; 0 for the null request. */
    public static long bytes(Batch batch) {
        long bytes = 0;
        for (Signed<Request> request : batch.requests()) {
            bytes += REQUEST_BYTES + request.statement().operationBytes();
        }
        return bytes;
    }

    void add(Batch batch) {
        bytes += bytes(batch);
    }

    void remove(long batchBytes) {
        bytes -= batchBytes;
        inherited = Math.min(inherited, bytes);
    }

    void viewBegins() {
        inherited = bytes;
    }

    /** The journal has been read: what it holds had its room when it was accepted. */
    public void recovered() {
        inherited = bytes;
    }

    /** Whether the primary, with {@code onTheWay} bytes proposed that are not here yet, lets a checkpoint come first. */
    public boolean isFull(long onTheWay) {
        return bytes + onTheWay >= Limits.LOG_BYTES_MAX;
    }

    /** Whether a primary, whose log need not be quite like this one, may find its own full. */
    public boolean fillsUp() {
        return 2 * bytes >= Limits.LOG_BYTES_MAX;
    }

    /** Whether a backup may accept {@code batch}. A null request always has room: it is what makes some. */
    public boolean hasRoom(Batch batch) {
        long more = bytes(batch);
        return more == 0 || bytes - inherited + more <= 2 * Limits.LOG_BYTES_MAX;
    }
}
