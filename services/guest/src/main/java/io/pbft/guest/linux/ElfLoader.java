package io.pbft.guest.linux;

import static io.pbft.guest.cpu.Memory.PAGE_SIZE;

import io.pbft.guest.cpu.Fault;
import io.pbft.guest.cpu.Hart;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.cpu.Trap;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;

/** Maps an ELF executable and its interpreter, and builds the initial stack. The interpreter loads the shared libraries. */
final class ElfLoader {
    private static final int HEADER_BYTES = 64;
    private static final int SEGMENT_HEADER_BYTES = 56;
    private static final int SEGMENTS_MAX = 64;
    private static final int ET_EXEC = 2;
    private static final int ET_DYN = 3;
    private static final int EM_RISCV = 243;
    private static final int PT_LOAD = 1;
    private static final int PT_INTERP = 3;
    private static final long EXECUTABLE_BASE = 0x2a_aaaa_0000L;
    /** The extensions IMAFDC, as one bit per letter. */
    private static final long HARDWARE_CAPABILITIES = 0x112d;

    /** A program that cannot be loaded. */
    static final class Failure extends Exception {
        private static final long serialVersionUID = 1;

        final String reason;

        Failure(String reason) {
            super(reason, null, false, false);
            this.reason = reason;
        }
    }

    private record Segment(int type, int flags, long offset, long address, long fileBytes, long memoryBytes) {
        int protection() {
            return (flags >> 2 & Memory.READ) | (flags & Memory.WRITE) | (flags << 2 & Memory.EXECUTE);
        }
    }

    private record LoadedElf(long base, long entry, long headers, int headerCount, long end, String interpreter) {}

    private final Kernel kernel;
    private final AddressSpace space;
    /** The file that is being loaded, for error messages. */
    private String currentPath = "";

    private long stackPointer = AddressSpace.SIGNAL_TRAMPOLINE;

    ElfLoader(Kernel kernel) {
        this.kernel = kernel;
        this.space = kernel.addressSpace;
    }

    /** Returns the main thread. */
    Task load(Program program) throws Failure {
        if (program.argv().isEmpty()) {
            throw new Failure("Cannot start the guest because it has no command.");
        }
        String path = FileSystem.toByteString(program.argv().get(0));
        try {
            LoadedElf executable = mapElfFile(path, true);
            LoadedElf interpreter =
                    executable.interpreter.isEmpty() ? executable : mapElfFile(executable.interpreter, false);
            space.heapStart = AddressSpace.roundUpToPage(executable.end);
            space.heapEnd = space.heapStart;
            mapStack();
            Task main = new Task();
            byte[] name = path.substring(path.lastIndexOf('/') + 1).getBytes(StandardCharsets.ISO_8859_1);
            System.arraycopy(name, 0, main.name, 0, Math.min(name.length, 15));
            main.hart.setPc(interpreter.entry);
            pushArguments(program, executable, executable.interpreter.isEmpty() ? 0 : interpreter.base);
            main.hart.set(Hart.SP, stackPointer);
            return main;
        } catch (Errno e) {
            throw failure(
                    e.number == Errno.ENOMEM
                            ? "its segments are too large to map"
                            : "the image has no such file. Use an absolute path, and include all dependencies");
        } catch (Fault e) {
            throw failure(
                    e.trap() == Trap.OUT_OF_MEMORY ? "the memory limit is too low" : "its arguments are too long");
        }
    }

    private Failure failure(String cause) {
        // The path is not decoded, because Java versions may differ in how they replace invalid UTF-8.
        return new Failure("Cannot load " + currentPath.replaceAll("[^ -~]", "?") + " because " + cause + ".");
    }

    private void check(boolean condition, String cause) throws Failure {
        if (!condition) {
            throw failure(cause);
        }
    }

    private ByteBuffer read(Node node, long offset, int length) throws Failure {
        check(offset >= 0 && offset <= node.size - length, "the file is truncated");
        return ByteBuffer.wrap(kernel.fileSystem.read(node, offset, length)).order(ByteOrder.LITTLE_ENDIAN);
    }

    private LoadedElf mapElfFile(String path, boolean executable) throws Failure {
        currentPath = path;
        Node node = kernel.fileSystem.requireNode(kernel.fileSystem.resolve("/", path, true));
        check(node.type == Node.FileType.FILE, "it is not a regular file");
        check(
                node.size >= 4 && read(node, 0, 4).getInt() == 0x464c457f,
                "it is not an ELF file. Scripts cannot be run");
        ByteBuffer header = read(node, 0, HEADER_BYTES);
        check(
                header.get(4) == 2 && header.get(5) == 1 && header.getShort(18) == EM_RISCV,
                "it was built for a different architecture. Use a riscv64 build");
        int type = header.getShort(16);
        check(type == ET_EXEC || type == ET_DYN, "it is not an executable");
        List<Segment> segments = readSegments(node, header);
        List<Segment> loads = segments.stream().filter(s -> s.type == PT_LOAD).toList();
        check(!loads.isEmpty(), "it has no loadable segment");
        check(
                node.inImage() || loads.stream().mapToLong(s -> s.fileBytes).sum() <= AddressSpace.COPY_BYTES_MAX,
                "it is too large for an executable that the guest has written");
        long start = loads.stream().mapToLong(s -> s.address).min().orElseThrow() & -PAGE_SIZE;
        long end =
                loads.stream().mapToLong(s -> s.address + s.memoryBytes).max().orElseThrow();
        long base = 0;
        if (type == ET_DYN) {
            base = (executable ? EXECUTABLE_BASE : space.findFree(AddressSpace.roundUpToPage(end - start))) - start;
        }
        check(
                base + start >= AddressSpace.MAP_START && base + end <= AddressSpace.MAP_END,
                "its addresses are out of range");
        long headerOffset = header.getLong(32);
        long headers = 0;
        for (Segment segment : loads) {
            mapSegment(node, segment, base);
            if (headerOffset >= segment.offset && headerOffset - segment.offset < segment.fileBytes) {
                headers = base + segment.address + headerOffset - segment.offset;
            }
        }
        return new LoadedElf(
                base, base + header.getLong(24), headers, segments.size(), base + end, interpreterPath(node, segments));
    }

    private List<Segment> readSegments(Node node, ByteBuffer header) throws Failure {
        int count = header.getShort(56);
        check(
                header.getShort(54) == SEGMENT_HEADER_BYTES && count > 0 && count <= SEGMENTS_MAX,
                "its ELF header is invalid");
        ByteBuffer table = read(node, header.getLong(32), count * SEGMENT_HEADER_BYTES);
        List<Segment> segments = new ArrayList<>();
        for (int at = 0; at < table.limit(); at += SEGMENT_HEADER_BYTES) {
            Segment s = new Segment(
                    table.getInt(at),
                    table.getInt(at + 4),
                    table.getLong(at + 8),
                    table.getLong(at + 16),
                    table.getLong(at + 32),
                    table.getLong(at + 40));
            if (s.type == PT_LOAD) {
                long all = s.offset | s.address | s.fileBytes | s.memoryBytes;
                check(
                        all >= 0 && all < Memory.ADDRESS_SPACE_BYTES && s.fileBytes <= s.memoryBytes,
                        "a segment is invalid");
                check((s.address - s.offset) % PAGE_SIZE == 0, "a segment is not aligned");
                check(s.fileBytes == 0 || s.offset + s.fileBytes <= node.size, "the file is truncated");
            }
            segments.add(s);
        }
        return segments;
    }

    private String interpreterPath(Node node, List<Segment> segments) throws Failure {
        for (Segment segment : segments) {
            if (segment.type == PT_INTERP) {
                check(segment.fileBytes > 1 && segment.fileBytes <= FileSystem.PATH_MAX, "its interpreter is invalid");
                ByteBuffer path = read(node, segment.offset, (int) segment.fileBytes - 1);
                return StandardCharsets.ISO_8859_1.decode(path).toString();
            }
        }
        return "";
    }

    private void mapSegment(Node node, Segment segment, long base) {
        long address = base + segment.address;
        long start = address & -PAGE_SIZE;
        long fileEnd = address + segment.fileBytes;
        long length = AddressSpace.roundUpToPage(address + segment.memoryBytes) - start;
        Errno.require(space.memory.map(start, length, AddressSpace.READ_WRITE), Errno.ENOMEM);
        if (segment.fileBytes > 0) {
            long mappedEnd = AddressSpace.roundUpToPage(fileEnd);
            space.mapFile(start, mappedEnd - start, AddressSpace.READ_WRITE, node, segment.offset & -PAGE_SIZE);
            if (segment.memoryBytes > segment.fileBytes) {
                space.write(fileEnd, new byte[(int) (mappedEnd - fileEnd)]);
            }
        }
        Errno.require(space.memory.protect(start, length, segment.protection()), Errno.ENOMEM);
    }

    private void mapStack() {
        long length = AddressSpace.STACK_BYTES + PAGE_SIZE;
        Errno.require(
                space.memory.map(Memory.ADDRESS_SPACE_BYTES - length, length, AddressSpace.READ_WRITE), Errno.ENOMEM);
        // li a7, 139 (rt_sigreturn); ecall. Stack unwinders recognize a signal frame by these instructions.
        space.writeLongs(AddressSpace.SIGNAL_TRAMPOLINE, 0x00000073_08b00893L);
        space.memory.protect(AddressSpace.SIGNAL_TRAMPOLINE, PAGE_SIZE, Memory.READ | Memory.EXECUTE);
    }

    private void pushArguments(Program program, LoadedElf executable, long interpreterBase) {
        LongStream.Builder words = LongStream.builder().add(program.argv().size());
        // Programs that set their process title expect the strings to be adjacent and in order.
        long[] env = pushStrings(program.env());
        long[] argv = pushStrings(program.argv());
        Arrays.stream(argv).forEach(words);
        words.add(0);
        Arrays.stream(env).forEach(words);
        words.add(0);
        words.add(3).add(executable.headers); // AT_PHDR
        words.add(4).add(SEGMENT_HEADER_BYTES); // AT_PHENT
        words.add(5).add(executable.headerCount); // AT_PHNUM
        words.add(6).add(PAGE_SIZE); // AT_PAGESZ
        words.add(7).add(interpreterBase); // AT_BASE
        words.add(9).add(executable.entry); // AT_ENTRY
        for (int type = 11; type <= 14; type++) {
            words.add(type).add(Kernel.USER_ID); // AT_UID, AT_EUID, AT_GID, AT_EGID
        }
        words.add(16).add(HARDWARE_CAPABILITIES); // AT_HWCAP
        words.add(17).add(100); // AT_CLKTCK
        words.add(23).add(0); // AT_SECURE
        words.add(25).add(push(kernel.randomBytes(16))); // AT_RANDOM
        words.add(31).add(argv[0]); // AT_EXECFN
        long[] all = words.add(0).add(0).build().toArray();
        stackPointer = (stackPointer - 8L * all.length) & -16;
        space.writeLongs(stackPointer, all);
    }

    private long[] pushStrings(List<String> strings) {
        long[] addresses = new long[strings.size()];
        for (int i = addresses.length - 1; i >= 0; i--) {
            addresses[i] = push((strings.get(i) + '\0').getBytes(StandardCharsets.UTF_8));
        }
        return addresses;
    }

    private long push(byte[] bytes) {
        stackPointer -= bytes.length;
        space.write(stackPointer, bytes);
        return stackPointer;
    }
}
