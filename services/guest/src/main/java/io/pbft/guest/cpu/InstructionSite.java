package io.pbft.guest.cpu;

/**
 * Packs the address of an instruction with the number of preceding instructions that the budget does not reflect yet.
 * Translated code passes this constant to everything that can fault, and therefore needs no exception handlers, which are
 * expensive to compile.
 */
final class InstructionSite {
    private InstructionSite() {}

    static long of(long pc, int uncounted) {
        return (long) uncounted << 40 | pc;
    }

    static long pc(long site) {
        return site & ((1L << 40) - 1);
    }

    static int unchargedInstructions(long site) {
        return (int) (site >>> 40);
    }
}
