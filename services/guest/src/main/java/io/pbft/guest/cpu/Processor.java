package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Decoder.field;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Executes guest threads, one at a time. Between runs it contains only caches, so keep one for as long as the guest
 * exists, also when the harts and the memory are restored from a snapshot.
 */
public final class Processor {
    /** The limit on guest calls that are nested on the Java stack. */
    private static final int CALL_DEPTH_MAX = 48;

    /** The additional cost of a floating-point computation, which may have to be done with integers. */
    static final int FLOAT_CHARGE = 8;

    private static final int FFLAGS = 1;
    private static final int FRM = 2;
    private static final int FCSR = 3;
    private static final int CYCLE = 0xc00;
    private static final int INSTRET = 0xc02;

    /** Takes the place of a callee that would exceed {@link #CALL_DEPTH_MAX}. */
    private static final CodeRegion UNWINDING_REGION = new CodeRegion() {
        @Override
        long run(Processor cpu, long[] x, Memory memory, long pc, int depth) {
            return cpu.unwind(pc);
        }
    };

    /** The number of instructions that are left in this run. It is negative if the run has exceeded its budget. */
    long budget;

    private final Interpreter interpreter = new Interpreter();
    private final TranslationCache translationCache;
    private final FloatUnit floatUnit = new FloatUnit();
    private final Atomics atomics = new Atomics();

    private Hart hart = new Hart();
    private long grantedBudget;
    private long startNanos;
    private @Nullable Trap trap;
    private long trapAddress;

    /** Creates a CPU that translates frequently executed code to JVM bytecode. */
    public Processor() {
        this(1000);
    }

    /**
     * Creates a CPU with the given threshold for translation, which has no effect on results.
     *
     * @param threshold how often a block is interpreted before it is translated, or 0 to translate nothing
     */
    public Processor(int threshold) {
        this(threshold, Translator::translate);
    }

    Processor(int threshold, Function<FlowGraph, CodeRegion> translator) {
        translationCache = new TranslationCache(interpreter, threshold, translator);
    }

    /**
     * Runs a hart until it traps or has used its budget of instructions. A run can exceed the budget by one page of
     * instructions. It also ends when the {@linkplain Memory#takeCharge charge} for pages and floating point reaches
     * the budget. Each run starts without a load reservation.
     *
     * @param nanos the guest's clock, which counter registers report plus 1 for each instruction of this run
     */
    public Trap run(Hart hart, Memory memory, long budget, long nanos) {
        this.hart = hart;
        this.budget = budget;
        grantedBudget = budget;
        startNanos = nanos;
        trap = null;
        atomics.clearReservation();
        translationCache.prepareRun(memory);
        memory.limitCharge(budget);
        try {
            while (trap == null) {
                runUntil(hart.pc, CodeRegion.STOPPED, memory, 0);
            }
            return trap;
        } catch (Fault fault) {
            this.budget -= InstructionSite.unchargedInstructions(memory.faultSite);
            stop(fault, InstructionSite.pc(memory.faultSite));
            return fault.trap();
        } finally {
            memory.limitCharge(Long.MAX_VALUE);
            translationCache.addCredit(executedInstructions());
        }
    }

    /** Returns the number of instructions that the last run completed. */
    public long executedInstructions() {
        return grantedBudget - budget;
    }

    /** Returns the address that caused the last trap: the address of a failed access, or else the program counter. */
    public long trapAddress() {
        return trapAddress;
    }

    /** Returns how many regions of code this CPU has translated. The number differs between replicas. */
    public long translationCount() {
        return translationCache.translationCount();
    }

    /** Returns how often a translation failed, so that the code was interpreted instead. */
    long translationFailures() {
        return translationCache.failureCount();
    }

    // The interpreter and translated code call the remaining methods.

    /**
     * Returns the region for the target of a call. Each call site invokes the result itself, so that the JIT compiler sees a
     * single receiver there.
     */
    CodeRegion callee(long target, Memory memory, int depth) {
        return depth >= CALL_DEPTH_MAX ? UNWINDING_REGION : translationCache.find(target, memory);
    }

    /** Continues a call whose first region has returned {@code pc}. Returns false if the guest stopped. */
    boolean finishCall(long pc, long returnAddress, Memory memory, int depth) {
        return pc == returnAddress || runUntil(pc, returnAddress, memory, depth);
    }

    /** Runs until the guest reaches {@code end}. Returns false if it stopped instead. */
    private boolean runUntil(long start, long end, Memory memory, int depth) {
        long pc = start;
        while (pc != end && pc != CodeRegion.STOPPED) {
            pc = translationCache.find(pc, memory).run(this, hart.registers, memory, pc, depth);
        }
        return pc != CodeRegion.STOPPED;
    }

    void runAccesses(Memory memory, long site, int count) {
        interpreter.runAccesses(this, hart.registers, memory, site, count);
    }

    /** Preempts the hart if its budget is used up. */
    void checkBudget(Memory memory, long site) {
        if (budget <= InstructionSite.unchargedInstructions(site)) {
            memory.faultSite = site;
            throw Fault.PREEMPTED;
        }
    }

    /** Ends the run before the instruction at {@code pc}. */
    long stop(Fault fault, long pc) {
        trap = fault.trap();
        trapAddress = fault.hasAddress() ? fault.address() : pc;
        return unwind(pc);
    }

    long systemCall(long next) {
        trap = Trap.SYSTEM_CALL;
        trapAddress = next;
        return unwind(next);
    }

    /** Leaves all translated code. Unless there is a trap, the run continues at {@code pc} with an empty Java stack. */
    private long unwind(long pc) {
        hart.pc = pc;
        return CodeRegion.STOPPED;
    }

    /** Executes an instruction that is not worth translating. */
    void execute(int bits, Memory memory, long site) {
        try {
            switch (bits & 0x7f) {
                case 0x2f -> atomics.execute(bits, hart, memory);
                case 0x73 -> executeCsr(bits, InstructionSite.unchargedInstructions(site));
                default -> {
                    memory.addCharge(FLOAT_CHARGE);
                    floatUnit.execute(bits, hart);
                }
            }
        } finally {
            // The accesses of an atomic instruction overwrite the site.
            memory.faultSite = site;
        }
    }

    private void executeCsr(int bits, int uncounted) {
        int csr = bits >>> 20;
        int function = field(bits, 12, 2);
        int source = field(bits, 15, 5);
        boolean writes = function == 1 || source != 0;
        if (csr >= CYCLE && csr <= INSTRET && !writes) {
            hart.set(field(bits, 7, 5), startNanos + executedInstructions() + uncounted);
            return;
        } else if (csr < FFLAGS || csr > FCSR) {
            throw Fault.ILLEGAL;
        }
        int shift = csr == FRM ? 5 : 0;
        int mask = csr == FFLAGS ? 0x1f : csr == FRM ? 0xe0 : 0xff;
        int old = (hart.fcsr & mask) >> shift;
        int operand = field(bits, 14, 1) != 0 ? source : (int) hart.get(source);
        int value = function == 1 ? operand : function == 2 ? old | operand : old & ~operand;
        hart.fcsr = (hart.fcsr & ~mask) | ((value << shift) & mask);
        hart.set(field(bits, 7, 5), old);
    }
}
