package io.pbft.guest.cpu;

/**
 * The reason why {@link Processor#run} returned. Except after {@link #PREEMPTED} and {@link #SYSTEM_CALL}, the program
 * counter points at the instruction that trapped, and that instruction had no effect.
 */
public enum Trap {
    /** The budget is used up. The hart can continue. */
    PREEMPTED,
    /** The hart executed {@code ecall}. The program counter points at the next instruction, 4 bytes further. */
    SYSTEM_CALL,
    /** The hart reached {@code ebreak}. */
    BREAKPOINT,
    /** The instruction is not part of user-mode RV64IMAFDC. */
    ILLEGAL_INSTRUCTION,
    /** The address is not mapped. */
    UNMAPPED,
    /** The permissions of the mapping forbid the access. */
    FORBIDDEN,
    /** The address of an atomic instruction is not aligned. Other loads and stores need no alignment. */
    MISALIGNED,
    /** A write needs a private page beyond the memory limit. */
    OUT_OF_MEMORY
}
