package io.pbft.guest.cpu.assembler;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Wraps code in a static riscv64 Linux executable. */
public final class ElfWriter {
    /** The address of the read-only, executable segment, which is also the entry point. */
    public static final long CODE_ADDRESS = 0x1_0000;
    /** The address of the writable segment, which starts as zeros. */
    public static final long DATA_ADDRESS = 0x1000_0000;
    /** The position of the code in the file. */
    public static final int CODE_OFFSET = 4096;

    private ElfWriter() {}

    /** Returns an executable with the code at {@link #CODE_ADDRESS} and {@code dataBytes} of zeros at {@link #DATA_ADDRESS}. */
    public static byte[] executable(byte[] code, long dataBytes) {
        ByteBuffer out = ByteBuffer.allocate(CODE_OFFSET + code.length).order(ByteOrder.LITTLE_ENDIAN);
        out.put(new byte[] {0x7f, 'E', 'L', 'F', 2, 1, 1}).position(16);
        // An executable for RISC-V, version 1, whose program headers follow this header.
        out.putShort((short) 2)
                .putShort((short) 243)
                .putInt(1)
                .putLong(CODE_ADDRESS)
                .putLong(64)
                .putLong(0);
        // Compressed instructions and the double-precision ABI, then the header sizes and two segments.
        out.putInt(5)
                .putShort((short) 64)
                .putShort((short) 56)
                .putShort((short) 2)
                .position(64);
        writeSegmentHeader(out, 5, CODE_OFFSET, CODE_ADDRESS, code.length, code.length);
        writeSegmentHeader(out, 6, 0, DATA_ADDRESS, 0, dataBytes);
        return out.put(CODE_OFFSET, code).array();
    }

    private static void writeSegmentHeader(
            ByteBuffer out, int flags, long offset, long address, long fileBytes, long memoryBytes) {
        out.putInt(1).putInt(flags).putLong(offset).putLong(address).putLong(address);
        out.putLong(fileBytes).putLong(memoryBytes).putLong(4096);
    }
}
