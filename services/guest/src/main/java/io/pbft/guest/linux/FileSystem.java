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
    static final int BLOCK = 4096;
    /** The limit for the names and nodes of the writable layer, which every snapshot encodes. */
    private static final int METADATA_MAX = 1 << 20;

    private static final int ENTRY_BYTES = 96;
    private static final int DELETES_PER_SNAPSHOT = 4_096;
    private static final int RESOLVE_STEPS_MAX = 512;
    private static final Node WHITEOUT = new Node(0, FileType.WHITEOUT, 0, "");

    long limitBytes;
    long usedBytes;
    int openDirectories;

    private final Store store;
    private Image image;
    private final TreeMap<String, Node> lower = new TreeMap<>();
    private final List<Node> lowerById = new ArrayList<>();
    private final TreeMap<String, Node> upper = new TreeMap<>();
    /** The writable nodes that have a name or are open. */
    private final TreeMap<Long, Node> nodes = new TreeMap<>();
    /** Blocks in the store that no file uses, by node. Each snapshot deletes a limited number. */
    private final TreeMap<Long, BitSet> garbage = new TreeMap<>();

    private KernelVersion version;
    private long nextId = Node.FIRST_WRITABLE;
    private long metadataBytes;
    private long dirtyBlocks;
    private long charge;

    FileSystem(Image image, Store store, KernelVersion version) {
        this.version = version;
        this.store = store;
        this.image = image;
        indexImage();
    }

    static String toBytes(String text) {
        return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    /** Returns the content of a file that programs expect, for images that lack it. */
    private String defaultContent(String path) {
        boolean nobody = version.isAtLeast(KernelVersion.V3);
        return switch (path) {
            case "/etc/passwd" ->
                "root:x:0:0::/:/bin/false\nguest:x:1000:1000::/:/bin/false\n"
                        + (nobody ? "nobody:x:65534:65534::/:/bin/false\n" : "");
            case "/etc/group" -> "root:x:0:\nguest:x:1000:\n" + (nobody ? "nogroup:x:65534:\n" : "");
            default -> "127.0.0.1 localhost guest\n::1 localhost\n";
        };
    }

    private void indexImage() {
        lower.clear();
        image.entries().forEach((path, entry) -> {
            Node node = switch (entry.type()) {
                case FILE -> new Node(0, FileType.FILE, entry.mode(), path);
                case DIRECTORY -> new Node(0, FileType.DIRECTORY, entry.mode(), "");
                case SYMLINK -> new Node(0, FileType.SYMLINK, 0777, entry.target());
            };
            node.size += entry.size();
            lower.put(path, node);
        });
        for (String path : List.of("/", "/dev", "/etc", "/run", "/tmp")) {
            lower.putIfAbsent(path, new Node(0, FileType.DIRECTORY, 0755, ""));
        }
        for (String name : List.of("null", "zero", "random", "urandom", "stdout", "stderr")) {
            lower.put("/dev/" + name, new Node(0, FileType.DEVICE, 0666, name));
        }
        for (String path : List.of("/etc/passwd", "/etc/group", "/etc/hosts")) {
            Node node = new Node(0, FileType.FILE, 0644, path);
            node.size = defaultContent(path).length();
            lower.putIfAbsent(path, node);
        }
        lowerById.clear();
        lowerById.add(WHITEOUT);
        for (Node node : lower.values()) {
            node.id = lowerById.size();
            node.links = 1;
            lowerById.add(node);
        }
    }

    /**
     * Switches to an image while no file is open or mapped, and creates the directories that writable files need in it.
     * Returns false, and creates none of them, if they exceed the limit on names.
     */
    boolean mount(Image next, KernelVersion nextVersion, long limit) {
        limitBytes = limit;
        // The cost must not depend on whether this replica happens to have indexed the image already.
        charge += 200L * next.entries().size();
        if (next != image || nextVersion != version) {
            version = nextVersion;
            image = next;
            indexImage();
        }
        TreeSet<String> missing = new TreeSet<>();
        long growth = 0;
        for (String path : upper.keySet()) {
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
        missing.forEach(path -> bind(path, newNode(FileType.DIRECTORY, 0755, "")));
        return true;
    }

    private boolean isDirectory(String path) {
        Node node = find(path);
        return node != null && node.type == FileType.DIRECTORY;
    }

    /** Drops the whiteouts that hide nothing in the current image. */
    void dropUnusedWhiteouts() {
        for (String path : new ArrayList<>(upper.keySet())) {
            if (find(path) == null && !lower.containsKey(path)) {
                bind(path, null);
            }
        }
    }

    long takeCharge() {
        long taken = charge;
        charge = 0;
        return taken;
    }

    /** Returns the cost of the current system call so far. */
    long charge() {
        return charge;
    }

    long dirtyBytes() {
        return dirtyBlocks * BLOCK;
    }

    static String parent(String path) {
        return path.substring(0, Math.max(1, path.lastIndexOf('/')));
    }

    static String child(String directory, String name) {
        return directory.length() == 1 ? "/" + name : directory + "/" + name;
    }

    Node byId(long id) {
        return id < Node.FIRST_WRITABLE ? lowerById.get((int) id) : Objects.requireNonNull(nodes.get(id));
    }

    Node device(String name) {
        return Objects.requireNonNull(lower.get("/dev/" + name));
    }

    @Nullable
    Node find(String path) {
        charge += 100 + path.length();
        Node node = upper.get(path);
        node = node != null ? node : lower.get(path);
        return node == null || node.type == FileType.WHITEOUT ? null : node;
    }

    Node existing(String path) {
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
            charge += rest.length() / 8;
            int slash = rest.indexOf('/');
            String name = slash < 0 ? rest : rest.substring(0, slash);
            rest = slash < 0 ? "" : rest.substring(slash + 1);
            if (name.isEmpty()) {
                continue;
            }
            require(existing(resolved).type == FileType.DIRECTORY, ENOTDIR);
            String next = name.equals(".") ? resolved : name.equals("..") ? parent(resolved) : child(resolved, name);
            require(name.length() <= 255 && next.length() <= PATH_MAX, ENAMETOOLONG);
            Node node = find(next);
            if (node != null && node.type == FileType.SYMLINK && (followLast || slash >= 0)) {
                links++;
                require(node.text.length() + rest.length() <= 2 * PATH_MAX, ENAMETOOLONG);
                rest = slash < 0 ? node.text : node.text + "/" + rest;
                resolved = node.text.startsWith("/") ? "/" : resolved;
            } else {
                require(slash < 0 || node == null || node.type == FileType.DIRECTORY, ENOTDIR);
                resolved = next;
            }
        }
        return resolved;
    }

    /** Returns the first name in a directory that sorts after the given one, or null. */
    @Nullable
    String nextName(String directory, String after) {
        String prefix = child(directory, "");
        String written = nextName(upper, prefix, after);
        String original = nextName(lower, prefix, after);
        while (true) {
            String name = original == null || (written != null && written.compareTo(original) < 0) ? written : original;
            if (name == null || find(prefix + name) != null) {
                return name;
            }
            // Searching a layer can skip many entries, so neither search is repeated.
            written = name.equals(written) ? nextName(upper, prefix, name) : written;
            original = name.equals(original) ? nextName(lower, prefix, name) : original;
        }
    }

    private @Nullable String nextName(NavigableMap<String, Node> layer, String prefix, String after) {
        String path = layer.higherKey(prefix + after);
        while (path != null && path.startsWith(prefix)) {
            charge += 100 + path.length();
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
        reserveMetadata(path.length() + target.length());
        Node node = newNode(type, mode, target);
        node.modified = now;
        bind(path, node);
        return node;
    }

    private Node newNode(FileType type, int mode, String target) {
        Node node = new Node(nextId++, type, mode, target);
        nodes.put(node.id, node);
        return node;
    }

    private void reserveMetadata(long bytes) {
        require(fitsMetadata(bytes), ENOSPC);
    }

    private boolean fitsMetadata(long bytes) {
        return metadataBytes + ENTRY_BYTES + bytes <= METADATA_MAX;
    }

    /** Returns the node at a path, after copying it to the writable layer if necessary. */
    Node writable(String path, boolean keepContent) {
        Node original = existing(path);
        if (!original.inImage() || original.type == FileType.DEVICE) {
            return original;
        }
        long length = keepContent && original.type == FileType.FILE ? original.size : 0;
        require(length <= AddressSpace.COPY_MAX, Errno.EROFS);
        require(usedBytes + length <= limitBytes, ENOSPC);
        Node copy = create(path, original.type, original.mode, original.type == FileType.FILE ? "" : original.text, 0);
        write(copy, 0, read(original, 0, (int) length));
        return copy;
    }

    void link(String path, Node node) {
        reserveMetadata(path.length() + node.text.length());
        bind(path, node);
    }

    void unlink(String path) {
        if (!upper.containsKey(path)) {
            reserveMetadata(path.length());
        }
        bind(path, lower.containsKey(path) ? WHITEOUT : null);
    }

    /** Moves a node with everything below it. As in overlayfs, a directory of the image cannot be moved. */
    void rename(String from, String to) {
        require(existing(from).type != FileType.DIRECTORY || !lower.containsKey(from), Errno.EXDEV);
        TreeMap<String, Node> moved = new TreeMap<>(upper.subMap(from + '/', from + '0'));
        moved.put(from, writable(from, true));
        charge += moved.size() * 100L;
        moved.values().removeIf(node -> node.type == FileType.WHITEOUT);
        long growth = 0;
        for (String path : moved.keySet()) {
            // A path of the image leaves a whiteout behind.
            growth += Math.max(0, to.length() - from.length())
                    + (lower.containsKey(path) ? ENTRY_BYTES + path.length() : 0);
        }
        reserveMetadata(growth);
        moved.forEach((path, node) -> {
            bind(to + path.substring(from.length()), node);
            unlink(path);
        });
    }

    private void bind(String path, @Nullable Node node) {
        charge += 200 + path.length();
        Node old = node == null ? upper.remove(path) : upper.put(path, node);
        if (node != null) {
            countName(path, node, 1);
        }
        if (old != null) {
            countName(path, old, -1);
        }
    }

    private void countName(String path, Node node, int change) {
        metadataBytes += (long) change * (ENTRY_BYTES + path.length() + node.text.length());
        if (!node.inImage()) {
            node.links += change;
            freeIfUnused(node);
        }
    }

    void countOpen(Node node, int change) {
        openDirectories += node.type == FileType.DIRECTORY ? change : 0;
        if (!node.inImage()) {
            node.opens += change;
            freeIfUnused(node);
        }
    }

    private void freeIfUnused(Node node) {
        if (node.links == 0 && node.opens == 0) {
            if (node.type == FileType.FILE) {
                truncate(node, 0);
            }
            nodes.remove(node.id);
        }
    }

    /** Sets the length of a writable file. Holes count towards the limit. */
    void truncate(Node node, long size) {
        require(size <= node.size || size - node.size <= limitBytes - usedBytes, ENOSPC);
        require(size / BLOCK < Integer.MAX_VALUE, ENOSPC);
        if (size < node.size) {
            int kept = (int) ((size + BLOCK - 1) / BLOCK);
            charge += node.size / BLOCK / 8;
            if (!node.dirty.isEmpty()) {
                dirtyBlocks -= node.dirty.tailMap(kept).size();
                node.dirty.tailMap(kept).clear();
            }
            BitSet dropped = (BitSet) node.stored.clone();
            dropped.clear(0, kept);
            if (!dropped.isEmpty()) {
                node.stored = node.stored.get(0, kept);
                garbage.computeIfAbsent(node.id, id -> new BitSet()).or(dropped);
            }
            if (size % BLOCK != 0) {
                Arrays.fill(dirtyBlock(node, kept - 1), (int) (size % BLOCK), BLOCK, (byte) 0);
            }
        }
        usedBytes += size - node.size;
        node.size = size;
    }

    /** Reads a range of a file. The result is shorter at the end of the file. */
    byte[] read(Node node, long position, int max) {
        byte[] bytes = new byte[(int) Math.max(0, Math.min(max, node.size - position))];
        // Any block may have to be fetched from the state.
        charge += 1000 + bytes.length / 4;
        if (node.inImage()) {
            readImage(node, position, bytes, bytes.length);
            return bytes;
        }
        for (int done = 0; done < bytes.length; ) {
            int offset = (int) ((position + done) % BLOCK);
            int count = Math.min(bytes.length - done, BLOCK - offset);
            System.arraycopy(block(node, (int) ((position + done) / BLOCK)), offset, bytes, done, count);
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
        if (length > 0 && image.entries().containsKey(node.text)) {
            image.read(node.text, position, into, 0, length);
        } else if (length > 0) {
            byte[] content = defaultContent(node.text).getBytes(StandardCharsets.ISO_8859_1);
            System.arraycopy(content, (int) position, into, 0, length);
        }
    }

    void write(Node node, long position, byte[] bytes) {
        require(position <= limitBytes, ENOSPC);
        truncate(node, Math.max(node.size, position + bytes.length));
        for (int done = 0; done < bytes.length; ) {
            int offset = (int) ((position + done) % BLOCK);
            int count = Math.min(bytes.length - done, BLOCK - offset);
            System.arraycopy(bytes, done, dirtyBlock(node, (int) ((position + done) / BLOCK)), offset, count);
            done += count;
        }
    }

    private byte[] block(Node node, int index) {
        byte[] block = node.dirty.get(index);
        if (block != null) {
            return block;
        }
        return node.stored.get(index)
                ? Objects.requireNonNull(store.get(key(node.id, index)), "The snapshot lacks a file block")
                : new byte[BLOCK];
    }

    private byte[] dirtyBlock(Node node, int index) {
        byte[] block = node.dirty.get(index);
        if (block == null) {
            block = block(node, index).clone();
            node.dirty = node.dirty.isEmpty() ? new TreeMap<>() : node.dirty;
            node.dirty.put(index, block);
            dirtyBlocks++;
            charge += 1000;
        }
        return block;
    }

    private static byte[] key(long node, int block) {
        return ByteBuffer.allocate(13)
                .put((byte) 'f')
                .putLong(node)
                .putInt(block)
                .array();
    }

    private void flush() {
        for (Node node : nodes.values()) {
            BitSet unused = garbage.getOrDefault(node.id, new BitSet(0));
            node.stored = node.dirty.isEmpty() ? node.stored : (BitSet) node.stored.clone();
            node.dirty.forEach((index, block) -> {
                store.put(key(node.id, index), block);
                node.stored.set(index);
                unused.clear(index);
            });
            node.dirty = Collections.emptyNavigableMap();
        }
        // A snapshot may delete more blocks than it writes, so that garbage cannot accumulate.
        long deletes = DELETES_PER_SNAPSHOT + dirtyBlocks;
        dirtyBlocks = 0;
        for (Map.Entry<Long, BitSet> entry : garbage.entrySet()) {
            BitSet blocks = entry.getValue();
            for (; !blocks.isEmpty() && deletes > 0; deletes--) {
                store.delete(key(entry.getKey(), blocks.length() - 1));
                blocks.clear(blocks.length() - 1);
            }
        }
        garbage.values().removeIf(BitSet::isEmpty);
    }

    void code(StateCodec coder) {
        if (!coder.decoding) {
            flush();
        }
        limitBytes = coder.number(limitBytes);
        usedBytes = coder.number(usedBytes);
        openDirectories = coder.integer(openDirectories);
        nextId = coder.number(nextId);
        metadataBytes = coder.number(metadataBytes);
        coder.map(
                nodes,
                0L,
                coder::number,
                WHITEOUT,
                node -> (coder.decoding ? new Node(0, FileType.FILE, 0, "") : node).code(coder));
        coder.map(upper, "", coder::text, WHITEOUT, node -> byId(coder.number(node.id)));
        coder.map(garbage, 0L, coder::number, new BitSet(), coder::bits);
    }
}
