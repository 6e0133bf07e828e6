package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Decoder.field;

/** Executes the computational instructions of the F and D extensions. */
final class FloatUnit {
    /** The upper half of a register that holds a single-precision value ("NaN boxing"). */
    static final long NAN_BOX = 0xffff_ffff_0000_0000L;

    // Values of the funct5 field.
    private static final int ADD = 0;
    private static final int SUBTRACT = 1;
    private static final int MULTIPLY = 2;
    private static final int DIVIDE = 3;
    private static final int INJECT_SIGN = 4;
    private static final int MIN_MAX = 5;
    private static final int CONVERT = 8;
    private static final int SQUARE_ROOT = 11;
    private static final int COMPARE = 20;
    private static final int TO_INTEGER = 24;
    private static final int FROM_INTEGER = 26;
    private static final int MOVE_OR_CLASSIFY = 28;
    private static final int MOVE_FROM_INTEGER = 30;

    private static final int DYNAMIC_ROUNDING = 7;
    // The ranges of int, unsigned int, long and unsigned long, in the order of their encoding.
    private static final long[] INTEGER_TYPE_MIN = {Integer.MIN_VALUE, 0, Long.MIN_VALUE, 0};
    private static final long[] INTEGER_TYPE_MAX = {Integer.MAX_VALUE, 0xffff_ffffL, Long.MAX_VALUE, -1};

    private final SoftFloat binary32 = new SoftFloat(8, 23);
    private final SoftFloat binary64 = new SoftFloat(11, 52);

    void execute(int bits, Hart hart) {
        requireLegal(field(bits, 25, 2) <= 1);
        SoftFloat format = field(bits, 25, 2) == 0 ? binary32 : binary64;
        int function = bits >>> 27;
        boolean fused = (bits & 0x7f) != 0x53;
        // Instructions that do not round use this field to select a variant, and never with a value above 2.
        int funct3 = field(bits, 12, 3);
        format.rounding = funct3 == DYNAMIC_ROUNDING ? hart.fcsr >>> 5 : funct3;
        requireLegal(format.rounding <= SoftFloat.NEAREST_AWAY);
        format.flags = hart.fcsr;
        long a = readOperand(hart, format, field(bits, 15, 5));
        long b = readOperand(hart, format, field(bits, 20, 5));
        int rd = field(bits, 7, 5);
        if (!fused && (function == COMPARE || function == TO_INTEGER || function == MOVE_OR_CLASSIFY)) {
            hart.set(rd, integerResult(bits, hart, format, a, b));
        } else {
            long result = fused ? fusedMultiplyAdd(bits, hart, format, a, b) : floatResult(bits, hart, format, a, b);
            hart.setFloatBits(rd, format == binary32 ? NAN_BOX | result : result);
        }
        hart.fcsr = format.flags;
    }

    private long readOperand(Hart hart, SoftFloat format, int register) {
        long bits = hart.getFloatBits(register);
        return format == binary64 ? bits : (bits & NAN_BOX) == NAN_BOX ? bits & ~NAN_BOX : format.nan;
    }

    private long fusedMultiplyAdd(int bits, Hart hart, SoftFloat format, long a, long b) {
        long c = readOperand(hart, format, bits >>> 27);
        return format.multiplyAdd((bits & 8) != 0 ? a ^ format.sign : a, b, (bits & 4) != 0 ? c ^ format.sign : c);
    }

    private long floatResult(int bits, Hart hart, SoftFloat format, long a, long b) {
        int funct3 = field(bits, 12, 3);
        int rs1 = field(bits, 15, 5);
        int rs2 = field(bits, 20, 5);
        return switch (bits >>> 27) {
            case ADD, MULTIPLY, DIVIDE -> arithmetic(bits >>> 27, format, a, b);
            case SUBTRACT -> arithmetic(ADD, format, a, b ^ format.sign);
            case INJECT_SIGN -> {
                requireLegal(funct3 <= 2);
                yield (a & ~format.sign) | ((funct3 == 0 ? b : funct3 == 1 ? ~b : a ^ b) & format.sign);
            }
            case MIN_MAX -> {
                requireLegal(funct3 <= 1);
                yield format.minOrMax(a, b, funct3 == 1);
            }
            case CONVERT -> {
                requireLegal(rs2 == (format == binary32 ? 1 : 0));
                SoftFloat from = format == binary32 ? binary64 : binary32;
                yield format.convert(from, readOperand(hart, from, rs1));
            }
            case SQUARE_ROOT -> {
                requireLegal(rs2 == 0);
                yield format.squareRoot(a);
            }
            case FROM_INTEGER -> {
                requireLegal(rs2 <= 3);
                long value = hart.get(rs1);
                yield format.fromInteger(rs2 == 0 ? (int) value : rs2 == 1 ? value & ~NAN_BOX : value, rs2 % 2 == 0);
            }
            case MOVE_FROM_INTEGER -> {
                requireLegal(rs2 == 0 && funct3 == 0);
                yield hart.get(rs1);
            }
            default -> throw Fault.ILLEGAL;
        };
    }

    private long arithmetic(int function, SoftFloat format, long a, long b) {
        // Java's arithmetic reports no flags. A normal result can only be inexact, and that flag is usually set
        // already.
        if (format == binary64
                && format.rounding == SoftFloat.NEAREST_EVEN
                && (format.flags & SoftFloat.INEXACT) != 0) {
            double x = Double.longBitsToDouble(a);
            double y = Double.longBitsToDouble(b);
            double result = function == ADD ? x + y : function == MULTIPLY ? x * y : x / y;
            if (Math.abs(result) > Double.MIN_NORMAL && Double.isFinite(result)) {
                return Double.doubleToRawLongBits(result);
            }
        }
        return function == ADD ? format.add(a, b) : function == MULTIPLY ? format.multiply(a, b) : format.divide(a, b);
    }

    private long integerResult(int bits, Hart hart, SoftFloat format, long a, long b) {
        int funct3 = field(bits, 12, 3);
        int rs2 = field(bits, 20, 5);
        if (bits >>> 27 == COMPARE) {
            requireLegal(funct3 <= 2);
            return (funct3 == 2 ? format.equal(a, b) : format.less(a, b, funct3 == 0)) ? 1 : 0;
        } else if (bits >>> 27 == TO_INTEGER) {
            requireLegal(rs2 <= 3);
            long result = format.toInteger(a, INTEGER_TYPE_MIN[rs2], INTEGER_TYPE_MAX[rs2]);
            return rs2 <= 1 ? (int) result : result;
        }
        requireLegal(rs2 == 0 && funct3 <= 1);
        long raw = hart.getFloatBits(field(bits, 15, 5));
        return funct3 == 1 ? format.classify(a) : format == binary32 ? (int) raw : raw;
    }

    private static void requireLegal(boolean legal) {
        if (!legal) {
            throw Fault.ILLEGAL;
        }
    }
}
