package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Decoder.field;
import static io.pbft.guest.cpu.Hart.F0;
import static io.pbft.guest.cpu.Hart.SP;
import static io.pbft.guest.cpu.Op.ILLEGAL;

/** Decodes the 16-bit instructions of the C extension. */
final class CompressedDecoder {
    // The bits of an immediate are scattered. These tables list, as the specification does, which bit of the immediate
    // each bit of the instruction holds, from bit 12 down to bit 2. X marks a bit that belongs to another field.
    private static final int X = -1;
    private static final int[] SMALL = {5, X, X, X, X, X, 4, 3, 2, 1, 0};
    private static final int[] STACK_ADDRESS = {5, 4, 9, 8, 7, 6, 2, 3, X, X, X};
    private static final int[] STACK_ADJUSTMENT = {9, X, X, X, X, X, 4, 6, 8, 7, 5};
    private static final int[] WORD = {5, 4, 3, X, X, X, 2, 6, X, X, X};
    private static final int[] DOUBLE = {5, 4, 3, X, X, X, 7, 6, X, X, X};
    private static final int[] STACK_LOAD_WORD = {5, X, X, X, X, X, 4, 3, 2, 7, 6};
    private static final int[] STACK_LOAD_DOUBLE = {5, X, X, X, X, X, 4, 3, 8, 7, 6};
    private static final int[] STACK_STORE_WORD = {5, 4, 3, 2, 7, 6, X, X, X, X, X};
    private static final int[] STACK_STORE_DOUBLE = {5, 4, 3, 8, 7, 6, X, X, X, X, X};
    private static final int[] JUMP = {11, 4, 9, 8, 10, 6, 7, 3, 2, 1, 5};
    private static final int[] BRANCH = {8, 4, 3, X, X, X, 7, 6, 2, 1, 5};

    private static final Op[] ARITHMETIC = {Op.SUB, Op.XOR, Op.OR, Op.AND, Op.SUBW, Op.ADDW, ILLEGAL, ILLEGAL};

    private CompressedDecoder() {}

    static Instruction decode(int bits) {
        int funct3 = field(bits, 13, 3);
        return switch (bits & 3) {
            case 0 -> quadrant0(bits, funct3, 8 + field(bits, 7, 3), 8 + field(bits, 2, 3));
            case 1 -> quadrant1(bits, funct3, field(bits, 7, 5), 8 + field(bits, 7, 3));
            default -> quadrant2(bits, funct3, field(bits, 7, 5), field(bits, 2, 5));
        };
    }

    private static Instruction quadrant0(int bits, int funct3, int base, int data) {
        return switch (funct3) {
            case 0 -> {
                int offset = unsigned(bits, STACK_ADDRESS);
                yield new Instruction(bits, unlessZero(offset, Op.ADD), data, SP, 0, offset);
            }
            case 1 -> new Instruction(bits, Op.LD, F0 + data, base, 0, unsigned(bits, DOUBLE));
            case 2 -> new Instruction(bits, Op.LW, data, base, 0, unsigned(bits, WORD));
            case 3 -> new Instruction(bits, Op.LD, data, base, 0, unsigned(bits, DOUBLE));
            case 5 -> new Instruction(bits, Op.SD, 0, base, F0 + data, unsigned(bits, DOUBLE));
            case 6 -> new Instruction(bits, Op.SW, 0, base, data, unsigned(bits, WORD));
            case 7 -> new Instruction(bits, Op.SD, 0, base, data, unsigned(bits, DOUBLE));
            default -> Decoder.withoutOperands(bits, ILLEGAL);
        };
    }

    private static Instruction quadrant1(int bits, int funct3, int rd, int shortRd) {
        int small = signed(bits, SMALL);
        return switch (funct3) {
            case 0 -> new Instruction(bits, Op.ADD, rd, rd, 0, small);
            case 1 -> new Instruction(bits, unlessZero(rd, Op.ADDW), rd, rd, 0, small);
            case 2 -> new Instruction(bits, Op.ADD, rd, 0, 0, small);
            case 3 ->
                rd == SP
                        ? new Instruction(bits, unlessZero(small, Op.ADD), SP, SP, 0, signed(bits, STACK_ADJUSTMENT))
                        : new Instruction(bits, unlessZero(small, Op.ADD), rd, 0, 0, small << 12);
            case 4 -> arithmetic(bits, shortRd, small);
            case 5 -> new Instruction(bits, Op.JAL, 0, 0, 0, signed(bits, JUMP));
            default -> new Instruction(bits, funct3 == 6 ? Op.BEQ : Op.BNE, 0, shortRd, 0, signed(bits, BRANCH));
        };
    }

    private static Instruction arithmetic(int bits, int rd, int small) {
        return switch (field(bits, 10, 2)) {
            case 0 -> new Instruction(bits, Op.SRL, rd, rd, 0, small & 63);
            case 1 -> new Instruction(bits, Op.SRA, rd, rd, 0, small & 63);
            case 2 -> new Instruction(bits, Op.AND, rd, rd, 0, small);
            default -> {
                Op op = ARITHMETIC[field(bits, 12, 1) << 2 | field(bits, 5, 2)];
                yield new Instruction(bits, op, rd, rd, 8 + field(bits, 2, 3), 0);
            }
        };
    }

    private static Instruction quadrant2(int bits, int funct3, int rd, int rs2) {
        return switch (funct3) {
            case 0 -> new Instruction(bits, Op.SLL, rd, rd, 0, unsigned(bits, SMALL));
            case 1 -> new Instruction(bits, Op.LD, F0 + rd, SP, 0, unsigned(bits, STACK_LOAD_DOUBLE));
            case 2 -> new Instruction(bits, unlessZero(rd, Op.LW), rd, SP, 0, unsigned(bits, STACK_LOAD_WORD));
            case 3 -> new Instruction(bits, unlessZero(rd, Op.LD), rd, SP, 0, unsigned(bits, STACK_LOAD_DOUBLE));
            case 4 -> jumpOrMove(bits, field(bits, 12, 1) != 0, rd, rs2);
            case 5 -> new Instruction(bits, Op.SD, 0, SP, F0 + rs2, unsigned(bits, STACK_STORE_DOUBLE));
            case 6 -> new Instruction(bits, Op.SW, 0, SP, rs2, unsigned(bits, STACK_STORE_WORD));
            default -> new Instruction(bits, Op.SD, 0, SP, rs2, unsigned(bits, STACK_STORE_DOUBLE));
        };
    }

    private static Instruction jumpOrMove(int bits, boolean bit12, int rd, int rs2) {
        if (rs2 != 0) {
            return new Instruction(bits, Op.ADD, rd, bit12 ? rd : 0, rs2, 0);
        } else if (rd != 0) {
            return new Instruction(bits, Op.JALR, bit12 ? Hart.RA : 0, rd, 0, 0);
        }
        return Decoder.withoutOperands(bits, bit12 ? Op.EBREAK : ILLEGAL);
    }

    /** Rejects the encodings that are reserved because an operand is zero. */
    private static Op unlessZero(int operand, Op op) {
        return operand == 0 ? ILLEGAL : op;
    }

    private static int unsigned(int bits, int[] layout) {
        int value = 0;
        for (int i = 0; i < layout.length; i++) {
            if (layout[i] != X) {
                value |= field(bits, 12 - i, 1) << layout[i];
            }
        }
        return value;
    }

    /** Bit 12 of the instruction is always the sign. */
    private static int signed(int bits, int[] layout) {
        return unsigned(bits, layout) | -field(bits, 12, 1) << layout[0];
    }
}
