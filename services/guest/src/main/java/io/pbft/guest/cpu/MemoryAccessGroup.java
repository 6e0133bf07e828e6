package io.pbft.guest.cpu;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive instructions whose memory accesses all use the same base address, such as the stores with which a function
 * saves registers. If the accesses are aligned and lie in one page, only the first one can fault or miss the TLB.
 * Translated code therefore looks up the page once.
 *
 * @param instructions the accesses, and the arithmetic between them
 * @param start the offset from the base address at which the accessed range starts, a multiple of the alignment
 * @param length the length of that range
 * @param alignment the size of the largest access
 */
record MemoryAccessGroup(List<Instruction> instructions, int start, int length, int alignment) {
    /** Longer ranges would often cross a page boundary. */
    private static final int LENGTH_MAX = 512;

    /**
     * Returns the longest run at {@code pc}, or null if it would have fewer than two accesses.
     *
     * @param following returns the instruction at an address, or null if no run may continue there
     */
    static @Nullable MemoryAccessGroup at(long pc, Instruction first, LongFunction<@Nullable Instruction> following) {
        List<Instruction> instructions = new ArrayList<>();
        MemoryAccessGroup run = null;
        int start = first.immediate();
        int end = start;
        int alignment = 1;
        long next = pc;
        for (Instruction each = first; each != null; each = following.apply(next)) {
            int size = each.op().accessBytes();
            instructions.add(each);
            if (size > 0 && canJoin(first, each)) {
                alignment = Math.max(alignment, size);
                start = Math.min(start, each.immediate()) & -alignment;
                end = Math.max(end, each.immediate() + size);
                if (end - start > LENGTH_MAX) {
                    break;
                } else if (next != pc) {
                    run = new MemoryAccessGroup(List.copyOf(instructions), start, end - start, alignment);
                }
            } else if (next == pc || !each.op().isArithmetic()) {
                break;
            }
            if (each.rd() == first.rs1()) {
                break;
            }
            next += each.length();
        }
        return run;
    }

    /** A page that is ready for a store is also ready for a load, but not the reverse. */
    private static boolean canJoin(Instruction first, Instruction access) {
        return access.rs1() == first.rs1()
                && access.immediate() % access.op().accessBytes() == 0
                && (first.op().isStore() || !access.op().isStore());
    }
}
