package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import org.junit.jupiter.api.Test;

class IgnoreReasonTest {
    @Test
    void releasedLabelHasADescription() {
        assertThat(IgnoreReason.describe("PRE-PREPARE is known")).isEqualTo("PRE-PREPARE was already accepted");
    }

    @Test
    void reasonCountedPerTypeNamesTheType() {
        String label = IgnoreReason.SENDER_NOT_MEMBER.label(MessageType.PRE_PREPARE);

        assertThat(label).isEqualTo("PRE_PREPARE of no member");
        assertThat(IgnoreReason.describe(label)).endsWith("not a member of this era (PRE-PREPARE)");
    }
}
