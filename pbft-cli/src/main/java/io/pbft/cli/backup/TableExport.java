package io.pbft.cli.backup;

import io.pbft.audit.history.DecodedOperation;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.support.NewFile;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Service;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options with which {@code pbft export} writes the rows of one table. */
final class TableExport {
    /** Matches the entries that describe a table, as specified in {@code docs/reference/tables.md}. */
    private static final Pattern LAYOUT = Pattern.compile("_table#([\\w-]+)#");

    @Option(names = "--table", required = true, paramLabel = "TABLE", description = "Export the rows of this table.")
    private String table;

    @Option(names = "--service", paramLabel = "NAME", description = "The service that has the table.")
    private String service = "";

    @Option(
            names = "--out",
            required = true,
            paramLabel = "FILE",
            description = "The new file for the rows. It appears only once it is complete.")
    private Path file;

    @Option(
            names = "--print-position",
            description = "Print the position of the rows to standard output, for 'pbft watch --after'.")
    boolean printsPosition;

    private final Set<String> tables = new TreeSet<>();
    private final Map<Integer, Long> rowsByVersion = new TreeMap<>();
    private Place position = Place.START;

    /**
     * Copies the stored JSON of each row, so no number is rounded. The entries arrive in the order of their hashes, so
     * only the last one settles whether the table exists and the state is valid.
     *
     * @param state supplies the entries, and returns their sequence number
     * @return the position after the last event that the rows reflect
     */
    Place write(ToLongFunction<Consumer<StateEntry>> state, PrintWriter err) {
        NewFile.write(file, out -> {
            position = Place.endOf(state.applyAsLong(entry -> visit(entry, out)));
            if (!tables.contains(options(service, table))) {
                throw CliException.usage("there is no table for " + options(service, table)
                        + ", or it has never had a row. Existing tables: "
                        + (tables.isEmpty() ? "none" : String.join(", ", tables)));
            }
            if (rowsByVersion.size() > 1) {
                throw CliException.failed("cannot export the table " + table + ", because its conversion is unfinished."
                        + " The numbers of rows by row version are " + rowsByVersion
                        + ". Check the conversion with 'pbft status', and export a later state");
            }
        });
        long rowCount = rowsByVersion.values().stream().findFirst().orElse(0L);
        err.println("Wrote " + Phrases.pluralize(rowCount, "row") + " to " + file
                + ". To follow later changes, pass --after " + position + " to 'pbft watch'.");
        return position;
    }

    private void visit(StateEntry entry, OutputStream out) {
        if (entry.system()) {
            return;
        }
        String owner = DecodedOperation.serviceOf(entry.key());
        String key = Service.withoutPrefix(entry.key()).toUtf8();
        Matcher layout = LAYOUT.matcher(key);
        if (layout.matches() && !entry.value().toUtf8().equals("dropped")) {
            tables.add(options(owner, layout.group(1)));
        } else if (owner.equals(service) && key.equals("_code#" + table + "##")) {
            // The active row version counts even if no row has been converted to it yet.
            Stream.of(entry.value().toUtf8().split(","))
                    .map(Integer::valueOf)
                    .max(Integer::compare)
                    .ifPresent(active -> rowsByVersion.putIfAbsent(active, 0L));
        } else if (owner.equals(service) && key.startsWith(table + "#")) {
            // Each row version after the first adds a leading space.
            String stored = entry.value().toUtf8();
            String row = stored.stripLeading();
            rowsByVersion.merge(1 + stored.length() - row.length(), 1L, Long::sum);
            try {
                out.write((row + "\n").getBytes(StandardCharsets.UTF_8));
            } catch (IOException e) {
                throw CliException.usage("cannot write " + file + ": " + Phrases.describeFileError(e), e);
            }
        }
    }

    private static String options(String service, String table) {
        return (service.isEmpty() ? "" : "--service " + service + " ") + "--table " + table;
    }
}
