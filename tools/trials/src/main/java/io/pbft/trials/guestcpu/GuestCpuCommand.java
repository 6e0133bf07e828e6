package io.pbft.trials.guestcpu;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.programs.ProgramInstaller;
import io.pbft.guest.cpu.Processor;
import io.pbft.guest.cpu.assembler.BareProcess;
import io.pbft.guest.cpu.assembler.ElfWriter;
import io.pbft.guest.cpu.assembler.RandomProgram;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.zip.CRC32;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs the same generated programs under QEMU, the interpreter and the translator, and compares their output. */
@Command(
        name = "guest-cpu",
        description = "Compare the CPU of guests with qemu-riscv64 on random instructions.",
        mixinStandardHelpOptions = true,
        showDefaultValues = true)
public final class GuestCpuCommand implements Callable<Integer> {
    private static final int PROGRAM_LENGTH = 2000;
    private static final int ROUNDS = 200;
    /** Exactly RV64GC. With a specification before 1.11, QEMU follows an obsolete definition of {@code fmin}. */
    private static final String QEMU_CPU_MODEL =
            "rv64i,priv_spec=v1.12.0,m=true,a=true,f=true,d=true,c=true,zicsr=true,zifencei=true";

    @Option(names = "--programs", description = "Number of programs to generate.")
    private int programs = 50;

    @Option(names = "--seed", description = "Seed of the first program.")
    private long firstSeed = 1;

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path emulator = ProgramInstaller.debian("trixie", ProgramInstaller.debianArchitecture(), "qemu-user")
                .resolve("usr/bin/qemu-riscv64");
        long records = 0;
        int failures = 0;
        for (long seed = firstSeed; seed < firstSeed + programs; seed++) {
            byte[] code = RandomProgram.generate(seed, PROGRAM_LENGTH, ROUNDS);
            byte[] expected = runQemu(emulator, code);
            CRC32 checksum = new CRC32();
            checksum.update(expected);
            System.out.printf(Locale.ROOT, "Seed %d: QEMU's output has the checksum %x%n", seed, checksum.getValue());
            failures += matchesQemu("interpreter", expected, run(code, new Processor(0))) ? 0 : 1;
            failures += matchesQemu("translator", expected, run(code, new Processor(3))) ? 0 : 1;
            records += expected.length / RandomProgram.RECORD_BYTES;
        }
        System.out.printf(
                Locale.ROOT, "Compared %,d results of %d programs. %d runs differed.%n", records, programs, failures);
        return failures == 0 ? 0 : 1;
    }

    private static byte[] run(byte[] code, Processor processor) {
        BareProcess process = new BareProcess(code, RandomProgram.DATA_BYTES);
        while (process.step(processor, Long.MAX_VALUE)) {
            process.memory.takeCharge();
        }
        return process.output();
    }

    private static byte[] runQemu(Path emulator, byte[] code) throws IOException, InterruptedException {
        Path executable = Files.createTempFile("guest-cpu", ".elf");
        Path output = Files.createTempFile("guest-cpu", ".out");
        try {
            Files.write(executable, ElfWriter.executable(code, RandomProgram.DATA_BYTES));
            Files.setPosixFilePermissions(executable, PosixFilePermissions.fromString("rwx------"));
            Process process = new ProcessBuilder(emulator.toString(), "-cpu", QEMU_CPU_MODEL, executable.toString())
                    .redirectOutput(output.toFile())
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            int exit = Programs.awaitExit(process, Duration.ofMinutes(1));
            if (exit != 0) {
                throw new IOException(emulator + " failed with status " + exit);
            }
            return Files.readAllBytes(output);
        } finally {
            Files.delete(executable);
            Files.delete(output);
        }
    }

    private static boolean matchesQemu(String engine, byte[] expected, byte[] actual) {
        int mismatch = Arrays.mismatch(expected, actual);
        if (mismatch >= 0) {
            int record = mismatch / RandomProgram.RECORD_BYTES;
            System.out.printf(
                    Locale.ROOT,
                    "  The %s differs in record %d (instruction, x, f, illegal count and fcsr):%n",
                    engine,
                    record);
            System.out.printf(
                    Locale.ROOT, "    QEMU %s%n    pbft %s%n", describe(expected, record), describe(actual, record));
        }
        return mismatch < 0;
    }

    private static String describe(byte[] output, int record) {
        int start = record * RandomProgram.RECORD_BYTES;
        ByteBuffer in = ByteBuffer.wrap(Arrays.copyOfRange(output, start, start + RandomProgram.RECORD_BYTES))
                .order(ByteOrder.LITTLE_ENDIAN);
        return String.format(
                Locale.ROOT, "%08x %016x %016x %016x", (int) in.getLong(), in.getLong(), in.getLong(), in.getLong());
    }
}
