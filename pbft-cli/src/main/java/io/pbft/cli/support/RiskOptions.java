package io.pbft.cli.support;

import io.pbft.client.admin.internal.review.Review;
import io.pbft.client.admin.internal.review.Risk;
import io.pbft.client.admin.internal.review.StallRisks;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.Scanner;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Stops a command that could lose data, stop the cluster or widen access, unless the user accepts that risk on a terminal or
 * with {@code --accept-risks}. A message that never stops a command is a note. {@code RiskGuardsTest} limits the classes that
 * may print a warning.
 */
public final class RiskOptions {
    private static final String REMEDY = "Remove its cause, or add --accept-risks";
    private static final String REFUSAL = "stopped because of the warning above. Nothing was changed. " + REMEDY;

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--strict",
            fallbackValue = EnvironmentDefaults.FLAG_VALUE,
            description = "Refuse a risk without asking, even on a terminal.")
    private boolean strict;

    @Option(
            names = "--accept-risks",
            description = "Continue despite a risk to data, availability or access control (default: ask on a"
                    + " terminal, and otherwise refuse).")
    private boolean accepted;

    private boolean ignoresReplicas;

    /**
     * Prints each risk as a warning, and returns if the command may continue. Call this before changing anything.
     *
     * @param risks complete sentences that state the consequence and how to avoid it
     * @throws CliException unless the user accepts the risks
     */
    public void confirm(List<String> risks) {
        print(risks);
        if (!risks.isEmpty() && !accepted && !(mayAsk() && isConfirmedByUser())) {
            throw CliException.failed(REFUSAL);
        }
    }

    /** Prints the notes of a review, and confirms all its risks together. */
    public void confirm(Review review) {
        review.notes().forEach(text -> note(TerminalText.escapeLine(text)));
        confirm(review.risks().stream().map(Risk::text).toList());
    }

    /** Makes the review disregard the replicas' reports, for example because the user has passed {@code --force}. */
    public void ignoreReplicas() {
        ignoresReplicas = true;
    }

    public boolean ignoresReplicas() {
        return ignoresReplicas;
    }

    /** Refuses without a prompt, because a server may be unattended. It exits with 2, so systemd does not retry. */
    public void confirmStart(String risk) {
        print(List.of(risk));
        if (!accepted) {
            throw CliException.usage(REFUSAL);
        }
    }

    /** Prints a remark that does not stop the command. */
    public void note(String text) {
        spec.commandLine().getErr().println("Note: " + text);
    }

    private void print(List<String> risks) {
        PrintWriter err = spec.commandLine().getErr();
        risks.forEach(risk -> err.println("Warning: " + TerminalText.escapeLine(risk)));
        err.flush();
    }

    /** Works like {@link #confirm}, but repeats the risks of a printed review only if they are not yet accepted. */
    public void confirmReviewed(List<String> risks) {
        if (!risks.isEmpty() && !accepted) {
            spec.commandLine().getErr().println("\nThese warnings of the review need a decision:");
            confirm(risks);
        }
    }

    /** Confirms a server without authentication, unless only this machine can reach it. */
    public void confirmListening(InetSocketAddress address, String access) {
        listeningRisk(address, access).ifPresent(this::confirmStart);
    }

    /** Describes the risk of a server without authentication, unless only this machine can reach it. */
    public static Optional<String> listeningRisk(InetSocketAddress address, String access) {
        InetAddress host = new InetSocketAddress(address.getHostString(), 0).getAddress();
        return host == null || host.isLoopbackAddress()
                ? Optional.empty()
                : Optional.of("Anyone who can reach " + Addresses.format(address) + " can " + access
                        + " without authentication. Listen on 127.0.0.1, or restrict the port with a firewall.");
    }

    /** Describes each wildcard among the addresses of a new cluster. */
    public static List<String> wildcardRisks(List<InetSocketAddress> replicas) {
        return replicas.stream()
                .flatMap(address -> StallRisks.ofAddress(address.getHostString(), address.getPort()).stream())
                .toList();
    }

    /** A caller that captures the command's output would also hide the question from the user. */
    private boolean mayAsk() {
        return !strict
                && spec.commandLine().getOut() instanceof StandardOutput
                && TerminalText.isInteractive()
                && !spec.commandLine().getParseResult().hasMatchedOption("--json")
                && !spec.commandLine().getParseResult().matchedOptionValue("--dry-run", false);
    }

    private boolean isConfirmedByUser() {
        spec.commandLine().getErr().append("Continue? [y/N] ").flush();
        Scanner terminal = new Scanner(System.in, StandardCharsets.UTF_8);
        return terminal.hasNextLine() && terminal.nextLine().strip().matches("(?i)y|yes");
    }
}
