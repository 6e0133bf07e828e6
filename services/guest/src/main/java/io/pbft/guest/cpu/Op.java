package io.pbft.guest.cpu;

/**
 * The operations that instructions decode to. The second operand of an arithmetic operation is {@code rs2} plus the
 * immediate, one of which is zero, so {@code ADD} also stands for {@code addi} and {@code lui}.
 */
enum Op {
    ADD,
    SUB,
    AND,
    OR,
    XOR,
    SLL,
    SRL,
    SRA,
    SLT,
    SLTU,
    MUL,
    MULH,
    MULHSU,
    MULHU,
    DIV,
    DIVU,
    REM,
    REMU,
    ADDW,
    SUBW,
    SLLW,
    SRLW,
    SRAW,
    MULW,
    DIVW,
    DIVUW,
    REMW,
    REMUW,
    AUIPC,
    LB,
    LBU,
    LH,
    LHU,
    LW,
    LWU,
    LD,
    FLW,
    SB,
    SH,
    SW,
    SD,
    BEQ,
    BNE,
    BLT,
    BGE,
    BLTU,
    BGEU,
    JAL,
    JALR,
    /** A floating-point computation, which {@link FloatUnit} decodes further. */
    FLOAT,
    /** An instruction of the A extension, which {@link Atomics} decodes further. */
    ATOMIC,
    CSR,
    ECALL,
    EBREAK,
    ILLEGAL;

    /** Returns whether the operation only computes a register, and cannot fault. */
    boolean isArithmetic() {
        return compareTo(AUIPC) <= 0;
    }

    boolean isStore() {
        return compareTo(SB) >= 0 && compareTo(SD) <= 0;
    }

    /** Returns the size of a plain load or store, or 0 for any other operation. */
    int accessBytes() {
        return switch (this) {
            case LB, LBU, SB -> Byte.BYTES;
            case LH, LHU, SH -> Short.BYTES;
            case LW, LWU, FLW, SW -> Integer.BYTES;
            case LD, SD -> Long.BYTES;
            default -> 0;
        };
    }

    boolean isBranch() {
        return compareTo(BEQ) >= 0 && compareTo(BGEU) <= 0;
    }

    boolean endsBlock() {
        return isBranch() || this == JAL || this == JALR || this == ECALL || this == EBREAK || this == ILLEGAL;
    }
}
