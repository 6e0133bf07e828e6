package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EEXIST;
import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.EISDIR;
import static io.pbft.guest.linux.Errno.ENOTDIR;
import static io.pbft.guest.linux.Errno.ENOTEMPTY;
import static io.pbft.guest.linux.Errno.require;

import io.pbft.guest.linux.Node.FileType;
import io.pbft.guest.linux.OpenFile.NamedFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** The calls for paths, directories and file metadata. */
final class FileCalls {
    static final int AT_FDCWD = -100;
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int AT_REMOVEDIR = 0x200;
    private static final int AT_SYMLINK_FOLLOW = 0x400;
    private static final int AT_EMPTY_PATH = 0x1000;
    private static final int O_CREAT = 0x40;
    private static final int O_EXCL = 0x80;
    private static final int O_TRUNC = 0x200;
    private static final int O_DIRECTORY = 0x10000;
    private static final int O_NOFOLLOW = 0x20000;
    private static final int O_TMPFILE = 0x400000;
    private static final int RENAME_NOREPLACE = 1;
    private static final long UTIME_NOW = (1 << 30) - 1;
    private static final long UTIME_OMIT = (1 << 30) - 2;
    /** The cost after which {@code getdents} returns the entries that it has found so far. */
    private static final int LISTING_CHARGE_MAX = 100_000;
    /** Each open directory retains its path, so their number is limited separately. */
    private static final int OPEN_DIRECTORIES_MAX = 256;

    private final Kernel kernel;
    private String workingDirectory = "/";
    private int umask;

    FileCalls(Kernel kernel) {
        this.kernel = kernel;
    }

    void reset() {
        workingDirectory = "/";
        umask = 022;
    }

    private NamedFile directoryOf(int fd) {
        NamedFile file = kernel.descriptors.namedFile(fd, ENOTDIR);
        require(file.node.type == FileType.DIRECTORY, ENOTDIR);
        return file;
    }

    private String resolve(int fd, long address, boolean follow) {
        String path = kernel.addressSpace.readPath(address);
        return kernel.fileSystem.resolve(
                fd == AT_FDCWD || path.startsWith("/") ? workingDirectory : directoryOf(fd).path, path, follow);
    }

    private Node lookup(int fd, long address, int flags) {
        return kernel.fileSystem.requireNode(resolve(fd, address, (flags & AT_SYMLINK_NOFOLLOW) == 0));
    }

    private String resolveUnusedPath(int fd, long address) {
        String path = resolve(fd, address, false);
        require(kernel.fileSystem.find(path) == null, EEXIST);
        return path;
    }

    long openat(int directory, long address, int flags, int mode) {
        require((flags & O_TMPFILE) == 0, Errno.EOPNOTSUPP);
        boolean create = (flags & O_CREAT) != 0;
        boolean exclusive = create && (flags & O_EXCL) != 0;
        boolean truncate = (flags & O_TRUNC) != 0;
        boolean modify = truncate || (flags & OpenFile.O_ACCMODE) != 0;
        int fd = kernel.descriptors.lowestFree(0);
        String path = resolve(directory, address, !exclusive && (flags & O_NOFOLLOW) == 0);
        Node node = kernel.fileSystem.find(path);
        if (node == null) {
            require(create, Errno.ENOENT);
            require((flags & O_DIRECTORY) == 0, EINVAL);
            node = kernel.fileSystem.create(path, FileType.FILE, mode & ~umask, "", kernel.nowNanos);
        } else {
            require(!exclusive, EEXIST);
            require(node.type == FileType.DIRECTORY || (flags & O_DIRECTORY) == 0, ENOTDIR);
            require(node.type != FileType.SYMLINK, Errno.ELOOP);
            require(node.type != FileType.DIRECTORY || !(modify || create), EISDIR);
            require(
                    node.type != FileType.DIRECTORY || kernel.fileSystem.openDirectoryCount < OPEN_DIRECTORIES_MAX,
                    Errno.EMFILE);
            node = modify ? kernel.fileSystem.copyUp(path, !truncate) : node;
            if (truncate && node.type == FileType.FILE) {
                resize(node, 0);
            }
        }
        NamedFile file = kernel.descriptors.register(new NamedFile(kernel, node));
        file.path = node.type == FileType.DIRECTORY ? path : "";
        file.flags = flags & (OpenFile.O_ACCMODE | OpenFile.O_APPEND);
        kernel.fileSystem.adjustOpenCount(node, 1);
        return kernel.descriptors.install(fd, file, flags);
    }

    long mkdirat(int fd, long address, int mode) {
        kernel.fileSystem.create(
                resolveUnusedPath(fd, address), FileType.DIRECTORY, mode & 01777 & ~umask, "", kernel.nowNanos);
        return 0;
    }

    long symlinkat(long target, int fd, long address) {
        String text = kernel.addressSpace.readPath(target);
        require(!text.isEmpty(), Errno.ENOENT);
        kernel.fileSystem.create(resolveUnusedPath(fd, address), FileType.SYMLINK, 0777, text, kernel.nowNanos);
        return 0;
    }

    long linkat(int fromFd, long from, int toFd, long to, int flags) {
        String source = resolve(fromFd, from, (flags & AT_SYMLINK_FOLLOW) != 0);
        FileType type = kernel.fileSystem.requireNode(source).type;
        String path = resolveUnusedPath(toFd, to);
        require(type == FileType.FILE || type == FileType.SYMLINK, Errno.EPERM);
        kernel.fileSystem.link(path, kernel.fileSystem.copyUp(source, true));
        return 0;
    }

    long unlinkat(int fd, long address, int flags) {
        String path = resolve(fd, address, false);
        requireRemovable(path, (flags & AT_REMOVEDIR) != 0);
        kernel.fileSystem.unlink(path);
        return 0;
    }

    private void requireRemovable(String path, boolean asDirectory) {
        boolean isDirectory = kernel.fileSystem.requireNode(path).type == FileType.DIRECTORY;
        require(isDirectory == asDirectory, asDirectory ? ENOTDIR : EISDIR);
        require(!path.equals("/"), Errno.EBUSY);
        require(!isDirectory || kernel.fileSystem.nextEntryName(path, "") == null, ENOTEMPTY);
    }

    long renameat(int fromFd, long fromAddress, int toFd, long toAddress, int flags) {
        require((flags & ~RENAME_NOREPLACE) == 0, EINVAL);
        String from = resolve(fromFd, fromAddress, false);
        String to = resolve(toFd, toAddress, false);
        Node node = kernel.fileSystem.requireNode(from);
        Node replaced = kernel.fileSystem.find(to);
        require(replaced == null || flags == 0, EEXIST);
        require(!to.startsWith(FileSystem.child(from, "")), EINVAL);
        require(!from.startsWith(FileSystem.child(to, "")), ENOTEMPTY);
        require(node.type != FileType.DEVICE, Errno.EXDEV);
        if (replaced != null) {
            if (replaced.id == node.id) {
                return 0;
            }
            requireRemovable(to, node.type == FileType.DIRECTORY);
        }
        kernel.fileSystem.rename(from, to);
        return 0;
    }

    long readlinkat(int fd, long address, long buffer, int size) {
        Node node = lookup(fd, address, AT_SYMLINK_NOFOLLOW);
        require(node.type == FileType.SYMLINK && size > 0, EINVAL);
        int length = Math.min(size, node.targetOrPath.length());
        kernel.addressSpace.write(buffer, node.targetOrPath.getBytes(StandardCharsets.ISO_8859_1), 0, length);
        return length;
    }

    long faccessat(int fd, long address, int mode, int flags) {
        Node node = lookup(fd, address, flags);
        return (mode & 1) != 0 && (node.mode & 0111) == 0 ? -Errno.EACCES : 0;
    }

    long fstatat(int fd, long address, long result, int flags) {
        if ((flags & AT_EMPTY_PATH) != 0 && kernel.addressSpace.memory.readByte(address) == 0) {
            return fd == AT_FDCWD ? stat(kernel.fileSystem.requireNode(workingDirectory), result) : fstat(fd, result);
        }
        return stat(lookup(fd, address, flags), result);
    }

    long fstat(int fd, long result) {
        OpenFile file = kernel.descriptors.get(fd);
        if (file instanceof NamedFile named) {
            return stat(named.node, result);
        }
        int type = file instanceof Socket socket ? (socket.family == Socket.PIPE ? 0010000 : 0140000) : 0;
        return kernel.addressSpace.write(result, stat(2, file.id, type | 0600, 1));
    }

    private static ByteBuffer stat(long device, long inode, int mode, int links) {
        ByteBuffer out = AddressSpace.allocateStruct(128)
                .putLong(device)
                .putLong(inode)
                .putInt(mode)
                .putInt(links);
        return out.putInt(Kernel.USER_ID).putInt(Kernel.USER_ID).putInt(56, FileSystem.BLOCK_BYTES);
    }

    private long stat(Node node, long result) {
        ByteBuffer out = stat(1, node.id, node.type.code << 12 | node.mode, node.linkCount);
        out.putLong(48, node.size)
                .putLong(64, AddressSpace.roundUpToPage(node.size) / 512)
                .position(72);
        // The access, modification and change times are the same.
        for (int i = 0; i < 3; i++) {
            out.putLong(node.modifiedNanos / Kernel.NANOS_PER_SECOND)
                    .putLong(node.modifiedNanos % Kernel.NANOS_PER_SECOND);
        }
        return kernel.addressSpace.write(result, out);
    }

    long statfs(long address, long result) {
        lookup(AT_FDCWD, address, 0);
        return writeStatfs(result);
    }

    long fstatfs(int fd, long result) {
        kernel.descriptors.get(fd);
        return writeStatfs(result);
    }

    private long writeStatfs(long result) {
        long block = FileSystem.BLOCK_BYTES;
        long total = kernel.fileSystem.limitBytes / block;
        long free = Math.max(0, kernel.fileSystem.limitBytes - kernel.fileSystem.usedBytes) / block;
        long tmpfs = 0x01021994;
        return kernel.addressSpace.writeLongs(
                result, tmpfs, block, total, free, free, 0, 0, 0, 255, block, 0, 0, 0, 0, 0);
    }

    long lseek(int fd, long offset, int whence) {
        NamedFile file = kernel.descriptors.namedFile(fd, Errno.ESPIPE);
        require(whence >= 0 && whence <= 2, EINVAL);
        long position = offset + (whence == 0 ? 0 : whence == 1 ? file.position : file.node.size);
        require(position >= 0, EINVAL);
        if (file.node.type == FileType.DIRECTORY && position != file.position) {
            // A directory can only be rewound.
            require(position == 0, EINVAL);
            file.lastListedName = "";
        }
        file.position = file.node.type == FileType.DEVICE ? 0 : position;
        return file.position;
    }

    long truncate(long address, long size) {
        require(size >= 0, EINVAL);
        String path = resolve(AT_FDCWD, address, true);
        require(kernel.fileSystem.requireNode(path).type != FileType.DIRECTORY, EISDIR);
        return resize(kernel.fileSystem.copyUp(path, size > 0), size);
    }

    long ftruncate(int fd, long size) {
        NamedFile file = kernel.descriptors.namedFile(fd, EINVAL);
        require(file.writable() && size >= 0, EINVAL);
        return resize(file.node, size);
    }

    long fallocate(int fd, int mode, long offset, long length) {
        NamedFile file = kernel.descriptors.namedFile(fd, Errno.ESPIPE);
        require(offset >= 0 && length > 0 && offset + length > 0, EINVAL);
        require(mode == 0, Errno.EOPNOTSUPP);
        require(file.writable(), Errno.EBADF);
        return resize(file.node, Math.max(file.node.size, offset + length));
    }

    private long resize(Node node, long size) {
        require(node.type == FileType.FILE, EINVAL);
        kernel.fileSystem.truncate(node, size);
        node.modifiedNanos = kernel.nowNanos;
        return 0;
    }

    /** Returns the node whose metadata a call changes. A null path selects the descriptor itself. */
    private Node writableNode(int fd, long address, int flags) {
        Node node = address == 0
                ? kernel.descriptors.namedFile(fd, EINVAL).node
                : kernel.fileSystem.copyUp(resolve(fd, address, (flags & AT_SYMLINK_NOFOLLOW) == 0), true);
        require(!node.inImage(), Errno.EROFS);
        return node;
    }

    long chmod(int fd, long address, int mode) {
        writableNode(fd, address, 0).mode = mode & 07777;
        return 0;
    }

    /** Succeeds only if the owner stays the same. */
    long chown(int fd, long address, int user, int group, int flags) {
        if (address == 0) {
            kernel.descriptors.get(fd);
        } else {
            lookup(fd, address, flags);
        }
        return (user == -1 || user == Kernel.USER_ID) && (group == -1 || group == Kernel.USER_ID) ? 0 : -Errno.EPERM;
    }

    long utimensat(int fd, long address, long times, int flags) {
        Node node = writableNode(fd, address, flags);
        long nanos = times == 0 ? UTIME_NOW : kernel.addressSpace.memory.readLong(times + 24);
        if (nanos != UTIME_OMIT) {
            node.modifiedNanos = nanos == UTIME_NOW ? kernel.nowNanos : kernel.addressSpace.readTimespec(times + 16);
        }
        return 0;
    }

    long getdents(int fd, long buffer, int size) {
        NamedFile directory = directoryOf(fd);
        int written = 0;
        while (written == 0 || kernel.fileSystem.pendingCharge() < LISTING_CHARGE_MAX) {
            String name = directory.position < 2
                    ? ".".repeat((int) directory.position + 1)
                    : kernel.fileSystem.nextEntryName(directory.path, directory.lastListedName);
            if (name == null) {
                break;
            }
            int length = (name.length() + 27) & -8;
            if (length > size - written) {
                return written > 0 ? written : -EINVAL;
            }
            Node node = kernel.fileSystem.requireNode(kernel.fileSystem.resolve(directory.path, name, false));
            ByteBuffer entry =
                    AddressSpace.allocateStruct(length).putLong(node.id).putLong(directory.position + 1);
            entry.putShort((short) length).put((byte) node.type.code).put(name.getBytes(StandardCharsets.ISO_8859_1));
            kernel.addressSpace.write(buffer + written, entry);
            written += length;
            directory.lastListedName = directory.position++ < 2 ? "" : name;
        }
        return written;
    }

    long chdir(long address) {
        String path = resolve(AT_FDCWD, address, true);
        require(kernel.fileSystem.requireNode(path).type == FileType.DIRECTORY, ENOTDIR);
        workingDirectory = path;
        return 0;
    }

    long fchdir(int fd) {
        workingDirectory = directoryOf(fd).path;
        return 0;
    }

    long getcwd(long buffer, long size) {
        byte[] path = (workingDirectory + '\0').getBytes(StandardCharsets.ISO_8859_1);
        require(size >= path.length, Errno.ERANGE);
        kernel.addressSpace.write(buffer, path);
        return path.length;
    }

    long umask(int mask) {
        int previous = umask;
        umask = mask & 0777;
        return previous;
    }

    /** Implements the calls that only need a valid descriptor. For example, fsync has nothing to write. */
    long requireDescriptor(int fd) {
        kernel.descriptors.get(fd);
        return 0;
    }

    void encodeOrDecode(StateCodec coder) {
        workingDirectory = coder.text(workingDirectory);
        umask = coder.int32(umask);
    }
}
