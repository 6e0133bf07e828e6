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
    public static final int ILLEGAL_COUNT_REGISTER = 30;

    private static final int OPERANDS_REGISTER = 3;
    private static final int LOG_REGISTER = 4;
    private static final int SCRATCH_REGISTER = 29;
    private static final int ROUNDS_REGISTER = 31;
    /** Straddles a page boundary, and leaves room below it for signal frames. */
    private static final long BUFFER_ADDRESS = ElfWriter.DATA_ADDRESS + 0x8000 - 64;

    private static final int BUFFER_BYTES = 1024;
    private static final long LOG_START = ElfWriter.DATA_ADDRESS + 0x1_0000;
    private static final int OPERAND_WINDOW = 256;
    private static final int FUNCTION_COUNT = 4;
    private static final int[] FLOAT_FUNCTIONS = {0, 0, 1, 1, 2, 2, 3, 3, 4, 5, 8, 8, 11, 20, 24, 24, 26, 26, 28, 30};

    private final Random random;
    private final Assembler asm = new Assembler();
    private int labelCount;

    private RandomProgram(long seed) {
        random = new Random(seed);
    }

    /** Returns code that runs {@code length} random instructions {@code rounds} times, with new operands each time. */
    public static byte[] generate(long seed, int length, int rounds) {
        return new RandomProgram(seed).program(length, rounds);
    }

    private byte[] program(int length, int rounds) {
        asm.li(SP, BUFFER_ADDRESS)
                .li(LOG_REGISTER, LOG_START)
                .li(ROUNDS_REGISTER, rounds)
                .la(OPERANDS_REGISTER, "operands");
        asm.li(A1, ElfWriter.DATA_ADDRESS)
                .la(A0, "handler")
                .sd(A0, A1, 0)
                .li(A2, 0)
                .li(A3, 8)
                .syscall(134, 4);
        asm.label("round");
        for (int i = 0; i < length; i++) {
            emitStatement();
        }
        asm.addi(OPERANDS_REGISTER, OPERANDS_REGISTER, 8)
                .addi(ROUNDS_REGISTER, ROUNDS_REGISTER, -1)
                .beq(ROUNDS_REGISTER, ZERO, "end")
                .j("round");
        asm.label("end").li(A1, LOG_START).sub(A2, LOG_REGISTER, A1).syscall(64, 1);
        asm.syscall(64, 1, BUFFER_ADDRESS, BUFFER_BYTES).syscall(93, 0);
        for (int i = 0; i < FUNCTION_COUNT; i++) {
            asm.label("function" + i);
            emitInstruction();
            emitInstruction();
            asm.ret();
        }
        signalHandler();
        asm.align(8).label("operands");
        for (int i = 0; i < OPERAND_WINDOW + rounds; i++) {
            asm.doubleWord(RandomOperands.next(random));
        }
        return asm.assemble();
    }

    /** The saved program counter is at offset 176 of the context, and the registers follow it. */
    private void signalHandler() {
        int count = 176 + 8 * ILLEGAL_COUNT_REGISTER;
        asm.label("handler").ld(A0, A2, count).addi(A0, A0, 1).sd(A0, A2, count);
        asm.ld(A0, A2, 176).lbu(A1, A0, 0).andi(A1, A1, 3).addi(A1, A1, -3).bne(A1, ZERO, "compressed");
        asm.addi(A0, A0, 2).label("compressed").addi(A0, A0, 2).sd(A0, A2, 176).ret();
    }

    private void emitStatement() {
        String function = "function" + random.nextInt(FUNCTION_COUNT);
        String label = "skip" + labelCount++;
        switch (random.nextInt(24)) {
            case 0 -> asm.call(function);
            // An indirect call ignores the lowest bit of its target.
            case 1 -> asm.la(RA, function).jalr(RA, RA, random.nextInt(2));
            case 2 -> compressedJump();
            case 3, 4, 5 -> {
                asm.branch(random.nextInt(8), loadOperand(), loadOperand(), label);
                emitStatement();
                asm.label(label);
            }
            default -> emitInstruction();
        }
    }

    /** Jumps a random distance into a run of {@code c.addi}, whose sum then reveals the distance. */
    private void compressedJump() {
        int funct3 = random.nextInt(8) == 0 ? 5 : 6 + random.nextInt(2);
        int bits = funct3 << 13 | random.nextInt(1 << 10) << 2 | 1 << (2 + random.nextInt(5)) | 1;
        asm.halfWord(bits);
        for (int i = 0; i < (funct3 == 5 ? 1024 : 128); i++) {
            asm.halfWord(A0 << 7 | 1 << 2 | 1);
        }
        emitResultRecord(bits, A0);
    }

    private void emitInstruction() {
        int rd = random.nextInt(16) == 0 ? ZERO : randomRegister();
        int common = rd << 7 | random.nextInt(8) << 12;
        // The other widths encode vector accesses, some of which QEMU executes even without the V extension.
        int floatLoad = rd << 7 | (1 + random.nextInt(4)) << 12 | 0x07;
        switch (random.nextInt(18)) {
            case 0, 1 -> emit(common | pick(0x33, 0x3b) | loadOperand() << 15 | loadOperand() << 20 | funct7());
            case 2 -> emit(common | pick(0x13, 0x1b) | loadOperand() << 15 | random.nextInt(64) << 20 | funct7());
            case 3 -> emit(common | pick(0x13, 0x13, 0x1b, 0x17, 0x37) | loadOperand() << 15 | random.nextInt() << 20);
            case 4 -> emit(pick(common | 0x03, common | 0x03, floatLoad) | SP << 15 | random.nextInt(128) << 20);
            case 5 -> asm.sType(0x23, random.nextInt(5), loadOperand(), SP, random.nextInt(128));
            case 6 -> asm.sType(0x27, 1 + random.nextInt(4), loadFloatOperand(), SP, random.nextInt(128));
            case 7 -> emitAtomic(rd);
            case 8, 9 -> emitCompressed();
            case 10 -> emit(common | 0x73 | randomRegister() << 15 | pick(1, 2, 3, 3, 0x300) << 20 | 1 << 12);
            default -> emitFloatingPoint(rd);
        }
    }

    private int funct7() {
        return pick(0, 0, 0, 1, 1, 1, 0x20, random.nextInt(128)) << 25;
    }

    private void emitAtomic(int rd) {
        int width = pick(2, 2, 3, 3, random.nextInt(8));
        int function = pick(1, 2, 2, 3, 4 * random.nextInt(8), 4 * random.nextInt(8), random.nextInt(32));
        int rs2 = function == 2 ? ZERO : loadOperand();
        asm.addi(SCRATCH_REGISTER, SP, 8 * random.nextInt(16));
        asm.rType(0x2f, width, function << 2 | random.nextInt(4), rd, SCRATCH_REGISTER, rs2);
        // The store-conditional also ensures that no reservation outlives this case.
        asm.rType(0x2f, width, 3 << 2, A3, SCRATCH_REGISTER, randomRegister());
        emitResultRecord(function << 27 | width << 12 | 0x2f, rd);
        emitResultRecord(3 << 27 | width << 12 | 0x2f, A3);
    }

    private void emitCompressed() {
        int quadrant = random.nextInt(3);
        int funct3 = random.nextInt(quadrant == 1 ? 5 : 8);
        int bits = funct3 << 13 | random.nextInt(1 << 11) << 2 | quadrant;
        int rd = bits >> 7 & 31;
        if (quadrant == 0) {
            asm.mv(8 + (rd & 7), SP);
            rd = 8 + (bits >> 2 & 7);
        } else if (quadrant == 1 && funct3 == 4) {
            rd = 8 + (rd & 7);
        } else if (rd == RA
                || rd == OPERANDS_REGISTER
                || rd == LOG_REGISTER
                || rd >= SCRATCH_REGISTER
                || (bits & 0xe07f) == 0x8002) {
            return; // It would destroy a reserved register, or jump.
        }
        asm.halfWord(bits);
        emitResultRecord(bits, rd);
        if (rd == SP) {
            asm.li(SP, BUFFER_ADDRESS);
        }
    }

    private void emitFloatingPoint(int rd) {
        int format = random.nextInt(64) == 0 ? 2 + random.nextInt(2) : random.nextInt(2);
        int rs1 = loadFloatOperand();
        int rs2 = loadFloatOperand();
        int rounding = pick(0, 0, 1, 2, 3, 4, 7, 7, random.nextInt(8));
        asm.ld(rs1, OPERANDS_REGISTER, 8 * random.nextInt(OPERAND_WINDOW));
        asm.addi(SCRATCH_REGISTER, ZERO, pick(0, 1, 2, 3, 4, random.nextInt(8)) << 5 | random.nextInt(2));
        asm.iType(0x73, 1, ZERO, SCRATCH_REGISTER, 3);
        int opcode = 0x53;
        int function = random.nextInt(32) == 0 ? random.nextInt(32) : pick(FLOAT_FUNCTIONS);
        if (random.nextInt(5) == 0) {
            opcode = 0x43 + 4 * random.nextInt(4);
            function = loadFloatOperand();
            if (random.nextBoolean()) {
                // Use the rounded product as the addend, which cancels all but the rounding error.
                asm.rType(0x53, 0, 2 << 2 | format, function, rs1, rs2);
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
        emitResultRecord(bits, bits >> 7 & 31);
    }

    private void emitResultRecord(int bits, int rd) {
        asm.sd(rd, LOG_REGISTER, 8)
                .sType(0x27, 3, rd, LOG_REGISTER, 16)
                .li(SCRATCH_REGISTER, bits)
                .sd(SCRATCH_REGISTER, LOG_REGISTER, 0);
        asm.iType(0x73, 2, SCRATCH_REGISTER, ZERO, 3)
                .sb(SCRATCH_REGISTER, LOG_REGISTER, 24)
                .sw(ILLEGAL_COUNT_REGISTER, LOG_REGISTER, 28);
        asm.addi(LOG_REGISTER, LOG_REGISTER, RECORD_BYTES);
    }

    /** Returns a register that usually holds a new operand, and otherwise an earlier result or zero. */
    private int loadOperand() {
        int register = randomRegister();
        if (random.nextInt(4) != 0) {
            asm.ld(register, OPERANDS_REGISTER, 8 * random.nextInt(OPERAND_WINDOW));
        }
        return random.nextInt(16) == 0 ? ZERO : register;
    }

    private int loadFloatOperand() {
        int register = randomRegister();
        asm.iType(0x07, 3, register, OPERANDS_REGISTER, 8 * random.nextInt(OPERAND_WINDOW));
        return register;
    }

    private int randomRegister() {
        return 5 + random.nextInt(SCRATCH_REGISTER - 5);
    }

    private int pick(int... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
