package io.pbft.guest.cpu;

import static org.objectweb.asm.Opcodes.ACC_FINAL;
import static org.objectweb.asm.Opcodes.ACC_SUPER;
import static org.objectweb.asm.Opcodes.ALOAD;
import static org.objectweb.asm.Opcodes.ATHROW;
import static org.objectweb.asm.Opcodes.BIPUSH;
import static org.objectweb.asm.Opcodes.DUP;
import static org.objectweb.asm.Opcodes.GETFIELD;
import static org.objectweb.asm.Opcodes.GETSTATIC;
import static org.objectweb.asm.Opcodes.GOTO;
import static org.objectweb.asm.Opcodes.I2B;
import static org.objectweb.asm.Opcodes.I2L;
import static org.objectweb.asm.Opcodes.I2S;
import static org.objectweb.asm.Opcodes.IADD;
import static org.objectweb.asm.Opcodes.IAND;
import static org.objectweb.asm.Opcodes.ICONST_1;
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
import static org.objectweb.asm.Opcodes.SWAP;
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
 * guest call becomes a Java call, which gives the JIT compiler a call site with its own type profile.
 */
final class Translator {
    private static final String REGION = Type.getInternalName(Region.class);
    private static final String REGIONS = Type.getInternalName(Regions.class);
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
    /** For the fault handler: the current instruction's distance from the entry, above 8 bits of {@link #uncounted}. */
    private static final int SITE = 7;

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
        Label start = new Label();
        Label handler = new Label();
        code.visitTryCatchBlock(start, handler, handler, FAULT);
        for (long block : graph.blocks) {
            if (graph.instructions.containsKey(block)) {
                labels.put(block, new Label());
            }
        }
        site(graph.entry);
        // One access to the last register lets the JIT compiler remove all other bounds checks.
        register(Hart.DISCARD);
        code.visitInsn(POP2);
        code.visitLabel(start);
        jump(graph.entry);
        labels.forEach(this::block);

        code.visitLabel(handler);
        code.visitVarInsn(ALOAD, CPU);
        code.visitInsn(SWAP);
        code.visitVarInsn(ILOAD, SITE);
        integer(8);
        emit(ISHR, I2L);
        constant(graph.entry);
        code.visitInsn(LADD);
        code.visitVarInsn(ILOAD, SITE);
        integer(0xff);
        code.visitInsn(IAND);
        invoke(PROCESSOR, "stop", "(L" + FAULT + ";JI)J");
        code.visitInsn(LRETURN);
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
                site(pc);
                code.visitVarInsn(ALOAD, CPU);
                integer(uncounted);
                invoke(PROCESSOR, "checkBudget", "(I)V");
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
            case LB, LBU, LH, LHU, LW, LWU, LD, FLW -> load(instruction, pc);
            case SB -> store(instruction, pc, "writeByte", "(JB)V", L2I, I2B);
            case SH -> store(instruction, pc, "writeShort", "(JS)V", L2I, I2S);
            case SW -> store(instruction, pc, "writeInt", "(JI)V", L2I);
            case SD -> store(instruction, pc, "writeLong", "(JJ)V");
            case FLOAT -> delegate(instruction, pc, "executeFloat");
            case ATOMIC -> delegate(instruction, pc, "executeAtomic");
            case CSR -> {
                // The counter registers depend on the budget.
                count();
                delegate(instruction, pc, "executeCsr");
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

    private void load(Instruction instruction, long pc) {
        Op op = instruction.op();
        site(pc);
        element(instruction.rd());
        code.visitVarInsn(ALOAD, MEM);
        address(instruction);
        switch (op) {
            case LB, LBU -> invoke(MEMORY, "readByte", "(J)B");
            case LH, LHU -> invoke(MEMORY, "readShort", "(J)S");
            case LD -> invoke(MEMORY, "readLong", "(J)J");
            default -> invoke(MEMORY, "readInt", "(J)I");
        }
        if (op != Op.LD) {
            code.visitInsn(I2L);
        }
        if (op == Op.LBU || op == Op.LHU || op == Op.LWU) {
            constant(op == Op.LBU ? 0xff : op == Op.LHU ? 0xffff : 0xffff_ffffL);
            code.visitInsn(LAND);
        } else if (op == Op.FLW) {
            constant(FloatUnit.BOX);
            code.visitInsn(LOR);
        }
        code.visitInsn(LASTORE);
    }

    private void store(Instruction instruction, long pc, String method, String descriptor, int... narrowing) {
        site(pc);
        code.visitVarInsn(ALOAD, MEM);
        address(instruction);
        register(instruction.rs2());
        emit(narrowing);
        invoke(MEMORY, method, descriptor);
    }

    private void delegate(Instruction instruction, long pc, String method) {
        site(pc);
        code.visitVarInsn(ALOAD, CPU);
        integer(instruction.bits());
        invoke(PROCESSOR, method, "(I)V");
    }

    private void transfer(Instruction instruction, long pc, long next) {
        Op op = instruction.op();
        if (op == Op.EBREAK || op == Op.ILLEGAL) {
            count();
            site(pc);
            code.visitFieldInsn(GETSTATIC, FAULT, op == Op.EBREAK ? "BREAKPOINT" : "ILLEGAL", "L" + FAULT + ";");
            code.visitInsn(ATHROW);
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
        code.visitInsn(DUP);
        code.visitFieldInsn(GETFIELD, PROCESSOR, "regions", "L" + REGIONS + ";");
        code.visitVarInsn(LLOAD, PC);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(ILOAD, DEPTH);
        invoke(REGIONS, "find", "(JL" + MEMORY + ";I)L" + REGION + ";");
        code.visitVarInsn(ALOAD, CPU);
        code.visitVarInsn(ALOAD, X);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(LLOAD, PC);
        code.visitVarInsn(ILOAD, DEPTH);
        emit(ICONST_1, IADD);
        invoke(REGION, "run", RUN);
        constant(next);
        code.visitVarInsn(ALOAD, X);
        code.visitVarInsn(ALOAD, MEM);
        code.visitVarInsn(ILOAD, DEPTH);
        invoke(PROCESSOR, "finishCall", "(JJ[JL" + MEMORY + ";I)Z");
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
        integer((int) (pc - graph.entry) << 8 | uncounted);
        code.visitVarInsn(ISTORE, SITE);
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
