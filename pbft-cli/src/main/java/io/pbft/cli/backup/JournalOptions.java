package io.pbft.cli.backup;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options of a command that executes the journal in the backup of a stopped or stuck replica. */
public final class JournalOptions {
    @Option(
            names = "--other-backup",
            paramLabel = "FILE",
            description = "Also use the journal in this backup of a different replica. Repeatable.")
    List<Path> otherBackups = List.of();

    @Option(
            names = "--replay-service",
            paramLabel = "JAR|DIR",
            description = "Execute the backup's journal with this service jar or directory of pinned jars. Repeatable.")
    List<Path> services = List.of();

    @Option(
            names = "--replay-until",
            paramLabel = "SEQ",
            description = "Leave out the journal's operations after this sequence number, even if they were"
                    + " acknowledged (default: keep all, or only certified outcomes for an embedded replica).")
    Optional<Long> lastSeq = Optional.empty();

    @Option(
            names = "--allow-different-outcomes",
            description = "Keep a batch without a certified outcome even if it now has a different outcome than in a"
                    + " journal. This may contradict an acknowledged result.")
    boolean allowsDifferentOutcomes;

    boolean isPresent() {
        return !otherBackups.isEmpty() || !services.isEmpty() || lastSeq.isPresent() || allowsDifferentOutcomes;
    }

    /** Returns a copy with further backups and jars, for commands that have their own options for them. */
    public JournalOptions with(List<Path> backups, List<Path> jars) {
        JournalOptions copy = new JournalOptions();
        copy.otherBackups =
                Stream.concat(otherBackups.stream(), backups.stream()).toList();
        copy.services = Stream.concat(services.stream(), jars.stream()).toList();
        copy.lastSeq = lastSeq;
        copy.allowsDifferentOutcomes = allowsDifferentOutcomes;
        return copy;
    }

    /** Returns a copy that executes the batches up to {@code seq}, unless the operator has set a limit. */
    JournalOptions withDefaultLimit(long seq) {
        JournalOptions copy = with(List.of(), List.of());
        copy.lastSeq = Optional.of(lastSeq.orElse(seq));
        return copy;
    }
}
