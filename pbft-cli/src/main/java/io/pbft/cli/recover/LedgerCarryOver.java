package io.pbft.cli.recover;

import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.PruneMark;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Moves a quarantined ledger into a rebuilt data directory, because it may be too large to fetch again and may be the last
 * copy of some entries. An intruder may have written anything there. Only regular files with a single link move, so that
 * no name leads to another file such as the new key. The files that record what the replica has verified stay behind, so
 * the replica verifies every entry and transition proof again.
 */
final class LedgerCarryOver {
    private static final int DEPTH = 3;

    private LedgerCarryOver() {}

    /**
     * Moves the ledger of {@code from}, the jars that its replay needs and the record of the Java release. It gives the new
     * directories to {@code owner}.
     */
    static void move(ReplicaFolder from, ReplicaFolder to, PosixFileAttributes owner) throws IOException {
        if (!Files.isDirectory(from.path(), LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        moveFiles(from.ledger(), to.ledger(), VoterLedger::nameAfterRecovery, owner);
        // A forged jar never runs, because the replica checks the content against an activated digest.
        moveFiles(
                from.keptJars(),
                to.keptJars(),
                name -> Optional.of(name).filter(jar -> jar.matches("[0-9a-f]{64}\\.jar")),
                owner);
        // A forged record can keep the replica from starting, as a full disk can, but it affects no result.
        moveFiles(
                from.javaRelease(), to.javaRelease(), name -> Optional.of(name).filter(String::isEmpty), owner);
    }

    private static void moveFiles(
            Path from, Path to, Function<String, Optional<String>> newName, PosixFileAttributes owner)
            throws IOException {
        Files.walkFileTree(from, Set.of(), DEPTH, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                Optional<Path> target = newName.apply(from.relativize(file).toString())
                        .map(to::resolve)
                        .filter(Files::notExists);
                if (target.isPresent()
                        && attributes.isRegularFile()
                        && attributes.size() > 0
                        && Files.getAttribute(file, "unix:nlink", LinkOption.NOFOLLOW_LINKS)
                                .equals(1)) {
                    createDirectories(target.get().resolveSibling(""), owner);
                    Files.setPosixFilePermissions(
                            Files.move(file, target.get()), PosixFilePermissions.fromString("rw-------"));
                }
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException failure) {
                // The replica fetches whatever is missing.
                return FileVisitResult.CONTINUE;
            }
        });
    }

    /**
     * Marks the entries that the operator has pruned. The number comes from the agent's command line, because an intruder
     * who could forge it would erase one copy after the other, and no recovery would restore them.
     */
    static void markPruned(ReplicaFolder replica, long prunedEntries, PosixFileAttributes owner) throws IOException {
        long entries = PruneMark.limit(new DiskLedgerFiles(replica.ledger()), 0, prunedEntries);
        if (entries > 0) {
            createDirectories(replica.ledger(), owner);
            Path file = replica.ledger().resolve(LedgerLayout.PRUNED);
            DurableFile.write(file, new PruneMark(entries, entries).encode().toByteArray());
            Files.setOwner(file, owner.owner());
        }
    }

    private static void createDirectories(Path directory, PosixFileAttributes owner) throws IOException {
        if (!Files.exists(directory)) {
            createDirectories(directory.resolveSibling(""), owner);
            Files.setOwner(Files.createDirectory(directory), owner.owner());
        }
    }
}
