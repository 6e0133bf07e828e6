package io.pbft.benchmarks.sites;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/** The system calls for network namespaces and TUN devices, on 64-bit Linux. */
final class Linux {
    private static final int CLONE_NEWNET = 0x4000_0000;
    private static final int O_RDWR_NONBLOCK_CLOEXEC = 0x2 | 0x800 | 0x8_0000;
    private static final long TUNSETIFF = 0x4004_54ca;
    private static final short IFF_TUN_NO_PI = 0x1001;
    private static final int IFREQ_BYTES = 40;
    private static final int IFREQ_FLAGS_OFFSET = 16;

    /** The functions of the C library. The binding generator requires a public interface. */
    public interface Libc {
        int unshare(int flags);

        int open(String path, int flags);

        int ioctl(int descriptor, long request, byte[] argument);

        int ppoll(long descriptors, long count, long timeout, long signalMask);

        long read(int descriptor, long buffer, long bytes);

        long write(int descriptor, long buffer, long bytes);

        int nice(int increment);

        int close(int descriptor);

        String strerror(int number);
    }

    static final Libc LIBC = LibraryLoader.create(Libc.class).load("c");

    private Linux() {}

    /** Moves the calling thread into a new network namespace, and returns the descriptor of a TUN device in it. */
    static int enterNewNamespace(String device) throws IOException {
        check(LIBC.unshare(CLONE_NEWNET), "create a network namespace");
        int descriptor = check(LIBC.open("/dev/net/tun", O_RDWR_NONBLOCK_CLOEXEC), "open /dev/net/tun");
        ByteBuffer request = ByteBuffer.allocate(IFREQ_BYTES).order(ByteOrder.nativeOrder());
        request.put(device.getBytes(StandardCharsets.US_ASCII)).putShort(IFREQ_FLAGS_OFFSET, IFF_TUN_NO_PI);
        check(LIBC.ioctl(descriptor, TUNSETIFF, request.array()), "create a TUN device");
        return descriptor;
    }

    /** Returns zeroed native memory, which is freed when the pointer becomes unreachable. */
    static Pointer allocate(int bytes) {
        return Memory.allocateDirect(Runtime.getRuntime(LIBC), bytes, true);
    }

    private static int check(int result, String action) throws IOException {
        if (result < 0) {
            throw new IOException("Cannot " + action + ": "
                    + LIBC.strerror(Runtime.getRuntime(LIBC).getLastError())
                    + ". Distant sites require root on Linux.");
        }
        return result;
    }
}
