package io.pbft.trials.kernel;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.programs.ProgramInstaller;
import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Bytes;
import io.pbft.guest.image.RootFileSystem;
import io.pbft.guest.linux.Guest;
import io.pbft.guest.linux.Image;
import io.pbft.guest.linux.Program;
import io.pbft.guest.linux.SnapshotStorage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs {@code calls.c} as a guest and under QEMU, which passes system calls to the host's kernel, and compares the output. */
@Command(
        name = "guest-calls",
        description = {
            "Compare the guest kernel with Linux on random sequences of system calls.",
            "Downloads QEMU. Requires " + SystemCallsCommand.COMPILER_PACKAGES + "."
        },
        mixinStandardHelpOptions = true)
public final class SystemCallsCommand implements Callable<Integer> {
    static final String COMPILER_PACKAGES = "the Debian packages gcc-riscv64-linux-gnu and libc6-dev-riscv64-cross";

    private static final int STEPS_MAX = 10_000;
    private static final int STEPS_PER_RESTORE = 5;

    @Option(names = "--seeds", description = "Compare this many sequences. Default: ${DEFAULT-VALUE}.")
    int seeds = 200;

    @Option(names = "--calls", description = "Generate this many operations per sequence. Default: ${DEFAULT-VALUE}.")
    int calls = 1000;

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path directory = Files.createTempDirectory("guest-calls");
        try {
            return compare(directory);
        } finally {
            Directories.delete(directory);
        }
    }

    private int compare(Path directory) throws IOException, InterruptedException {
        try (InputStream source = Objects.requireNonNull(getClass().getResourceAsStream("calls.c"))) {
            Files.copy(source, directory.resolve("calls.c"));
        }
        try {
            run(directory, "riscv64-linux-gnu-gcc", "-O1", "-w", "-static", "-pthread", "-o", "calls", "calls.c");
        } catch (IOException e) {
            System.err.println("Cannot compile calls.c. Install " + COMPILER_PACKAGES + ". " + e.getMessage());
            return 2;
        }
        Path emulator = ProgramInstaller.debian("trixie", ProgramInstaller.debianArchitecture(), "qemu-user")
                .resolve("usr/bin/qemu-riscv64");
        Image image = new RootFileSystem()
                .addFile("/calls", 0755, Bytes.copyOf(Files.readAllBytes(directory.resolve("calls"))))
                .toImage();
        int different = 0;
        long lines = 0;
        // Seed 0 selects the fixed scenarios.
        for (int seed = 0; seed <= seeds; seed++) {
            run(directory, emulator.toString(), "./calls", "" + seed, "" + calls);
            List<String> expected = Files.readAllLines(directory.resolve(seed + ".out"));
            List<String> actual = runGuest(image, seed);
            lines += expected.size();
            if (!expected.equals(actual)) {
                different++;
                reportFirstDifference(seed, expected, actual);
            }
        }
        System.out.printf(Locale.ROOT, "%d of %d runs differ (%d results compared).%n", different, seeds + 1, lines);
        return different == 0 ? 0 : 1;
    }

    private static void run(Path directory, String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .inheritIO()
                .start();
        if (Programs.awaitExit(process, Duration.ofSeconds(60)) != 0) {
            throw new IOException(String.join(" ", command) + " failed or did not finish within 60 seconds.");
        }
    }

    /** Runs the program in small steps, and restores it from a snapshot after some of them. */
    private List<String> runGuest(Image image, int seed) {
        SnapshotStorage store = new MapStore();
        Guest guest = Guest.create(image, store);
        long now = System.currentTimeMillis();
        Program program = new Program(List.of("/calls", "" + seed, "" + calls), List.of(), 64 << 20, 64 << 20);
        guest.start(image, program, now, new byte[0]);
        for (int step = 1; guest.exitStatus() == null && step <= STEPS_MAX; step++) {
            now = guest.isRunnable() ? now : guest.deadlineMillis();
            guest.run(100_000, now, new byte[0]);
            if (step % STEPS_PER_RESTORE == 0) {
                guest.snapshot();
                guest = Guest.restore(image, store, guest.processor());
            }
        }
        byte[] output = guest.readFile(seed + ".out", 0, 64 << 20);
        Guest.Exit exit = guest.exitStatus();
        String ending = exit == null ? "The program did not finish." : exit.status() == 0 ? "" : exit.reason();
        return ((output == null ? "" : new String(output, StandardCharsets.UTF_8)) + ending)
                .lines()
                .toList();
    }

    private static void reportFirstDifference(int seed, List<String> expected, List<String> actual) {
        int line = 0;
        while (line < expected.size()
                && line < actual.size()
                && expected.get(line).equals(actual.get(line))) {
            line++;
        }
        System.out.printf(
                Locale.ROOT,
                "Seed %d, line %d:%n  Linux: %s%n  guest: %s%n",
                seed,
                line + 1,
                line < expected.size() ? expected.get(line) : "(end)",
                line < actual.size() ? actual.get(line) : "(end)");
    }
}
