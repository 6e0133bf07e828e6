package io.pbft.replica.server.disk;

import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateRoot;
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
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.core.execution.FirstState;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes backups. A backup contains the complete state of a checkpoint and its certificate. It is
 * self-verifying, because the entries must hash to the root that a quorum of the replicas in {@code cluster.json}
 * signed.
 *
 * <pre>
 * "PBFTBKUP", version (1): 1, or 2 if the backup has a history
 * size (4), cluster.json
 * size (4), the checkpoint certificate in wire format
 * only in version 2: size (4), the era transition proofs as a {@link EraProofChain} answer, their SHA-256 (32)
 * number of entries (8)
 * each entry, in state tree order: kind (01 application, 02 system) | size (2), key | size (4), value
 * 00
 * </pre>
 *
 * <p>Numbers are big-endian.
 */
public final class BackupFile {
    private static final byte[] MAGIC = "PBFTBKUP".getBytes(StandardCharsets.US_ASCII);
    private static final byte VERSION_PLAIN = 1;
    private static final byte VERSION_WITH_HISTORY = 2;

    private static final int END = 0;
    private static final int APPLICATION = 1;
    private static final int SYSTEM = 2;

    /** The size limit for each section of the header. */
    private static final int HEAD_BYTES_MAX = 64 << 20;

    /** The size limit for a value, including those of system entries. */
    private static final int VALUE_BYTES_MAX = 2 * Limits.VALUE_BYTES_MAX;

    /** Thrown if a file is not a complete, valid backup. */
    public static final class NotWhole extends RuntimeException {
        private static final long serialVersionUID = 1L;

        public NotWhole(String message) {
            super(message);
        }
    }

    /** Receives the number of entries and bytes processed so far. */
    public interface Progress {
        void passed(long entries, long bytes);
    }

    /**
     * The header of a backup.
     *
     * @param cluster the configuration stored in the backup, which is not authenticated
     * @param entries the number of entries, including system entries
     * @param history consecutive era transition proofs, with which an earlier {@code cluster.json} verifies the backup
     */
    public record Head(
            ClusterConfig cluster, CheckpointCertificate checkpoint, long entries, EraProofChain.Answer history) {}

    /**
     * A summary of the entries that were read or written.
     *
     * @param timeMillis the agreed time of the checkpoint
     */
    public record Passed(long entries, long bytes, long timeMillis) {}

    private BackupFile() {}

    /** Returns whether a file that starts with these bytes is a backup. */
    public static boolean isOne(Bytes beginning) {
        return beginning.startsWith(Bytes.wrap(MAGIC.clone()));
    }

    /**
     * Writes a backup. The end marker is written only if the entries hash to the certified root.
     *
     * @param out a buffered stream
     * @throws NotWhole if the entries do not match the certificate
     * @throws io.pbft.checkpoint.StorageFailure if the state is corrupt
     */
    public static Passed write(OutputStream out, Head head, StateSnapshot state, Progress progress) throws IOException {
        DataOutputStream data = new DataOutputStream(out);
        data.write(MAGIC);
        Optional<Bytes> history = encode(head.history());
        data.writeByte(history.isPresent() ? VERSION_WITH_HISTORY : VERSION_PLAIN);
        put(data, head.cluster().toJson().getBytes(StandardCharsets.UTF_8));
        put(data, Codec.encode(head.checkpoint()));
        if (history.isPresent()) {
            put(data, history.get().toByteArray());
            data.write(Digest.of(history.get()).toBytes().toByteArray());
        }
        data.writeLong(head.entries());
        Counting written = new Counting(state.entries(), progress, entry -> put(data, entry));
        require(head, written);
        data.writeByte(END);
        data.flush();
        return written.passed();
    }

    private static Optional<Bytes> encode(EraProofChain.Answer history) {
        return history.links().stream()
                .findFirst()
                .map(first -> new EraProofChain.Known(first.plan().plan().era() - 1, 0))
                .flatMap(start -> EraProofChain.answer(start, history.links(), history.successions()));
    }

    private static void put(DataOutputStream out, byte[] content) throws IOException {
        out.writeInt(content.length);
        out.write(content);
    }

    private static void put(DataOutputStream out, StateEntry entry) throws IOException {
        out.writeByte(entry.system() ? SYSTEM : APPLICATION);
        out.writeShort(entry.key().size());
        out.write(entry.key().toByteArray());
        put(out, entry.value().toByteArray());
    }

    /** Reads the header and leaves {@code in} at the first entry. */
    public static Head readHead(DataInputStream in) throws IOException {
        try {
            if (!Arrays.equals(in.readNBytes(MAGIC.length), MAGIC)) {
                throw new NotWhole("it is not a backup");
            }
            int version = in.readUnsignedByte();
            if (version != VERSION_PLAIN && version != VERSION_WITH_HISTORY) {
                throw new NotWhole("it has format " + version + ", and this version reads formats 1 and 2");
            }
            ClusterConfig cluster = ClusterConfig.parse("cluster.json in the backup", content(in), new Ed25519());
            CheckpointCertificate checkpoint = Codec.decodeCheckpointCertificate(Bytes.wrap(content(in)));
            EraProofChain.Answer history =
                    version == VERSION_WITH_HISTORY ? readHistory(in) : EraProofChain.Answer.NONE;
            return new Head(cluster, checkpoint, in.readLong(), history);
        } catch (MalformedMessage | ConfigException | EOFException e) {
            throw new NotWhole("its header is damaged: " + e.getMessage());
        }
    }

    /** The digest reveals corruption even if the verifier's configuration makes the history unnecessary. */
    private static EraProofChain.Answer readHistory(DataInputStream in) throws IOException {
        Bytes history = Bytes.wrap(content(in));
        if (!Digest.of(history).toBytes().equals(Bytes.wrap(in.readNBytes(Digest.SIZE)))) {
            throw new NotWhole("its era history is corrupt");
        }
        return EraProofChain.readAnswer(history);
    }

    private static byte[] content(DataInputStream in) throws IOException {
        int size = in.readInt();
        if (size < 0 || size > HEAD_BYTES_MAX) {
            throw new NotWhole("its header is damaged");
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
     * @throws NotWhole if verification fails
     */
    public static void requireCertified(Head head, ClusterConfig cluster) {
        requireSameCluster(head, cluster);
        new Verifier(cluster, new Ed25519(), 0).verify(head.checkpoint()).ifPresent(why -> {
            throw new NotWhole("its certificate is invalid: " + why.reason() + ", " + why.detail());
        });
    }

    /**
     * Checks the cluster ID.
     *
     * @throws NotWhole if the backup belongs to a different cluster
     */
    public static void requireSameCluster(Head head, ClusterConfig cluster) {
        if (!head.cluster().clusterId().equals(cluster.clusterId())) {
            throw new NotWhole(
                    "it belongs to cluster " + head.cluster().clusterId() + ", not to " + cluster.clusterId());
        }
    }

    /** Returns whether the replicas in the backup's own configuration signed its checkpoint. */
    public static boolean isCertified(Head head) {
        return new Verifier(head.cluster(), new Ed25519(), 0)
                .verify(head.checkpoint())
                .isEmpty();
    }

    /**
     * Reads all entries and verifies them against the certificate.
     *
     * @param sink receives each entry. The entries are unverified until this method returns
     * @throws NotWhole if the entries do not match the certificate
     */
    public static Passed readEntries(DataInputStream in, Head head, Progress progress, Sink sink) throws IOException {
        Counting read = new Counting(new Reading(in), progress, sink);
        require(head, read);
        if (in.read() >= 0) {
            throw new NotWhole("it has data after its end marker");
        }
        return read.passed();
    }

    /** Receives the entries of a backup. */
    public interface Sink {
        void take(StateEntry entry) throws IOException;
    }

    private static void require(Head head, Counting entries) throws IOException {
        Digest root;
        try {
            root = StateRoot.of(entries);
        } catch (IllegalArgumentException e) {
            throw new NotWhole("it is damaged: " + e.getMessage());
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        if (entries.entries != head.entries()) {
            throw new NotWhole("it has " + entries.entries + " of " + head.entries() + " entries");
        }
        if (!root.equals(head.checkpoint().state())) {
            throw new NotWhole("its entries do not match the state that the replicas signed");
        }
    }

    /** Counts entries and passes them to a sink as they are iterated. */
    private static final class Counting implements Iterator<StateEntry> {
        private final Iterator<StateEntry> source;
        private final Progress progress;
        private final Sink sink;
        private long entries;
        private long bytes;
        private long timeMillis;

        Counting(Iterator<StateEntry> source, Progress progress, Sink sink) {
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
                sink.take(entry);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            entries++;
            bytes += entry.key().size() + entry.value().size();
            if (entry.system()
                    && FirstState.isAgreedTime(entry.key())
                    && entry.value().size() == Long.BYTES) {
                timeMillis = entry.value().asReadOnlyBuffer().getLong();
            }
            progress.passed(entries, bytes);
            return entry;
        }

        Passed passed() {
            return new Passed(entries, bytes, timeMillis);
        }
    }

    private static final class Reading implements Iterator<StateEntry> {
        private static final List<Integer> KINDS = List.of(END, APPLICATION, SYSTEM);

        private final DataInputStream in;
        private @Nullable Integer kind;

        Reading(DataInputStream in) {
            this.in = in;
        }

        @Override
        public boolean hasNext() {
            return kind() != END;
        }

        private int kind() {
            Integer known = kind;
            if (known == null) {
                try {
                    known = in.readUnsignedByte();
                } catch (EOFException e) {
                    throw new NotWhole("its end is missing: the file is truncated or the backup did not finish");
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                if (!KINDS.contains(known)) {
                    throw new NotWhole("it is damaged");
                }
                kind = known;
            }
            return known;
        }

        @Override
        public StateEntry next() {
            int next = kind();
            if (next == END) {
                throw new NoSuchElementException();
            }
            kind = null;
            try {
                Bytes key = bytes(in.readUnsignedShort());
                int size = in.readInt();
                if (key.isEmpty() || size < 0 || size > VALUE_BYTES_MAX) {
                    throw new NotWhole("it is damaged");
                }
                return new StateEntry(next == SYSTEM, key, bytes(size));
            } catch (EOFException e) {
                throw new NotWhole("its end is missing: the file is truncated or the backup did not finish");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private Bytes bytes(int size) throws IOException {
            byte[] bytes = new byte[size];
            in.readFully(bytes);
            return Bytes.wrap(bytes);
        }
    }
}
