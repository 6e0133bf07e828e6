package io.pbft.cli.guest;

import io.pbft.guest.front.GuestClient;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code pbft guest restart}: replaces a guest's process. */
@Command(
        name = "restart",
        description = {
            "Restart a guest, optionally with a new image or command.",
            "The program gets SIGTERM and 10 seconds to exit. It loses its memory and connections, and keeps the files"
                    + " that it has written. Settings that you omit stay as they are."
        },
        footer = {"Examples:", "  pbft guest restart --dir D cache --image valkey-new.tar"})
final class GuestRestartCommand extends GuestClientCommand {
    @Mixin
    private LaunchOptions options;

    @Option(names = "--force", description = "Kill the program without sending SIGTERM.")
    private boolean force;

    @Override
    int run(GuestClient guests, PrintWriter out) throws InterruptedException {
        String name = options.name();
        LaunchSpec changes =
                options.uploadAndBuildSpec(guests, guests.status(name).launch().argv());
        if (!force) {
            stop(guests, name);
        }
        List<GuestStatus.CallCount> earlier = guests.status(name).unsupportedCalls();
        guests.restart(name, changes);
        Optional<String> failure = options.awaitListening(guests, earlier, out, err());
        if (failure.isPresent()) {
            throw CliException.failed(
                    failure.get() + " The guest's files are retained. Restart it with a working image and command");
        }
        return Exit.OK;
    }
}
