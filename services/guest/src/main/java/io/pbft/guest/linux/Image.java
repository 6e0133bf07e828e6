package io.pbft.guest.linux;

import java.util.NavigableMap;

/** A read-only root file system whose file contents are read on demand. */
public interface Image {
    enum Type {
        FILE,
        DIRECTORY,
        SYMLINK
    }

    /**
     * The metadata of one path.
     *
     * @param mode the permission bits
     * @param size the length of a file, and zero for other types
     * @param target the target of a symbolic link, and empty for other types
     */
    record Entry(Type type, int mode, long size, String target) {}

    /**
     * Returns all entries in natural order by absolute path, such as {@code /usr/bin/env}. Paths have no empty, {@code .} or
     * {@code ..} component, and the parent of each entry is a directory in the map. The root itself may be missing. Paths and
     * targets contain one character per byte (ISO 8859-1).
     */
    NavigableMap<String, Entry> entries();

    /** Copies a range of a file. The range lies within the file. */
    void read(String path, long position, byte[] target, int offset, int length);
}
