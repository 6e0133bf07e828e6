package io.pbft.replica.server.disk;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores equivocation proofs, one per file, such as {@code equivocation-replica-2-PREPARE-1f0c....pbft}. Duplicates are
 * skipped, and the number of proofs per replica is limited so that a faulty replica cannot fill the disk.
 *
 * <p>Not thread-safe; used only on the core's thread. The limit also bounds the fsyncs for which that thread waits.
 */
public final class EvidenceStore {
    static final int FILES_PER_REPLICA_MAX = 16;
    static final int STATUS_BYTES_MAX = 128 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(EvidenceStore.class);
    private static final String PREFIX = "equivocation-";
    private static final String SUFFIX = ".pbft";
    private static final Pattern PROOF_FILE_PATTERN = Pattern.compile(PREFIX + "replica-(\\d{1,9})-.*\\" + SUFFIX);

    private final Path directory;
    private final Map<NodeId, Integer> proofCounts = new HashMap<>();

    public EvidenceStore(Path directory) {
        this.directory = directory;
    }

    /** Stores a proof. A write failure is logged and does not halt the replica. */
    public void store(Signed<?> first, Signed<?> second) {
        if (!Equivocation.conflicts(first.statement(), second.statement())) {
            LOG.error(
                    "ignored an accusation against {}, because the statements do not conflict: {} and {}",
                    first.statement().signer(),
                    first,
                    second);
            return;
        }
        Equivocation proof = new Equivocation(first, second);
        NodeId accused = proof.accused();
        Bytes content = proof.encode();
        String name = PREFIX + accused + "-" + first.type() + "-"
                + Digest.of(content).toHex().substring(0, 16) + SUFFIX;
        try {
            Path file = DurableFiles.createDirectories(directory).resolve(name);
            if (Files.exists(file) || proofCount(accused) >= FILES_PER_REPLICA_MAX) {
                return;
            }
            DurableFiles.replace(file, content.toByteArray(), DurableFiles.OWNER_ONLY);
            proofCounts.merge(accused, 1, Integer::sum);
            LOG.warn(
                    "{} signed two conflicting {} messages; the proof is kept: pbft verify checks {}",
                    accused,
                    first.type(),
                    file);
        } catch (IOException | RuntimeException e) {
            LOG.error("cannot store the proof {} against {} in {}", name, accused, directory, e);
        }
    }

    /** Returns the replicas against which {@code directory} contains proofs. Thread-safe. */
    public static List<Integer> accusedReplicas(Path directory) {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> PROOF_FILE_PATTERN.matcher(String.valueOf(file.getFileName())))
                    .filter(Matcher::matches)
                    .map(proof -> Integer.valueOf(proof.group(1)))
                    .distinct()
                    .sorted()
                    .toList();
        } catch (IOException | UncheckedIOException e) {
            LOG.debug("{} cannot be listed", directory, e);
            return List.of();
        }
    }

    /**
     * Returns the newest proof against each of these replicas in Base64, for a status. Proofs that exceed their share of
     * {@link #STATUS_BYTES_MAX} are skipped. Thread-safe.
     */
    public static Map<Integer, String> encodedProofs(Path directory, List<Integer> accused) {
        Map<Integer, String> proofs = new TreeMap<>();
        for (int replica : accused) {
            File[] files = directory
                    .toFile()
                    .listFiles(file -> file.getName().startsWith(PREFIX + NodeId.replica(replica) + "-")
                            && file.getName().endsWith(SUFFIX)
                            && file.length() <= STATUS_BYTES_MAX / accused.size());
            try {
                if (files != null && files.length > 0) {
                    File newest = Collections.max(List.of(files), Comparator.comparingLong(File::lastModified));
                    proofs.put(replica, Base64.getEncoder().encodeToString(Files.readAllBytes(newest.toPath())));
                }
            } catch (IOException e) {
                LOG.debug("cannot read a proof in {}", directory, e);
            }
        }
        return proofs;
    }

    private int proofCount(NodeId accused) throws IOException {
        Integer known = proofCounts.get(accused);
        if (known != null) {
            return known;
        }
        try (Stream<Path> files = Files.list(directory)) {
            int found = (int) files.map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.startsWith(PREFIX + accused + "-") && name.endsWith(SUFFIX))
                    .count();
            proofCounts.put(accused, found);
            return found;
        }
    }
}
