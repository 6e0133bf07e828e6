package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.ELOOP;
import static io.pbft.guest.linux.Errno.ENAMETOOLONG;
import static io.pbft.guest.linux.Errno.ENOENT;
import static io.pbft.guest.linux.Errno.ENOSPC;
import static io.pbft.guest.linux.Errno.ENOTDIR;
import static io.pbft.guest.linux.Errno.require;

import io.pbft.guest.linux.Node.FileType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The image with a writable layer over it. Both layers are indexed by absolute path, so the writable layer also fits over a
 * different image. Paths have one character per byte. Permissions are recorded but not enforced.
 */
final class FileSystem {
    static final int PATH_MAX = 4095;
    static final int BLOCK_BYTES = 4096;
    /** The limit for the names and nodes of the writable layer, which every snapshot encodes. */
    private static final int METADATA_BYTES_MAX = 1 << 20;

    private static final int ENTRY_BYTES = 96;
    private static final int DELETES_PER_SNAPSHOT = 4_096;
    private static final int RESOLVE_STEPS_MAX = 512;
    private static final Node WHITEOUT = new Node(0, FileType.WHITEOUT, 0, "");

    long limitBytes;
    long usedBytes;
    int openDirectoryCount;

    private final SnapshotStorage store;
    private Image image;
    private final TreeMap<String, Node> imageLayer = new TreeMap<>();
    private final List<Node> imageNodesById = new ArrayList<>();
    private final TreeMap<String, Node> writableLayer = new TreeMap<>();
    /** The writable nodes that have a name or are open. */
    private final TreeMap<Long, Node> writableNodes = new TreeMap<>();
    /** Blocks in the store that no file uses, by node. Each snapshot deletes a limited number. */
    private final TreeMap<Long, BitSet> unusedBlocksByNode = new TreeMap<>();

    private KernelVersion version;
    private long nextId = Node.FIRST_WRITABLE_ID;
    private long metadataBytes;
    private long dirtyBlockCount;
    private long pendingCharge;

    FileSystem(Image image, SnapshotStorage store, KernelVersion version) {
        this.version = version;
        this.store = store;
        this.image = image;
        indexImage();
    }

    static String toByteString(String text) {
        return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    /** Returns the content of a file that programs expect, for images that lack it. */
    private String defaultContent(String path) {
        boolean hasNobodyUser = version.isAtLeast(KernelVersion.V3);
        return switch (path) {
            case "/etc/passwd" ->
                "root:x:0:0::/:/bin/false\nguest:x:1000:1000::/:/bin/false\n"
                        + (hasNobodyUser ? "nobody:x:65534:65534::/:/bin/false\n" : "");
            case "/etc/group" -> "root:x:0:\nguest:x:1000:\n" + (hasNobodyUser ? "nogroup:x:65534:\n" : "");
            default -> "127.0.0.1 localhost guest\n::1 localhost\n";
        };
    }

    private void indexImage() {
        imageLayer.clear();
        image.entries().forEach((path, entry) -> {
            Node node = switch (entry.type()) {
                case FILE -> new Node(0, FileType.FILE, entry.mode(), path);
                case DIRECTORY -> new Node(0, FileType.DIRECTORY, entry.mode(), "");
                case SYMLINK -> new Node(0, FileType.SYMLINK, 0777, entry.target());
            };
            node.size += entry.size();
            imageLayer.put(path, node);
        });
        for (String path : List.of("/", "/dev", "/etc", "/run", "/tmp")) {
            imageLayer.putIfAbsent(path, new Node(0, FileType.DIRECTORY, 0755, ""));
        }
        for (String name : List.of("null", "zero", "random", "urandom", "stdout", "stderr")) {
            imageLayer.put("/dev/" + name, new Node(0, FileType.DEVICE, 0666, name));
        }
        for (String path : List.of("/etc/passwd", "/etc/group", "/etc/hosts")) {
            Node node = new Node(0, FileType.FILE, 0644, path);
            node.size = defaultContent(path).length();
            imageLayer.putIfAbsent(path, node);
        }
        imageNodesById.clear();
        imageNodesById.add(WHITEOUT);
        for (Node node : imageLayer.values()) {
            node.id = imageNodesById.size();
            node.linkCount = 1;
            imageNodesById.add(node);
        }
    }

    /**
     * Switches to an image while no file is open or mapped, and creates the directories that writable files need in it.
     * Returns false, and creates none of them, if they exceed the limit on names.
     */
    boolean mount(Image next, KernelVersion nextVersion, long limit) {
        limitBytes = limit;
        // The cost must not depend on whether this replica happens to have indexed the image already.
        pendingCharge += 200L * next.entries().size();
        if (next != image || nextVersion != version) {
            version = nextVersion;
            image = next;
            indexImage();
        }
        TreeSet<String> missing = new TreeSet<>();
        long growth = 0;
        for (String path : writableLayer.keySet()) {
            if (find(path) == null) {
                continue;
            }
            for (String above = parent(path); !isDirectory(above) && missing.add(above); above = parent(above)) {
                if (!fitsMetadata(growth + above.length())) {
                    return false;
                }
                growth += ENTRY_BYTES + above.length();
            }
        }
        missing.forEach(path -> setEntry(path, newNode(FileType.DIRECTORY, 0755, "")));
        return true;
    }

    private boolean isDirectory(String path) {
        Node node = find(path);
        return node != null && node.type == FileType.DIRECTORY;
    }

    /** Drops the whiteouts that hide nothing in the current image. */
    void dropUnusedWhiteouts() {
        for (String path : new ArrayList<>(writableLayer.keySet())) {
            if (find(path) == null && !imageLayer.containsKey(path)) {
                setEntry(path, null);
            }
        }
    }

    long takeCharge() {
        long taken = pendingCharge;
        pendingCharge = 0;
        return taken;
    }

    /** Returns the cost of the current system call so far. */
    long pendingCharge() {
        return pendingCharge;
    }

    long dirtyBytes() {
        return dirtyBlockCount * BLOCK_BYTES;
    }

    static String parent(String path) {
        return path.substring(0, Math.max(1, path.lastIndexOf('/')));
    }

    static String child(String directory, String name) {
        return directory.length() == 1 ? "/" + name : directory + "/" + name;
    }

    Node byId(long id) {
        return id < Node.FIRST_WRITABLE_ID
                ? imageNodesById.get((int) id)
                : Objects.requireNonNull(writableNodes.get(id));
    }

    Node device(String name) {
        return Objects.requireNonNull(imageLayer.get("/dev/" + name));
    }

    @Nullable
    Node find(String path) {
        pendingCharge += 100 + path.length();
        Node node = writableLayer.get(path);
        node = node != null ? node : imageLayer.get(path);
        return node == null || node.type == FileType.WHITEOUT ? null : node;
    }

    Node requireNode(String path) {
        Node node = find(path);
        if (node == null) {
            throw new Errno(ENOENT);
        }
        return node;
    }

    /** Returns the absolute path without dots or symbolic links. Only its last component may be missing. */
    String resolve(String directory, String path, boolean followLast) {
        require(!path.isEmpty(), ENOENT);
        String resolved = path.startsWith("/") ? "/" : directory;
        String rest = path;
        int links = 0;
        for (int steps = 0; !rest.isEmpty(); steps++) {
            require(steps < RESOLVE_STEPS_MAX && links <= 40, ELOOP);
            pendingCharge += rest.length() / 8;
            int slash = rest.indexOf('/');
            String name = slash < 0 ? rest : rest.substring(0, slash);
            rest = slash < 0 ? "" : rest.substring(slash + 1);
            if (name.isEmpty()) {
                continue;
            }
            require(requireNode(resolved).type == FileType.DIRECTORY, ENOTDIR);
            String next = name.equals(".") ? resolved : name.equals("..") ? parent(resolved) : child(resolved, name);
            require(name.length() <= 255 && next.length() <= PATH_MAX, ENAMETOOLONG);
            Node node = find(next);
            if (node != null && node.type == FileType.SYMLINK && (followLast || slash >= 0)) {
                links++;
                require(node.targetOrPath.length() + rest.length() <= 2 * PATH_MAX, ENAMETOOLONG);
                rest = slash < 0 ? node.targetOrPath : node.targetOrPath + "/" + rest;
                resolved = node.targetOrPath.startsWith("/") ? "/" : resolved;
            } else {
                require(slash < 0 || node == null || node.type == FileType.DIRECTORY, ENOTDIR);
                resolved = next;
            }
        }
        return resolved;
    }

    /** Returns the first name in a directory that sorts after the given one, or null. */
    @Nullable
    String nextEntryName(String directory, String after) {
        String prefix = child(directory, "");
        String written = nextEntryName(writableLayer, prefix, after);
        String original = nextEntryName(imageLayer, prefix, after);
        while (true) {
            String name = original == null || (written != null && written.compareTo(original) < 0) ? written : original;
            if (name == null || find(prefix + name) != null) {
                return name;
            }
            // Searching a layer can skip many entries, so neither search is repeated.
            written = name.equals(written) ? nextEntryName(writableLayer, prefix, name) : written;
            original = name.equals(original) ? nextEntryName(imageLayer, prefix, name) : original;
        }
    }

    private @Nullable String nextEntryName(NavigableMap<String, Node> layer, String prefix, String after) {
        String path = layer.higherKey(prefix + after);
        while (path != null && path.startsWith(prefix)) {
            pendingCharge += 100 + path.length();
            int slash = path.indexOf('/', prefix.length());
            if (slash < 0) {
                return path.substring(prefix.length());
            }
            // Skips a subdirectory, because '0' is the character after '/'.
            path = layer.ceilingKey(path.substring(0, slash) + '0');
        }
        return null;
    }

    Node create(String path, FileType type, int mode, String target, long now) {
        requireMetadataSpace(path.length() + target.length());
        Node node = newNode(type, mode, target);
        node.modifiedNanos = now;
        setEntry(path, node);
        return node;
    }

    private Node newNode(FileType type, int mode, String target) {
        Node node = new Node(nextId++, type, mode, target);
        writableNodes.put(node.id, node);
        return node;
    }

    private void requireMetadataSpace(long bytes) {
        require(fitsMetadata(bytes), ENOSPC);
    }

    private boolean fitsMetadata(long bytes) {
        return metadataBytes + ENTRY_BYTES + bytes <= METADATA_BYTES_MAX;
    }

    /** Returns the node at a path, after copying it to the writable layer if necessary. */
    Node copyUp(String path, boolean keepContent) {
        Node original = requireNode(path);
        if (!original.inImage() || original.type == FileType.DEVICE) {
            return original;
        }
        long length = keepContent && original.type == FileType.FILE ? original.size : 0;
        require(length <= AddressSpace.COPY_BYTES_MAX, Errno.EROFS);
        require(usedBytes + length <= limitBytes, ENOSPC);
        Node copy = create(
                path, original.type, original.mode, original.type == FileType.FILE ? "" : original.targetOrPath, 0);
        write(copy, 0, read(original, 0, (int) length));
        return copy;
    }

    void link(String path, Node node) {
        requireMetadataSpace(path.length() + node.targetOrPath.length());
        setEntry(path, node);
    }

    void unlink(String path) {
        if (!writableLayer.containsKey(path)) {
            requireMetadataSpace(path.length());
        }
        setEntry(path, imageLayer.containsKey(path) ? WHITEOUT : null);
    }

    /** Moves a node with everything below it. As in overlayfs, a directory of the image cannot be moved. */
    void rename(String from, String to) {
        require(requireNode(from).type != FileType.DIRECTORY || !imageLayer.containsKey(from), Errno.EXDEV);
        TreeMap<String, Node> moved = new TreeMap<>(writableLayer.subMap(from + '/', from + '0'));
        moved.put(from, copyUp(from, true));
        pendingCharge += moved.size() * 100L;
        moved.values().removeIf(node -> node.type == FileType.WHITEOUT);
        long growth = 0;
        for (String path : moved.keySet()) {
            // A path of the image leaves a whiteout behind.
            growth += Math.max(0, to.length() - from.length())
                    + (imageLayer.containsKey(path) ? ENTRY_BYTES + path.length() : 0);
        }
        requireMetadataSpace(growth);
        moved.forEach((path, node) -> {
            setEntry(to + path.substring(from.length()), node);
            unlink(path);
        });
    }

    private void setEntry(String path, @Nullable Node node) {
        pendingCharge += 200 + path.length();
        Node old = node == null ? writableLayer.remove(path) : writableLayer.put(path, node);
        if (node != null) {
            adjustLinkCount(path, node, 1);
        }
        if (old != null) {
            adjustLinkCount(path, old, -1);
        }
    }

    private void adjustLinkCount(String path, Node node, int change) {
        metadataBytes += (long) change * (ENTRY_BYTES + path.length() + node.targetOrPath.length());
        if (!node.inImage()) {
            node.linkCount += change;
            freeIfUnused(node);
        }
    }

    void adjustOpenCount(Node node, int change) {
        openDirectoryCount += node.type == FileType.DIRECTORY ? change : 0;
        if (!node.inImage()) {
            node.openCount += change;
            freeIfUnused(node);
        }
    }

    private void freeIfUnused(Node node) {
        if (node.linkCount == 0 && node.openCount == 0) {
            if (node.type == FileType.FILE) {
                truncate(node, 0);
            }
            writableNodes.remove(node.id);
        }
    }

    /** Sets the length of a writable file. Holes count towards the limit. */
    void truncate(Node node, long size) {
        require(size <= node.size || size - node.size <= limitBytes - usedBytes, ENOSPC);
        require(size / BLOCK_BYTES < Integer.MAX_VALUE, ENOSPC);
        if (size < node.size) {
            int blockCount = (int) ((size + BLOCK_BYTES - 1) / BLOCK_BYTES);
            pendingCharge += node.size / BLOCK_BYTES / 8;
            if (!node.dirtyBlocks.isEmpty()) {
                dirtyBlockCount -= node.dirtyBlocks.tailMap(blockCount).size();
                node.dirtyBlocks.tailMap(blockCount).clear();
            }
            BitSet dropped = (BitSet) node.storedBlocks.clone();
            dropped.clear(0, blockCount);
            if (!dropped.isEmpty()) {
                node.storedBlocks = node.storedBlocks.get(0, blockCount);
                unusedBlocksByNode.computeIfAbsent(node.id, id -> new BitSet()).or(dropped);
            }
            if (size % BLOCK_BYTES != 0) {
                Arrays.fill(dirtyBlock(node, blockCount - 1), (int) (size % BLOCK_BYTES), BLOCK_BYTES, (byte) 0);
            }
        }
        usedBytes += size - node.size;
        node.size = size;
    }

    /** Reads a range of a file. The result is shorter at the end of the file. */
    byte[] read(Node node, long position, int max) {
        byte[] bytes = new byte[(int) Math.max(0, Math.min(max, node.size - position))];
        // Any block may have to be fetched from the state.
        pendingCharge += 1000 + bytes.length / 4;
        if (node.inImage()) {
            readImage(node, position, bytes, bytes.length);
            return bytes;
        }
        for (int done = 0; done < bytes.length; ) {
            int offset = (int) ((position + done) % BLOCK_BYTES);
            int count = Math.min(bytes.length - done, BLOCK_BYTES - offset);
            System.arraycopy(block(node, (int) ((position + done) / BLOCK_BYTES)), offset, bytes, done, count);
            done += count;
        }
        return bytes;
    }

    /** Loads a mapped page. It costs nothing, because replicas load pages at different times. */
    void readImagePage(long id, long offset, byte[] into) {
        Node node = byId(id);
        readImage(node, offset, into, (int) Math.max(0, Math.min(into.length, node.size - offset)));
    }

    private void readImage(Node node, long position, byte[] into, int length) {
        if (length > 0 && image.entries().containsKey(node.targetOrPath)) {
            image.read(node.targetOrPath, position, into, 0, length);
        } else if (length > 0) {
            byte[] content = defaultContent(node.targetOrPath).getBytes(StandardCharsets.ISO_8859_1);
            System.arraycopy(content, (int) position, into, 0, length);
        }
    }

    void write(Node node, long position, byte[] bytes) {
        require(position <= limitBytes, ENOSPC);
        truncate(node, Math.max(node.size, position + bytes.length));
        for (int done = 0; done < bytes.length; ) {
            int offset = (int) ((position + done) % BLOCK_BYTES);
            int count = Math.min(bytes.length - done, BLOCK_BYTES - offset);
            System.arraycopy(bytes, done, dirtyBlock(node, (int) ((position + done) / BLOCK_BYTES)), offset, count);
            done += count;
        }
    }

    private byte[] block(Node node, int index) {
        byte[] block = node.dirtyBlocks.get(index);
        if (block != null) {
            return block;
        }
        return node.storedBlocks.get(index)
                ? Objects.requireNonNull(store.get(blockKey(node.id, index)), "The snapshot lacks a file block")
                : new byte[BLOCK_BYTES];
    }

    private byte[] dirtyBlock(Node node, int index) {
        byte[] block = node.dirtyBlocks.get(index);
        if (block == null) {
            block = block(node, index).clone();
            node.dirtyBlocks = node.dirtyBlocks.isEmpty() ? new TreeMap<>() : node.dirtyBlocks;
            node.dirtyBlocks.put(index, block);
            dirtyBlockCount++;
            pendingCharge += 1000;
        }
        return block;
    }

    private static byte[] blockKey(long node, int block) {
        return ByteBuffer.allocate(13)
                .put((byte) 'f')
                .putLong(node)
                .putInt(block)
                .array();
    }

    private void flush() {
        for (Node node : writableNodes.values()) {
            BitSet unused = unusedBlocksByNode.getOrDefault(node.id, new BitSet(0));
            node.storedBlocks = node.dirtyBlocks.isEmpty() ? node.storedBlocks : (BitSet) node.storedBlocks.clone();
            node.dirtyBlocks.forEach((index, block) -> {
                store.put(blockKey(node.id, index), block);
                node.storedBlocks.set(index);
                unused.clear(index);
            });
            node.dirtyBlocks = Collections.emptyNavigableMap();
        }
        // A snapshot may delete more blocks than it writes, so that garbage cannot accumulate.
        long deletes = DELETES_PER_SNAPSHOT + dirtyBlockCount;
        dirtyBlockCount = 0;
        for (Map.Entry<Long, BitSet> entry : unusedBlocksByNode.entrySet()) {
            BitSet blocks = entry.getValue();
            for (; !blocks.isEmpty() && deletes > 0; deletes--) {
                store.delete(blockKey(entry.getKey(), blocks.length() - 1));
                blocks.clear(blocks.length() - 1);
            }
        }
        unusedBlocksByNode.values().removeIf(BitSet::isEmpty);
    }

    void encodeOrDecode(StateCodec coder) {
        if (!coder.decoding) {
            flush();
        }
        limitBytes = coder.int64(limitBytes);
        usedBytes = coder.int64(usedBytes);
        openDirectoryCount = coder.int32(openDirectoryCount);
        nextId = coder.int64(nextId);
        metadataBytes = coder.int64(metadataBytes);
        coder.map(
                writableNodes,
                0L,
                coder::int64,
                WHITEOUT,
                node -> (coder.decoding ? new Node(0, FileType.FILE, 0, "") : node).encodeOrDecode(coder));
        coder.map(writableLayer, "", coder::text, WHITEOUT, node -> byId(coder.int64(node.id)));
        coder.map(unusedBlocksByNode, 0L, coder::int64, new BitSet(), coder::bits);
    }
}
