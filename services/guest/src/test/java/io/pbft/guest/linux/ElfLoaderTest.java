package io.pbft.guest.linux;

import static io.pbft.guest.cpu.assembler.Assembler.A0;
import static io.pbft.guest.cpu.assembler.Assembler.A1;
import static io.pbft.guest.cpu.assembler.Assembler.A2;
import static io.pbft.guest.cpu.assembler.Assembler.SP;
import static io.pbft.guest.cpu.assembler.ElfWriter.DATA_ADDRESS;
import static io.pbft.guest.linux.TestProcess.SEED;
import static io.pbft.guest.linux.TestProcess.START_MILLIS;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.cpu.assembler.Assembler;
import io.pbft.guest.cpu.assembler.ElfWriter;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class ElfLoaderTest {
    private static final int SECOND_SEGMENT = 64 + 56;

    private static Guest run(Image image, List<String> argv) {
        Guest guest = Guest.create(image, new TestGuests.MapStore());
        guest.start(image, new Program(argv, List.of("NAME=value"), 8 << 20, 0), START_MILLIS, SEED);
        guest.run(5_000, START_MILLIS, SEED);
        return guest;
    }

    private static Guest.Exit exitOf(byte[] executable) {
        return run(TestGuests.image(executable), List.of(TestGuests.PATH)).exitStatus();
    }

    private static ByteBuffer edit(byte[] executable) {
        return ByteBuffer.wrap(executable).order(ByteOrder.LITTLE_ENDIAN);
    }

    @Test
    void argumentsAndEnvironmentAreOnTheStack() {
        Assembler code = new Assembler()
                .ld(A1, SP, 16)
                .li(A2, 14)
                .syscall(64, 1)
                .ld(A0, SP, 0)
                .syscall(94);
        Guest guest = run(TestGuests.image(TestGuests.executable(code)), List.of(TestGuests.PATH, "one"));
        assertThat(guest.log()).asString(ISO_8859_1).isEqualTo("one\0NAME=value");
        assertThat(guest.exitStatus().status()).isEqualTo(2);
    }

    @Test
    void interpreterRunsInsteadOfTheExecutable() {
        byte[] interpreter = TestGuests.executable(new Assembler().syscall(94, 7));
        edit(interpreter).putShort(16, (short) 3);
        byte[] executable = TestGuests.executable(new Assembler().string("/ld"));
        edit(executable).putShort(16, (short) 3).putInt(SECOND_SEGMENT, 3);
        edit(executable).putLong(SECOND_SEGMENT + 8, ElfWriter.CODE_OFFSET).putLong(SECOND_SEGMENT + 32, 4);
        Image image = TestGuests.image(Map.of(TestGuests.PATH, executable, "/ld", interpreter));
        assertThat(run(image, List.of(TestGuests.PATH)).exitStatus().status()).isEqualTo(7);
        assertThat(exitOf(executable).reason()).startsWith("Cannot load /ld because the image has no such file");
    }

    @Test
    void unusableProgramsAreExplained() {
        byte[] amd64 = TestGuests.endlessLoop();
        amd64[18] = 62;
        assertThat(exitOf(amd64).reason()).contains("different architecture");
        assertThat(exitOf("#!/bin/sh\n".getBytes(ISO_8859_1)).reason()).contains("not an ELF file");
        assertThat(exitOf(Arrays.copyOf(TestGuests.endlessLoop(), 200)).reason())
                .contains("truncated");
        Image image = TestGuests.image(TestGuests.endlessLoop());
        assertThat(run(image, List.of()).exitStatus().reason()).contains("no command");
        assertThat(run(image, List.of("/etc")).exitStatus().reason()).contains("not a regular file");
    }

    @Test
    void guestCannotMakeItsRestartExpensive() {
        ByteBuffer header = edit(Arrays.copyOf(TestGuests.endlessLoop(), 4096)).putShort(56, (short) 64);
        for (int at = 64; at < 64 + 64 * 56; at += 56) {
            header.position(at)
                    .putLong(1)
                    .putLong(0)
                    .putLong(DATA_ADDRESS)
                    .putLong(0)
                    .putLong(1 << 20)
                    .putLong(1 << 20);
        }
        TestProcess process = new TestProcess();
        process.writeFile(TestGuests.PATH, ISO_8859_1.decode(header.clear()).toString());
        process.call(TestProcess.Call.TRUNCATE, TestGuests.PATH, 1 << 20);
        process.restart();
        assertThat(process.guest.exitStatus().reason()).contains("too large");
    }

    @Test
    void mutatedExecutablesFailOnlyInsideTheGuest() {
        long[] extremes = {0, 1, 3, -1, 4095, 1L << 31, 1L << 37, (1L << 38) - 4096, Long.MAX_VALUE, Long.MIN_VALUE};
        Random random = new Random(1);
        Guest guest = Guest.create(TestGuests.image(new byte[0]), new TestGuests.MapStore());
        Set<Integer> statuses = new TreeSet<>();
        for (int i = 0; i < 2000; i++) {
            byte[] executable = TestGuests.executable(new Assembler().syscall(94, 0));
            executable[16] = (byte) (2 + random.nextInt(2));
            for (int edits = 1 + random.nextInt(3); edits > 0; edits--) {
                if (random.nextBoolean()) {
                    executable[random.nextInt(SECOND_SEGMENT + 56)] = (byte) random.nextInt();
                } else {
                    edit(executable).putLong(24 + 8 * random.nextInt(19), extremes[random.nextInt(extremes.length)]);
                }
            }
            guest.start(TestGuests.image(executable), TestGuests.PROGRAM, START_MILLIS, SEED);
            guest.run(5_000, START_MILLIS, SEED);
            statuses.add(guest.exitStatus() == null ? -1 : guest.exitStatus().status());
        }
        assertThat(statuses).contains(0, 127, 139);
    }
}
