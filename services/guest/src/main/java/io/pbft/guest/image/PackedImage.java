package io.pbft.guest.image;

import static io.pbft.guest.wire.GuestLimits.CHUNK_BYTES;

import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.Image;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntFunction;

/**
 * An image that reads its files on demand from blocks of equal size. The concatenated blocks contain the length of the
 * index, the index, and the contents of the files. The blocks are untrusted. Not thread-safe.
 */
public final class PackedImage implements Image {
    /** The unit of reading. It is smaller than the chunks of an upload, because loading a page fetches whole blocks. */
    public static final int BLOCK_BYTES = 8 << 10;

    public static final int BLOCKS_PER_CHUNK = CHUNK_BYTES / BLOCK_BYTES;

    static final int ENTRIES_MAX = 20_000;
    static final int INDEX_BYTES_MAX = 2 << 20;

    private static final int MODE_MAX = 07777;

    private final IntFunction<Bytes> blocks;
    private final NavigableMap<String, Entry> entries = new TreeMap<>();
    /** The paths in order, and the position of each one's contents. They need much less heap than a second map. */
    private final String[] paths;

    private final long[] contentOffsets;

    /** The most recently used block, because neighboring pages are often loaded one after another. */
    private Bytes cachedBlock = Bytes.EMPTY;

    private int cachedBlockIndex = -1;

    /**
     * Reads and validates the index.
     *
     * @param count the number of chunks
     * @throws RuntimeException if the blocks are not a valid image. The message is deterministic
     */
    public PackedImage(int count, IntFunction<Bytes> blocks) {
        this.blocks = blocks;
        long size = (long) count * CHUNK_BYTES;
        require(count > 0, "it is empty");
        int indexBytes = blocks.apply(0).getInt(0);
        require(
                indexBytes >= 0 && indexBytes <= Math.min(INDEX_BYTES_MAX, size - Integer.BYTES),
                "its index is too long");
        byte[] index = new byte[indexBytes];
        copy(Integer.BYTES, index, 0, indexBytes);
        long contents = (long) Integer.BYTES + indexBytes;
        WireReader in = new WireReader(index);
        contentOffsets = new long[in.elementCount("entries", ENTRIES_MAX, 1)];
        for (int i = 0; i < contentOffsets.length; i++) {
            contentOffsets[i] = contents + readEntry(in, size - contents);
        }
        in.requireEnd();
        paths = entries.keySet().toArray(String[]::new);
    }

    /** Returns the image that consists of these chunks. */
    static PackedImage of(List<Bytes> chunks) {
        return new PackedImage(
                chunks.size(), index -> block(chunks.get(index / BLOCKS_PER_CHUNK), index % BLOCKS_PER_CHUNK));
    }

    public static Bytes block(Bytes chunk, int index) {
        return chunk.slice(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
    }

    static void putEntry(WireWriter out, String path, Entry entry, long offset) {
        out.bytes(Bytes.wrap(path.getBytes(StandardCharsets.ISO_8859_1)));
        out.u8(
                switch (entry.type()) {
                    case FILE -> 0;
                    case DIRECTORY -> 1;
                    case SYMLINK -> 2;
                });
        out.u32(entry.mode());
        out.i64(entry.size());
        out.bytes(Bytes.wrap(entry.target().getBytes(StandardCharsets.ISO_8859_1)));
        out.i64(offset);
    }

    /** Adds the next entry, and returns the offset of its contents. */
    private long readEntry(WireReader in, long contentBytes) {
        String path = readPath(in);
        Type type = switch (in.u8("type", 2)) {
            case 0 -> Type.FILE;
            case 1 -> Type.DIRECTORY;
            default -> Type.SYMLINK;
        };
        Entry entry = new Entry(type, in.u32("mode", MODE_MAX), in.i64("size"), readPath(in));
        long offset = in.i64("offset");
        require(offset <= contentBytes && entry.size() <= contentBytes - offset, "a file lies outside of it");
        require(type == Type.FILE || entry.size() == 0, "a directory or link has contents");
        require((type == Type.SYMLINK) != entry.target().isEmpty(), "a link target is invalid");
        require(path.startsWith("/") && (entries.isEmpty() || entries.lastKey().compareTo(path) < 0), "it is unsorted");
        int slash = path.lastIndexOf('/');
        String name = path.substring(slash + 1);
        require(!name.isEmpty() && !name.equals(".") && !name.equals(".."), "a path is invalid");
        Entry parent = entries.get(path.substring(0, slash));
        require(slash == 0 || (parent != null && parent.type() == Type.DIRECTORY), "a directory is missing");
        entries.put(path, entry);
        return offset;
    }

    private static String readPath(WireReader in) {
        String path =
                new String(in.bytes("path", GuestLimits.STRING_BYTES_MAX).toByteArray(), StandardCharsets.ISO_8859_1);
        require(path.indexOf('\0') < 0, "a path contains a NUL character");
        // Most targets are empty, and share one string.
        return path.isEmpty() ? "" : path;
    }

    private static void require(boolean valid, String problem) {
        if (!valid) {
            throw new IllegalArgumentException("The image is invalid, because " + problem);
        }
    }

    @Override
    public NavigableMap<String, Entry> entries() {
        return Collections.unmodifiableNavigableMap(entries);
    }

    @Override
    public void read(String path, long position, byte[] target, int offset, int length) {
        copy(contentOffsets[Arrays.binarySearch(paths, path)] + position, target, offset, length);
    }

    private void copy(long position, byte[] target, int offset, int length) {
        for (int done = 0; done < length; ) {
            int index = (int) ((position + done) / BLOCK_BYTES);
            int from = (int) ((position + done) % BLOCK_BYTES);
            int count = Math.min(length - done, BLOCK_BYTES - from);
            if (index != cachedBlockIndex) {
                cachedBlock = blocks.apply(index);
                cachedBlockIndex = index;
            }
            cachedBlock.view(from, from + count).copyTo(target, offset + done);
            done += count;
        }
    }
}
