package io.pbft.guest.cpu;

import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;

/** The instructions of a region: the blocks that are reachable from its entry without entering a called function. */
final class FlowGraph {
    /** Keeps the generated method below 8,000 bytes, above which HotSpot does not compile it. */
    private static final int BYTECODE_MAX = 7700;

    final long entry;
    final TreeMap<Long, Instruction> instructions = new TreeMap<>();
    /** The addresses that control can reach other than from the preceding instruction. */
    final TreeSet<Long> blockStarts = new TreeSet<>();

    private int estimatedBytecodeSize;

    /** Collects the code from an entry in constant code, and leaves out the blocks that have never been executed. */
    FlowGraph(Memory memory, long entry, LongPredicate wasExecuted) {
        this.entry = entry;
        TreeSet<Long> waiting = new TreeSet<>();
        waiting.add(entry);
        while (!waiting.isEmpty()) {
            // Prefer the order of the code, which keeps loops together.
            Long following = waiting.ceiling(entry);
            long start = following != null ? following : waiting.last();
            waiting.remove(start);
            if ((start == entry || wasExecuted.test(start)) && blockStarts.add(start)) {
                addBlock(memory, start, waiting);
            }
        }
    }

    private void addBlock(Memory memory, long start, TreeSet<Long> successors) {
        long pc = start;
        while (!instructions.containsKey(pc)) {
            if (estimatedBytecodeSize >= BYTECODE_MAX || !memory.isConstantCode(pc)) {
                return;
            }
            Instruction instruction = Decoder.decode(memory.fetch(pc));
            instructions.put(pc, instruction);
            Op op = instruction.op();
            estimatedBytecodeSize += isCall(instruction) ? 100 : op.endsBlock() ? 60 : op.accessBytes() > 0 ? 48 : 20;
            long next = pc + instruction.length();
            if (op.isBranch() || (op == Op.JAL && !isCall(instruction))) {
                successors.add(pc + instruction.immediate());
            }
            if (op.isBranch() || isCall(instruction)) {
                successors.add(next);
            }
            if (op.endsBlock()) {
                return;
            }
            pc = next;
        }
        // This block continues in an earlier one, whose code must not be generated twice.
        blockStarts.add(pc);
    }

    static boolean isCall(Instruction instruction) {
        return (instruction.op() == Op.JAL || instruction.op() == Op.JALR) && instruction.rd() == Hart.RA;
    }
}
