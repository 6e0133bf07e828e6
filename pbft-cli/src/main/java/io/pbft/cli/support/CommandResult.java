package io.pbft.cli.support;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;

/**
 * The result of an administrative command in both of its formats. Progress, notes and warnings are not part of it, because the
 * user must see them before the command ends.
 */
public record CommandResult(List<String> lines, ObjectNode json, int exitCode) {
    public CommandResult(List<String> lines, ObjectNode json) {
        this(lines, json, Exit.OK);
    }

    public CommandResult(String line, ObjectNode json) {
        this(List.of(line), json);
    }

    /** Prints one of the formats, and returns the exit code. */
    public int print(PrintWriter out, boolean asJson) {
        if (asJson) {
            Json.print(out, json);
        } else {
            lines.forEach(out::println);
            out.flush();
        }
        return exitCode;
    }
}
