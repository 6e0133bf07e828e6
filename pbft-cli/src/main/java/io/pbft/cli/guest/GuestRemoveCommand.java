package io.pbft.cli.guest;

import io.pbft.guest.front.GuestClient;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft guest remove}: deletes a guest. */
@Command(
        name = "remove",
        description = {
            "Delete a guest with its memory and files. This cannot be undone.",
            "The program gets SIGTERM and 10 seconds to exit."
        },
        footer = {"Examples:", "  pbft guest remove --dir D cache"})
final class GuestRemoveCommand extends GuestClientCommand {
    @Parameters(paramLabel = "NAME", description = "The guest's name.")
    private String name;

    @Option(names = "--force", description = "Kill the program without sending SIGTERM.")
    private boolean force;

    @Override
    int run(GuestClient guests, PrintWriter out) throws InterruptedException {
        requireValidName(name);
        if (!force) {
            stop(guests, name);
        }
        guests.remove(name);
        out.println(name + " was removed.");
        return Exit.OK;
    }
}
