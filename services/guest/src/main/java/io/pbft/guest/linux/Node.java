package io.pbft.guest.linux;

import java.util.BitSet;
import java.util.Collections;
import java.util.NavigableMap;

/** An inode. Nodes of the image never change. {@link FileSystem} replaces one with a writable copy when necessary. */
final class Node {
    /** The lowest ID of a writable node. The ID of a node in the image is its position in path order, from 1. */
    static final long FIRST_WRITABLE_ID = 1L << 32;

    private static final BitSet NO_BLOCKS = new BitSet(0);

    enum FileType {
        FILE(8),
        DIRECTORY(4),
        SYMLINK(10),
        DEVICE(2),
        /** Hides a path of the image that the guest has deleted. */
        WHITEOUT(0);

        /** The {@code d_type} value, which is also the top four bits of {@code st_mode}. */
        final int code;

        FileType(int code) {
            this.code = code;
        }
    }

    long id;
    FileType type;
    int mode;
    long size;
    long modifiedNanos;
    /** The target of a symbolic link, the name of a device, or the path of a file in the image. */
    String targetOrPath;

    int linkCount;
    int openCount;
    /** The blocks that changed since the last snapshot. Most nodes have none, and share an immutable map. */
    NavigableMap<Integer, byte[]> dirtyBlocks = Collections.emptyNavigableMap();
    /** The blocks that the store holds. Other clean blocks read as zeros. The set may be shared, so replace it to change it. */
    BitSet storedBlocks = NO_BLOCKS;

    Node(long id, FileType type, int mode, String targetOrPath) {
        this.id = id;
        this.type = type;
        this.mode = mode & 07777;
        this.targetOrPath = targetOrPath;
        this.size = type == FileType.SYMLINK ? targetOrPath.length() : 0;
    }

    boolean inImage() {
        return id < FIRST_WRITABLE_ID;
    }

    Node encodeOrDecode(StateCodec coder) {
        id = coder.int64(id);
        type = coder.enumValue(type);
        mode = coder.int32(mode);
        size = coder.int64(size);
        modifiedNanos = coder.int64(modifiedNanos);
        targetOrPath = coder.text(targetOrPath);
        linkCount = coder.int32(linkCount);
        openCount = coder.int32(openCount);
        BitSet blocks = coder.bits(storedBlocks);
        storedBlocks = blocks.isEmpty() ? NO_BLOCKS : blocks;
        return this;
    }
}
