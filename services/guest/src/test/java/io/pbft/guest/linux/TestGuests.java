package io.pbft.guest.linux;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.S0;
import static io.pbft.guest.cpu.assembler.Assembler.S1;
import static io.pbft.guest.cpu.assembler.Assembler.S2;
import static io.pbft.guest.cpu.assembler.Assembler.S3;
import static io.pbft.guest.cpu.assembler.Assembler.T0;
import static io.pbft.guest.cpu.assembler.Assembler.T1;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;

import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.ElfWriter;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Small executables, and an image and a store in memory. */
public final class TestGuests {
    public static final int PORT = 7000;
    public static final String PATH = "/program";
    public static final Program PROGRAM = new Program(List.of(PATH), List.of(), 8 << 20, 8 << 20);
    public static final int DATA_BYTES = 4 << 20;

    private TestGuests() {}

    public static byte[] endlessLoop() {
        return executable(new Assembler().label("loop").j("loop"));
    }

    /**
     * Returns a server on {@link #PORT} that answers each byte, from any connection, with the next value of a counter. The
     * value has 8 bytes in little-endian order and starts at 1. The server also stores it in one of 64 rotating pages.
     */
    public static byte[] counterServer() {
        long event = DATA_ADDRESS + 16;
        long counter = DATA_ADDRESS + 32;
        Assembler code = new Assembler().li(S0, DATA_ADDRESS);
        code.li(T0, 2 | Short.toUnsignedLong(Short.reverseBytes((short) PORT)) << 16)
                .sd(T0, S0, 0);
        // The listener is descriptor 3 and the epoll instance is descriptor 4.
        code.syscall(198, 2, 1, 0)
                .syscall(200, 3, DATA_ADDRESS, 16)
                .syscall(201, 3, 128)
                .syscall(20, 0)
                .li(A0, 3);
        code.label("watch").li(T0, 1).sd(T0, S0, 16).sd(A0, S0, 24).mv(Assembler.A2, A0);
        code.li(Assembler.A3, event).syscall(21, 4, 1);
        code.label("wait")
                .syscall(22, 4, event, 1, -1, 0)
                .ld(S1, S0, 24)
                .li(T0, 3)
                .bne(S1, T0, "serve");
        code.syscall(202, 3, 0, 0).j("watch");
        code.label("serve")
                .mv(A0, S1)
                .li(A1, DATA_ADDRESS + 40)
                .li(Assembler.A2, 1)
                .syscall(63)
                .blt(ZERO, A0, "count");
        code.mv(A0, S1).syscall(57).j("wait");
        code.label("count").ld(S2, S0, 32).addi(S2, S2, 1).sd(S2, S0, 32);
        code.andi(T1, S2, 63).addi(T1, T1, 1).slli(T1, T1, 12).add(S3, S0, T1).sd(S2, S3, 0);
        // sendto with MSG_NOSIGNAL
        code.mv(A0, S1)
                .li(A1, counter)
                .li(Assembler.A2, 8)
                .li(Assembler.A3, 0x4000)
                .syscall(206)
                .j("wait");
        return executable(code);
    }

    public static byte[] executable(Assembler code) {
        return ElfWriter.executable(code.assemble(), DATA_BYTES);
    }

    /** Returns an image with the executable at {@link #PATH}. */
    public static Image image(byte[] executable) {
        return image(Map.of(PATH, executable));
    }

    public static Image image(Map<String, byte[]> files) {
        NavigableMap<String, Image.Entry> entries = new TreeMap<>();
        files.forEach((path, content) -> {
            entries.put(path, new Image.Entry(Image.Type.FILE, 0755, content.length, ""));
            for (String parent = path; !parent.equals("/"); ) {
                parent = FileSystem.parent(parent);
                entries.put(parent, new Image.Entry(Image.Type.DIRECTORY, 0755, 0, ""));
            }
        });
        return new Image() {
            @Override
            public NavigableMap<String, Entry> entries() {
                return entries;
            }

            @Override
            public void read(String path, long position, byte[] target, int offset, int length) {
                System.arraycopy(files.get(path), (int) position, target, offset, length);
            }
        };
    }

    public static final class MapStore implements SnapshotStorage {
        public final TreeMap<byte[], byte[]> entries = new TreeMap<>(Arrays::compare);

        @Override
        public byte[] get(byte[] key) {
            return entries.get(key);
        }

        @Override
        public void put(byte[] key, byte[] value) {
            entries.put(key, value);
        }

        @Override
        public void delete(byte[] key) {
            entries.remove(key);
        }
    }
}
