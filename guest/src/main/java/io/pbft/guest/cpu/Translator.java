package io.pbft.guest.cpu;

import static org.objectweb.asm.Opcodes.ACC_FINAL;
import static org.objectweb.asm.Opcodes.ACC_SUPER;
import static org.objectweb.asm.Opcodes.ALOAD;
import static org.objectweb.asm.Opcodes.BIPUSH;
import static org.objectweb.asm.Opcodes.DUP;
import static org.objectweb.asm.Opcodes.GETFIELD;
import static org.objectweb.asm.Opcodes.GETSTATIC;
import static org.objectweb.asm.Opcodes.GOTO;
import static org.objectweb.asm.Opcodes.I2B;
import static org.objectweb.asm.Opcodes.I2L;
import static org.objectweb.asm.Opcodes.I2S;
import static org.objectweb.asm.Opcodes.IFEQ;
import static org.objectweb.asm.Opcodes.IFGE;
import static org.objectweb.asm.Opcodes.IFLT;
import static org.objectweb.asm.Opcodes.IFNE;
import static org.objectweb.asm.Opcodes.ILOAD;
import static org.objectweb.asm.Opcodes.INVOKESPECIAL;
import static org.objectweb.asm.Opcodes.INVOKESTATIC;
import static org.objectweb.asm.Opcodes.INVOKEVIRTUAL;
import static org.objectweb.asm.Opcodes.ISHL;
import static org.objectweb.asm.Opcodes.ISHR;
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
    private static final String RUN = "(L" + PROCESSOR + ";[JL" + MEMORY + ";JI)J";

    // The local variables of Region.run.
    private static final int CPU = 1;
    private static final int X = 2;
    private static final int MEM = 3;
    private static final int PC = 4;
    private static final int DEPTH = 6;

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
            instruction(instruction, pc);
            uncounted++;
            pc += instruction.length();
        } while (!labels.containsKey(pc));
        count();
        jump(pc);
    }

    private void instruction(Instruction instruction, long pc) {
        switch (instruction.op()) {
            case LB -> load(instruction, pc, Byte.BYTES, L2I, I2B, I2L);
            case LH -> load(instruction, pc, Short.BYTES, L2I, I2S, I2L);
            case LW -> load(instruction, pc, Integer.BYTES, L2I, I2L);
            case LD -> load(instruction, pc, Long.BYTES);
            case LBU -> load(instruction, pc, Byte.BYTES);
            case LHU -> load(instruction, pc, Short.BYTES);
            case LWU, FLW -> load(instruction, pc, Integer.BYTES);
            case SB -> store(instruction, pc, Byte.BYTES);
            case SH -> store(instruction, pc, Short.BYTES);
            case SW -> store(instruction, pc, Integer.BYTES);
            case SD -> store(instruction, pc, Long.BYTES);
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

    private void load(Instruction instruction, long pc, int size, int... signExtension) {
        Op op = instruction.op();
        element(instruction.rd());
        code.visitVarInsn(ALOAD, MEM);
        address(instruction);
        integer(size);
        constant(Site.of(pc, uncounted));
        invoke(MEMORY, "load", "(JIJ)J");
        emit(signExtension);
        if (op == Op.LBU || op == Op.LHU || op == Op.LWU) {
            constant((1L << (8 * size)) - 1);
            code.visitInsn(LAND);
        } else if (op == Op.FLW) {
            constant(FloatUnit.BOX);
            code.visitInsn(LOR);
        }
        code.visitInsn(LASTORE);
    }

    private void store(Instruction instruction, long pc, int size) {
        code.visitVarInsn(ALOAD, MEM);
        address(instruction);
        register(instruction.rs2());
        integer(size);
        constant(Site.of(pc, uncounted));
        invoke(MEMORY, "store", "(JJIJ)V");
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
                address(instruction);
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
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(LLOAD, PC);
        constant(next);
        code.visitVarInsn(ALOAD, X);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(ILOAD, DEPTH);
        invoke(PROCESSOR, "runUntil", "(JJ[JL" + MEMORY + ";I)Z");
        Label stopped = new Label();
        code.visitJumpInsn(IFEQ, stopped);
        jump(next);
        code.visitLabel(stopped);
        constant(Region.STOPPED);
        code.visitInsn(LRETURN);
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
        constant(Site.of(pc, uncounted));
    }

    private void address(Instruction instruction) {
        register(instruction.rs1());
        if (instruction.immediate() != 0) {
            constant(instruction.immediate());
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
