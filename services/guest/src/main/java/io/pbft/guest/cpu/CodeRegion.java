package io.pbft.guest.cpu;

/** Executes guest code from an address: either the interpreter, or a class that {@link Translator} generated. */
abstract class CodeRegion {
    /** The result of {@link #run} after {@link Processor#stop}. No instruction has an odd address. */
    static final long STOPPED = -1;

    /** The address that a translated region starts at. */
    long entryPc = STOPPED;

    /**
     * Executes at least one instruction or stops, and returns the address of the next instruction or {@link #STOPPED}.
     *
     * @param depth the number of guest calls that are on the Java stack
     */
    abstract long run(Processor cpu, long[] x, Memory memory, long pc, int depth);
}
