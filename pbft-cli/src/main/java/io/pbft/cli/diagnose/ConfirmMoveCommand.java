package io.pbft.cli.diagnose;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft confirm-move}: lets a replica vote from a data directory that was copied while it was stopped. */
@Command(
        name = "confirm-move",
        description = {
            "Let a stopped replica start from a data directory that you moved to a different disk or machine.",
            "Run this at the new location, as the replica's user. Never use it for a directory from a backup, which"
                    + " needs 'pbft provision --rejoin'."
        },
        footer = {"Examples:", "  pbft confirm-move D/replica-2"})
public final class ConfirmMoveCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private RiskOptions risks;

    @Parameters(arity = "1..*", paramLabel = "DIRECTORY", description = "The data directory of a replica.")
    private List<Path> directories;

    @Override
    public Integer call() {
        for (Path directory : directories) {
            if (!SegmentJournal.exists(directory)) {
                throw CliException.usage("cannot confirm the move, because this user finds no journal in " + directory
                        + ". Specify the data directory of a replica that has run, such as D/replica-2");
            }
        }
        List<Path> copies = directories.stream()
                .filter(each -> detector(each).isUnconfirmed())
                .toList();
        risks.confirm(copies.stream()
                .map(copy -> "If the replica has run since " + copy + " was copied, or ever runs from the original"
                        + " again, it can vote twice and undo acknowledged writes. Continue only if you copied the"
                        + " directory after the replica's last stop.")
                .toList());
        copies.forEach(ConfirmMoveCommand::confirm);
        PrintWriter out = spec.commandLine().getOut();
        for (Path directory : directories) {
            out.println(
                    copies.contains(directory)
                            ? "Confirmed the move of " + directory + ". Delete the original, and start the replica."
                            : directory + " needs no confirmation.");
        }
        out.flush();
        return Exit.OK;
    }

    /** Syncs the copy first, because a power cut could truncate its journal, which looks like a torn write. */
    private static void confirm(Path copy) {
        try {
            sync(copy);
            DurableFiles.syncDirectory(copy.toRealPath().resolve("..").normalize());
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot confirm the move, because " + copy + " cannot be synced to its disk: "
                            + Phrases.describeFileError(e) + ". Keep the original, and check the new disk",
                    e);
        }
        detector(copy).recordAsOriginal();
    }

    /** Skips links to files, whose targets were not copied, and unreadable entries such as {@code lost+found}. */
    private static void sync(Path path) throws IOException {
        if (Files.isReadable(path) && Files.isDirectory(path)) {
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(path)) {
                for (Path entry : entries) {
                    sync(entry);
                }
            }
            DurableFiles.syncDirectory(path);
        } else if (Files.isReadable(path) && Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
            try (FileChannel file = FileChannel.open(path)) {
                file.force(true);
            }
        }
    }

    private static CopyDetector detector(Path directory) {
        return new CopyDetector(new ReplicaFolder(directory));
    }
}
