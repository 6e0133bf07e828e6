package io.pbft.guest.cpu.assembler;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;

/**
 * Assembles position-independent RV64 code. Operands are in the order of RISC-V assembly, except that loads and stores
 * take the base register before the offset. Labels may be used before they are defined.
 */
public final class Assembler {
    public static final int ZERO = 0;
    public static final int RA = 1;
    public static final int SP = 2;
    public static final int T0 = 5;
    public static final int T1 = 6;
    public static final int T2 = 7;
    public static final int S0 = 8;
    public static final int S1 = 9;
    public static final int A0 = 10;
    public static final int A1 = 11;
    public static final int A2 = 12;
    public static final int A3 = 13;
    public static final int A4 = 14;
    public static final int A5 = 15;
    public static final int A6 = 16;
    public static final int A7 = 17;
    public static final int S2 = 18;
    public static final int S3 = 19;
    public static final int S4 = 20;
    public static final int S5 = 21;

    /** One or two instructions whose immediate is the distance to a label. */
    private record LabelReference(int position, String label, IntToLongFunction immediateBits) {}

    private final Map<String, Integer> labels = new TreeMap<>();
    private final List<LabelReference> references = new ArrayList<>();
    private byte[] code = new byte[256];
    private int size;

    /** Defines a label at the current position. */
    public Assembler label(String name) {
        if (labels.put(name, size) != null) {
            throw new IllegalArgumentException("Duplicate label " + name);
        }
        return this;
    }

    public Assembler bytes(byte[] data) {
        if (size + data.length > code.length) {
            code = Arrays.copyOf(code, 2 * (size + data.length));
        }
        System.arraycopy(data, 0, code, size, data.length);
        size += data.length;
        return this;
    }

    /** Appends a string and a terminating zero byte. */
    public Assembler string(String text) {
        return bytes((text + "\0").getBytes(StandardCharsets.UTF_8));
    }

    /** Pads with zeros to a multiple of {@code alignment}. */
    public Assembler align(int alignment) {
        return bytes(new byte[Math.floorMod(-size, alignment)]);
    }

    /** Appends 16 bits, such as a compressed instruction. */
    public Assembler halfWord(int bits) {
        return bytes(new byte[] {(byte) bits, (byte) (bits >> 8)});
    }

    /** Appends 32 bits, such as an instruction. */
    public Assembler word(int bits) {
        return halfWord(bits).halfWord(bits >> 16);
    }

    public Assembler doubleWord(long bits) {
        return word((int) bits).word((int) (bits >> 32));
    }

    /** Appends an instruction in the R format. */
    public Assembler rType(int opcode, int funct3, int funct7, int rd, int rs1, int rs2) {
        return word(funct7 << 25 | rs2 << 20 | rs1 << 15 | funct3 << 12 | rd << 7 | opcode);
    }

    /** Appends an instruction in the I format. */
    public Assembler iType(int opcode, int funct3, int rd, int rs1, int immediate) {
        return rType(opcode, funct3, requireSignedBits(immediate, 12) >> 5, rd, rs1, immediate & 31);
    }

    /** Appends an instruction in the S format. */
    public Assembler sType(int opcode, int funct3, int rs2, int rs1, int immediate) {
        return rType(opcode, funct3, requireSignedBits(immediate, 12) >> 5, immediate & 31, rs1, rs2);
    }

    public Assembler add(int rd, int rs1, int rs2) {
        return rType(0x33, 0, 0, rd, rs1, rs2);
    }

    public Assembler sub(int rd, int rs1, int rs2) {
        return rType(0x33, 0, 0x20, rd, rs1, rs2);
    }

    public Assembler xor(int rd, int rs1, int rs2) {
        return rType(0x33, 4, 0, rd, rs1, rs2);
    }

    public Assembler mul(int rd, int rs1, int rs2) {
        return rType(0x33, 0, 1, rd, rs1, rs2);
    }

    public Assembler addi(int rd, int rs1, int immediate) {
        return iType(0x13, 0, rd, rs1, immediate);
    }

    public Assembler andi(int rd, int rs1, int immediate) {
        return iType(0x13, 7, rd, rs1, immediate);
    }

    public Assembler slli(int rd, int rs1, int shift) {
        return iType(0x13, 1, rd, rs1, shift);
    }

    public Assembler srli(int rd, int rs1, int shift) {
        return iType(0x13, 5, rd, rs1, shift);
    }

    public Assembler mv(int rd, int rs) {
        return addi(rd, rs, 0);
    }

    /** Loads any constant. */
    public Assembler li(int rd, long value) {
        int low = (int) value << 20 >> 20;
        return value == low
                ? addi(rd, ZERO, low)
                : li(rd, (value - low) >> 12).slli(rd, rd, 12).addi(rd, rd, low);
    }

    /** Loads the address of a label. */
    public Assembler la(int rd, String label) {
        references.add(new LabelReference(size, label, d -> ((d + 0x800) & 0xffff_f000L) | (long) d << 52));
        return word(rd << 7 | 0x17).addi(rd, rd, 0);
    }

    public Assembler lbu(int rd, int base, int offset) {
        return iType(0x03, 4, rd, base, offset);
    }

    public Assembler lw(int rd, int base, int offset) {
        return iType(0x03, 2, rd, base, offset);
    }

    public Assembler ld(int rd, int base, int offset) {
        return iType(0x03, 3, rd, base, offset);
    }

    public Assembler sb(int value, int base, int offset) {
        return sType(0x23, 0, value, base, offset);
    }

    public Assembler sw(int value, int base, int offset) {
        return sType(0x23, 2, value, base, offset);
    }

    public Assembler sd(int value, int base, int offset) {
        return sType(0x23, 3, value, base, offset);
    }

    public Assembler beq(int rs1, int rs2, String label) {
        return branch(0, rs1, rs2, label);
    }

    public Assembler bne(int rs1, int rs2, String label) {
        return branch(1, rs1, rs2, label);
    }

    public Assembler blt(int rs1, int rs2, String label) {
        return branch(4, rs1, rs2, label);
    }

    public Assembler bge(int rs1, int rs2, String label) {
        return branch(5, rs1, rs2, label);
    }

    public Assembler branch(int funct3, int rs1, int rs2, String label) {
        references.add(new LabelReference(
                size,
                label,
                d -> Integer.toUnsignedLong((requireSignedBits(d, 13) >> 12) << 31
                        | (d & 0x7e0) << 20
                        | (d & 0x1e) << 7
                        | (d & 0x800) >> 4)));
        return rType(0x63, funct3, 0, 0, rs1, rs2);
    }

    public Assembler jal(int rd, String label) {
        references.add(new LabelReference(
                size,
                label,
                d -> Integer.toUnsignedLong((requireSignedBits(d, 21) >> 20) << 31
                        | (d & 0x7fe) << 20
                        | (d & 0x800) << 9
                        | (d & 0xff000))));
        return word(rd << 7 | 0x6f);
    }

    public Assembler jalr(int rd, int base, int offset) {
        return iType(0x67, 0, rd, base, offset);
    }

    public Assembler j(String label) {
        return jal(ZERO, label);
    }

    public Assembler call(String label) {
        return jal(RA, label);
    }

    public Assembler ret() {
        return jalr(ZERO, RA, 0);
    }

    public Assembler ecall() {
        return word(0x73);
    }

    /** Makes a system call with constants as its first arguments. The other argument registers keep their values. */
    public Assembler syscall(int number, long... arguments) {
        for (int i = 0; i < arguments.length; i++) {
            li(A0 + i, arguments[i]);
        }
        return li(A7, number).ecall();
    }

    /** Returns the code with all labels resolved. */
    public byte[] assemble() {
        ByteBuffer out = ByteBuffer.wrap(Arrays.copyOf(code, size + 4)).order(ByteOrder.LITTLE_ENDIAN);
        for (LabelReference reference : references) {
            Integer target = labels.get(reference.label());
            if (target == null) {
                throw new IllegalStateException("Undefined label " + reference.label());
            }
            int at = reference.position();
            out.putLong(at, out.getLong(at) | reference.immediateBits().applyAsLong(target - at));
        }
        return Arrays.copyOf(out.array(), size);
    }

    private static int requireSignedBits(int value, int bits) {
        if (value << -bits >> -bits != value) {
            throw new IllegalArgumentException(value + " does not fit into " + bits + " bits");
        }
        return value;
    }
}
