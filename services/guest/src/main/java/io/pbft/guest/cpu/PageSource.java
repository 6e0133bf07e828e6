package io.pbft.guest.cpu;

/**
 * Supplies pages when the guest first uses them, and again after they were evicted. Each method receives an array of one
 * page that is filled with zeros. An exception propagates to the caller of the memory or the CPU, which must then discard
 * the hart and the memory.
 */
public interface PageSource {
    /** Reads a page of a file. The content must not change while the file is mapped, or the guest could see the cache. */
    void readFile(long file, long offset, byte[] into);

    /** Reads the page that {@link PageSink#put} last received for this address. */
    void readSnapshotPage(long address, byte[] into);
}
