package io.pbft.replica.server.disk;

import io.pbft.checkpoint.durable.StateLoader;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.core.execution.InitialSystemEntries;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UTFDataFormatException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes backups. A backup contains the complete state of a checkpoint and its certificate. It is
 * self-verifying, because the entries must hash to the root that a quorum of the replicas in {@code cluster.json}
 * signed.
 *
 * <pre>
 * "PBFTBKUP", version (1): 5 with a journal, 4 if that lacks its origin and outcomes, and otherwise 3.
 *     Releases up to 0.9.0 wrote 1 without era transition proofs, and 2 if those fit one page
 * size (4), cluster.json
 * size (4), the checkpoint certificate in wire format
 * from version 4 on: a {@link BackupJournal}
 * only in version 2: one page of an {@link EraHistory}
 * number of entries (8)
 * from version 3 on: an {@link EraHistory}
 * each entry, in state tree order: kind (01 application, 02 system) | size (2), key | size (4), value
 * 00
 * </pre>
 *
 * <p>Numbers are big-endian.
 */
public final class BackupFile {
    private static final byte[] MAGIC = "PBFTBKUP".getBytes(StandardCharsets.US_ASCII);
    private static final byte VERSION_PLAIN = 1;
    private static final byte VERSION_WITH_PROOF_PAGE = 2;
    private static final byte VERSION_WITH_HISTORY = 3;
    private static final byte VERSION_WITH_JOURNAL = 4;
    private static final byte VERSION_WITH_ORIGIN = 5;

    private static final int END_MARKER = 0;
    private static final int APPLICATION_ENTRY = 1;
    private static final int SYSTEM_ENTRY = 2;

    /** The size limit for each section of the header. */
    private static final int HEADER_BYTES_MAX = 64 << 20;

    /** The size limit for a value, including those of system entries. */
    private static final int VALUE_BYTES_MAX = 2 * Limits.VALUE_BYTES_MAX;

    /** Thrown if a file is not a complete, valid backup. */
    public static final class InvalidBackupException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        public InvalidBackupException(String message) {
            super(message);
        }
    }

    /** Receives the number of entries and bytes processed so far. */
    public interface ProgressListener {
        void onProgress(long entries, long bytes);
    }

    /**
     * The header of a backup.
     *
     * @param cluster the configuration stored in the backup, which is not authenticated
     * @param entryCount the number of entries, including system entries
     * @param eraProofPages consecutive era transition proofs, with which an earlier {@code cluster.json} verifies the backup.
     *     In a head that was read from a stream, they can be iterated only once, before the entries
     */
    public record Header(
            ClusterConfig cluster,
            CheckpointCertificate checkpoint,
            long entryCount,
            Iterable<EraProofChain.ProofResponse> eraProofPages,
            BackupJournal journal) {
        /** Creates the header of a backup that ends at its checkpoint. */
        public Header(
                ClusterConfig cluster,
                CheckpointCertificate checkpoint,
                long entryCount,
                Iterable<EraProofChain.ProofResponse> eraProofPages) {
            this(cluster, checkpoint, entryCount, eraProofPages, BackupJournal.EMPTY);
        }
    }

    /**
     * A summary of the entries that were read or written.
     *
     * @param timeMillis the agreed time of the checkpoint
     */
    public record EntrySummary(long entries, long bytes, long timeMillis) {}

    private BackupFile() {}

    /** Returns whether a file that starts with these bytes is a backup. */
    public static boolean isBackup(Bytes beginning) {
        return beginning.startsWith(Bytes.wrap(MAGIC.clone()));
    }

    /**
     * Writes a backup. The end marker is written only if the entries hash to the certified root.
     *
     * @param out a buffered stream
     * @throws InvalidBackupException if the entries do not match the certificate
     * @throws io.pbft.checkpoint.StorageFailure if the state is corrupt
     */
    public static EntrySummary write(OutputStream out, Header head, StateSnapshot state, ProgressListener progress)
            throws IOException {
        DataOutputStream data = new DataOutputStream(out);
        writeHeader(data, head);
        CountingIterator written = new CountingIterator(state.entries(), progress, entry -> put(data, entry));
        requireCertifiedEntries(head, written, RootCalculator::of);
        data.writeByte(END_MARKER);
        data.flush();
        return written.summary();
    }

    /** Writes everything that precedes the entries. */
    public static void writeHeader(DataOutputStream out, Header head) throws IOException {
        boolean hasOrigin = head.journal().origin().isPresent();
        boolean hasJournal = hasOrigin || !head.journal().batches().isEmpty();
        out.write(MAGIC);
        out.writeByte(hasOrigin ? VERSION_WITH_ORIGIN : hasJournal ? VERSION_WITH_JOURNAL : VERSION_WITH_HISTORY);
        put(out, head.cluster().toJson().getBytes(StandardCharsets.UTF_8));
        put(out, Codec.encode(head.checkpoint()));
        if (hasJournal) {
            head.journal().write(out);
        }
        out.writeLong(head.entryCount());
        for (EraProofChain.ProofResponse page : head.eraProofPages()) {
            EraHistory.write(out, page);
        }
        EraHistory.writeEnd(out);
    }

    static void put(DataOutputStream out, byte[] content) throws IOException {
        out.writeInt(content.length);
        out.write(content);
    }

    private static void put(DataOutputStream out, StateEntry entry) throws IOException {
        out.writeByte(entry.system() ? SYSTEM_ENTRY : APPLICATION_ENTRY);
        out.writeShort(entry.key().size());
        out.write(entry.key().toByteArray());
        put(out, entry.value().toByteArray());
    }

    /** Reads the header. The caller continues with {@link #readEntries}. */
    public static Header readHeader(DataInputStream in) throws IOException {
        try {
            if (!Arrays.equals(in.readNBytes(MAGIC.length), MAGIC)) {
                throw new InvalidBackupException("it is not a backup");
            }
            int version = in.readUnsignedByte();
            if (version < VERSION_PLAIN || version > VERSION_WITH_ORIGIN) {
                throw new InvalidBackupException(
                        "it has format " + version + ", and this version reads formats 1 to 5");
            }
            ClusterConfig cluster = ClusterConfig.parse("cluster.json in the backup", readSection(in), new Ed25519());
            CheckpointCertificate checkpoint = Codec.decodeCheckpointCertificate(Bytes.wrap(readSection(in)));
            BackupJournal journal = version >= VERSION_WITH_JOURNAL
                    ? BackupJournal.read(in, version == VERSION_WITH_ORIGIN)
                    : BackupJournal.EMPTY;
            Iterable<EraProofChain.ProofResponse> history = switch (version) {
                case VERSION_WITH_PROOF_PAGE -> readProofPage(in).stream().toList();
                case VERSION_WITH_HISTORY, VERSION_WITH_JOURNAL, VERSION_WITH_ORIGIN ->
                    EraHistory.singleUseIterable(() -> readProofPage(in));
                default -> List.of();
            };
            return new Header(cluster, checkpoint, in.readLong(), history, journal);
        } catch (MalformedMessage | ConfigException | EOFException | UTFDataFormatException e) {
            throw new InvalidBackupException("its header is damaged: " + e.getMessage());
        }
    }

    private static Optional<EraProofChain.ProofResponse> readProofPage(DataInputStream in) {
        try {
            return EraHistory.read(in);
        } catch (MalformedMessage | EOFException e) {
            throw new InvalidBackupException("its era history is corrupt");
        } catch (IOException e) {
            throw new InvalidBackupException("its era history cannot be read: " + e.getMessage());
        }
    }

    static byte[] readSection(DataInputStream in) throws IOException {
        int size = in.readInt();
        if (size < 0 || size > HEADER_BYTES_MAX) {
            throw new InvalidBackupException("its header is damaged");
        }
        byte[] content = in.readNBytes(size);
        if (content.length < size) {
            throw new EOFException("it ends early");
        }
        return content;
    }

    /**
     * Verifies that a quorum of the replicas of {@code cluster} signed the checkpoint.
     *
     * @throws InvalidBackupException if verification fails
     */
    public static void requireCertified(Header head, ClusterConfig cluster) {
        requireSameCluster(head, cluster);
        new Verifier(cluster, new Ed25519(), 0).verify(head.checkpoint()).ifPresent(reason -> {
            throw new InvalidBackupException("its certificate is invalid: " + reason.reason() + ", " + reason.detail());
        });
    }

    /**
     * Checks the cluster ID.
     *
     * @throws InvalidBackupException if the backup belongs to a different cluster
     */
    public static void requireSameCluster(Header head, ClusterConfig cluster) {
        if (!head.cluster().clusterId().equals(cluster.clusterId())) {
            throw new InvalidBackupException(
                    "it belongs to cluster " + head.cluster().clusterId() + ", not to " + cluster.clusterId());
        }
    }

    /** Returns whether the replicas in the backup's own configuration signed its checkpoint. */
    public static boolean isCertified(Header head) {
        return new Verifier(head.cluster(), new Ed25519(), 0)
                .verify(head.checkpoint())
                .isEmpty();
    }

    /**
     * Reads all entries and verifies them against the certificate.
     *
     * @param sink receives each entry. The entries are unverified until this method returns
     * @throws InvalidBackupException if the entries do not match the certificate
     */
    public static EntrySummary readEntries(DataInputStream in, Header head, ProgressListener progress, EntrySink sink)
            throws IOException {
        return readEntries(in, head, progress, sink, RootCalculator::of);
    }

    /** Works like {@link #readEntries}, but stores the entries as a new state in a temporary directory. */
    public static EntrySummary loadEntries(DataInputStream in, Header head, ProgressListener progress, Path directory)
            throws IOException {
        CheckpointId id =
                new CheckpointId(head.checkpoint().seq(), head.checkpoint().state());
        return readEntries(in, head, progress, entry -> {}, entries -> StateLoader.load(directory, id, entries));
    }

    private static EntrySummary readEntries(
            DataInputStream in,
            Header head,
            ProgressListener progress,
            EntrySink sink,
            Function<Iterator<StateEntry>, Digest> rootOf)
            throws IOException {
        // Skip the proofs that the caller did not need.
        head.eraProofPages().forEach(page -> {});
        CountingIterator read = new CountingIterator(new EntryIterator(in), progress, sink);
        requireCertifiedEntries(head, read, rootOf);
        if (in.read() >= 0) {
            throw new InvalidBackupException("it has data after its end marker");
        }
        return read.summary();
    }

    /** Receives the entries of a backup. */
    public interface EntrySink {
        void accept(StateEntry entry) throws IOException;
    }

    private static void requireCertifiedEntries(
            Header head, CountingIterator entries, Function<Iterator<StateEntry>, Digest> rootOf) throws IOException {
        Digest root;
        try {
            root = rootOf.apply(entries);
        } catch (IllegalArgumentException e) {
            throw new InvalidBackupException("it is damaged: " + e.getMessage());
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        if (entries.entries != head.entryCount()) {
            throw new InvalidBackupException("it has " + entries.entries + " of " + head.entryCount() + " entries");
        }
        if (!root.equals(head.checkpoint().state())) {
            throw new InvalidBackupException("its entries do not match the state that the replicas signed");
        }
    }

    /** Counts entries and passes them to a sink as they are iterated. */
    private static final class CountingIterator implements Iterator<StateEntry> {
        private final Iterator<StateEntry> source;
        private final ProgressListener progress;
        private final EntrySink sink;
        private long entries;
        private long bytes;
        private long timeMillis;

        CountingIterator(Iterator<StateEntry> source, ProgressListener progress, EntrySink sink) {
            this.source = source;
            this.progress = progress;
            this.sink = sink;
        }

        @Override
        public boolean hasNext() {
            return source.hasNext();
        }

        @Override
        public StateEntry next() {
            StateEntry entry = source.next();
            try {
                sink.accept(entry);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            entries++;
            bytes += entry.key().size() + entry.value().size();
            if (entry.system()
                    && InitialSystemEntries.isAgreedTimeKey(entry.key())
                    && entry.value().size() == Long.BYTES) {
                timeMillis = entry.value().asReadOnlyBuffer().getLong();
            }
            progress.onProgress(entries, bytes);
            return entry;
        }

        EntrySummary summary() {
            return new EntrySummary(entries, bytes, timeMillis);
        }
    }

    private static final class EntryIterator implements Iterator<StateEntry> {
        private static final List<Integer> KINDS = List.of(END_MARKER, APPLICATION_ENTRY, SYSTEM_ENTRY);

        private final DataInputStream in;
        private @Nullable Integer nextEntryKind;

        EntryIterator(DataInputStream in) {
            this.in = in;
        }

        @Override
        public boolean hasNext() {
            return peekEntryKind() != END_MARKER;
        }

        private int peekEntryKind() {
            Integer known = nextEntryKind;
            if (known == null) {
                try {
                    known = in.readUnsignedByte();
                } catch (EOFException e) {
                    throw new InvalidBackupException(
                            "its end is missing: the file is truncated or the backup did not finish");
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                if (!KINDS.contains(known)) {
                    throw new InvalidBackupException("it is damaged");
                }
                nextEntryKind = known;
            }
            return known;
        }

        @Override
        public StateEntry next() {
            int next = peekEntryKind();
            if (next == END_MARKER) {
                throw new NoSuchElementException();
            }
            nextEntryKind = null;
            try {
                Bytes key = readBytes(in.readUnsignedShort());
                int size = in.readInt();
                if (key.isEmpty() || size < 0 || size > VALUE_BYTES_MAX) {
                    throw new InvalidBackupException("it is damaged");
                }
                return new StateEntry(next == SYSTEM_ENTRY, key, readBytes(size));
            } catch (EOFException e) {
                throw new InvalidBackupException(
                        "its end is missing: the file is truncated or the backup did not finish");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private Bytes readBytes(int size) throws IOException {
            byte[] bytes = new byte[size];
            in.readFully(bytes);
            return Bytes.wrap(bytes);
        }
    }
}
