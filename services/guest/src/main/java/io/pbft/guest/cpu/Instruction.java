package io.pbft.guest.cpu;

/**
 * A decoded instruction. Register operands are indexes into {@link Hart#registers}.
 *
 * @param bits the encoding, of which a compressed instruction uses the lower half
 */
record Instruction(int bits, Op op, int rd, int rs1, int rs2, int immediate) {
    Instruction {
        rd = rd == 0 ? Hart.DISCARD_REGISTER : rd;
    }

    static boolean isCompressed(int bits) {
        return (bits & 3) != 3;
    }

    int length() {
        return isCompressed(bits) ? 2 : 4;
    }
}
