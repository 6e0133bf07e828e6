package io.pbft.cli.guest;

import io.pbft.guest.front.GuestClient;
import io.pbft.support.Exit;
import io.pbft.support.text.ArgumentBytes;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pbft guest log}: prints a guest's output. */
@Command(
        name = "log",
        description = "Print the last 64 KiB of a guest's standard output and error.",
        footer = {"Examples:", "  pbft guest log --dir D cache"})
final class GuestLogCommand extends GuestClientCommand {
    @Parameters(paramLabel = "NAME", description = "The guest's name.")
    private String name;

    @Override
    int run(GuestClient guests, PrintWriter out) {
        out.print(ArgumentBytes.toEscapedString(guests.readLog(requireValidName(name))));
        return Exit.OK;
    }
}
