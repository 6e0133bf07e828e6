package io.pbft.etcd.store;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;

/**
 * Limits the result and the work of one command, which runs on the replica's core thread. One unit of work is the access
 * to one state entry, plus one for every {@link #BYTES_PER_UNIT} bytes. There are two limits:
 *
 * <ul>
 *   <li>Pages, batches and cleanup can stop anywhere, so they end when the budget is {@linkplain #isExhausted
 *       exhausted}.
 *   <li>Transactions and revocations are atomic, so they {@linkplain #prepayUnits pay} for the entries that they need before they
 *       change anything. Their remaining work is a small multiple of that payment.
 * </ul>
 *
 * <p>Both limits grow with the size of the command, so the limit on the size of a batch also bounds its work. This
 * holds even if a client has its operations rolled back, which would undo any charge in the state. Not thread-safe.
 */
final class CommandBudget {
    /** The work of an operation, which is that of the largest scan in the key-value service. */
    static final int OPERATION_UNITS = 1_000;

    /** The work of a query, which replicas schedule by the bytes that it reads, and of the cleanup in one batch. */
    static final int BULK_UNITS = 10_000;

    private static final int BASE_CREDIT_UNITS = 128;
    private static final int COMMAND_BYTES_PER_UNIT = 8;
    private static final int BYTES_PER_UNIT = 256;
    private static final int RESULT_BYTES = 240 << 10;

    private final long workMax;
    private int remainingResultBytes = RESULT_BYTES;
    private long workUnits;
    private long creditUnits;

    CommandBudget(int units, long commandBytes) {
        workMax = units + commandBytes / COMMAND_BYTES_PER_UNIT;
        creditUnits = BASE_CREDIT_UNITS + commandBytes / COMMAND_BYTES_PER_UNIT;
    }

    static int unitsForEntry(int entryBytes) {
        return 1 + entryBytes / BYTES_PER_UNIT;
    }

    /** Takes space in the result, unless too little is left. */
    boolean reserveResultBytes(int bytes) {
        if (bytes > remainingResultBytes) {
            return false;
        }
        remainingResultBytes -= bytes;
        return true;
    }

    void releaseResultBytes(int bytes) {
        remainingResultBytes += bytes;
    }

    /** Records the access to one state entry. */
    void chargeEntryAccess(int entryBytes) {
        workUnits += unitsForEntry(entryBytes);
    }

    /** @throws EtcdException if the command is too small for this work. The front end then pads the call */
    void prepayUnits(long units) {
        creditUnits -= units;
        if (creditUnits < 0) {
            throw new EtcdException(EtcdError.TOO_MANY_KEYS);
        }
    }

    long workUnits() {
        return workUnits;
    }

    boolean isExhausted() {
        return workUnits >= workMax || creditUnits < 0;
    }
}
