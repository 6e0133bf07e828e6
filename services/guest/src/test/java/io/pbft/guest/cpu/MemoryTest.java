package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Memory.EXECUTE;
import static io.pbft.guest.cpu.Memory.READ;
import static io.pbft.guest.cpu.Memory.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.guest.cpu.assembler.BareProcess;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class MemoryTest {
    private static final long PAGE = Memory.PAGE_SIZE;

    private final BareProcess store = store();
    private final Memory memory = new Memory(store, 4 * PAGE);

    /** Returns a page store with a file in which each byte of page {@code i} is {@code i + 1}. */
    private static BareProcess store() {
        byte[] file = new byte[8 * Memory.PAGE_SIZE];
        for (int i = 0; i < file.length; i++) {
            file[i] = (byte) (i / PAGE + 1);
        }
        return new BareProcess(file, 0);
    }

    @Test
    void limitCountsWrittenPagesWhetherOrNotTheyAreLoaded() {
        memory.map(0, 100 * PAGE, WRITE);
        for (int i = 0; i < 100; i++) {
            assertThat(memory.readLong(i * PAGE)).isZero();
            memory.writeLong(i % 4 * PAGE + 8, i);
        }
        memory.snapshot(store);
        memory.evictCleanPages();

        assertFault(() -> memory.writeLong(4 * PAGE, 1), Trap.OUT_OF_MEMORY);
        memory.writeLong(3 * PAGE, 1);
        memory.discard(0, PAGE);
        memory.writeLong(4 * PAGE, 1);
        assertThat(memory.privateBytes()).isEqualTo(4 * PAGE);
    }

    @Test
    void scatteredPagesAreLimitedByTheirPageTables() {
        memory.setLimitBytes(Long.MAX_VALUE);
        memory.map(0, Memory.ADDRESS_SPACE_BYTES / 2, WRITE);
        for (int i = 0; i < Pages.TABLES_MAX; i++) {
            memory.writeLong(i * PageTable.COVERED_BYTES, 1);
            if (i % 1_000 == 0) {
                memory.snapshot(store);
                memory.evictCleanPages();
                store.storedPages.clear();
            }
        }
        assertFault(() -> memory.writeLong(Pages.TABLES_MAX * PageTable.COVERED_BYTES, 1), Trap.OUT_OF_MEMORY);
        assertThat(memory.move(0, PAGE, Memory.ADDRESS_SPACE_BYTES / 2)).isFalse();
        memory.writeLong(PAGE, 1);

        memory.discard(0, PageTable.COVERED_BYTES);
        memory.snapshot(store);
        memory.writeLong(Pages.TABLES_MAX * PageTable.COVERED_BYTES, 1);
    }

    @Test
    void unalignedValuesAndCopiesAgreeWithAByteArray() {
        memory.map(0, 2 * PAGE, WRITE);
        ByteBuffer model = ByteBuffer.allocate(2 * Memory.PAGE_SIZE).order(ByteOrder.LITTLE_ENDIAN);
        Random random = new Random(1);
        for (int i = 0; i < 2_000; i++) {
            int address = Memory.PAGE_SIZE - random.nextInt(32);
            byte[] bytes = new byte[random.nextInt(40)];
            random.nextBytes(bytes);
            memory.write(address, bytes, 0, bytes.length);
            model.put(address, bytes);
            address = Memory.PAGE_SIZE - random.nextInt(32);
            memory.writeInt(address, ~i);
            model.putInt(address, ~i);

            address = Memory.PAGE_SIZE - random.nextInt(32);
            assertThat(memory.readLong(address)).isEqualTo(model.getLong(address));
            assertThat(memory.readShort(address)).isEqualTo(model.getShort(address));
            memory.read(address, bytes, 0, bytes.length);
            assertThat(ByteBuffer.wrap(bytes)).isEqualTo(model.slice(address, bytes.length));
        }
    }

    @Test
    void storeAcrossPagesWritesNothingIfTheSecondPageFaults() {
        memory.map(0, PAGE, WRITE);
        assertFault(() -> memory.writeLong(PAGE - 4, -1), Trap.UNMAPPED);
        assertThat(memory.readInt(PAGE - 4)).isZero();
    }

    @Test
    void snapshotWritesChangedPagesAndDeletesReleasedPages() {
        memory.map(0, 4 * PAGE, WRITE, 0, 0);
        memory.writeByte(0, (byte) 9);
        memory.writeByte(PAGE, (byte) 9);
        memory.snapshot(store);
        assertThat(store.storedPages).containsOnlyKeys(0L, PAGE);
        assertThat(memory.dirtyBytes()).isZero();

        memory.unmap(0, PAGE);
        memory.move(PAGE, 2 * PAGE, 10 * PAGE);
        Memory restored = Memory.restore(store, memory.snapshot(store));

        assertThat(store.storedPages).containsOnlyKeys(10 * PAGE);
        assertThat(restored.readShort(10 * PAGE)).isEqualTo((short) 0x0209);
        assertThat(restored.readByte(11 * PAGE)).isEqualTo((byte) 3);
        assertThat(restored.readByte(3 * PAGE)).isEqualTo((byte) 4);
        assertFault(() -> restored.readByte(PAGE), Trap.UNMAPPED);
    }

    @Test
    void mappingsSplitAndMerge() {
        memory.map(PAGE, 3 * PAGE, READ, 0, PAGE);
        memory.protect(2 * PAGE, PAGE, 0);
        assertThat(memory.mappings(0, Memory.ADDRESS_SPACE_BYTES)).hasSize(3);
        assertFault(() -> memory.readByte(2 * PAGE), Trap.FORBIDDEN);

        memory.protect(2 * PAGE, PAGE, READ);
        assertThat(memory.mappings(0, Memory.ADDRESS_SPACE_BYTES))
                .containsExactly(new Mapping(PAGE, 4 * PAGE, READ, 0, PAGE));
        assertThat(memory.protect(0, 2 * PAGE, READ)).isFalse();
        assertThat(memory.findFree(2 * PAGE, 0, 7 * PAGE)).isEqualTo(5 * PAGE);
        assertThat(memory.findFree(PAGE, 0, 3 * PAGE)).isZero();
        assertThat(memory.findFree(2 * PAGE, 0, 5 * PAGE)).isEqualTo(-1);
    }

    @Test
    void mappingsAndExecutableBytesAreLimited() {
        assertThat(memory.map(0, Memory.EXECUTABLE_BYTES_MAX, EXECUTE)).isTrue();
        assertThat(memory.map(1L << 30, PAGE, EXECUTE)).isFalse();
        long address = 1L << 30;
        while (memory.map(address, PAGE, READ)) {
            address += 2 * PAGE;
        }
        assertThat(memory.mappings(0, Memory.ADDRESS_SPACE_BYTES)).hasSize(Memory.MAPPINGS_MAX - 1);
        assertThat(memory.unmap(1L << 30, 1L << 30)).isTrue();
    }

    @Test
    void cacheStaysBoundedAndEveryLoadIsCharged() {
        int pages = 3 * Memory.RECENT_PAGES_MAX;
        memory.map(0, pages * PAGE, READ, 0, 0);
        memory.limitCache(0);
        memory.takeCharge();
        for (int i = 0; i < 2 * pages; i++) {
            memory.readByte(i % pages * PAGE);
        }
        assertThat(memory.cachedBytes()).isEqualTo(Memory.RECENT_PAGES_MAX * PAGE);
        assertThat(memory.takeCharge()).isEqualTo(2L * pages * Memory.COLD_READ_CHARGE);
    }

    @Test
    void hostNeverLoadsMorePagesThanTheGuestHasPaidFor() {
        long[] loads = {0};
        Memory counted = new Memory(
                new PageSource() {
                    @Override
                    public void readFile(long file, long offset, byte[] into) {
                        loads[0]++;
                    }

                    @Override
                    public void readSnapshotPage(long address, byte[] into) {
                        throw new AssertionError("No page is written");
                    }
                },
                0);
        long size = Memory.EXECUTABLE_BYTES_MAX / 8;
        counted.map(0, 16 * size, READ, 0, 0);
        counted.limitCache(0);
        Random random = new Random(1);
        long code = 0;
        for (int i = 0; i < 200; i++) {
            switch (i == 0 ? 0 : random.nextInt(6)) {
                case 0 -> {
                    counted.protect(code, size, READ);
                    code = (code + size) % (16 * size);
                    counted.protect(code, size, READ | EXECUTE);
                }
                case 1 -> counted.discard(code, size);
                case 2 ->
                    assertThat(counted.protect(0, Memory.ADDRESS_SPACE_BYTES, READ))
                            .isFalse();
                case 3 -> counted.snapshot(store);
                default -> {
                    long start = random.nextInt(16) * size;
                    for (long address = start; address < start + size; address += PAGE) {
                        counted.readByte(address);
                    }
                }
            }
            for (long pc = code; pc < code + size; pc += PAGE) {
                counted.fetch(pc);
            }
            assertThat(counted.takeCharge())
                    .as("round %d", i)
                    .isGreaterThanOrEqualTo(loads[0] * Memory.COLD_READ_CHARGE);
            assertThat(counted.cachedBytes()).isLessThanOrEqualTo(size + Memory.RECENT_PAGES_MAX * PAGE);
            loads[0] = 0;
        }
    }

    @Test
    void pagesThatShareATlbSlotAreChargedForEachMiss() {
        long other = 1L << 32;
        memory.map(0, other + PAGE, WRITE);
        memory.writeLong(0, 1);
        memory.takeCharge();
        for (int i = 0; i < 10; i++) {
            memory.readLong(other);
            memory.writeLong(0, 1);
            memory.readLong(0);
        }
        assertThat(memory.takeCharge()).isEqualTo(20L * Memory.TLB_MISS_CHARGE);
    }

    @Test
    void fetchSeesAWriteToAPageThatWasEvicted() {
        memory.map(0, PAGE, WRITE | EXECUTE, 0, 0);
        assertThat(memory.fetch(0)).isEqualTo(0x0101);
        memory.evictCleanPages();
        memory.writeShort(0, (short) 0x0505);
        assertThat(memory.fetch(0)).isEqualTo(0x0505);
    }

    @Test
    void releasedPagesAreDeletedOverSeveralSnapshots() {
        int pages = Pages.DELETES_PER_SNAPSHOT + 100;
        memory.setLimitBytes(pages * PAGE);
        memory.map(0, pages * PAGE, WRITE);
        for (int i = 0; i < pages; i++) {
            memory.writeLong(i * PAGE, 1);
        }
        memory.snapshot(store);
        memory.discard(0, pages * PAGE);
        Memory restored = Memory.restore(store, memory.snapshot(store));
        assertThat(store.storedPages).hasSize(100);

        long last = (pages - 1) * PAGE;
        assertThat(restored.readLong(last)).isZero();
        restored.writeLong(last + 8, 2);
        assertThat(restored.readLong(last)).isZero();
        restored.snapshot(store);
        assertThat(store.storedPages).containsOnlyKeys(last);
    }

    @Test
    void verificationCorrectsAFlippedBit() {
        memory.map(0, PAGE, READ, 0, 0);
        memory.flipBit(5);
        assertThat(memory.readByte(5)).isZero();

        assertThat(memory.verifyCleanPage()).isFalse();
        assertThat(memory.readByte(5)).isEqualTo((byte) 1);
        assertThat(memory.verifyCleanPage()).isTrue();
    }

    @Test
    void verificationSkipsTablesWithoutLoadedPages() {
        memory.map(0, 4 * PageTable.COVERED_BYTES, WRITE, 0, 0);
        for (int i = 1; i < 4; i++) {
            memory.writeLong(i * PageTable.COVERED_BYTES, 1);
        }
        for (int round = 0; round < 2; round++) {
            memory.flipBit(5);
            assertThat(memory.verifyCleanPage()).isFalse();
        }
    }

    @Test
    void evictionAndRestoreChangeNoResultOrCharge() {
        BareProcess otherStore = store();
        Memory expected = new Memory(store, 6 * PAGE);
        Memory actual = new Memory(otherStore, 6 * PAGE);
        Random random = new Random(1);
        for (int i = 0; i < 20_000; i++) {
            Function<Memory, Object> operation = randomOperation(random);
            assertThat(outcome(operation, actual)).isEqualTo(outcome(operation, expected));
            if (random.nextInt(50) == 0) {
                actual.evictCleanPages();
            } else if (random.nextInt(100) == 0) {
                byte[] saved = actual.snapshot(otherStore);
                assertThat(saved).isEqualTo(expected.snapshot(store));
                assertThat(store.storedPages.size() * PAGE).isEqualTo(expected.privateBytes());
                actual = Memory.restore(otherStore, saved);
            }
        }
    }

    private static Function<Memory, Object> randomOperation(Random random) {
        long start = randomPage(random);
        long target = randomPage(random);
        long length = random.nextInt(4) * PAGE;
        long address = start + PAGE - random.nextInt(12);
        long value = random.nextLong();
        int permissions = random.nextInt(8);
        return switch (random.nextInt(20)) {
            case 0, 1 -> memory -> memory.map(start, length, WRITE, value < 0 ? Memory.ANONYMOUS : 0, length);
            case 2 -> memory -> memory.unmap(start, length);
            case 3 -> memory -> memory.protect(start, length, permissions);
            case 4 -> memory -> memory.move(start, length, target);
            case 5, 6 -> memory -> memory.fetch(address & ~1);
            case 7, 8, 9, 10, 11 ->
                memory -> {
                    memory.writeLong(address, value);
                    return memory.readLong(address);
                };
            default -> memory -> memory.readLong(address);
        };
    }

    /** Half of the pages share their TLB slots with the other half, and each half spans two page tables. */
    private static long randomPage(Random random) {
        return PageTable.COVERED_BYTES + random.nextInt(-4, 4) * PAGE + ((long) random.nextInt(2) << 32);
    }

    private static Object outcome(Function<Memory, Object> operation, Memory memory) {
        Object result;
        try {
            result = operation.apply(memory);
        } catch (Fault fault) {
            result = fault.trap();
        }
        return Arrays.asList(result, memory.takeCharge(), memory.privateBytes(), memory.dirtyBytes());
    }

    private static void assertFault(Runnable access, Trap trap) {
        assertThatThrownBy(access::run)
                .isInstanceOfSatisfying(Fault.class, f -> assertThat(f.trap()).isEqualTo(trap));
    }
}
