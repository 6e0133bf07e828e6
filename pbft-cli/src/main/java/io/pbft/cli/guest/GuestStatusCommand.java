package io.pbft.cli.guest;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.guest.front.GuestClient;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft guest status}: describes guests. */
@Command(
        name = "status",
        description = "Show the state of one guest, or of all guests.",
        footer = {"Examples:", "  pbft guest status --dir D", "  pbft guest status --dir D cache --json"})
final class GuestStatusCommand extends GuestClientCommand {
    @Parameters(arity = "0..1", paramLabel = "NAME", description = "The guest's name.")
    @SuppressWarnings("FieldCanBeFinal") // picocli assigns it.
    private Optional<String> name = Optional.empty();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    int run(GuestClient guests, PrintWriter out) {
        List<String> names =
                name.map(guestName -> List.of(requireValidName(guestName))).orElseGet(guests::guestNames);
        if (json) {
            ObjectNode document = Json.object();
            ArrayNode rows = document.putArray("guests");
            names.forEach(
                    guestName -> addStatusToJson(rows.addObject().put("name", guestName), guests.status(guestName)));
            Json.print(out, document);
        } else if (names.isEmpty()) {
            out.println("There are no guests.");
        } else {
            names.forEach(guestName -> print(guestName, guests.status(guestName), out));
        }
        return Exit.OK;
    }

    private static void addStatusToJson(ObjectNode row, GuestStatus status) {
        row.put("phase", status.phase().name())
                .put("owner", status.owner())
                .put("image", status.launch().image().toHex())
                .put("lastExit", status.lastExit())
                .put("forwarders", status.forwarders())
                .put("connections", status.connections())
                .put("memoryBytes", status.memoryBytes())
                .put("memoryBytesMax", status.launch().memoryBytes())
                .put("starts", status.starts())
                .put("steps", status.steps())
                .put("instructions", status.instructions())
                .put("snapshots", status.snapshots());
        status.launch().argv().forEach(row.putArray("command")::add);
        status.ports().forEach(row.putArray("ports")::add);
        ObjectNode calls = row.putObject("unsupportedCalls");
        status.unsupportedCalls().forEach(call -> calls.put(Integer.toString(call.number()), call.count()));
    }

    private static void print(String name, GuestStatus status, PrintWriter out) {
        out.println(
                name + ": " + status.phase().name().toLowerCase(Locale.ROOT) + ", owned by client " + status.owner());
        printField(out, "command", String.join(" ", status.launch().argv()));
        printField(out, "ports", status.ports().stream().map(String::valueOf).collect(Collectors.joining(", ")));
        printField(out, "forwarders", status.forwarders());
        printField(out, "connections", status.connections());
        printField(
                out,
                "memory",
                ((status.memoryBytes() + (1 << 20) - 1) >> 20) + " of "
                        + (status.launch().memoryBytes() >> 20) + " MiB");
        printField(out, "starts", status.starts());
        printField(out, "last exit", GuestExitMessages.exitReason(status));
        printField(out, "steps", status.steps());
        printField(out, "instructions", status.instructions());
        printField(out, "snapshots", status.snapshots());
        printField(out, "unsupported calls", GuestExitMessages.formatCallCounts(status.unsupportedCalls()));
    }

    /** Omits an empty value. */
    private static void printField(PrintWriter out, String label, Object value) {
        if (!value.toString().isEmpty()) {
            out.printf(Locale.ROOT, "  %-18s %s%n", label, TerminalText.escapeLine(value.toString()));
        }
    }
}
