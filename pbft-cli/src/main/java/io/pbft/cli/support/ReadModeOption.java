package io.pbft.cli.support;

import io.pbft.client.ReadMode;
import io.pbft.support.CliException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The {@code --read} option. */
public final class ReadModeOption {
    /** The accepted values. */
    enum Mode {
        FAST,
        ORDERED
    }

    @Option(
            names = "--read",
            paramLabel = "fast|ordered",
            description = {
                "The read mode. A fast read queries a quorum directly. An ordered read is processed"
                        + " like a write and can produce a receipt. Both observe all completed writes."
                        + " Default: fast, or ordered with --receipt."
            })
    private @Nullable Mode mode;

    public ReadMode certified() {
        if (mode == Mode.ORDERED) {
            throw CliException.usage("--read ordered has no certificate. Remove it, or use --receipt instead");
        }
        return ReadMode.CERTIFIED;
    }

    public ReadMode mode(boolean withReceipt) {
        if (mode == Mode.FAST && withReceipt) {
            throw CliException.usage("--read fast has no receipt, because the read is not ordered. Use --read ordered");
        }
        if (mode == null) {
            return withReceipt ? ReadMode.ORDERED : ReadMode.FAST;
        }
        return mode == Mode.FAST ? ReadMode.FAST : ReadMode.ORDERED;
    }
}
