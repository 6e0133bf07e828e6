package io.pbft.trials.guest;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.A2;
import static io.pbft.guest.cpu.assembler.Assembler.A3;
import static io.pbft.guest.cpu.assembler.Assembler.S0;
import static io.pbft.guest.cpu.assembler.Assembler.S1;
import static io.pbft.guest.cpu.assembler.Assembler.S2;
import static io.pbft.guest.cpu.assembler.Assembler.T0;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;

import io.pbft.crypto.Bytes;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.ElfWriter;
import io.pbft.guest.image.RootFileSystem;

/** Generates an image with a full index, whose programs use as much of a replica's time or heap as they can. */
final class HostileImage {
    static final String LOOP_PROGRAM = "/loop";
    static final String DIVIDE_PROGRAM = "/divide";
    static final String MALFORMED_PROGRAM = "/malformed";
    static final String FILL_PROGRAM = "/fill";

    /** The memory that {@link #FILL_PROGRAM} changes repeatedly, once it has exhausted all other resources. */
    static final long FILL_BYTES = 16 << 20;

    private static final String LONG_DIRECTORY_PATH = ("/" + "d".repeat(250)).repeat(4);
    private static final int FILLER_FILE_COUNT = 19_990;
    private static final int AT_FDCWD = -100;

    private HostileImage() {}

    static RootFileSystem create() {
        RootFileSystem files = new RootFileSystem()
                .addFile(
                        LOOP_PROGRAM,
                        0755,
                        executable(new Assembler().label("loop").j("loop")))
                .addFile(DIVIDE_PROGRAM, 0755, executable(divideProgram()))
                .addFile(MALFORMED_PROGRAM, 0755, executable(divideProgram()).slice(0, 70))
                .addFile(FILL_PROGRAM, 0755, executable(fillProgram()))
                .addDirectory(LONG_DIRECTORY_PATH, 0755);
        for (int i = 0; i < FILLER_FILE_COUNT; i++) {
            files.addFile("/" + "f".repeat(68) + i, 0644, Bytes.EMPTY);
        }
        return files;
    }

    private static Bytes executable(Assembler code) {
        return Bytes.wrap(ElfWriter.executable(code.assemble(), FILL_BYTES));
    }

    /** Divides floating-point numbers, which is the slowest arithmetic. */
    private static Assembler divideProgram() {
        // fcvt.s.w f1, a0 and fcvt.s.w f2, a1, and then fdiv.s f3, f1, f2
        Assembler code = new Assembler().li(A0, 12_345).li(A1, 77);
        code.rType(0x53, 0, 0x68, 1, A0, 0).rType(0x53, 0, 0x68, 2, A1, 0).label("loop");
        for (int i = 0; i < 100; i++) {
            code.rType(0x53, 0, 0x0c, 3, 1, 2);
        }
        return code.j("loop");
    }

    private static Assembler fillProgram() {
        Assembler code = new Assembler().li(S0, DATA_ADDRESS);
        fillSockets(code);
        fillEpoll(code);
        // openat, until no more directories can be opened
        code.j("open").label("directory").string(LONG_DIRECTORY_PATH).align(4);
        code.label("open").li(A0, AT_FDCWD).la(A1, "directory").li(A2, 0).syscall(56);
        code.bge(A0, ZERO, "open");
        fillDirectories(code);
        // Executes one jump on each page of the largest possible program.
        for (int page = 0; page < Memory.EXECUTABLE_BYTES_MAX / Memory.PAGE_SIZE - 4; page++) {
            code.la(T0, "page" + page).jalr(ZERO, T0, 0).align(Memory.PAGE_SIZE).label("page" + page);
        }
        // Reads two distant pages for each page that it writes, so that dirty and recently read pages both accumulate.
        code.li(S1, DATA_ADDRESS + FILL_BYTES)
                .li(S2, FILL_BYTES / 2)
                .li(A2, FILL_BYTES / 4)
                .li(T0, Memory.PAGE_SIZE);
        code.label("again").mv(A0, S0).label("touch").sd(A0, A0, 0);
        code.xor(A1, A0, S2).ld(A3, A1, 0).xor(A1, A1, A2).ld(A3, A1, 0);
        return code.add(A0, A0, T0).bne(A0, S1, "touch").j("again");
    }

    /** Creates non-blocking socket pairs until that fails, and fills both directions of each. */
    private static void fillSockets(Assembler code) {
        code.label("pair").syscall(199, 1, 0x801, 0, DATA_ADDRESS).bne(A0, ZERO, "paired");
        for (int end = 0; end < 2; end++) {
            code.lw(A0, S0, 4 * end).mv(A1, S0).li(A2, 1 << 20).syscall(64);
        }
        code.j("pair").label("paired");
    }

    /** Registers all sockets, from descriptor 3 up to the last one in S2, with new epoll instances until that fails. */
    private static void fillEpoll(Assembler code) {
        code.lw(S2, S0, 4).li(T0, 1).sd(T0, S0, 0).mv(A3, S0);
        code.label("epoll").syscall(20, 0).mv(S1, A0).li(A1, 1).li(A2, 3);
        code.label("watch").mv(A0, S1).syscall(21).bne(A0, ZERO, "watched");
        code.addi(A2, A2, 1).bne(A2, S2, "watch").j("epoll").label("watched");
    }

    /** Creates directories until that fails. Each name has three characters, which encode the counter in S1. */
    private static void fillDirectories(Assembler code) {
        code.sd(ZERO, S0, 0).li(S1, 0).label("name");
        for (int i = 0; i < 3; i++) {
            code.srli(T0, S1, 6 * i).andi(T0, T0, 63).addi(T0, T0, '@').sb(T0, S0, i);
        }
        code.addi(S1, S1, 1).syscall(34, AT_FDCWD, DATA_ADDRESS, 0755).beq(A0, ZERO, "name");
    }
}
