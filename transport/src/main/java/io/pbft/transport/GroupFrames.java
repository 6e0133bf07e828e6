package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The {@linkplain ReplyGroupMember group frames} that wait for a connection's next write. Thread-safe. */
final class GroupFrames {
    /** The bit that marks a group frame in its length field. */
    static final int FLAG = Integer.MIN_VALUE;

    static final int BYTES_MAX = 64 << 10;

    @GuardedBy("this")
    private final List<Bytes> frames = new ArrayList<>();

    @GuardedBy("this")
    private int bytes;

    /** Adds a frame if it fits and {@code willDrain} holds, atomically with respect to {@link #drain}. */
    synchronized boolean tryAdd(Bytes frame, BooleanSupplier willDrain) {
        if (bytes + Integer.BYTES + frame.size() > BYTES_MAX || !willDrain.getAsBoolean()) {
            return false;
        }
        frames.add(frame);
        bytes += Integer.BYTES + frame.size();
        return true;
    }

    /** Removes all frames and returns them with their length fields, or null if there are none. */
    synchronized @Nullable ByteBuf drain(ByteBufAllocator allocator, TransportCounters counters) {
        if (frames.isEmpty()) {
            return null;
        }
        ByteBuf packed = allocator.buffer(bytes);
        for (Bytes frame : frames) {
            packed.writeInt(FLAG | frame.size()).writeBytes(frame.asReadOnlyBuffer());
            counters.countFrameOut(frame.size());
        }
        frames.clear();
        bytes = 0;
        return packed;
    }
}
