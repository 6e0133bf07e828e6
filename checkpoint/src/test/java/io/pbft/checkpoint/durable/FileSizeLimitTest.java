package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.StorageFailure;
import java.nio.file.Path;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a state file that cannot grow although its disk reports free space, so that the reserve does not help. */
@EnabledOnOs(OS.LINUX)
@Tag("slow")
class FileSizeLimitTest {
    private static final int LIMIT_BYTES = 20 << 20;

    @ParameterizedTest
    @ValueSource(ints = {3_000, 250_000})
    void spaceOfDeletedDataIsReused(int valueBytes, @TempDir Path directory) throws Exception {
        String limit = "ulimit -f " + LIMIT_BYTES / 512;
        assertThat(ChildProcess.run(limit, Child.class, Long.MAX_VALUE, directory, valueBytes)
                        .otherLines())
                .filteredOn(line -> line.startsWith("result"))
                .containsExactly("result: done");
    }

    /** Fills nine tenths of the limit, deletes three of every four keys, and then adds half of the keys again. */
    static final class Child {
        private static final LinkedBlockingQueue<Runnable> CALLBACKS = new LinkedBlockingQueue<>();

        private Child() {}

        public static void main(String[] args) {
            int valueBytes = Integer.parseInt(args[1]);
            try (LmdbStateStore store = BulkLoad.open(Path.of(args[0]), CALLBACKS)) {
                int keys = 0;
                while (Path.of(args[0], "state", "data.mdb").toFile().length() < LIMIT_BYTES / 10 * 9) {
                    keys = add(store, keys, valueBytes);
                }
                for (int key = 0; key < keys; key++) {
                    if (key % 4 != 0) {
                        store.state().delete(BulkLoad.key(key));
                    }
                }
                checkpoint(store);
                for (int next = keys; next < keys + keys / 2; ) {
                    next = add(store, next, valueBytes);
                }
                ChildProcess.reports().println("result: done");
            } catch (StorageFailure failure) {
                ChildProcess.reports().println("result: " + failure);
            }
        }

        /** Adds a checkpoint of about 1 MB, and returns the next key. */
        private static int add(LmdbStateStore store, int first, int valueBytes) {
            int end = first + 1_000_000 / valueBytes;
            for (int key = first; key < end; key++) {
                store.state().put(BulkLoad.key(key), BulkLoad.value(new Random(key), valueBytes));
            }
            checkpoint(store);
            return end;
        }

        private static void checkpoint(LmdbStateStore store) {
            BulkLoad.checkpoint(store, CALLBACKS);
            store.markStable(store.durableSeq(), Set.of());
        }
    }
}
