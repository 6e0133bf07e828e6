package io.pbft.cli.guest;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.cli.text.TerminalText;
import io.pbft.guest.front.GuestClient;
import io.pbft.guest.wire.GuestStatus;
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
        List<String> names = name.map(one -> List.of(checked(one))).orElseGet(guests::names);
        if (json) {
            ObjectNode document = Json.object();
            ArrayNode rows = document.putArray("guests");
            names.forEach(one -> put(rows.addObject().put("name", one), guests.status(one)));
            Json.print(out, document);
        } else if (names.isEmpty()) {
            out.println("There are no guests.");
        } else {
            names.forEach(one -> print(one, guests.status(one), out));
        }
        return Exit.OK;
    }

    private static void put(ObjectNode row, GuestStatus status) {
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
        line(out, "command", String.join(" ", status.launch().argv()));
        line(out, "ports", status.ports().stream().map(String::valueOf).collect(Collectors.joining(", ")));
        line(out, "forwarders", status.forwarders());
        line(out, "connections", status.connections());
        line(
                out,
                "memory",
                ((status.memoryBytes() + (1 << 20) - 1) >> 20) + " of "
                        + (status.launch().memoryBytes() >> 20) + " MiB");
        line(out, "starts", status.starts());
        line(out, "last exit", GuestText.exitReason(status));
        line(out, "steps", status.steps());
        line(out, "instructions", status.instructions());
        line(out, "snapshots", status.snapshots());
        line(out, "unsupported calls", GuestText.calls(status.unsupportedCalls()));
    }

    /** Omits an empty value. */
    private static void line(PrintWriter out, String label, Object value) {
        if (!value.toString().isEmpty()) {
            out.printf(Locale.ROOT, "  %-18s %s%n", label, TerminalText.line(value.toString()));
        }
    }
}
