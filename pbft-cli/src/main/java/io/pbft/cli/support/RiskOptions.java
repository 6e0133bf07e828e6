package io.pbft.cli.support;

import io.pbft.cli.text.TerminalText;
import java.io.Console;
import java.io.PrintWriter;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Decides whether a command continues although it could lose data, stop the cluster or widen access. Without a terminal
 * the default is only a warning, because scripts for earlier releases must keep working.
 */
public final class RiskOptions {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--strict",
            description = "Exit with 1 if the command finds a risk to data, availability or access control (default:"
                    + " warn, and ask on a terminal).")
    private boolean strict;

    @Option(names = "--accept-risks", description = "Continue after such a warning, even with --strict.")
    private boolean accepted;

    /**
     * Prints each risk as a warning, and returns if the command may continue. Call this before changing anything.
     *
     * @param risks complete sentences that state the consequence and how to avoid it
     * @throws CliException with {@code --strict}, or if the user declines
     */
    public void confirm(List<String> risks) {
        PrintWriter err = spec.commandLine().getErr();
        risks.forEach(risk -> err.println("Warning: " + TerminalText.escapeLine(risk)));
        err.flush();
        if (!risks.isEmpty()) {
            confirmPrinted();
        }
    }

    /** Works like {@link #confirm}, for a risk that the command has already printed. */
    public void confirmPrinted() {
        if (!accepted && (strict || isDeclined())) {
            throw CliException.failed("stopped because of the warning above. Nothing was changed. Remove its cause, or"
                    + " add --accept-risks");
        }
    }

    @SuppressWarnings("SystemConsoleNull") // Java 17 has no Console.isTerminal.
    private boolean isDeclined() {
        boolean dryRun = spec.commandLine().getParseResult().matchedOptionValue("--dry-run", false);
        Console console = !dryRun && TerminalText.isInteractive() ? System.console() : null;
        if (console == null) {
            return false;
        }
        String answer = console.readLine("Continue? [y/N] ");
        return answer == null || !answer.strip().matches("(?i)y|yes");
    }
}
