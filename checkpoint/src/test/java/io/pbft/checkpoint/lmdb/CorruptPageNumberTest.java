package io.pbft.checkpoint.lmdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.lmdbjava.Dbi;

/** A write can meet a corrupt page before the scrub does. LMDB then reuses the page's number as an offset in the file. */
class CorruptPageNumberTest {
    private static final int PAGE_BYTES = 4096;

    @Test
    void writeReportsCorruptionInsteadOfAFullDisk(@TempDir Path directory) throws IOException {
        try (LmdbEnvironment env = LmdbEnvironment.open(directory, "the state", 1 << 30, 1, new LmdbHistory.Sum())) {
            Dbi<ByteBuffer> table = env.database("table");
            put(env, table, 0);
            try (FileChannel file = FileChannel.open(env.dataFile(), StandardOpenOption.WRITE)) {
                for (long page = 2; page < file.size() / PAGE_BYTES; page++) {
                    file.write(ByteBuffer.wrap(new byte[] {1}), page * PAGE_BYTES + 6);
                }
            }

            assertThatThrownBy(() -> {
                        for (int key = 1; key < 20; key++) {
                            put(env, table, key);
                        }
                    })
                    .isInstanceOfSatisfying(StorageFailure.class, failure -> {
                        assertThat(failure).hasMessageContaining("restart this replica");
                        assertThat(failure.isDamageOf(StorageFailure.Part.STATE))
                                .isTrue();
                    });
        }
    }

    private static void put(LmdbEnvironment env, Dbi<ByteBuffer> table, int key) {
        ByteBuffer name = ByteBuffer.allocateDirect(Integer.BYTES).putInt(0, key);
        env.write(txn -> table.put(txn, name, ByteBuffer.allocateDirect(1000)));
    }
}
