package io.pbft.cli.guest;

import io.pbft.cli.support.CommandGroup;
import picocli.CommandLine.Command;

/** {@code pbft guest}: groups the commands for guests. */
@Command(
        name = "guest",
        description = {
            "Run an unmodified Linux server on the cluster (experimental).",
            "Every replica runs the server's riscv64 binary in a deterministic emulator."
        },
        footer = {
            "Examples:",
            "  pbft guest image valkey-server --output valkey.tar",
            "  pbft guest start --dir D cache --image valkey.tar -- /usr/bin/valkey-server",
            "  pbft guest forward --dir D cache 6379"
        },
        subcommands = {
            GuestImageCommand.class,
            GuestStartCommand.class,
            GuestForwardCommand.class,
            GuestStatusCommand.class,
            GuestLogCommand.class,
            GuestCatCommand.class,
            GuestRestartCommand.class,
            GuestRemoveCommand.class
        })
public final class GuestCommand extends CommandGroup {}
