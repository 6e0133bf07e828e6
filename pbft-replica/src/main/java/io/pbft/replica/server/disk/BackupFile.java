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
 * A backup: the whole state of a checkpoint, and who signed for it. It proves itself: the entries have the root that a quorum
 * of the replicas in {@code cluster.json} signed, or they are not those.
 *
 * <pre>
 *   "PBFTBKUP", version (1): 1, or 2 if the backup has a history
 *   size (4), cluster.json
 *   size (4), the checkpoint's certificate, as in the protocol's messages
 *   only in version 2: size (4), the era transition proofs as a {@link EraProofChain} answer, their SHA-256 (32)
 *   how many entries (8)
 *   for each, in the order of the state's tree:  01: the application's, 02: the system's | size (2), key | size (4), value
 *   00
 * </pre>
 *
 * Numbers are big-endian.
 */
public final class BackupFile {
    private static final byte[] MAGIC = "PBFTBKUP".getBytes(StandardCharsets.US_ASCII);
    private static final byte VERSION_PLAIN = 1;
    private static final byte VERSION_WITH_HISTORY = 2;

    private static final int END = 0;
    private static final int APPLICATION = 1;
    private static final int SYSTEM = 2;

    /** Of a {@code cluster.json} and a certificate. */
    private static final int HEAD_BYTES_MAX = 64 << 20;

    /** An entry's, the system's included. */
    private static final int VALUE_BYTES_MAX = 2 * Limits.VALUE_BYTES_MAX;

    /** A file that is no backup, or not a whole one. */
    public static final class NotWhole extends RuntimeException {
        private static final long serialVersionUID = 1L;

        public NotWhole(String message) {
            super(message);
        }
    }

    /** Told while entries pass: how many so far, and their bytes. */
    public interface Progress {
        void passed(long entries, long bytes);
    }

    /**
     * What a backup is of.
     *
     * @param cluster as its file says: that names it and its replicas, and proves nothing
     * @param entries how many there are, those of the system included
     * @param history consecutive era transition proofs, with which an earlier {@code cluster.json} verifies the backup
     */
    public record Head(
            ClusterConfig cluster, CheckpointCertificate checkpoint, long entries, EraProofChain.Answer history) {}

    /**
     * What passed.
     *
     * @param timeMillis the agreed time of the checkpoint
     */
    public record Passed(long entries, long bytes, long timeMillis) {}

    private BackupFile() {}

    /** Whether a file that begins with these bytes is a backup. */
    public static boolean isOne(Bytes beginning) {
        return beginning.startsWith(Bytes.wrap(MAGIC.clone()));
    }

    /**
     * Writes a backup. Its end is missing unless the root of all that was written is the certified one.
     *
     * @param out buffered
     * @throws NotWhole when it is not
     * @throws io.pbft.checkpoint.StorageFailure when the state is damaged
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

    /** Reads the beginning; the entries follow in {@code in}. */
    public static Head readHead(DataInputStream in) throws IOException {
        try {
            if (!Arrays.equals(in.readNBytes(MAGIC.length), MAGIC)) {
                throw new NotWhole("it is no backup");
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
            throw new NotWhole("its beginning is damaged: " + e.getMessage());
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
            throw new NotWhole("its beginning is damaged");
        }
        byte[] content = in.readNBytes(size);
        if (content.length < size) {
            throw new EOFException("it ends early");
        }
        return content;
    }

    /**
     * Whether a quorum of {@code cluster}'s replicas signed for the checkpoint.
     *
     * @throws NotWhole when not, with the reason
     */
    public static void requireCertified(Head head, ClusterConfig cluster) {
        requireSameCluster(head, cluster);
        new Verifier(cluster, new Ed25519(), 0).verify(head.checkpoint()).ifPresent(why -> {
            throw new NotWhole("its certificate does not hold: " + why.reason() + ", " + why.detail());
        });
    }

    /** @throws NotWhole if the backup belongs to a different cluster */
    public static void requireSameCluster(Head head, ClusterConfig cluster) {
        if (!head.cluster().clusterId().equals(cluster.clusterId())) {
            throw new NotWhole("it is of cluster " + head.cluster().clusterId() + ", not of " + cluster.clusterId());
        }
    }

    /** Whether the replicas that a backup names have signed for its checkpoint. */
    public static boolean isCertified(Head head) {
        return new Verifier(head.cluster(), new Ed25519(), 0)
                .verify(head.checkpoint())
                .isEmpty();
    }

    /**
     * Reads all entries, and holds them against the certificate.
     *
     * @param sink takes each; what it was given counts only once this has returned
     * @throws NotWhole when they are not what was certified
     */
    public static Passed readEntries(DataInputStream in, Head head, Progress progress, Sink sink) throws IOException {
        Counting read = new Counting(new Reading(in), progress, sink);
        require(head, read);
        if (in.read() >= 0) {
            throw new NotWhole("something follows its end");
        }
        return read.passed();
    }

    /** Takes an entry. */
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
            throw new NotWhole("its entries are not those that the replicas signed for");
        }
    }

    /** Hands on what passes. */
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
                    throw new NotWhole("its end is missing: it was cut short, or not finished");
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
                throw new NotWhole("its end is missing: it was cut short, or not finished");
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
