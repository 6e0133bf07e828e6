package io.pbft.guest.cpu.assembler;

import io.pbft.guest.cpu.Hart;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.cpu.PageSink;
import io.pbft.guest.cpu.PageSource;
import io.pbft.guest.cpu.Processor;
import io.pbft.guest.cpu.Trap;
import java.io.ByteArrayOutputStream;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Code in the memory layout of {@link ElfWriter}, without a kernel. Snapshots are kept on the heap. */
public final class BareProcess implements PageSource, PageSink {
    public final Hart hart = new Hart();
    public final Map<Long, byte[]> storedPages = new TreeMap<>();
    public Memory memory;

    private final byte[] code;
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    public BareProcess(byte[] code, long dataBytes) {
        this.code = code.clone();
        memory = new Memory(this, dataBytes);
        long codeBytes = ((long) code.length + Memory.PAGE_SIZE) & -Memory.PAGE_SIZE;
        memory.map(ElfWriter.CODE_ADDRESS, codeBytes, Memory.READ | Memory.EXECUTE, 0, 0);
        memory.map(ElfWriter.DATA_ADDRESS, dataBytes, Memory.READ | Memory.WRITE);
        hart.setPc(ElfWriter.CODE_ADDRESS);
    }

    /** Runs part of a {@link RandomProgram} and stands in for its kernel and signal handler. Returns false at its exit. */
    public boolean step(Processor processor, long budget) {
        Trap trap = processor.run(hart, memory, budget, 0);
        if (trap == Trap.ILLEGAL_INSTRUCTION) {
            hart.set(RandomProgram.ILLEGAL_COUNT_REGISTER, hart.get(RandomProgram.ILLEGAL_COUNT_REGISTER) + 1);
            hart.setPc(hart.pc() + ((memory.readByte(hart.pc()) & 3) == 3 ? 4 : 2));
        } else if (trap == Trap.SYSTEM_CALL) {
            if (hart.get(Hart.A7) == 64) {
                byte[] data = new byte[(int) hart.get(Assembler.A2)];
                memory.read(hart.get(Assembler.A1), data, 0, data.length);
                output.writeBytes(data);
            }
            hart.set(Hart.A0, 0);
            return hart.get(Hart.A7) != 93;
        } else if (trap != Trap.PREEMPTED) {
            throw new IllegalStateException("Unexpected " + trap + " at 0x" + Long.toHexString(hart.pc()));
        }
        return true;
    }

    public byte[] output() {
        return output.toByteArray();
    }

    @Override
    public void readFile(long file, long offset, byte[] into) {
        if (offset < code.length) {
            System.arraycopy(code, (int) offset, into, 0, (int) Math.min(into.length, code.length - offset));
        }
    }

    @Override
    public void readSnapshotPage(long address, byte[] into) {
        System.arraycopy(Objects.requireNonNull(storedPages.get(address)), 0, into, 0, into.length);
    }

    @Override
    public void put(long address, byte[] page) {
        storedPages.put(address, page);
    }

    @Override
    public void delete(long address) {
        storedPages.remove(address);
    }
}
