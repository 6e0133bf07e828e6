package io.pbft.replica.transfer;

import io.pbft.crypto.Bytes;
import java.util.Optional;

/** A queue of records of limited size, whose content does not survive the process. Used only on the driver's thread. */
public interface SpoolFile {
    /** Appends a record, or returns false if there is no space for it or the disk fails. */
    boolean tryAppend(Bytes record);

    /** Removes and returns the oldest record. Returns empty if there is none or it cannot be read intact. */
    Optional<Bytes> poll();

    /** Removes all records and frees their space. */
    void clear();
}
