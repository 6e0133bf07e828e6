package io.pbft.guest.cpu.assembler;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.A2;
import static io.pbft.guest.cpu.assembler.Assembler.A3;
import static io.pbft.guest.cpu.assembler.Assembler.RA;
import static io.pbft.guest.cpu.assembler.Assembler.SP;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;

import java.util.Random;

/**
 * Generates a Linux program that executes random instructions on corner-case operands, for comparing CPUs. It knows only
 * the instruction formats, so many instructions are illegal; its {@code SIGILL} handler counts and skips those.
 *
 * <p>For each instruction, the program writes a record to standard output. A record consists of four little-endian
 * 64-bit values: the encoding, the integer and the floating-point register that the destination field names, and {@code
 * fcsr} below the count of illegal instructions. The memory that stores may change follows the last record.
 */
public final class RandomProgram {
    public static final int RECORD_BYTES = 32;
    /** The size of the writable segment that the program needs. */
    public static final long DATA_BYTES = 64 << 20;
    /** The register in which the signal handler counts. */
    public static final int ILLEGAL_COUNT = 30;

    private static final int OPERANDS = 3;
    private static final int LOG = 4;
    private static final int SCRATCH = 29;
    private static final int ROUNDS = 31;
    /** Straddles a page boundary, and leaves room below it for signal frames. */
    private static final long BUFFER = ElfWriter.DATA + 0x8000 - 64;

    private static final int BUFFER_BYTES = 1024;
    private static final long LOG_START = ElfWriter.DATA + 0x1_0000;
    private static final int OPERAND_WINDOW = 256;
    private static final int FUNCTIONS = 4;
    private static final int[] FLOAT_FUNCTIONS = {0, 0, 1, 1, 2, 2, 3, 3, 4, 5, 8, 8, 11, 20, 24, 24, 26, 26, 28, 30};

    private final Random random;
    private final Assembler asm = new Assembler();
    private int labels;

    private RandomProgram(long seed) {
        random = new Random(seed);
    }

    /** Returns code that runs {@code length} random instructions {@code rounds} times, with new operands each time. */
    public static byte[] generate(long seed, int length, int rounds) {
        return new RandomProgram(seed).program(length, rounds);
    }

    private byte[] program(int length, int rounds) {
        asm.li(SP, BUFFER).li(LOG, LOG_START).li(ROUNDS, rounds).la(OPERANDS, "operands");
        asm.li(A1, ElfWriter.DATA)
                .la(A0, "handler")
                .sd(A0, A1, 0)
                .li(A2, 0)
                .li(A3, 8)
                .syscall(134, 4);
        asm.label("round");
        for (int i = 0; i < length; i++) {
            statement();
        }
        asm.addi(OPERANDS, OPERANDS, 8)
                .addi(ROUNDS, ROUNDS, -1)
                .beq(ROUNDS, ZERO, "end")
                .j("round");
        asm.label("end").li(A1, LOG_START).sub(A2, LOG, A1).syscall(64, 1);
        asm.syscall(64, 1, BUFFER, BUFFER_BYTES).syscall(93, 0);
        for (int i = 0; i < FUNCTIONS; i++) {
            asm.label("function" + i);
            instruction();
            instruction();
            asm.ret();
        }
        signalHandler();
        asm.align(8).label("operands");
        for (int i = 0; i < OPERAND_WINDOW + rounds; i++) {
            asm.doubleWord(Operands.next(random));
        }
        return asm.assemble();
    }

    /** The saved program counter is at offset 176 of the context, and the registers follow it. */
    private void signalHandler() {
        int count = 176 + 8 * ILLEGAL_COUNT;
        asm.label("handler").ld(A0, A2, count).addi(A0, A0, 1).sd(A0, A2, count);
        asm.ld(A0, A2, 176).lbu(A1, A0, 0).andi(A1, A1, 3).addi(A1, A1, -3).bne(A1, ZERO, "compressed");
        asm.addi(A0, A0, 2).label("compressed").addi(A0, A0, 2).sd(A0, A2, 176).ret();
    }

    private void statement() {
        String function = "function" + random.nextInt(FUNCTIONS);
        String label = "skip" + labels++;
        switch (random.nextInt(24)) {
            case 0 -> asm.call(function);
            // An indirect call ignores the lowest bit of its target.
            case 1 -> asm.la(RA, function).jalr(RA, RA, random.nextInt(2));
            case 2 -> compressedJump();
            case 3, 4, 5 -> {
                asm.branch(random.nextInt(8), operand(), operand(), label);
                statement();
                asm.label(label);
            }
            default -> instruction();
        }
    }

    /** Jumps a random distance into a run of {@code c.addi}, whose sum then reveals the distance. */
    private void compressedJump() {
        int funct3 = random.nextInt(8) == 0 ? 5 : 6 + random.nextInt(2);
        int bits = funct3 << 13 | random.nextInt(1 << 10) << 2 | 1 << (2 + random.nextInt(5)) | 1;
        asm.half(bits);
        for (int i = 0; i < (funct3 == 5 ? 1024 : 128); i++) {
            asm.half(A0 << 7 | 1 << 2 | 1);
        }
        record(bits, A0);
    }

    private void instruction() {
        int rd = random.nextInt(16) == 0 ? ZERO : register();
        int common = rd << 7 | random.nextInt(8) << 12;
        // The other widths encode vector accesses, some of which QEMU executes even without the V extension.
        int floatLoad = rd << 7 | (1 + random.nextInt(4)) << 12 | 0x07;
        switch (random.nextInt(18)) {
            case 0, 1 -> emit(common | pick(0x33, 0x3b) | operand() << 15 | operand() << 20 | funct7());
            case 2 -> emit(common | pick(0x13, 0x1b) | operand() << 15 | random.nextInt(64) << 20 | funct7());
            case 3 -> emit(common | pick(0x13, 0x13, 0x1b, 0x17, 0x37) | operand() << 15 | random.nextInt() << 20);
            case 4 -> emit(pick(common | 0x03, common | 0x03, floatLoad) | SP << 15 | random.nextInt(128) << 20);
            case 5 -> asm.s(0x23, random.nextInt(5), operand(), SP, random.nextInt(128));
            case 6 -> asm.s(0x27, 1 + random.nextInt(4), floatOperand(), SP, random.nextInt(128));
            case 7 -> atomic(rd);
            case 8, 9 -> compressed();
            case 10 -> emit(common | 0x73 | register() << 15 | pick(1, 2, 3, 3, 0x300) << 20 | 1 << 12);
            default -> floatingPoint(rd);
        }
    }

    private int funct7() {
        return pick(0, 0, 0, 1, 1, 1, 0x20, random.nextInt(128)) << 25;
    }

    private void atomic(int rd) {
        int width = pick(2, 2, 3, 3, random.nextInt(8));
        int function = pick(1, 2, 2, 3, 4 * random.nextInt(8), 4 * random.nextInt(8), random.nextInt(32));
        int rs2 = function == 2 ? ZERO : operand();
        asm.addi(SCRATCH, SP, 8 * random.nextInt(16));
        asm.r(0x2f, width, function << 2 | random.nextInt(4), rd, SCRATCH, rs2);
        // The store-conditional also ensures that no reservation outlives this case.
        asm.r(0x2f, width, 3 << 2, A3, SCRATCH, register());
        record(function << 27 | width << 12 | 0x2f, rd);
        record(3 << 27 | width << 12 | 0x2f, A3);
    }

    private void compressed() {
        int quadrant = random.nextInt(3);
        int funct3 = random.nextInt(quadrant == 1 ? 5 : 8);
        int bits = funct3 << 13 | random.nextInt(1 << 11) << 2 | quadrant;
        int rd = bits >> 7 & 31;
        if (quadrant == 0) {
            asm.mv(8 + (rd & 7), SP);
            rd = 8 + (bits >> 2 & 7);
        } else if (quadrant == 1 && funct3 == 4) {
            rd = 8 + (rd & 7);
        } else if (rd == RA || rd == OPERANDS || rd == LOG || rd >= SCRATCH || (bits & 0xe07f) == 0x8002) {
            return; // It would destroy a reserved register, or jump.
        }
        asm.half(bits);
        record(bits, rd);
        if (rd == SP) {
            asm.li(SP, BUFFER);
        }
    }

    private void floatingPoint(int rd) {
        int format = random.nextInt(64) == 0 ? 2 + random.nextInt(2) : random.nextInt(2);
        int rs1 = floatOperand();
        int rs2 = floatOperand();
        int rounding = pick(0, 0, 1, 2, 3, 4, 7, 7, random.nextInt(8));
        asm.ld(rs1, OPERANDS, 8 * random.nextInt(OPERAND_WINDOW));
        asm.addi(SCRATCH, ZERO, pick(0, 1, 2, 3, 4, random.nextInt(8)) << 5 | random.nextInt(2));
        asm.i(0x73, 1, ZERO, SCRATCH, 3);
        int opcode = 0x53;
        int function = random.nextInt(32) == 0 ? random.nextInt(32) : pick(FLOAT_FUNCTIONS);
        if (random.nextInt(5) == 0) {
            opcode = 0x43 + 4 * random.nextInt(4);
            function = floatOperand();
            if (random.nextBoolean()) {
                // Use the rounded product as the addend, which cancels all but the rounding error.
                asm.r(0x53, 0, 2 << 2 | format, function, rs1, rs2);
            }
        } else if (function >= 8 && function != 20) {
            rs2 = function == 8 ? pick(1 - (format & 1), random.nextInt(2)) : pick(0, random.nextInt(5));
        }
        boolean hasVariants = opcode == 0x53 && (function == 4 || function == 5 || function == 20 || function >= 28);
        int funct3 = hasVariants ? pick(0, 0, 1, 1, 2, 2, rounding) : rounding;
        emit(function << 27 | format << 25 | rs2 << 20 | rs1 << 15 | funct3 << 12 | rd << 7 | opcode);
    }

    private void emit(int bits) {
        asm.word(bits);
        record(bits, bits >> 7 & 31);
    }

    private void record(int bits, int rd) {
        asm.sd(rd, LOG, 8).s(0x27, 3, rd, LOG, 16).li(SCRATCH, bits).sd(SCRATCH, LOG, 0);
        asm.i(0x73, 2, SCRATCH, ZERO, 3).sb(SCRATCH, LOG, 24).sw(ILLEGAL_COUNT, LOG, 28);
        asm.addi(LOG, LOG, RECORD_BYTES);
    }

    /** Returns a register that usually holds a new operand, and otherwise an earlier result or zero. */
    private int operand() {
        int register = register();
        if (random.nextInt(4) != 0) {
            asm.ld(register, OPERANDS, 8 * random.nextInt(OPERAND_WINDOW));
        }
        return random.nextInt(16) == 0 ? ZERO : register;
    }

    private int floatOperand() {
        int register = register();
        asm.i(0x07, 3, register, OPERANDS, 8 * random.nextInt(OPERAND_WINDOW));
        return register;
    }

    private int register() {
        return 5 + random.nextInt(SCRATCH - 5);
    }

    private int pick(int... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
