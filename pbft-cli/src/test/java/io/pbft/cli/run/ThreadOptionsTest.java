package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.replica.server.ServerOptions;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class ThreadOptionsTest {
    private static final ServerOptions DEFAULTS =
            ServerOptions.DEFAULT.withVerifierThreads(8).withNetworkThreads(4).withReplyThreads(2);

    private static ServerOptions parse(String... arguments) {
        return CommandLine.populateCommand(new ThreadOptions(), arguments).applyTo(DEFAULTS);
    }

    @Test
    void optionsOverrideOnlyTheirOwnCount() {
        assertThat(parse()).isEqualTo(DEFAULTS);
        assertThat(parse("--verifier-threads=0")).isEqualTo(DEFAULTS.withVerifierThreads(0));
        assertThat(parse("--network-threads=3", "--reply-threads=5"))
                .isEqualTo(DEFAULTS.withNetworkThreads(3).withReplyThreads(5));
    }

    @Test
    void invalidOrIneffectiveCountIsAUsageError() {
        assertThatThrownBy(() -> parse("--network-threads=0"))
                .hasMessage("--network-threads: expected 1 to 64, found 0");
        assertThatThrownBy(() -> parse("--verifier-threads=0", "--reply-threads=2"))
                .hasMessageStartingWith("--reply-threads has no effect without verifier threads");
    }
}
