package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.A2;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;
import static io.pbft.guest.cpu.assembler.ElfWriter.CODE_ADDRESS;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.BareProcess;
import io.pbft.guest.cpu.assembler.RandomProgram;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The parameter of most tests is the translation threshold: 0 interprets, and 1 translates immediately. */
class ProcessorTest {
    @Test
    void randomProgramPrintsWhatItPrintsUnderQemu() {
        // "tools/trials/run guest-cpu --programs 1" prints the checksum of QEMU's output for this program.
        BareProcess process = new BareProcess(RandomProgram.generate(1, 2000, 200), RandomProgram.DATA_BYTES);
        Processor processor = new Processor(0);
        while (process.step(processor, Long.MAX_VALUE)) {
            process.memory.takeCharge();
        }
        CRC32 checksum = new CRC32();
        checksum.update(process.output());
        assertThat(Long.toHexString(checksum.getValue())).isEqualTo("53d5a713");
    }

    @Test
    void anyBitPatternDecodesToValidRegisters() {
        Random random = new Random(1);
        assertThat(IntStream.concat(IntStream.range(0, 1 << 16), random.ints(1_000_000))
                        .mapToObj(Decoder::decode)
                        .filter(i -> i.rd() <= 0 || i.rd() > Hart.DISCARD_REGISTER || ((i.rs1() | i.rs2()) & ~63) != 0))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void endlessLoopIsPreemptedAtItsBackwardJump(int threshold) {
        BareProcess process = process(
                new Assembler().label("loop").addi(A0, A0, 1).addi(A1, A1, 1).j("loop"));
        Processor processor = new Processor(threshold);

        assertThat(processor.run(process.hart, process.memory, 1000, 0)).isEqualTo(Trap.PREEMPTED);
        assertThat(processor.executedInstructions()).isEqualTo(1001);
        assertThat(process.hart.get(A0)).isEqualTo(334);
        assertThat(process.hart.pc()).isEqualTo(CODE_ADDRESS + 8);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void codeWithoutJumpsIsPreemptedAtTheNextPage(int threshold) {
        Assembler asm = new Assembler().halfWord(1);
        for (int i = 0; i < 3000; i++) {
            asm.addi(A0, A0, 1);
        }
        BareProcess process = process(asm);

        assertThat(new Processor(threshold).run(process.hart, process.memory, 10, 0))
                .isEqualTo(Trap.PREEMPTED);
        assertThat(process.hart.pc()).isEqualTo(CODE_ADDRESS + Memory.PAGE_SIZE + 2);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void runEndsWhenDirtyPagesHaveUsedTheBudget(int threshold) {
        BareProcess process = process(new Assembler()
                .li(A0, DATA_ADDRESS)
                .li(A1, 4096)
                .label("loop")
                .sd(A1, A0, 0)
                .add(A0, A0, A1)
                .j("loop"));

        Trap trap = new Processor(threshold).run(process.hart, process.memory, 10 * Memory.DIRTY_PAGE_CHARGE, 0);

        assertThat(trap).isEqualTo(Trap.PREEMPTED);
        assertThat(process.memory.dirtyBytes()).isEqualTo(10 * Memory.PAGE_SIZE);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void runEndsWhenFloatingPointHasUsedTheBudget(int threshold) {
        BareProcess process = process(new Assembler()
                .label("loop")
                .rType(0x53, 0, 3 << 2 | 1, 1, 2, 3)
                .j("loop"));
        process.memory.takeCharge();
        Processor processor = new Processor(threshold);

        assertThat(processor.run(process.hart, process.memory, 1000L * Processor.FLOAT_CHARGE, 0))
                .isEqualTo(Trap.PREEMPTED);
        assertThat(processor.executedInstructions()).isEqualTo(2000);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void faultingInstructionHasNoEffect(int threshold) {
        expectTrap(threshold, new Assembler().ld(A0, A1, 0), 8, Trap.UNMAPPED, 8);
        expectTrap(
                threshold,
                new Assembler().ld(A0, A1, 0),
                DATA_ADDRESS + (1L << 40),
                Trap.UNMAPPED,
                DATA_ADDRESS + (1L << 40));
        expectTrap(threshold, new Assembler().ld(A0, A1, 0), -1, Trap.UNMAPPED, -1);
        expectTrap(threshold, new Assembler().sd(A0, A1, 0), CODE_ADDRESS, Trap.FORBIDDEN, CODE_ADDRESS);
        expectTrap(
                threshold,
                new Assembler().rType(0x2f, 3, 0, A0, A1, A0),
                DATA_ADDRESS + 4,
                Trap.MISALIGNED,
                DATA_ADDRESS + 4);
        expectTrap(threshold, new Assembler().word(0), 0, Trap.ILLEGAL_INSTRUCTION, CODE_ADDRESS + 4);
        expectTrap(threshold, new Assembler().word(0x10_0073), 0, Trap.BREAKPOINT, CODE_ADDRESS + 4);
    }

    private static void expectTrap(int threshold, Assembler instruction, long operand, Trap trap, long address) {
        BareProcess process = process(new Assembler().li(A0, 7).bytes(instruction.assemble()));
        process.hart.set(A1, operand);
        Processor processor = new Processor(threshold);

        assertThat(processor.run(process.hart, process.memory, 100, 0)).isEqualTo(trap);
        assertThat(processor.trapAddress()).isEqualTo(address);
        assertThat(processor.executedInstructions()).isEqualTo(1);
        assertThat(process.hart.pc()).isEqualTo(CODE_ADDRESS + 4);
        assertThat(process.hart.get(A0)).isEqualTo(7);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void timeRegisterAdvancesWithEachInstruction(int threshold) {
        BareProcess process = process(new Assembler()
                .li(A1, 1)
                .li(A1, 2)
                .iType(0x73, 2, A0, ZERO, 0xc01 - 4096)
                .ecall());
        new Processor(threshold).run(process.hart, process.memory, 100, 5000);
        assertThat(process.hart.get(A0)).isEqualTo(5002);
    }

    @Test
    void storeConditionalFailsInALaterRun() {
        Assembler asm = new Assembler()
                .li(A1, DATA_ADDRESS)
                .rType(0x2f, 3, 2 << 2, A0, A1, ZERO)
                .ecall();
        BareProcess process = process(asm.rType(0x2f, 3, 3 << 2, A2, A1, A1).ecall());
        Processor processor = new Processor();
        processor.run(process.hart, process.memory, 100, 0);
        processor.run(process.hart, process.memory, 100, 0);

        assertThat(process.hart.get(A2)).isEqualTo(1);
        assertThat(process.memory.readLong(DATA_ADDRESS)).isZero();
    }

    @Test
    void restoredHartHasAllRegisters() {
        Hart hart = new Hart();
        for (int i = 0; i < 32; i++) {
            hart.set(i, 100 + i);
            hart.setFloatBits(i, -i);
        }
        hart.setPc(CODE_ADDRESS);
        hart.setFcsr(0xe1);

        Hart restored = Hart.restore(hart.save());

        assertThat(restored.registers).startsWith(0, 101).contains(131, -31);
        assertThat(restored.pc()).isEqualTo(CODE_ADDRESS);
        assertThat(restored.fcsr()).isEqualTo(0xe1);
    }

    private static BareProcess process(Assembler asm) {
        return new BareProcess(asm.assemble(), 1 << 20);
    }
}
