package io.pbft.guest.cpu;

/**
 * Defines the instructions before which a hart is preempted if its budget is used up. Between two of them, execution only
 * moves forward within one page. The choice affects scheduling, so it is part of the replicated behavior.
 */
final class Preemption {
    private Preemption() {}

    /** Includes offset 2, because the previous instruction may straddle the page boundary. */
    static boolean startsPage(long pc) {
        return (pc & (Memory.PAGE_SIZE - 4)) == 0;
    }

    static boolean mayLeavePageOrLoop(Instruction instruction, long pc) {
        Op op = instruction.op();
        int distance = instruction.immediate();
        boolean forwardInPage = distance > 0 && (pc & (Memory.PAGE_SIZE - 1)) + distance < Memory.PAGE_SIZE;
        return op == Op.JALR || (!forwardInPage && (op == Op.JAL || op.isBranch()));
    }
}
