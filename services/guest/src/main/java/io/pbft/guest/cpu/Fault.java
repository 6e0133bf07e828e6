package io.pbft.guest.cpu;

/** A failed access to guest memory. {@link Processor#run} never throws it, but returns its {@link #trap()}. */
@SuppressWarnings("StaticAssignmentOfThrowable") // A fault is immutable and has no stack trace.
public final class Fault extends RuntimeException {
    private static final long serialVersionUID = 1;

    // These traps have no address other than the program counter.
    static final Fault PREEMPTED = new Fault(Trap.PREEMPTED, 0);
    static final Fault BREAKPOINT = new Fault(Trap.BREAKPOINT, 0);
    static final Fault ILLEGAL = new Fault(Trap.ILLEGAL_INSTRUCTION, 0);

    private final Trap trap;
    private final long address;

    Fault(Trap trap, long address) {
        super(trap.name(), null, false, false);
        this.trap = trap;
        this.address = address;
    }

    public Trap trap() {
        return trap;
    }

    boolean hasAddress() {
        return trap != Trap.PREEMPTED && trap != Trap.BREAKPOINT && trap != Trap.ILLEGAL_INSTRUCTION;
    }

    public long address() {
        return address;
    }
}
