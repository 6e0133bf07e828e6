package io.pbft.guest.cpu;

/** Receives the pages that changed since the previous snapshot. */
public interface PageSink {
    /** Stores a page. The sink may retain the array. */
    void put(long address, byte[] page);

    /** Deletes a page that an earlier snapshot stored. */
    void delete(long address);
}
