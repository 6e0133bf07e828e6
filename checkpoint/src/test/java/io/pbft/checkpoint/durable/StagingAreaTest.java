package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class StagingAreaTest {
    private static final Bytes PATH = Bytes.fromHex("0102");

    private final Queue<Runnable> writes = new ArrayDeque<>();
    private final Map<Bytes, Bytes> disk = new TreeMap<>();
    private final StagingArea staging = new StagingArea(writes::add, disk::putAll);

    @Test
    void latestContentStaysReadableWhileEarlierGroupsAreWritten() {
        for (String content : List.of("a", "b", "a")) {
            staging.add(PATH, Bytes.utf8(content));
            staging.flush();
        }
        while (!writes.isEmpty()) {
            writes.remove().run();
            assertThat(Objects.requireNonNullElse(staging.bufferedNode(PATH), disk.get(PATH)))
                    .isEqualTo(Bytes.utf8("a"));
        }
        assertThat(staging.bufferedNode(PATH)).isNull();
    }
}
