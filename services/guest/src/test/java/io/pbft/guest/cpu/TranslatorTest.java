package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.RA;
import static io.pbft.guest.cpu.assembler.Assembler.SP;
import static io.pbft.guest.cpu.assembler.Assembler.ZERO;
import static io.pbft.guest.cpu.assembler.ElfWriter.CODE_ADDRESS;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.BareProcess;
import io.pbft.guest.cpu.assembler.RandomProgram;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TranslatorTest {
    private final Processor interpreting = new Processor(0);

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void translationEvictionAndRestoreDoNotChangeRandomPrograms(int seed) {
        byte[] code = RandomProgram.generate(seed, 250, 20);
        BareProcess expected = new BareProcess(code, RandomProgram.DATA_BYTES);
        BareProcess actual = new BareProcess(code, RandomProgram.DATA_BYTES);
        Processor translating = new Processor(seed);
        Random random = new Random(seed);
        for (boolean running = true; running; ) {
            long budget = 1L + random.nextInt(1 << random.nextInt(14));
            running = expected.step(interpreting, budget);
            actual.step(translating, budget);
            assertThat(state(actual, translating)).isEqualTo(state(expected, interpreting));
            if (random.nextInt(100) == 0) {
                actual.memory.evictCleanPages();
            } else if (random.nextInt(100) == 0) {
                byte[] saved = actual.memory.snapshot(actual);
                assertThat(saved).isEqualTo(expected.memory.snapshot(expected));
                actual.memory = Memory.restore(actual, saved);
            }
        }
        assertThat(actual.output()).hasSizeGreaterThan(100_000).isEqualTo(expected.output());
        assertThat(translating.translationCount()).isGreaterThan(20);
        assertThat(translating.translationFailures()).isZero();
    }

    @Test
    void failedTranslationsDoNotChangeResults() {
        byte[] code = RandomProgram.generate(1, 250, 20);
        BareProcess expected = new BareProcess(code, RandomProgram.DATA_BYTES);
        BareProcess actual = new BareProcess(code, RandomProgram.DATA_BYTES);
        Random random = new Random(1);
        Processor failing = new Processor(1, graph -> switch (random.nextInt(4)) {
            case 0 -> throw new IllegalStateException("injected");
            case 1 -> throw new VerifyError("injected");
            case 2 -> throw Fault.ILLEGAL;
            default -> Translator.translate(graph);
        });
        for (boolean running = true; running; ) {
            running = expected.step(interpreting, 1000);
            actual.step(failing, 1000);
            assertThat(state(actual, failing)).isEqualTo(state(expected, interpreting));
        }
        assertThat(actual.output()).isEqualTo(expected.output());
        assertThat(failing.translationCount()).isGreaterThan(20);
        assertThat(failing.translationFailures()).isBetween(100L, 2L * TranslationCache.TRANSLATION_BURST_MAX);
    }

    @Test
    void storageFailureDuringTranslationIsNotHidden() {
        StorageFailure failure = new StorageFailure("injected", new IOException());
        Processor processor = new Processor(1, graph -> {
            throw failure;
        });
        BareProcess process = new BareProcess(new Assembler().ecall().assemble(), 1 << 16);
        assertThatThrownBy(() -> process.step(processor, 10)).isSameAs(failure);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void randomBytesTrapIdenticallyInBothEngines(int seed) {
        Random random = new Random(seed);
        Assembler asm = new Assembler();
        for (int i = 0; i < 3000; i++) {
            int bits = random.nextInt();
            while (Decoder.decode(bits).op() == Op.ILLEGAL && random.nextInt(20) != 0) {
                bits = random.nextInt();
            }
            if (Instruction.isCompressed(bits)) {
                asm.halfWord(bits);
            } else {
                asm.word(bits);
            }
        }
        byte[] code = asm.assemble();
        BareProcess expected = new BareProcess(code, 1 << 16);
        BareProcess actual = new BareProcess(code, 1 << 16);
        Processor translating = new Processor(2);
        for (int run = 0; run < 3000; run++) {
            long pc = CODE_ADDRESS + 62L * random.nextInt(code.length / 62);
            for (int register = 1; register < 32; register++) {
                long value = (random.nextInt(4) == 0 ? CODE_ADDRESS : DATA_ADDRESS) + random.nextInt(1 << 13);
                expected.hart.set(register, value);
                actual.hart.set(register, value);
            }
            expected.hart.setPc(pc);
            actual.hart.setPc(pc);
            compareRun(expected, actual, translating, random.nextInt(40));
        }
        assertThat(translating.translationCount()).isGreaterThan(100);
    }

    /** The bases lie near the boundaries between writable, read-only and unmapped pages, and are sometimes misaligned. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void accessesWithACommonBaseHaveTheSameEffectsAndCharges(int seed) {
        Random random = new Random(seed);
        int functionBytes = 64;
        Assembler asm = new Assembler();
        for (int function = 0; function < 100; function++) {
            for (int i = 0; i < 12; i++) {
                randomAccess(asm, random);
            }
            asm.ecall().align(functionBytes);
        }
        BareProcess expected = new BareProcess(asm.assemble(), 1 << 16);
        BareProcess actual = new BareProcess(asm.assemble(), 1 << 16);
        Processor translating = new Processor(1);
        for (int run = 0; run < 5_000; run++) {
            long base =
                    DATA_ADDRESS + 4096L * random.nextInt(4) + (random.nextInt(-300, 300) & (run % 4 == 0 ? -1 : -8));
            long pc = CODE_ADDRESS + (long) functionBytes * random.nextInt(100);
            for (BareProcess process : List.of(expected, actual)) {
                process.memory.protect(DATA_ADDRESS + 2 * 4096, 4096, run % 50 < 25 ? Memory.READ : Memory.WRITE);
                process.hart.set(SP, base);
                process.hart.set(A0, base * 0x9e37_79b9_7f4a_7c15L);
                process.hart.setPc(pc);
            }
            compareRun(expected, actual, translating, 100);
            if (run % 10 == 0) {
                assertThat(actual.memory.snapshot(actual)).isEqualTo(expected.memory.snapshot(expected));
                expected.storedPages.forEach((page, content) ->
                        assertThat(actual.storedPages.get(page)).isEqualTo(content));
            }
        }
        assertThat(translating.translationCount()).isEqualTo(100);
    }

    private static void randomAccess(Assembler asm, Random random) {
        int width = random.nextInt(4);
        int offset = random.nextInt(-100, 100) & (random.nextInt(20) == 0 ? -1 : -(1 << width));
        int register = random.nextInt(30) == 0 ? SP : A0 + random.nextInt(3);
        switch (random.nextInt(5)) {
            case 0 -> asm.addi(register, register, 8);
            case 1, 2 -> asm.sType(0x23, width, register, SP, offset);
            default -> asm.iType(0x03, width < 3 && random.nextBoolean() ? width + 4 : width, register, SP, offset);
        }
    }

    /** The branch enters the middle of an instruction, and that path rejoins the main path when the region is full. */
    @Test
    void generatedMethodStaysSmallEnoughToBeCompiled() {
        for (int count = 370; count < 390; count++) {
            Assembler asm = new Assembler().word(0x0000_0363); // beq zero, zero, +6
            for (int i = 0; i < count; i++) {
                asm.add(A0, 2, 16);
            }
            BareProcess process = new BareProcess(asm.ret().assemble(), 1 << 16);
            assertThat(Translator.generate(new FlowGraph(process.memory, CODE_ADDRESS, block -> true)))
                    .hasSizeLessThan(8_000);
        }
    }

    @Test
    void deepRecursionNeedsNoDeepJavaStack() {
        Assembler asm = new Assembler()
                .li(SP, DATA_ADDRESS + (1 << 20))
                .li(A0, 100_000)
                .call("sum")
                .ecall();
        asm.label("sum").beq(A0, ZERO, "done").add(A1, A1, A0).addi(A0, A0, -1);
        asm.addi(SP, SP, -8)
                .sd(RA, SP, 0)
                .call("sum")
                .ld(RA, SP, 0)
                .addi(SP, SP, 8)
                .label("done")
                .ret();
        BareProcess actual = new BareProcess(asm.assemble(), 1 << 20);
        compareRun(new BareProcess(asm.assemble(), 1 << 20), actual, new Processor(2), 10_000_000);
        assertThat(actual.hart.get(A1)).isEqualTo(5_000_050_000L);
    }

    @Test
    void changedCodeReplacesItsTranslation() {
        Processor processor = new Processor(1);
        BareProcess process = new BareProcess(new byte[0], 1 << 16);
        for (int value : new int[] {1, 2, 2}) {
            byte[] code = new Assembler().li(A0, value).ecall().assemble();
            process.memory.protect(CODE_ADDRESS, Memory.PAGE_SIZE, Memory.WRITE);
            process.memory.write(CODE_ADDRESS, code, 0, code.length);
            process.memory.protect(CODE_ADDRESS, Memory.PAGE_SIZE, Memory.EXECUTE);
            process.hart.setPc(CODE_ADDRESS);
            assertThat(processor.run(process.hart, process.memory, 100, 0)).isEqualTo(Trap.SYSTEM_CALL);
            assertThat(process.hart.get(A0)).isEqualTo(value);
        }
        assertThat(processor.translationCount()).as("unchanged code is reused").isEqualTo(2);

        process.memory.protect(CODE_ADDRESS, Memory.PAGE_SIZE, Memory.READ);
        process.hart.setPc(CODE_ADDRESS);
        assertThat(processor.run(process.hart, process.memory, 100, 0)).isEqualTo(Trap.FORBIDDEN);
    }

    @Test
    void selfModifyingCodeSeesEachWriteAndIsNotTranslated() {
        // Each round increments the immediate of the instruction that follows the store.
        Assembler asm = new Assembler().la(SP, "patched").li(RA, 1 << 20);
        asm.label("loop")
                .lw(A1, SP, 0)
                .add(A1, A1, RA)
                .sw(A1, SP, 0)
                .label("patched")
                .addi(A0, A0, 0);
        asm.srli(A1, A1, 20).addi(A1, A1, -100).bne(A1, ZERO, "loop").ecall();
        BareProcess process = new BareProcess(asm.assemble(), 1 << 16);
        process.memory.protect(CODE_ADDRESS, Memory.PAGE_SIZE, Memory.WRITE | Memory.EXECUTE);
        Processor processor = new Processor(1);

        assertThat(processor.run(process.hart, process.memory, 10_000, 0)).isEqualTo(Trap.SYSTEM_CALL);
        assertThat(process.hart.get(A0)).isEqualTo(5050);
        assertThat(processor.translationCount()).isZero();
    }

    @Test
    void guestMustExecuteInstructionsToEarnTranslations() {
        Assembler asm = new Assembler();
        for (int i = 0; i < 2000; i++) {
            asm.ecall();
        }
        BareProcess process = new BareProcess(asm.assemble(), 1 << 16);
        Processor processor = new Processor(1);
        for (int i = 0; i < 2000; i++) {
            assertThat(processor.run(process.hart, process.memory, 10, 0)).isEqualTo(Trap.SYSTEM_CALL);
        }
        assertThat(processor.translationCount()).isEqualTo(TranslationCache.TRANSLATION_BURST_MAX);
    }

    private void compareRun(BareProcess expected, BareProcess actual, Processor translating, long budget) {
        Trap trap = interpreting.run(expected.hart, expected.memory, budget, 1000);
        assertThat(translating.run(actual.hart, actual.memory, budget, 1000)).isEqualTo(trap);
        assertThat(state(actual, translating)).isEqualTo(state(expected, interpreting));
        assertThat(translating.translationFailures()).isZero();
    }

    private static List<Object> state(BareProcess process, Processor processor) {
        return List.of(
                processor.executedInstructions(),
                processor.trapAddress(),
                process.memory.takeCharge(),
                Arrays.toString(process.hart.save()));
    }
}
