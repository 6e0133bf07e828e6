package io.pbft.replica.server.files;

import io.pbft.checkpoint.io.FileIdentity;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * Detects that a data directory is a copy, whose journal may lack the votes that the replica cast after it was taken.
 * It records the {@link FileIdentity} of {@code journal.mark}, which the replica only ever overwrites in place. A block
 * snapshot and a restore that overwrites the existing files preserve that identity, so they remain undetected.
 *
 * <p>The record is inside the journal directory, so that every release quarantines it when it replaces the mark.
 */
public final class CopyDetector {
    private static final int VALUE_BYTES = 2 * Long.BYTES;
    private static final int FILE_BYTES = VALUE_BYTES + Integer.BYTES;

    private final ReplicaFolder folder;
    private final Path mark;
    private final Path record;

    public CopyDetector(ReplicaFolder folder) {
        this.folder = folder;
        this.mark = folder.path().resolve("journal.mark");
        this.record = folder.journal().resolve("identity");
    }

    /**
     * Returns whether the replica must not start. A record without a mark counts as a copy, because the record is written
     * after the mark is durable, and removed before it. A rejoining replica does not rely on its journal.
     */
    public boolean isCopy() {
        return isUnconfirmed()
                && (Files.notExists(mark) || FileIdentity.of(mark).isPresent())
                && !new RejoinMarker(folder).isSet();
    }

    /** Returns whether there is a record that the mark contradicts, or that cannot be checked here. */
    public boolean isUnconfirmed() {
        return recorded()
                .filter(original ->
                        FileIdentity.of(mark).map(original::contradicts).orElse(true))
                .isPresent();
    }

    /** Returns the two ways to start replica {@code id} from a copy, in a cluster that tolerates {@code faulty}. */
    public String remedy(int id, int faulty) {
        return "If the directory was restored from a backup, or if you are unsure, run 'pbft provision --id " + id
                + " --rejoin'. Rejoin at most f = " + faulty + " replicas, and if more were restored, follow"
                + " docs/how-to/back-up-and-restore.md instead. If the directory was moved while the replica was"
                + " stopped, and the original has not run since, run: pbft confirm-move " + folder.path();
    }

    /** Makes this directory the original, from which later copies differ. The mark must be durable if it exists. */
    public void recordAsOriginal() {
        if (recorded().isEmpty() || isUnconfirmed()) {
            FileIdentity.of(mark)
                    .ifPresentOrElse(
                            identity -> DurableFile.write(record, encode(identity)), () -> DurableFile.delete(record));
        }
    }

    /** Treats a corrupt or unreadable record as absent, because it is no evidence of a copy. */
    private Optional<FileIdentity> recorded() {
        try {
            byte[] content = Files.readAllBytes(record);
            ByteBuffer values = ByteBuffer.wrap(Arrays.copyOf(content, VALUE_BYTES));
            return Optional.of(new FileIdentity(values.getLong(), values.getLong()))
                    .filter(identity -> Arrays.equals(encode(identity), content));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static byte[] encode(FileIdentity identity) {
        ByteBuffer out =
                ByteBuffer.allocate(FILE_BYTES).putLong(identity.inode()).putLong(identity.birthNanos());
        CRC32C crc = new CRC32C();
        crc.update(out.array(), 0, VALUE_BYTES);
        return out.putInt((int) crc.getValue()).array();
    }
}
