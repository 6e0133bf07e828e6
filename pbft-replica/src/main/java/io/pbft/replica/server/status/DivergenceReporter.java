package io.pbft.replica.server.status;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.outcome.DivergentBatch;
import io.pbft.replica.server.status.OutcomeComparison.Fingerprints;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Describes how this replica's outcome differs from those of its peers. The description contains user data, so it goes
 * to a private file instead of the status or the log. Not thread-safe.
 */
final class DivergenceReporter {
    private static final Logger LOG = LoggerFactory.getLogger(DivergenceReporter.class);

    private final Path file;
    private final Map<Integer, Fingerprints> peers = new TreeMap<>();
    private Optional<DivergentBatch> batch = Optional.empty();
    private Optional<OutcomeComparison> comparison = Optional.empty();
    private @Nullable String written;

    DivergenceReporter(Path file) {
        this.file = file;
    }

    Optional<Fingerprints> fingerprintsFor(int peer) {
        return comparison.map(own -> own.fingerprintsFor(peers.get(peer)));
    }

    void onStatusResponse(int peer, Bytes frame) {
        if (comparison.isPresent()) {
            StatusCodec.decodeFingerprints(frame).ifPresent(received -> peers.put(peer, received));
        }
    }

    /** Rewrites the file if the description has changed, and deletes it if there is no difference. */
    void update(Optional<DivergentBatch> current) {
        if (!current.equals(batch)) {
            batch = current;
            peers.clear();
            comparison = current.map(OutcomeComparison::new);
        }
        String text = comparison.map(this::describe).orElse("");
        if (text.equals(written)) {
            return;
        }
        written = text;
        try {
            if (text.isEmpty()) {
                Files.deleteIfExists(file);
            } else {
                DurableFiles.replace(file, Bytes.utf8(text).toByteArray(), DurableFiles.OWNER_ONLY);
            }
        } catch (IOException e) {
            LOG.warn("cannot update {}, so pbft doctor cannot name the differing keys: {}", file, e.toString());
        }
    }

    /** Names the source of each difference, because a faulty peer can point to any call. */
    private String describe(OutcomeComparison own) {
        Map<String, List<Integer>> sources = new LinkedHashMap<>();
        peers.forEach((id, peer) -> own.describeDifference(peer)
                .ifPresent(text -> sources.computeIfAbsent(text, first -> new ArrayList<>())
                        .add(id)));
        return sources.entrySet().stream()
                .map(each -> "The first difference from replicas " + each.getValue() + " is " + each.getKey() + ".\n")
                .collect(Collectors.joining());
    }
}
