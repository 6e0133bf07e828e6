package io.pbft.zookeeper.jute;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.internal.Node;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** Encodes one length-prefixed Jute frame. Not thread-safe. */
public final class JuteWriter {
    /** Keeps a frame and its next write within the range of an array. */
    private static final int LIMIT_MAX = 1 << 30;

    private byte[] buffer;
    private int size = Integer.BYTES;
    private int bytesMax = Integer.MAX_VALUE;

    public JuteWriter() {
        this(128);
    }

    /** @param bytes the initial capacity */
    JuteWriter(int bytes) {
        this.buffer = new byte[Integer.BYTES + bytes];
    }

    /** Makes a write throw {@link JuteReader.Malformed} before the frame grows beyond this size. */
    @CanIgnoreReturnValue
    public JuteWriter limit(long bytes) {
        bytesMax = (int) Math.min(bytes, LIMIT_MAX);
        return this;
    }

    /** Returns the finished frame. The writer must not be used afterwards. */
    public ByteBuffer frame() {
        ByteBuffer frame = ByteBuffer.wrap(buffer, 0, size);
        frame.putInt(0, size - Integer.BYTES);
        return frame;
    }

    @CanIgnoreReturnValue
    public JuteWriter bool(boolean value) {
        ensureCapacity(1);
        buffer[size++] = (byte) (value ? 1 : 0);
        return this;
    }

    @CanIgnoreReturnValue
    public JuteWriter i32(int value) {
        ensureCapacity(Integer.BYTES);
        for (int shift = Integer.SIZE - Byte.SIZE; shift >= 0; shift -= Byte.SIZE) {
            buffer[size++] = (byte) (value >> shift);
        }
        return this;
    }

    @CanIgnoreReturnValue
    public JuteWriter i64(long value) {
        return i32((int) (value >> Integer.SIZE)).i32((int) value);
    }

    @CanIgnoreReturnValue
    public JuteWriter string(String value) {
        return lengthPrefixed(value.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes a buffer. An empty {@code Optional} is encoded as null. */
    @CanIgnoreReturnValue
    public JuteWriter buffer(Optional<Bytes> value) {
        if (value.isEmpty()) {
            return i32(-1);
        }
        Bytes content = value.get();
        i32(content.size());
        ensureCapacity(content.size());
        content.copyTo(buffer, size);
        size += content.size();
        return this;
    }

    @CanIgnoreReturnValue
    private JuteWriter lengthPrefixed(byte[] content) {
        i32(content.length);
        ensureCapacity(content.length);
        System.arraycopy(content, 0, buffer, size, content.length);
        size += content.length;
        return this;
    }

    @CanIgnoreReturnValue
    public JuteWriter strings(Collection<String> values) {
        i32(values.size());
        values.forEach(this::string);
        return this;
    }

    @CanIgnoreReturnValue
    public JuteWriter acl(List<Acl> acl) {
        i32(acl.size());
        acl.forEach(entry ->
                i32(entry.perms()).string(entry.id().scheme()).string(entry.id().id()));
        return this;
    }

    /** Writes a node's metadata as a ZooKeeper Stat. */
    @CanIgnoreReturnValue
    public JuteWriter stat(Node node) {
        i64(node.czxid()).i64(node.mzxid()).i64(node.ctime()).i64(node.mtime());
        i32(node.version()).i32(node.cversion()).i32(node.aversion());
        return i64(node.ephemeralOwner())
                .i32(node.dataBytes())
                .i32(node.childCount())
                .i64(node.pzxid());
    }

    private void ensureCapacity(int bytes) {
        int needed = Math.addExact(size, bytes);
        if (needed > bytesMax) {
            throw new JuteReader.Malformed("the reply exceeds " + bytesMax + " bytes");
        } else if (needed > buffer.length) {
            buffer = Arrays.copyOf(buffer, Math.clamp(2L * buffer.length, needed, bytesMax));
        }
    }
}
