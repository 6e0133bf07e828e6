package io.pbft.guest.cpu;

import static org.objectweb.asm.Opcodes.ACC_FINAL;
import static org.objectweb.asm.Opcodes.ACC_SUPER;
import static org.objectweb.asm.Opcodes.ALOAD;
import static org.objectweb.asm.Opcodes.ASTORE;
import static org.objectweb.asm.Opcodes.BIPUSH;
import static org.objectweb.asm.Opcodes.DUP;
import static org.objectweb.asm.Opcodes.DUP2;
import static org.objectweb.asm.Opcodes.GETFIELD;
import static org.objectweb.asm.Opcodes.GETSTATIC;
import static org.objectweb.asm.Opcodes.GOTO;
import static org.objectweb.asm.Opcodes.I2B;
import static org.objectweb.asm.Opcodes.I2L;
import static org.objectweb.asm.Opcodes.I2S;
import static org.objectweb.asm.Opcodes.IADD;
import static org.objectweb.asm.Opcodes.IAND;
import static org.objectweb.asm.Opcodes.IFEQ;
import static org.objectweb.asm.Opcodes.IFGE;
import static org.objectweb.asm.Opcodes.IFLT;
import static org.objectweb.asm.Opcodes.IFNE;
import static org.objectweb.asm.Opcodes.IFNULL;
import static org.objectweb.asm.Opcodes.ILOAD;
import static org.objectweb.asm.Opcodes.INVOKESPECIAL;
import static org.objectweb.asm.Opcodes.INVOKESTATIC;
import static org.objectweb.asm.Opcodes.INVOKEVIRTUAL;
import static org.objectweb.asm.Opcodes.ISHL;
import static org.objectweb.asm.Opcodes.ISHR;
import static org.objectweb.asm.Opcodes.ISTORE;
import static org.objectweb.asm.Opcodes.IUSHR;
import static org.objectweb.asm.Opcodes.L2I;
import static org.objectweb.asm.Opcodes.LADD;
import static org.objectweb.asm.Opcodes.LALOAD;
import static org.objectweb.asm.Opcodes.LAND;
import static org.objectweb.asm.Opcodes.LASTORE;
import static org.objectweb.asm.Opcodes.LCMP;
import static org.objectweb.asm.Opcodes.LLOAD;
import static org.objectweb.asm.Opcodes.LMUL;
import static org.objectweb.asm.Opcodes.LOR;
import static org.objectweb.asm.Opcodes.LRETURN;
import static org.objectweb.asm.Opcodes.LSHL;
import static org.objectweb.asm.Opcodes.LSHR;
import static org.objectweb.asm.Opcodes.LSTORE;
import static org.objectweb.asm.Opcodes.LSUB;
import static org.objectweb.asm.Opcodes.LUSHR;
import static org.objectweb.asm.Opcodes.LXOR;
import static org.objectweb.asm.Opcodes.POP2;
import static org.objectweb.asm.Opcodes.PUTFIELD;
import static org.objectweb.asm.Opcodes.RETURN;
import static org.objectweb.asm.Opcodes.SIPUSH;
import static org.objectweb.asm.Opcodes.V17;

import java.lang.invoke.MethodHandles;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Type;

/**
 * Translates a {@link FlowGraph} to a hidden subclass of {@link Region}, which the JVM unloads when it is unreachable.
 *
 * <p>Registers stay in their array, so they are correct wherever a fault occurs. The budget is updated once per block. A
 * guest call becomes a Java call, so that the caller can continue in the same region.
 */
final class Translator {
    private static final String REGION = Type.getInternalName(Region.class);
    private static final String PROCESSOR = Type.getInternalName(Processor.class);
    private static final String MEMORY = Type.getInternalName(Memory.class);
    private static final String FAULT = Type.getInternalName(Fault.class);
    private static final String ALU = Type.getInternalName(Alu.class);
    private static final String WORDS = Type.getInternalName(PageWords.class);
    private static final String RUN = "(L" + PROCESSOR + ";[JL" + MEMORY + ";JI)J";

    // The local variables of Region.run.
    private static final int CPU = 1;
    private static final int X = 2;
    private static final int MEM = 3;
    private static final int PC = 4;
    private static final int DEPTH = 6;

    // The page of the current AccessRun, and the offset in it at which the run's range starts.
    private static final int PAGE = 7;
    private static final int OFFSET = 8;

    private final FlowGraph graph;
    private final MethodVisitor code;
    private final Map<Long, Label> labels = new TreeMap<>();
    /** The number of completed instructions that have not been subtracted from the budget at this point of the code. */
    private int uncounted;

    private Translator(FlowGraph graph, MethodVisitor code) {
        this.graph = graph;
        this.code = code;
    }

    static Region translate(FlowGraph graph) {
        try {
            Class<?> type = MethodHandles.lookup()
                    .defineHiddenClass(generate(graph), true)
                    .lookupClass();
            Region region = (Region) type.getDeclaredConstructor().newInstance();
            region.entry = graph.entry;
            return region;
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Cannot load the translation of guest address " + graph.entry, e);
        }
    }

    static byte[] generate(FlowGraph graph) {
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_FRAMES);
        writer.visit(V17, ACC_FINAL | ACC_SUPER, REGION + "_" + Long.toHexString(graph.entry), null, REGION, null);
        MethodVisitor constructor = writer.visitMethod(0, "<init>", "()V", null, null);
        constructor.visitVarInsn(ALOAD, 0);
        constructor.visitMethodInsn(INVOKESPECIAL, REGION, "<init>", "()V", false);
        constructor.visitInsn(RETURN);
        constructor.visitMaxs(0, 0);
        new Translator(graph, writer.visitMethod(0, "run", RUN, null, null)).method();
        return writer.toByteArray();
    }

    private void method() {
        for (long block : graph.blocks) {
            if (graph.instructions.containsKey(block)) {
                labels.put(block, new Label());
            }
        }
        // One access to the last register lets the JIT compiler remove all other bounds checks.
        element(Hart.DISCARD);
        emit(LALOAD, POP2);
        jump(graph.entry);
        labels.forEach(this::block);
        code.visitMaxs(0, 0);
    }

    private void block(long start, Label label) {
        code.visitLabel(label);
        long pc = start;
        do {
            Instruction instruction = graph.instructions.get(pc);
            if (instruction == null) {
                break;
            }
            if (Preemption.startsPage(pc) || Preemption.mayLeavePageOrLoop(instruction, pc)) {
                code.visitVarInsn(ALOAD, CPU);
                site(pc);
                invoke(PROCESSOR, "checkBudget", "(L" + MEMORY + ";J)V");
            }
            if (instruction.op().endsBlock()) {
                transfer(instruction, pc, pc + instruction.length());
                return;
            }
            AccessRun run = AccessRun.at(pc, instruction, this::continuation);
            pc = run == null ? instruction(instruction, pc, null) : accessRun(run, pc);
        } while (!labels.containsKey(pc));
        count();
        jump(pc);
    }

    /** Returns the instruction at an address, unless a block starts there or the budget is checked there. */
    private @Nullable Instruction continuation(long pc) {
        return labels.containsKey(pc) || Preemption.startsPage(pc) ? null : graph.instructions.get(pc);
    }

    /** Generates a run, which the interpreter executes if there is no single page for it. Returns the next address. */
    private long accessRun(AccessRun run, long start) {
        Instruction first = run.instructions().get(0);
        long site = InstructionSite.of(start, uncounted);
        code.visitVarInsn(ALOAD, MEM);
        address(first.rs1(), run.start());
        emit(DUP2, L2I);
        integer(Memory.PAGE_SIZE - 1);
        code.visitInsn(IAND);
        code.visitVarInsn(ISTORE, OFFSET);
        integer(run.length());
        integer(run.alignment());
        integer(first.op().isStore() ? 1 : 0);
        invoke(MEMORY, "pageOfRun", "(JIIZ)[J");
        code.visitInsn(DUP);
        code.visitVarInsn(ASTORE, PAGE);
        Label interpreted = new Label();
        code.visitJumpInsn(IFNULL, interpreted);
        long pc = start;
        for (Instruction instruction : run.instructions()) {
            pc = instruction(instruction, pc, run);
        }
        Label end = new Label();
        code.visitJumpInsn(GOTO, end);
        code.visitLabel(interpreted);
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(ALOAD, MEM);
        constant(site);
        integer(run.instructions().size());
        invoke(PROCESSOR, "runAccesses", "(L" + MEMORY + ";JI)V");
        code.visitLabel(end);
        return pc;
    }

    /** Generates an instruction that does not end its block, and returns the next address. */
    private long instruction(Instruction instruction, long pc, @Nullable AccessRun run) {
        switch (instruction.op()) {
            case LB -> load(instruction, pc, run, L2I, I2B, I2L);
            case LH -> load(instruction, pc, run, L2I, I2S, I2L);
            case LW -> load(instruction, pc, run, L2I, I2L);
            case LD, LBU, LHU, LWU, FLW -> load(instruction, pc, run);
            case SB, SH, SW, SD -> store(instruction, pc, run);
            case FLOAT, ATOMIC, CSR -> {
                code.visitVarInsn(ALOAD, CPU);
                integer(instruction.bits());
                site(pc);
                invoke(PROCESSOR, "execute", "(IL" + MEMORY + ";J)V");
            }
            case AUIPC -> assign(instruction.rd(), pc + instruction.immediate());
            default -> {
                element(instruction.rd());
                arithmetic(instruction);
                code.visitInsn(LASTORE);
            }
        }
        uncounted++;
        return pc + instruction.length();
    }

    private void arithmetic(Instruction instruction) {
        Op op = instruction.op();
        register(instruction.rs1());
        if (op == Op.SLLW || op == Op.SRLW || op == Op.SRAW) {
            code.visitInsn(L2I);
        }
        if (instruction.rs2() == 0) {
            constant(instruction.immediate());
        } else {
            register(instruction.rs2());
        }
        switch (op) {
            case ADD -> emit(LADD);
            case SUB -> emit(LSUB);
            case AND -> emit(LAND);
            case OR -> emit(LOR);
            case XOR -> emit(LXOR);
            case MUL -> emit(LMUL);
            case SLL -> emit(L2I, LSHL);
            case SRL -> emit(L2I, LUSHR);
            case SRA -> emit(L2I, LSHR);
            case ADDW -> emit(LADD, L2I, I2L);
            case SUBW -> emit(LSUB, L2I, I2L);
            case MULW -> emit(LMUL, L2I, I2L);
            case SLLW -> emit(L2I, ISHL, I2L);
            case SRLW -> emit(L2I, IUSHR, I2L);
            case SRAW -> emit(L2I, ISHR, I2L);
            default -> code.visitMethodInsn(INVOKESTATIC, ALU, op.name().toLowerCase(Locale.ROOT), "(JJ)J", false);
        }
    }

    private void load(Instruction instruction, long pc, @Nullable AccessRun run, int... signExtension) {
        Op op = instruction.op();
        int size = op.accessBytes();
        element(instruction.rd());
        if (run == null) {
            code.visitVarInsn(ALOAD, MEM);
            address(instruction.rs1(), instruction.immediate());
            integer(size);
            constant(InstructionSite.of(pc, uncounted));
            invoke(MEMORY, "load", "(JIJ)J");
        } else if (size == Long.BYTES) {
            wordOfRun(instruction, run);
            code.visitInsn(LALOAD);
        } else {
            offsetInRun(instruction, run);
            code.visitMethodInsn(INVOKESTATIC, WORDS, "get", "([JI)J", false);
        }
        emit(signExtension);
        if (op == Op.LBU || op == Op.LHU || op == Op.LWU) {
            constant(PageWords.mask(size));
            code.visitInsn(LAND);
        } else if (op == Op.FLW) {
            constant(FloatUnit.BOX);
            code.visitInsn(LOR);
        }
        code.visitInsn(LASTORE);
    }

    private void store(Instruction instruction, long pc, @Nullable AccessRun run) {
        int size = instruction.op().accessBytes();
        if (run == null) {
            code.visitVarInsn(ALOAD, MEM);
            address(instruction.rs1(), instruction.immediate());
            register(instruction.rs2());
            integer(size);
            constant(InstructionSite.of(pc, uncounted));
            invoke(MEMORY, "store", "(JJIJ)V");
        } else if (size == Long.BYTES) {
            wordOfRun(instruction, run);
            register(instruction.rs2());
            code.visitInsn(LASTORE);
        } else {
            offsetInRun(instruction, run);
            register(instruction.rs2());
            constant(PageWords.mask(size));
            code.visitMethodInsn(INVOKESTATIC, WORDS, "set", "([JIJJ)V", false);
        }
    }

    /** Pushes the page and an index. The index ends with a constant, so that the JIT compiler merges the bounds checks. */
    private void wordOfRun(Instruction access, AccessRun run) {
        code.visitVarInsn(ALOAD, PAGE);
        code.visitVarInsn(ILOAD, OFFSET);
        integer(3);
        code.visitInsn(IUSHR);
        integer((access.immediate() - run.start()) / Long.BYTES);
        code.visitInsn(IADD);
    }

    private void offsetInRun(Instruction access, AccessRun run) {
        code.visitVarInsn(ALOAD, PAGE);
        code.visitVarInsn(ILOAD, OFFSET);
        integer(access.immediate() - run.start());
        code.visitInsn(IADD);
    }

    private void transfer(Instruction instruction, long pc, long next) {
        Op op = instruction.op();
        if (op == Op.EBREAK || op == Op.ILLEGAL) {
            count();
            code.visitVarInsn(ALOAD, CPU);
            code.visitFieldInsn(GETSTATIC, FAULT, op == Op.EBREAK ? "BREAKPOINT" : "ILLEGAL", "L" + FAULT + ";");
            constant(pc);
            invoke(PROCESSOR, "stop", "(L" + FAULT + ";J)J");
            code.visitInsn(LRETURN);
            return;
        }
        uncounted++;
        count();
        long target = pc + instruction.immediate();
        if (op == Op.ECALL) {
            code.visitVarInsn(ALOAD, CPU);
            constant(next);
            invoke(PROCESSOR, "systemCall", "(J)J");
            code.visitInsn(LRETURN);
        } else if (op.isBranch()) {
            branch(instruction, target, next);
        } else if (op == Op.JAL && !FlowGraph.isCall(instruction)) {
            assign(instruction.rd(), next);
            jump(target);
        } else {
            if (op == Op.JAL) {
                constant(target);
            } else {
                address(instruction.rs1(), instruction.immediate());
                constant(~1L);
                code.visitInsn(LAND);
            }
            assign(instruction.rd(), next);
            if (FlowGraph.isCall(instruction)) {
                call(next);
            } else {
                code.visitInsn(LRETURN);
            }
        }
    }

    private void branch(Instruction instruction, long target, long next) {
        Op op = instruction.op();
        for (int operand : new int[] {instruction.rs1(), instruction.rs2()}) {
            register(operand);
            if (op == Op.BLTU || op == Op.BGEU) {
                constant(Long.MIN_VALUE);
                code.visitInsn(LADD);
            }
        }
        code.visitInsn(LCMP);
        Label notTaken = new Label();
        code.visitJumpInsn(
                op == Op.BEQ ? IFNE : op == Op.BNE ? IFEQ : op == Op.BLT || op == Op.BLTU ? IFGE : IFLT, notTaken);
        jump(target);
        code.visitLabel(notTaken);
        jump(next);
    }

    /** Runs the function whose address is on the stack, and continues at {@code next} when the guest returns there. */
    private void call(long next) {
        code.visitVarInsn(LSTORE, PC);
        // cpu.finishCall(cpu.callee(pc, memory, depth).run(cpu, x, memory, pc, depth + 1), next, memory, depth + 1)
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(LLOAD, PC);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(ILOAD, DEPTH);
        invoke(PROCESSOR, "callee", "(JL" + MEMORY + ";I)L" + REGION + ";");
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(ALOAD, X);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(LLOAD, PC);
        calleeDepth();
        invoke(REGION, "run", RUN);
        constant(next);
        code.visitVarInsn(ALOAD, MEM);
        calleeDepth();
        invoke(PROCESSOR, "finishCall", "(JJL" + MEMORY + ";I)Z");
        Label stopped = new Label();
        code.visitJumpInsn(IFEQ, stopped);
        jump(next);
        code.visitLabel(stopped);
        constant(Region.STOPPED);
        code.visitInsn(LRETURN);
    }

    private void calleeDepth() {
        code.visitVarInsn(ILOAD, DEPTH);
        integer(1);
        code.visitInsn(IADD);
    }

    private void jump(long target) {
        Label label = labels.get(target);
        if (label != null) {
            code.visitJumpInsn(GOTO, label);
        } else {
            constant(target);
            code.visitInsn(LRETURN);
        }
    }

    private void count() {
        code.visitVarInsn(ALOAD, CPU);
        code.visitInsn(DUP);
        code.visitFieldInsn(GETFIELD, PROCESSOR, "budget", "J");
        constant(uncounted);
        code.visitInsn(LSUB);
        code.visitFieldInsn(PUTFIELD, PROCESSOR, "budget", "J");
        uncounted = 0;
    }

    private void site(long pc) {
        code.visitVarInsn(ALOAD, MEM);
        constant(InstructionSite.of(pc, uncounted));
    }

    private void address(int base, int offset) {
        register(base);
        if (offset != 0) {
            constant(offset);
            code.visitInsn(LADD);
        }
    }

    private void assign(int register, long value) {
        if (register != Hart.DISCARD) {
            element(register);
            constant(value);
            code.visitInsn(LASTORE);
        }
    }

    private void register(int register) {
        if (register == 0) {
            constant(0);
        } else {
            element(register);
            code.visitInsn(LALOAD);
        }
    }

    private void element(int register) {
        code.visitVarInsn(ALOAD, X);
        integer(register);
    }

    private void integer(int value) {
        if (value == (short) value) {
            code.visitIntInsn(value == (byte) value ? BIPUSH : SIPUSH, value);
        } else {
            code.visitLdcInsn(value);
        }
    }

    private void constant(long value) {
        code.visitLdcInsn(value);
    }

    private void invoke(String owner, String method, String descriptor) {
        code.visitMethodInsn(INVOKEVIRTUAL, owner, method, descriptor, false);
    }

    private void emit(int... opcodes) {
        for (int opcode : opcodes) {
            code.visitInsn(opcode);
        }
    }
}
