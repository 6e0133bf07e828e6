package io.pbft.audit.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The contradicting heads that an observer has saved in the directory {@code conflicts} of its ledger. The files are the
 * only record, so a conflict survives a restart, and a different process can acknowledge it.
 */
public final class Conflicts {
    private static final String THEIRS = ".theirs";
    private static final String ACKNOWLEDGED = ".acknowledged";
    private static final String RETIRED = "-retired";

    /**
     * One pair of heads.
     *
     * @param file the head of the source
     */
    public record Conflict(Path file, boolean acknowledged) {
        /** Returns whether leaked retired keys would explain the source's head, so that it proves no fork. */
        public boolean byRetiredKeys() {
            return name().endsWith(RETIRED);
        }

        private String name() {
            String name = String.valueOf(file.getFileName());
            return name.substring(0, name.length() - THEIRS.length());
        }
    }

    private final Path dir;
    private final LedgerFiles files;

    public Conflicts(Path ledger) {
        this.dir = ledger.resolve("conflicts").toAbsolutePath();
        this.files = DiskLedgerFiles.unreadableForOthers(dir);
    }

    /** Returns the conflicts that no operator has acknowledged. */
    public List<Conflict> open() {
        return all().stream().filter(conflict -> !conflict.acknowledged()).toList();
    }

    private List<Conflict> all() {
        try (Stream<Path> listing = Files.list(dir)) {
            List<String> names =
                    listing.map(file -> String.valueOf(file.getFileName())).toList();
            return names.stream()
                    .filter(name -> name.endsWith(THEIRS))
                    .sorted()
                    .map(name -> new Conflict(dir.resolve(name), names.contains(name.replace(THEIRS, ACKNOWLEDGED))))
                    .toList();
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot list " + dir + ": " + e, e);
        }
    }

    /**
     * Saves a pair of heads, unless the source's head was acknowledged. Only one conflict of each kind is open at a time,
     * which bounds the space that a source can take.
     */
    public void save(CheckpointCertificate own, CheckpointCertificate other, boolean retiredKeys) {
        List<Conflict> sameKind = all().stream()
                .filter(conflict -> conflict.byRetiredKeys() == retiredKeys)
                .toList();
        if (sameKind.stream()
                .allMatch(conflict -> conflict.acknowledged()
                        && theirs(conflict)
                                .filter(head -> HeadFrames.certifySame(head, other))
                                .isEmpty())) {
            String kind = retiredKeys ? RETIRED : "";
            String name = own.seq() + kind;
            for (int number = 2; files.size(name + THEIRS) + files.size(name + ACKNOWLEDGED) > 0; number++) {
                name = own.seq() + "-" + number + kind;
            }
            files.replace(name + ".ours", HeadFrames.encode(own));
            files.replace(name + THEIRS, HeadFrames.encode(other));
        }
    }

    private Optional<CheckpointCertificate> theirs(Conflict conflict) {
        return HeadFrames.decode(files.readOrEmpty(conflict.name() + THEIRS, 0, HeadFrames.BYTES_MAX));
    }

    public void acknowledge(Conflict conflict, String note) {
        files.replace(conflict.name() + ACKNOWLEDGED, Bytes.utf8(note + "\n"));
    }
}
