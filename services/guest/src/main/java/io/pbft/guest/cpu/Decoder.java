package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Op.ILLEGAL;

/** Decodes RV64IMAFDC instructions. Any bit pattern decodes, if necessary to {@link Op#ILLEGAL}. */
final class Decoder {
    // Each table is indexed by the funct3 field.
    private static final Op[] LOADS = {Op.LB, Op.LH, Op.LW, Op.LD, Op.LBU, Op.LHU, Op.LWU, ILLEGAL};
    private static final Op[] STORES = {Op.SB, Op.SH, Op.SW, Op.SD, ILLEGAL, ILLEGAL, ILLEGAL, ILLEGAL};
    private static final Op[] BRANCHES = {Op.BEQ, Op.BNE, ILLEGAL, ILLEGAL, Op.BLT, Op.BGE, Op.BLTU, Op.BGEU};
    private static final Op[] BASE = {Op.ADD, Op.SLL, Op.SLT, Op.SLTU, Op.XOR, Op.SRL, Op.OR, Op.AND};
    private static final Op[] BASE_WORD = {Op.ADDW, Op.SLLW, ILLEGAL, ILLEGAL, ILLEGAL, Op.SRLW, ILLEGAL, ILLEGAL};
    private static final Op[] M = {Op.MUL, Op.MULH, Op.MULHSU, Op.MULHU, Op.DIV, Op.DIVU, Op.REM, Op.REMU};
    private static final Op[] M_WORD = {Op.MULW, ILLEGAL, ILLEGAL, ILLEGAL, Op.DIVW, Op.DIVUW, Op.REMW, Op.REMUW};

    private Decoder() {}

    static Instruction decode(int bits) {
        if (Instruction.isCompressed(bits)) {
            return CompressedDecoder.decode(bits);
        }
        int rd = field(bits, 7, 5);
        int funct3 = field(bits, 12, 3);
        int rs1 = field(bits, 15, 5);
        int rs2 = field(bits, 20, 5);
        int immediate = bits >> 20;
        int storeOffset = (immediate & ~31) | rd;
        return switch (bits & 0x7f) {
            case 0x03 -> new Instruction(bits, LOADS[funct3], rd, rs1, 0, immediate);
            case 0x07 -> new Instruction(bits, floatAccess(funct3, Op.FLW, Op.LD), Hart.F0 + rd, rs1, 0, immediate);
            case 0x23 -> new Instruction(bits, STORES[funct3], 0, rs1, rs2, storeOffset);
            case 0x27 -> new Instruction(bits, floatAccess(funct3, Op.SW, Op.SD), 0, rs1, Hart.F0 + rs2, storeOffset);
            case 0x13, 0x1b -> withImmediate(bits, funct3, rd, rs1);
            case 0x33, 0x3b -> new Instruction(bits, arithmetic(bits, funct3, bits >>> 25), rd, rs1, rs2, 0);
            case 0x17 -> new Instruction(bits, Op.AUIPC, rd, 0, 0, bits & ~0xfff);
            case 0x37 -> new Instruction(bits, Op.ADD, rd, 0, 0, bits & ~0xfff);
            case 0x63 -> new Instruction(bits, BRANCHES[funct3], 0, rs1, rs2, branchOffset(bits));
            case 0x67 -> new Instruction(bits, funct3 == 0 ? Op.JALR : ILLEGAL, rd, rs1, 0, immediate);
            case 0x6f -> new Instruction(bits, Op.JAL, rd, 0, 0, jumpOffset(bits));
            // Fences have nothing to order on a single CPU whose instruction fetch sees every write.
            case 0x0f -> withoutOperands(bits, funct3 <= 1 ? Op.ADD : ILLEGAL);
            case 0x2f -> withoutOperands(bits, Op.ATOMIC);
            case 0x43, 0x47, 0x4b, 0x4f, 0x53 -> withoutOperands(bits, Op.FLOAT);
            case 0x73 -> withoutOperands(bits, system(bits, funct3));
            default -> withoutOperands(bits, ILLEGAL);
        };
    }

    static Instruction withoutOperands(int bits, Op op) {
        return new Instruction(bits, op, 0, 0, 0, 0);
    }

    static int field(int bits, int lowest, int width) {
        return (bits >>> lowest) & ((1 << width) - 1);
    }

    private static Op floatAccess(int funct3, Op single, Op doubled) {
        return funct3 == 2 ? single : funct3 == 3 ? doubled : ILLEGAL;
    }

    private static Op system(int bits, int funct3) {
        if ((funct3 & 3) != 0) {
            return Op.CSR;
        }
        return bits == 0x73 ? Op.ECALL : bits == 0x10_0073 ? Op.EBREAK : ILLEGAL;
    }

    private static boolean isWord(int bits) {
        return (bits & 8) != 0;
    }

    private static Instruction withImmediate(int bits, int funct3, int rd, int rs1) {
        if ((funct3 & 3) != 1) {
            return new Instruction(bits, arithmetic(bits, funct3, 0), rd, rs1, 0, bits >> 20);
        }
        // The amount of a 64-bit shift extends into the lowest bit of funct7.
        int funct7 = isWord(bits) ? bits >>> 25 : (bits >>> 25) & ~1;
        Op op = funct7 == 1 ? ILLEGAL : arithmetic(bits, funct3, funct7);
        return new Instruction(bits, op, rd, rs1, 0, field(bits, 20, 6));
    }

    private static Op arithmetic(int bits, int funct3, int funct7) {
        boolean word = isWord(bits);
        if (funct7 == 0) {
            return (word ? BASE_WORD : BASE)[funct3];
        } else if (funct7 == 1) {
            return (word ? M_WORD : M)[funct3];
        } else if (funct7 == 0x20 && funct3 == 0) {
            return word ? Op.SUBW : Op.SUB;
        } else if (funct7 == 0x20 && funct3 == 5) {
            return word ? Op.SRAW : Op.SRA;
        }
        return ILLEGAL;
    }

    private static int branchOffset(int bits) {
        return (bits >> 31) << 12 | field(bits, 7, 1) << 11 | field(bits, 25, 6) << 5 | field(bits, 8, 4) << 1;
    }

    private static int jumpOffset(int bits) {
        return (bits >> 31) << 20 | field(bits, 12, 8) << 12 | field(bits, 20, 1) << 11 | field(bits, 21, 10) << 1;
    }
}
