package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.mirror.LogEventAssembler;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class TreeLogTest {
    private static final int OPERATIONS = 200;

    private final TreeDriver tree = new TreeDriver();
    private final List<Long> zxids = new ArrayList<>();
    private long number = 1_000;

    private void write(long session, int count, int bytes) {
        List<SessionWrite> writes = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Write set = new Write.SetData("/zookeeper/quota", Optional.of(Bytes.wrap(new byte[bytes])), -1);
            writes.add(new SessionWrite(++number, session, 1, List.of(), set));
        }
        Bytes result = tree.apply(0, new TreeRequest.Writes(TreeDriver.FRONT_END_ID, writes).encode());
        long last = TreeResult.WriteResult.decode(result).zxid();
        for (int i = count - 1; i >= 0; i--) {
            zxids.add(last - i);
        }
    }

    /** Returns the zxids of all events after {@code after}, and stores the log's oldest zxid in {@code oldest}. */
    private List<Long> read(long after, long[] oldest) {
        List<Long> found = new ArrayList<>();
        LogEventAssembler pages = new LogEventAssembler(after);
        TreeResult.Page page;
        do {
            page = TreeResult.Page.decode(tree.query(0, pages.nextRequest().encode()));
            pages.addPage(page).forEach(event -> found.add(event.zxid()));
            oldest[0] = page.oldestZxid();
        } while (page.more());
        return found;
    }

    @Test
    void returnsEachRetainedEventOnceInOrder() {
        Random random = new Random(1);
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        long session = tree.open(TreeDriver.FRONT_END_ID, 4_000);
        long[] oldest = new long[1];
        int trimmed = 0;
        for (int i = 0; i < OPERATIONS; i++) {
            boolean isLarge = random.nextBoolean();
            write(session, isLarge ? 1 : 1 + random.nextInt(100), isLarge ? random.nextInt(240_000) : 10);
            int from = random.nextInt(zxids.size());
            List<Long> found = read(zxids.get(from), oldest);
            List<Long> expected = zxids.subList(from + 1, zxids.size()).stream()
                    .filter(zxid -> zxid >= oldest[0])
                    .toList();
            assertThat(found).isEqualTo(expected);
            trimmed += zxids.get(0) < oldest[0] ? 1 : 0;
        }
        assertThat(trimmed)
                .as("operations after which the log had been trimmed")
                .isBetween(1, OPERATIONS - 1);
    }
}
