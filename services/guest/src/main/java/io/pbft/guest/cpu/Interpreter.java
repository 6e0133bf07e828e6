package io.pbft.guest.cpu;

/** Interprets one basic block at a time. It defines the behavior that translated code must reproduce. */
final class Interpreter extends CodeRegion {
    private static final int DECODE_CACHE_BITS = 14;

    /** Recently decoded instructions by their encoding. No address is involved, so entries never become stale. */
    private final Instruction[] decodeCache = new Instruction[1 << DECODE_CACHE_BITS];

    @Override
    long run(Processor cpu, long[] x, Memory memory, long start, int depth) {
        long pc = start;
        try {
            if (Preemption.startsPage(pc)) {
                cpu.checkBudget(memory, 0);
            }
            while (true) {
                Instruction instruction = decode(memory.fetch(pc));
                long next = pc + instruction.length();
                if (!execute(cpu, x, memory, instruction, pc)) {
                    return executeControlTransfer(cpu, x, memory, instruction, pc, next);
                }
                cpu.budget--;
                if (Preemption.startsPage(next)) {
                    return next;
                }
                pc = next;
            }
        } catch (Fault fault) {
            return cpu.stop(fault, pc);
        }
    }

    /** Executes the instructions of an {@link MemoryAccessGroup} for translated code, which counts them itself. */
    void runAccesses(Processor cpu, long[] x, Memory memory, long site, int count) {
        long pc = InstructionSite.pc(site);
        for (int i = 0; i < count; i++) {
            Instruction instruction = decode(memory.fetch(pc));
            try {
                execute(cpu, x, memory, instruction, pc);
            } catch (Fault fault) {
                memory.faultSite = InstructionSite.of(pc, InstructionSite.unchargedInstructions(site) + i);
                throw fault;
            }
            pc += instruction.length();
        }
    }

    private Instruction decode(int bits) {
        int slot = (bits * 0x9e37_79b1) >>> (Integer.SIZE - DECODE_CACHE_BITS);
        Instruction instruction = decodeCache[slot];
        if (instruction == null || instruction.bits() != bits) {
            instruction = Decoder.decode(bits);
            decodeCache[slot] = instruction;
        }
        return instruction;
    }

    /** Executes an instruction, or returns false if it ends the block. */
    @SuppressWarnings("IntLongMath") // Operations on words compute 32 bits and extend the sign.
    private static boolean execute(Processor cpu, long[] x, Memory memory, Instruction instruction, long pc) {
        int rd = instruction.rd();
        long a = x[instruction.rs1()];
        long value = x[instruction.rs2()];
        long b = value + instruction.immediate();
        long address = a + instruction.immediate();
        switch (instruction.op()) {
            case ADD -> x[rd] = a + b;
            case SUB -> x[rd] = a - b;
            case AND -> x[rd] = a & b;
            case OR -> x[rd] = a | b;
            case XOR -> x[rd] = a ^ b;
            case SLL -> x[rd] = a << b;
            case SRL -> x[rd] = a >>> b;
            case SRA -> x[rd] = a >> b;
            case SLT -> x[rd] = Alu.slt(a, b);
            case SLTU -> x[rd] = Alu.sltu(a, b);
            case MUL -> x[rd] = a * b;
            case MULH -> x[rd] = Alu.mulh(a, b);
            case MULHSU -> x[rd] = Alu.mulhsu(a, b);
            case MULHU -> x[rd] = Alu.mulhu(a, b);
            case DIV -> x[rd] = Alu.div(a, b);
            case DIVU -> x[rd] = Alu.divu(a, b);
            case REM -> x[rd] = Alu.rem(a, b);
            case REMU -> x[rd] = Alu.remu(a, b);
            case ADDW -> x[rd] = (int) (a + b);
            case SUBW -> x[rd] = (int) (a - b);
            case SLLW -> x[rd] = (int) a << (int) b;
            case SRLW -> x[rd] = (int) a >>> (int) b;
            case SRAW -> x[rd] = (int) a >> (int) b;
            case MULW -> x[rd] = (int) (a * b);
            case DIVW -> x[rd] = Alu.divw(a, b);
            case DIVUW -> x[rd] = Alu.divuw(a, b);
            case REMW -> x[rd] = Alu.remw(a, b);
            case REMUW -> x[rd] = Alu.remuw(a, b);
            case AUIPC -> x[rd] = pc + b;
            case LB -> x[rd] = memory.readByte(address);
            case LBU -> x[rd] = memory.readByte(address) & 0xffL;
            case LH -> x[rd] = memory.readShort(address);
            case LHU -> x[rd] = memory.readShort(address) & 0xffffL;
            case LW -> x[rd] = memory.readInt(address);
            case LWU -> x[rd] = memory.readInt(address) & 0xffff_ffffL;
            case LD -> x[rd] = memory.readLong(address);
            case FLW -> x[rd] = memory.readInt(address) | FloatUnit.NAN_BOX;
            case SB -> memory.writeByte(address, (byte) value);
            case SH -> memory.writeShort(address, (short) value);
            case SW -> memory.writeInt(address, (int) value);
            case SD -> memory.writeLong(address, value);
            case FLOAT, ATOMIC, CSR -> cpu.execute(instruction.bits(), memory, 0);
            default -> {
                return false;
            }
        }
        return true;
    }

    private static long executeControlTransfer(
            Processor cpu, long[] x, Memory memory, Instruction instruction, long pc, long next) {
        if (Preemption.mayLeavePageOrLoop(instruction, pc)) {
            cpu.checkBudget(memory, 0);
        }
        long a = x[instruction.rs1()];
        long b = x[instruction.rs2()];
        long target = pc + instruction.immediate();
        long result = switch (instruction.op()) {
            case BEQ -> a == b ? target : next;
            case BNE -> a != b ? target : next;
            case BLT -> a < b ? target : next;
            case BGE -> a >= b ? target : next;
            case BLTU -> Long.compareUnsigned(a, b) < 0 ? target : next;
            case BGEU -> Long.compareUnsigned(a, b) >= 0 ? target : next;
            case JAL -> target;
            case JALR -> (a + instruction.immediate()) & ~1L;
            case ECALL -> cpu.systemCall(next);
            case EBREAK -> throw Fault.BREAKPOINT;
            default -> throw Fault.ILLEGAL;
        };
        x[instruction.rd()] = next;
        cpu.budget--;
        return result;
    }
}
