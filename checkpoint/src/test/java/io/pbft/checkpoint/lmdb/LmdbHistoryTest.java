package io.pbft.checkpoint.lmdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.lmdbjava.CopyFlags;

/** Tests that the page check accepts every valid file and reads the same records as LMDB. */
class LmdbHistoryTest {
    @TempDir
    private Path folder;

    @ParameterizedTest
    @ValueSource(ints = {512, 1024, 2048, 4096, 8192, 16_384, 32_768})
    @Tag("long")
    void pageCheckAgreesWithLmdbAfterEachCommit(int pageBytes) throws IOException, LmdbFileCheck.CorruptionException {
        for (int seed = 0; seed < 2; seed++) {
            try (LmdbHistory history = new LmdbHistory(folder.resolve("history-" + seed), seed, pageBytes, 600)) {
                for (int i = 0; i < 40; i++) {
                    history.step();
                    assertThat(LmdbHistory.readByFileCheck(history.data()))
                            .as("seed %d, transaction %d", seed, i)
                            .isEqualTo(history.readByLmdb());
                    if (i % 10 == 0) {
                        history.scrub();
                    }
                }
                assertThat(LmdbHistory.readByFileCheck(history.copy())).isEqualTo(history.readByLmdb());
                assertThat(LmdbHistory.readByFileCheck(history.copy(CopyFlags.MDB_CP_COMPACT)))
                        .isEqualTo(history.readByLmdb());
            }
        }
    }
}
