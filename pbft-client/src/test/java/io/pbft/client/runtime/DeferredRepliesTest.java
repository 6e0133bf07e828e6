package io.pbft.client.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import org.junit.jupiter.api.Test;

class DeferredRepliesTest {
    private final DeferredReplies later = new DeferredReplies();

    @Test
    void framesAreDrainedOnceInArrivalOrder() {
        later.add(2, Bytes.utf8("a"));
        later.add(0, Bytes.utf8("b"));
        assertThat(later.drain())
                .containsExactly(
                        new DeferredReplies.DeferredFrame(2, Bytes.utf8("a")),
                        new DeferredReplies.DeferredFrame(0, Bytes.utf8("b")));
        assertThat(later.drain()).isEmpty();
    }

    @Test
    void fullBufferEvictsTheOldestFrames() {
        Bytes large = Bytes.wrap(new byte[(int) DeferredReplies.BYTES_MAX / 2]);
        later.add(0, Bytes.utf8("old"));
        later.add(1, large);
        later.add(2, large);
        assertThat(later.drain())
                .extracting(DeferredReplies.DeferredFrame::replica)
                .containsExactly(1, 2);
        later.add(0, Bytes.utf8("new"));
        assertThat(later.drain()).hasSize(1);
    }
}
