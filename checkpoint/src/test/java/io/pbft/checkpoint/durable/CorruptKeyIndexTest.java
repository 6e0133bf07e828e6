package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A flipped bit in a key of the index can make a seek pass that key, without a visit to its record. */
class CorruptKeyIndexTest {
    private static final Bytes VALUE = Bytes.utf8("v");

    /** Each letter differs from the "u" of the keys in one bit. The first sorts before it, and the second after it. */
    @ParameterizedTest
    @ValueSource(chars = {'t', 'w'})
    void readFindsTheKeyAndAScanReportsTheCorruption(char flipped, @TempDir Path directory) throws IOException {
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        try (LmdbStateStore store = BulkLoad.open(directory, callbacks)) {
            for (int i = 1_000; i < 4_000; i++) {
                store.state().put(Bytes.utf8("user/" + i), VALUE);
            }
            BulkLoad.checkpoint(store, callbacks);
            Path file = directory.resolve("state/data.mdb");
            // LMDB stores a key's size before the key, which starts with its keyspace.
            int at = Files.readString(file, StandardCharsets.ISO_8859_1).indexOf("\n\0\1user/1005");
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.write(ByteBuffer.wrap(new byte[] {(byte) flipped}), at + 3L);
            }

            assertThat(store.state().get(Bytes.utf8("user/1005"))).contains(VALUE);
            assertThatThrownBy(() -> store.state().scan(Bytes.utf8("user/"), Bytes.utf8("user/1004x"), 1))
                    .isInstanceOf(StorageFailure.class)
                    .hasMessageContaining("of the key index");
        }
    }
}
