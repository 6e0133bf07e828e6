package io.pbft.guest.image;

import static io.pbft.guest.wire.GuestLimits.CHUNK_BYTES;

import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.Image;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The files of an image, in memory. Paths contain one character per byte, as in {@link Image}, and are never resolved on
 * the host. A later entry replaces an earlier one with the same path. Not thread-safe.
 */
public final class RootFileSystem {
    private static final int SYMLINK_HOPS_MAX = 40;
    private static final int DIRECTORY_MODE = 0755;
    private static final Bytes ELF_MAGIC = Bytes.fromHex("7f454c46");
    private static final int ELF_CLASS_OFFSET = 4;
    private static final int ELF_MACHINE_OFFSET = 18;
    private static final int EM_RISCV = 243;

    private record Node(Image.Entry entry, Bytes content) {}

    private final NavigableMap<String, Node> nodes = new TreeMap<>();
    private long contentBytes;

    public RootFileSystem addFile(String path, int mode, Bytes content) {
        requireSpace(content.size());
        contentBytes += content.size();
        return add(path, new Node(new Image.Entry(Image.Type.FILE, mode, content.size(), ""), content));
    }

    public RootFileSystem addDirectory(String path, int mode) {
        return add(path, new Node(new Image.Entry(Image.Type.DIRECTORY, mode, 0, ""), Bytes.EMPTY));
    }

    public RootFileSystem addSymlink(String path, String target) {
        return add(path, new Node(new Image.Entry(Image.Type.SYMLINK, 0777, 0, target), Bytes.EMPTY));
    }

    /** Adds a copy of an earlier entry. */
    void addHardLink(String path, String target) {
        Node node = nodes.get(resolve(target, false));
        if (node == null) {
            throw new IllegalArgumentException(path + " is a hard link to " + target + ", which does not precede it");
        }
        requireSpace(node.content().size());
        contentBytes += node.content().size();
        add(path, node);
    }

    void requireSpace(long bytes) {
        if (bytes > GuestLimits.IMAGE_BYTES_MAX - PackedImage.INDEX_BYTES_MAX - contentBytes) {
            throw new IllegalArgumentException("the files exceed the limit of " + (GuestLimits.IMAGE_BYTES_MAX >> 20)
                    + " MiB. Leave out the files that the program does not need");
        }
    }

    private RootFileSystem add(String rawPath, Node node) {
        boolean directory = node.entry().type() == Image.Type.DIRECTORY;
        // As in dpkg, a directory does not replace a link to a directory, such as /lib.
        String path = resolve(rawPath, directory);
        for (int slash = path.indexOf('/', 1); slash > 0; slash = path.indexOf('/', slash + 1)) {
            Node parent = nodes.computeIfAbsent(
                    path.substring(0, slash),
                    missing -> new Node(new Image.Entry(Image.Type.DIRECTORY, DIRECTORY_MODE, 0, ""), Bytes.EMPTY));
            if (parent.entry().type() != Image.Type.DIRECTORY) {
                throw new IllegalArgumentException(rawPath + " lies inside a file that is not a directory");
            }
        }
        if (!directory) {
            // '0' is the character after '/'.
            nodes.subMap(path + "/", path + "0").clear();
        }
        if (!path.isEmpty()) {
            nodes.put(path, node);
        }
        if (nodes.size() > PackedImage.ENTRIES_MAX) {
            throw tooManyFiles();
        }
        return this;
    }

    private static IllegalArgumentException tooManyFiles() {
        return new IllegalArgumentException("an image may have at most " + PackedImage.ENTRIES_MAX + " files, with "
                + (PackedImage.INDEX_BYTES_MAX >> 20)
                + " MiB of names. Leave out those that the program does not need");
    }

    /** Returns the canonical form of a path, which is empty for the root. */
    private String resolve(String path, boolean followLast) {
        if (path.length() > GuestLimits.STRING_BYTES_MAX) {
            throw new IllegalArgumentException("a path is longer than " + GuestLimits.STRING_BYTES_MAX + " bytes");
        }
        Deque<String> names = new ArrayDeque<>(List.of(path.split("/", -1)));
        String current = "";
        for (int links = 0; !names.isEmpty(); ) {
            String name = names.removeFirst();
            if (name.equals("..")) {
                current = current.substring(0, Math.max(0, current.lastIndexOf('/')));
            } else if (!name.isEmpty() && !name.equals(".")) {
                Node node = nodes.get(current + "/" + name);
                if (node == null || node.entry().type() != Image.Type.SYMLINK || (names.isEmpty() && !followLast)) {
                    current = current + "/" + name;
                    continue;
                }
                if (++links > SYMLINK_HOPS_MAX) {
                    throw new IllegalArgumentException(path + " leads into a loop of symbolic links");
                }
                String[] target = node.entry().target().split("/", -1);
                current = target[0].isEmpty() ? "" : current;
                for (int i = target.length - 1; i >= 0; i--) {
                    names.addFirst(target[i]);
                }
            }
        }
        return current;
    }

    private @Nullable Bytes fileContent(String path) {
        Node node = nodes.get(
                resolve(new String(path.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1), true));
        return node == null || node.entry().type() != Image.Type.FILE ? null : node.content();
    }

    /** @throws IllegalArgumentException unless {@code path} is a riscv64 executable */
    public void requireExecutable(String path) {
        Bytes content = path.startsWith("/") ? fileContent(path) : null;
        if (content == null) {
            String name = path.substring(path.lastIndexOf('/') + 1);
            String hint = List.of("/usr/bin/", "/usr/sbin/").stream()
                    .filter(directory -> fileContent(directory + name) != null)
                    .map(directory -> ", such as " + directory + name)
                    .findFirst()
                    .orElse("");
            throw new IllegalArgumentException(
                    "the image has no file " + path + ". Give the absolute path of the program" + hint);
        }
        if (!content.startsWith(ELF_MAGIC) || content.size() < ELF_MACHINE_OFFSET + Short.BYTES) {
            throw new IllegalArgumentException(path + " is not an ELF executable. A guest cannot run a script, so start"
                    + " the program that the script would start");
        }
        int machine = (content.get(ELF_MACHINE_OFFSET) & 0xFF) | (content.get(ELF_MACHINE_OFFSET + 1) & 0xFF) << 8;
        if (machine != EM_RISCV || content.get(ELF_CLASS_OFFSET) != 2) {
            throw new IllegalArgumentException(path + " was built for a different CPU. A guest needs riscv64 binaries,"
                    + " whatever CPU the replicas have. To fetch them from Debian, run: pbft guest image PACKAGE");
        }
    }

    /** Returns the chunks from which a {@link PackedImage} reads these files. */
    public List<Bytes> pack() {
        WireWriter index = new WireWriter();
        index.u32(nodes.size());
        long offset = 0;
        for (Map.Entry<String, Node> node : nodes.entrySet()) {
            PackedImage.putEntry(index, node.getKey(), node.getValue().entry(), offset);
            offset += node.getValue().content().size();
        }
        if (index.size() + Integer.BYTES > PackedImage.INDEX_BYTES_MAX) {
            throw tooManyFiles();
        }
        WireWriter head = new WireWriter();
        head.bytes(index.toBytes());
        int count = (int) ((head.size() + offset + CHUNK_BYTES - 1) / CHUNK_BYTES);
        byte[] all = new byte[count * CHUNK_BYTES];
        head.toBytes().copyTo(all, 0);
        int position = head.size();
        for (Node node : nodes.values()) {
            node.content().copyTo(all, position);
            position += node.content().size();
        }
        Bytes packed = Bytes.wrap(all);
        List<Bytes> chunks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            chunks.add(packed.view(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES));
        }
        return chunks;
    }

    /** Returns these files as an image, for a guest that runs outside a cluster. */
    public Image toImage() {
        return PackedImage.of(pack());
    }
}
