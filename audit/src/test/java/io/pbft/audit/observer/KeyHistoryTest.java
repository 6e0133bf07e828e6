package io.pbft.audit.observer;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Service;
import io.pbft.replica.driver.StateWrite;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.replay.ExecutedOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyHistoryTest {
    private static final Bytes KEY = Bytes.utf8("k");
    private static final int SEGMENT = LedgerLayout.SEGMENT_ENTRIES;

    @TempDir
    private Path dir;

    private static ExecutedOperation write(Bytes key, Optional<Bytes> value) {
        Bytes operation = new KvOperation.Put(KEY, value.orElse(Bytes.EMPTY)).encode();
        ReplyLeaf leaf = new ReplyLeaf(3, 1, 1, 7, 0, Digest.of(operation), Outcome.EXECUTED, Digest.ZERO);
        return new ExecutedOperation(
                new LedgerBody.Operation(leaf, operation, Optional.empty()),
                Bytes.EMPTY,
                Optional.empty(),
                List.of(new StateWrite(key, Optional.empty(), value)));
    }

    private static ExecutedOperation put(Object value) {
        return write(KEY, Optional.of(Bytes.utf8("v" + value)));
    }

    private static JsonNode newest(KeyHistory history, long entries) {
        return history.search("", KEY, entries, Long.MAX_VALUE);
    }

    @Test
    void pagesListEveryChangeOnceAcrossEntriesSegmentsAndARestart() {
        try (KeyHistory history = new KeyHistory(dir)) {
            for (int entry = 0; entry < SEGMENT - 1; entry++) {
                history.record(entry, List.of(write(Service.prefix("other").concat(KEY), Optional.of(KEY))));
            }
            history.record(
                    SEGMENT - 1,
                    IntStream.range(0, 60).mapToObj(KeyHistoryTest::put).toList());
            history.record(SEGMENT, List.of(put(60)));
            history.record(SEGMENT + 1, List.of(put(61)));
        }
        try (KeyHistory history = new KeyHistory(dir)) {
            history.record(SEGMENT + 1, List.of(put(61)));
            history.record(SEGMENT + 2, List.of(put("not certified yet")));

            List<String> values = new ArrayList<>();
            for (long before = Long.MAX_VALUE; before > 0; ) {
                JsonNode page = history.search("", KEY, SEGMENT + 2, before);
                assertThat(page.get("changes").size()).isBetween(1, KeyHistory.CHANGES_PER_PAGE);
                assertThat(page.get("unrecordedEntries").asLong()).isZero();
                values.addAll(page.findValuesAsText("valueText"));
                before = page.path("older").asLong();
            }

            assertThat(values)
                    .containsExactlyElementsOf(IntStream.range(0, 62)
                            .mapToObj(i -> "\"v" + (61 - i) + "\"")
                            .toList());
        }
    }

    @Test
    void deletionsAndLargeValuesAreDistinguished() {
        try (KeyHistory history = new KeyHistory(dir)) {
            history.record(0, List.of(put("x".repeat(KeyHistory.FIELD_BYTES_MAX)), write(KEY, Optional.empty())));

            JsonNode changes = newest(history, 1).get("changes");

            assertThat(changes.findValuesAsText("deleted")).containsExactly("true", "false");
            assertThat(changes.findValuesAsText("valueBytes")).containsExactly("513");
            assertThat(changes.findValuesAsText("valueText")).isEmpty();
            assertThat(changes.findValuesAsText("caller")).containsOnly("client 3");
        }
    }

    @Test
    void entriesBeforeABackupAndCorruptOrPrunedOnesAreCountedAsUnrecorded() throws IOException {
        try (KeyHistory history = new KeyHistory(dir)) {
            for (int entry = SEGMENT - 2; entry < SEGMENT + 2; entry++) {
                history.record(entry, List.of(put(entry)));
            }
            assertThat(newest(history, SEGMENT + 2).get("unrecordedEntries").asLong())
                    .isEqualTo(SEGMENT - 2);

            history.prune(SEGMENT);
            byte[] file = Files.readAllBytes(dir.resolve("1"));
            file[file.length - 1] ^= 1;
            Files.write(dir.resolve("1"), file);

            assertThat(dir.resolve("0")).doesNotExist();
            JsonNode page = newest(history, SEGMENT + 2);
            assertThat(page.findValuesAsText("valueText")).containsExactly("\"v4096\"");
            assertThat(page.get("unrecordedEntries").asLong()).isEqualTo(SEGMENT + 1);
        }
    }
}
