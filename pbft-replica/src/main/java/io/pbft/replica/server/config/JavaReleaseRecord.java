package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import org.slf4j.LoggerFactory;

/**
 * Records the feature release of Java, such as 25, on which a replica runs a user's service. If all replicas changed that
 * release together, they could agree on different results than before, and no vote would reveal it.
 *
 * <p>The replica writes the file when a user's service becomes active, and deletes it when the last pinned jar is retired.
 * The check therefore needs no state, which a replica lacks after a proactive recovery. Not thread-safe.
 */
public final class JavaReleaseRecord {
    private static final String VARIABLE = "PBFT_ACCEPT_JAVA";
    private static final String CURRENT = Integer.toString(Runtime.version().feature());
    private static final int BYTES_MAX = 16;

    private final Path file;
    private final boolean hasEmbeddedCode;
    private Optional<String> recorded;

    public JavaReleaseRecord(ReplicaFolder folder, StateMachine machine) {
        this.file = folder.javaRelease();
        this.hasEmbeddedCode = EmbeddedCode.existsInServiceOrLayer(machine);
        this.recorded = read(file);
    }

    /** Treats a corrupt or unreadable record as absent, because it is no evidence of a change. */
    private static Optional<String> read(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            return Optional.of(new String(in.readNBytes(BYTES_MAX), StandardCharsets.US_ASCII).strip())
                    .filter(text -> text.matches("[0-9]+"));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * Checks that the release is unchanged, or that the operator has accepted the new one, which it then records.
     *
     * @throws ConfigException if the replica must not start
     */
    public void requireUnchangedOrAccepted(OptionalInt accepted) {
        if (recorded.orElse(CURRENT).equals(CURRENT)) {
            return;
        }
        if (!accepted.equals(OptionalInt.of(Runtime.version().feature())) && !CURRENT.equals(System.getenv(VARIABLE))) {
            throw new ConfigException(
                    file.toString(),
                    "",
                    "cannot start on Java " + CURRENT + ", because this replica ran your service on Java "
                            + recorded.orElseThrow() + ", and its results can differ between the two. Return to that"
                            + " release, or follow \"Change the Java release\" in docs/how-to/upgrade.md, and then"
                            + " start with " + VARIABLE + "=" + CURRENT + " or ServerOptions.withAcceptedJava("
                            + CURRENT + ")");
        }
        store(Optional.of(CURRENT));
    }

    /** Follows the pinned jars of the state. An empty list proves nothing, because the replica may be catching up. */
    public void update(List<JarVersion> jars) {
        if (hasEmbeddedCode || !jars.stream().allMatch(JarVersion::isRetired)) {
            store(Optional.of(CURRENT));
        } else if (!jars.isEmpty()) {
            store(Optional.empty());
        }
    }

    /** A failure does not stop the replica, and the next call tries again. */
    private void store(Optional<String> release) {
        if (release.equals(recorded)) {
            return;
        }
        try {
            release.ifPresentOrElse(
                    text -> DurableFile.write(file, (text + "\n").getBytes(StandardCharsets.US_ASCII)),
                    () -> DurableFile.delete(file));
            recorded = release;
        } catch (StorageFailure e) {
            LoggerFactory.getLogger(JavaReleaseRecord.class).warn("Cannot record the Java release: {}", e.getMessage());
        }
    }
}
