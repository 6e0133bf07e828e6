package io.pbft.guest.cpu;

/** Receives the pages that changed since the previous snapshot. */
public interface PageSink {
    /** Stores a page. The guest continues to write to the array, so the sink must copy it to retain it. */
    void put(long address, byte[] page);

    /** Deletes a page that an earlier snapshot stored. */
    void delete(long address);
}
