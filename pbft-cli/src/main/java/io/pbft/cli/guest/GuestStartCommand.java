package io.pbft.cli.guest;

import io.pbft.guest.front.GuestClient;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code pbft guest start}: uploads an image and starts a program from it. */
@Command(
        name = "start",
        description = {
            "Upload an image and start a program from it.",
            "This needs client 0, or a client that was added with --prefix pbft/guests. The client becomes the"
                    + " guest's owner. If the program ends during its start, the command prints its output and"
                    + " removes the guest."
        },
        footer = {
            "Examples:",
            "  pbft guest start --dir D cache --image valkey.tar -- \\",
            "      /usr/bin/valkey-server --save ''"
        })
final class GuestStartCommand extends GuestClientCommand {
    @Mixin
    private LaunchOptions options;

    @Override
    int run(GuestClient guests, PrintWriter out) throws InterruptedException {
        String name = options.name();
        if (!options.hasImageAndCommand()) {
            throw CliException.usage("A new guest needs an image and a command: --image FILE -- /path/to/program");
        }
        if (guests.guestNames().contains(name)) {
            throw CliException.failed(
                    "A guest named " + name + " already exists. Use pbft guest restart, or a different name");
        }
        guests.start(name, options.uploadAndBuildSpec(guests, List.of()));
        Optional<String> failure = options.awaitListening(guests, List.of(), out, err());
        if (failure.isPresent()) {
            guests.remove(name);
            throw CliException.failed(failure.get() + " The guest was removed");
        }
        return Exit.OK;
    }
}
