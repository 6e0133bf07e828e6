package io.pbft.replica.outcome;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class HeldResponsesTest {
    private static final long BYTES_MAX = 32L << 20;
    private static final int MIB = 1 << 20;

    private final HeldResponses held = new HeldResponses(BYTES_MAX);
    private final List<Integer> sent = new ArrayList<>();

    private void hold(long seq, int client) {
        held.add(seq, client, MIB, () -> sent.add(client));
    }

    @Test
    void oneClientCannotDisplaceTheResponsesOfAnother() {
        for (int i = 0; i < 100; i++) {
            hold(1, 0);
        }
        hold(1, 1);
        held.sendBefore(2);
        assertThat(sent)
                .hasSize((int) (BYTES_MAX / HeldResponses.CLIENT_DIVISOR / MIB) + 1)
                .endsWith(1);
    }

    @Test
    void newRepliesHaveTheirOwnLimit() {
        for (int seq = 1; seq < 100; seq++) {
            hold(seq, HeldResponses.NEW_REPLIES);
        }
        hold(100, 1);
        held.sendBefore(101);
        assertThat(sent).hasSize((int) (BYTES_MAX / MIB) + 1).endsWith(1);
    }

    @Test
    void fullQueueKeepsNewRepliesAndRegainsItsCapacity() {
        for (int client = 0; client < 100; client++) {
            hold(1, client);
        }
        hold(1, HeldResponses.NEW_REPLIES);
        held.sendBefore(2);
        hold(2, 99);
        hold(3, 98);
        held.sendBefore(3);
        assertThat(sent).hasSize((int) (BYTES_MAX / MIB) + 2).endsWith(HeldResponses.NEW_REPLIES, 99);
    }
}
