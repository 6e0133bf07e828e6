package io.pbft.guest.cpu;

/**
 * A range of guest addresses with uniform permissions. Every mapping is private, so writes never reach the file.
 *
 * @param start the first address, a multiple of the page size
 * @param end the address after the last one, a multiple of the page size
 * @param permissions a combination of {@link Memory#READ}, {@link Memory#WRITE} and {@link Memory#EXECUTE}
 * @param fileId the ID that {@link PageSource#readFile} receives, or {@link Memory#ANONYMOUS} for zeros
 * @param offset the position in the file that {@code start} maps, or 0 without a file
 */
public record Mapping(long start, long end, int permissions, long fileId, long offset) {
    /** Returns the part of this mapping that lies within the range. */
    Mapping slice(long from, long to) {
        long first = Math.max(start, from);
        return new Mapping(first, Math.min(end, to), permissions, fileId, offsetOf(first));
    }

    long offsetOf(long address) {
        return fileId == Memory.ANONYMOUS ? 0 : offset + address - start;
    }

    boolean canMergeWith(Mapping next) {
        return end == next.start
                && permissions == next.permissions
                && fileId == next.fileId
                && offsetOf(end) == next.offset;
    }

    long executableBytes() {
        return (permissions & Memory.EXECUTE) == 0 ? 0 : end - start;
    }
}
