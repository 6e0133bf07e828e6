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
 * Translates a {@link FlowGraph} to a hidden subclass of {@link CodeRegion}, which the JVM unloads when it is unreachable.
 *
 * <p>Registers stay in their array, so they are correct wherever a fault occurs. The budget is updated once per block. A
 * guest call becomes a Java call, so that the caller can continue in the same region.
 */
final class Translator {
    private static final String REGION_CLASS = Type.getInternalName(CodeRegion.class);
    private static final String PROCESSOR_CLASS = Type.getInternalName(Processor.class);
    private static final String MEMORY_CLASS = Type.getInternalName(Memory.class);
    private static final String FAULT_CLASS = Type.getInternalName(Fault.class);
    private static final String ALU_CLASS = Type.getInternalName(Alu.class);
    private static final String PAGE_WORDS_CLASS = Type.getInternalName(PageWords.class);
    private static final String RUN_DESCRIPTOR = "(L" + PROCESSOR_CLASS + ";[JL" + MEMORY_CLASS + ";JI)J";

    // The local variables of Region.run.
    private static final int CPU_LOCAL = 1;
    private static final int REGISTERS_LOCAL = 2;
    private static final int MEMORY_LOCAL = 3;
    private static final int PC_LOCAL = 4;
    private static final int DEPTH_LOCAL = 6;

    // The page of the current AccessRun, and the offset in it at which the run's range starts.
    private static final int PAGE_LOCAL = 7;
    private static final int OFFSET_LOCAL = 8;

    private final FlowGraph graph;
    private final MethodVisitor code;
    private final Map<Long, Label> labels = new TreeMap<>();
    /** The number of completed instructions that have not been subtracted from the budget at this point of the code. */
    private int unchargedInstructions;

    private Translator(FlowGraph graph, MethodVisitor code) {
        this.graph = graph;
        this.code = code;
    }

    static CodeRegion translate(FlowGraph graph) {
        try {
            Class<?> type = MethodHandles.lookup()
                    .defineHiddenClass(generate(graph), true)
                    .lookupClass();
            CodeRegion region = (CodeRegion) type.getDeclaredConstructor().newInstance();
            region.entryPc = graph.entry;
            return region;
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Cannot load the translation of guest address " + graph.entry, e);
        }
    }

    static byte[] generate(FlowGraph graph) {
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_FRAMES);
        writer.visit(
                V17,
                ACC_FINAL | ACC_SUPER,
                REGION_CLASS + "_" + Long.toHexString(graph.entry),
                null,
                REGION_CLASS,
                null);
        MethodVisitor constructor = writer.visitMethod(0, "<init>", "()V", null, null);
        constructor.visitVarInsn(ALOAD, 0);
        constructor.visitMethodInsn(INVOKESPECIAL, REGION_CLASS, "<init>", "()V", false);
        constructor.visitInsn(RETURN);
        constructor.visitMaxs(0, 0);
        new Translator(graph, writer.visitMethod(0, "run", RUN_DESCRIPTOR, null, null)).emitRunMethod();
        return writer.toByteArray();
    }

    private void emitRunMethod() {
        for (long block : graph.blockStarts) {
            if (graph.instructions.containsKey(block)) {
                labels.put(block, new Label());
            }
        }
        // One access to the last register lets the JIT compiler remove all other bounds checks.
        pushRegisterSlot(Hart.DISCARD_REGISTER);
        emit(LALOAD, POP2);
        emitJump(graph.entry);
        labels.forEach(this::emitBlock);
        code.visitMaxs(0, 0);
    }

    private void emitBlock(long start, Label label) {
        code.visitLabel(label);
        long pc = start;
        do {
            Instruction instruction = graph.instructions.get(pc);
            if (instruction == null) {
                break;
            }
            if (Preemption.startsPage(pc) || Preemption.mayLeavePageOrLoop(instruction, pc)) {
                code.visitVarInsn(ALOAD, CPU_LOCAL);
                pushMemoryAndSite(pc);
                invoke(PROCESSOR_CLASS, "checkBudget", "(L" + MEMORY_CLASS + ";J)V");
            }
            if (instruction.op().endsBlock()) {
                emitControlTransfer(instruction, pc, pc + instruction.length());
                return;
            }
            MemoryAccessGroup run = MemoryAccessGroup.at(pc, instruction, this::groupableInstructionAt);
            pc = run == null ? emitInstruction(instruction, pc, null) : emitAccessGroup(run, pc);
        } while (!labels.containsKey(pc));
        emitBudgetCharge();
        emitJump(pc);
    }

    /** Returns the instruction at an address, unless a block starts there or the budget is checked there. */
    private @Nullable Instruction groupableInstructionAt(long pc) {
        return labels.containsKey(pc) || Preemption.startsPage(pc) ? null : graph.instructions.get(pc);
    }

    /** Generates a run, which the interpreter executes if there is no single page for it. Returns the next address. */
    private long emitAccessGroup(MemoryAccessGroup run, long start) {
        Instruction first = run.instructions().get(0);
        long site = InstructionSite.of(start, unchargedInstructions);
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        pushAddress(first.rs1(), run.start());
        emit(DUP2, L2I);
        pushInt(Memory.PAGE_SIZE - 1);
        code.visitInsn(IAND);
        code.visitVarInsn(ISTORE, OFFSET_LOCAL);
        pushInt(run.length());
        pushInt(run.alignment());
        pushInt(first.op().isStore() ? 1 : 0);
        invoke(MEMORY_CLASS, "pageOfRun", "(JIIZ)[J");
        code.visitInsn(DUP);
        code.visitVarInsn(ASTORE, PAGE_LOCAL);
        Label interpreted = new Label();
        code.visitJumpInsn(IFNULL, interpreted);
        long pc = start;
        for (Instruction instruction : run.instructions()) {
            pc = emitInstruction(instruction, pc, run);
        }
        Label end = new Label();
        code.visitJumpInsn(GOTO, end);
        code.visitLabel(interpreted);
        code.visitVarInsn(ALOAD, CPU_LOCAL);
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        pushLong(site);
        pushInt(run.instructions().size());
        invoke(PROCESSOR_CLASS, "runAccesses", "(L" + MEMORY_CLASS + ";JI)V");
        code.visitLabel(end);
        return pc;
    }

    /** Generates an instruction that does not end its block, and returns the next address. */
    private long emitInstruction(Instruction instruction, long pc, @Nullable MemoryAccessGroup run) {
        switch (instruction.op()) {
            case LB -> emitLoad(instruction, pc, run, L2I, I2B, I2L);
            case LH -> emitLoad(instruction, pc, run, L2I, I2S, I2L);
            case LW -> emitLoad(instruction, pc, run, L2I, I2L);
            case LD, LBU, LHU, LWU, FLW -> emitLoad(instruction, pc, run);
            case SB, SH, SW, SD -> emitStore(instruction, pc, run);
            case FLOAT, ATOMIC, CSR -> {
                code.visitVarInsn(ALOAD, CPU_LOCAL);
                pushInt(instruction.bits());
                pushMemoryAndSite(pc);
                invoke(PROCESSOR_CLASS, "execute", "(IL" + MEMORY_CLASS + ";J)V");
            }
            case AUIPC -> emitSetRegister(instruction.rd(), pc + instruction.immediate());
            default -> {
                pushRegisterSlot(instruction.rd());
                emitArithmetic(instruction);
                code.visitInsn(LASTORE);
            }
        }
        unchargedInstructions++;
        return pc + instruction.length();
    }

    private void emitArithmetic(Instruction instruction) {
        Op op = instruction.op();
        pushRegister(instruction.rs1());
        if (op == Op.SLLW || op == Op.SRLW || op == Op.SRAW) {
            code.visitInsn(L2I);
        }
        if (instruction.rs2() == 0) {
            pushLong(instruction.immediate());
        } else {
            pushRegister(instruction.rs2());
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
            default ->
                code.visitMethodInsn(INVOKESTATIC, ALU_CLASS, op.name().toLowerCase(Locale.ROOT), "(JJ)J", false);
        }
    }

    private void emitLoad(Instruction instruction, long pc, @Nullable MemoryAccessGroup run, int... signExtension) {
        Op op = instruction.op();
        int size = op.accessBytes();
        pushRegisterSlot(instruction.rd());
        if (run == null) {
            code.visitVarInsn(ALOAD, MEMORY_LOCAL);
            pushAddress(instruction.rs1(), instruction.immediate());
            pushInt(size);
            pushLong(InstructionSite.of(pc, unchargedInstructions));
            invoke(MEMORY_CLASS, "load", "(JIJ)J");
        } else if (size == Long.BYTES) {
            pushPageAndWordIndex(instruction, run);
            code.visitInsn(LALOAD);
        } else {
            pushPageAndOffset(instruction, run);
            code.visitMethodInsn(INVOKESTATIC, PAGE_WORDS_CLASS, "get", "([JI)J", false);
        }
        emit(signExtension);
        if (op == Op.LBU || op == Op.LHU || op == Op.LWU) {
            pushLong(PageWords.mask(size));
            code.visitInsn(LAND);
        } else if (op == Op.FLW) {
            pushLong(FloatUnit.NAN_BOX);
            code.visitInsn(LOR);
        }
        code.visitInsn(LASTORE);
    }

    private void emitStore(Instruction instruction, long pc, @Nullable MemoryAccessGroup run) {
        int size = instruction.op().accessBytes();
        if (run == null) {
            code.visitVarInsn(ALOAD, MEMORY_LOCAL);
            pushAddress(instruction.rs1(), instruction.immediate());
            pushRegister(instruction.rs2());
            pushInt(size);
            pushLong(InstructionSite.of(pc, unchargedInstructions));
            invoke(MEMORY_CLASS, "store", "(JJIJ)V");
        } else if (size == Long.BYTES) {
            pushPageAndWordIndex(instruction, run);
            pushRegister(instruction.rs2());
            code.visitInsn(LASTORE);
        } else {
            pushPageAndOffset(instruction, run);
            pushRegister(instruction.rs2());
            pushLong(PageWords.mask(size));
            code.visitMethodInsn(INVOKESTATIC, PAGE_WORDS_CLASS, "set", "([JIJJ)V", false);
        }
    }

    /** Pushes the page and an index. The index ends with a constant, so that the JIT compiler merges the bounds checks. */
    private void pushPageAndWordIndex(Instruction access, MemoryAccessGroup run) {
        code.visitVarInsn(ALOAD, PAGE_LOCAL);
        code.visitVarInsn(ILOAD, OFFSET_LOCAL);
        pushInt(3);
        code.visitInsn(IUSHR);
        pushInt((access.immediate() - run.start()) / Long.BYTES);
        code.visitInsn(IADD);
    }

    private void pushPageAndOffset(Instruction access, MemoryAccessGroup run) {
        code.visitVarInsn(ALOAD, PAGE_LOCAL);
        code.visitVarInsn(ILOAD, OFFSET_LOCAL);
        pushInt(access.immediate() - run.start());
        code.visitInsn(IADD);
    }

    private void emitControlTransfer(Instruction instruction, long pc, long next) {
        Op op = instruction.op();
        if (op == Op.EBREAK || op == Op.ILLEGAL) {
            emitBudgetCharge();
            code.visitVarInsn(ALOAD, CPU_LOCAL);
            code.visitFieldInsn(
                    GETSTATIC, FAULT_CLASS, op == Op.EBREAK ? "BREAKPOINT" : "ILLEGAL", "L" + FAULT_CLASS + ";");
            pushLong(pc);
            invoke(PROCESSOR_CLASS, "stop", "(L" + FAULT_CLASS + ";J)J");
            code.visitInsn(LRETURN);
            return;
        }
        unchargedInstructions++;
        emitBudgetCharge();
        long target = pc + instruction.immediate();
        if (op == Op.ECALL) {
            code.visitVarInsn(ALOAD, CPU_LOCAL);
            pushLong(next);
            invoke(PROCESSOR_CLASS, "systemCall", "(J)J");
            code.visitInsn(LRETURN);
        } else if (op.isBranch()) {
            emitBranch(instruction, target, next);
        } else if (op == Op.JAL && !FlowGraph.isCall(instruction)) {
            emitSetRegister(instruction.rd(), next);
            emitJump(target);
        } else {
            if (op == Op.JAL) {
                pushLong(target);
            } else {
                pushAddress(instruction.rs1(), instruction.immediate());
                pushLong(~1L);
                code.visitInsn(LAND);
            }
            emitSetRegister(instruction.rd(), next);
            if (FlowGraph.isCall(instruction)) {
                emitCall(next);
            } else {
                code.visitInsn(LRETURN);
            }
        }
    }

    private void emitBranch(Instruction instruction, long target, long next) {
        Op op = instruction.op();
        for (int operand : new int[] {instruction.rs1(), instruction.rs2()}) {
            pushRegister(operand);
            if (op == Op.BLTU || op == Op.BGEU) {
                pushLong(Long.MIN_VALUE);
                code.visitInsn(LADD);
            }
        }
        code.visitInsn(LCMP);
        Label notTaken = new Label();
        code.visitJumpInsn(
                op == Op.BEQ ? IFNE : op == Op.BNE ? IFEQ : op == Op.BLT || op == Op.BLTU ? IFGE : IFLT, notTaken);
        emitJump(target);
        code.visitLabel(notTaken);
        emitJump(next);
    }

    /** Runs the function whose address is on the stack, and continues at {@code next} when the guest returns there. */
    private void emitCall(long next) {
        code.visitVarInsn(LSTORE, PC_LOCAL);
        // cpu.finishCall(cpu.callee(pc, memory, depth).run(cpu, x, memory, pc, depth + 1), next, memory, depth + 1)
        code.visitVarInsn(ALOAD, CPU_LOCAL);
        code.visitVarInsn(ALOAD, CPU_LOCAL);
        code.visitVarInsn(LLOAD, PC_LOCAL);
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        code.visitVarInsn(ILOAD, DEPTH_LOCAL);
        invoke(PROCESSOR_CLASS, "callee", "(JL" + MEMORY_CLASS + ";I)L" + REGION_CLASS + ";");
        code.visitVarInsn(ALOAD, CPU_LOCAL);
        code.visitVarInsn(ALOAD, REGISTERS_LOCAL);
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        code.visitVarInsn(LLOAD, PC_LOCAL);
        pushCalleeDepth();
        invoke(REGION_CLASS, "run", RUN_DESCRIPTOR);
        pushLong(next);
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        pushCalleeDepth();
        invoke(PROCESSOR_CLASS, "finishCall", "(JJL" + MEMORY_CLASS + ";I)Z");
        Label stopped = new Label();
        code.visitJumpInsn(IFEQ, stopped);
        emitJump(next);
        code.visitLabel(stopped);
        pushLong(CodeRegion.STOPPED);
        code.visitInsn(LRETURN);
    }

    private void pushCalleeDepth() {
        code.visitVarInsn(ILOAD, DEPTH_LOCAL);
        pushInt(1);
        code.visitInsn(IADD);
    }

    private void emitJump(long target) {
        Label label = labels.get(target);
        if (label != null) {
            code.visitJumpInsn(GOTO, label);
        } else {
            pushLong(target);
            code.visitInsn(LRETURN);
        }
    }

    private void emitBudgetCharge() {
        code.visitVarInsn(ALOAD, CPU_LOCAL);
        code.visitInsn(DUP);
        code.visitFieldInsn(GETFIELD, PROCESSOR_CLASS, "budget", "J");
        pushLong(unchargedInstructions);
        code.visitInsn(LSUB);
        code.visitFieldInsn(PUTFIELD, PROCESSOR_CLASS, "budget", "J");
        unchargedInstructions = 0;
    }

    private void pushMemoryAndSite(long pc) {
        code.visitVarInsn(ALOAD, MEMORY_LOCAL);
        pushLong(InstructionSite.of(pc, unchargedInstructions));
    }

    private void pushAddress(int base, int offset) {
        pushRegister(base);
        if (offset != 0) {
            pushLong(offset);
            code.visitInsn(LADD);
        }
    }

    private void emitSetRegister(int register, long value) {
        if (register != Hart.DISCARD_REGISTER) {
            pushRegisterSlot(register);
            pushLong(value);
            code.visitInsn(LASTORE);
        }
    }

    private void pushRegister(int register) {
        if (register == 0) {
            pushLong(0);
        } else {
            pushRegisterSlot(register);
            code.visitInsn(LALOAD);
        }
    }

    private void pushRegisterSlot(int register) {
        code.visitVarInsn(ALOAD, REGISTERS_LOCAL);
        pushInt(register);
    }

    private void pushInt(int value) {
        if (value == (short) value) {
            code.visitIntInsn(value == (byte) value ? BIPUSH : SIPUSH, value);
        } else {
            code.visitLdcInsn(value);
        }
    }

    private void pushLong(long value) {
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
