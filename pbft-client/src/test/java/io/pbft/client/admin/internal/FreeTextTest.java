package io.pbft.client.admin.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.pbft.protocol.governance.Action;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FreeTextTest {
    private final FreeText text = new FreeText();

    @ParameterizedTest
    @CsvSource({"b.example, b.example", "::FFFF:0.0.0.0, ::ffff:0.0.0.0", "fe80::1%eth0, fe80--1-eth0-"})
    void actionContainsAStandInWhileTheOriginalIsSigned(String host, String standIn) {
        Action action = text.action(host, each -> new Action.MoveReplica(1, each, 7000));

        assertThat(action).isEqualTo(new Action.MoveReplica(1, standIn, 7000));
        assertThat(text.of(action, standIn)).isEqualTo(host);
    }

    @Test
    void actionsWithTheSameStandInKeepTheirOwnText() {
        Action first = text.action("größe", name -> new Action.CancelTimers(1, name));
        Action second = text.action("grüße", name -> new Action.CancelTimers(1, name));

        assertThat(first).isEqualTo(second);
        assertThat(text.of(first, "")).isEqualTo("größe");
        assertThat(text.of(second, "")).isEqualTo("grüße");
    }

    @Test
    void invalidValueOtherThanTheTextIsRejected() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> text.action("B.example", host -> new Action.MoveReplica(1, host, 0)))
                .withMessageStartingWith("port");
    }
}
