package io.pbft.cli.support;

import io.pbft.support.Exit;
import java.io.PrintWriter;

/** Runs a {@code pbft} command in this process, for commands that invoke other commands as an operator would. */
@FunctionalInterface
public interface CommandRunner {
    /** Runs the command and returns its {@linkplain Exit exit code}. */
    int run(PrintWriter out, PrintWriter err, String... args);
}
