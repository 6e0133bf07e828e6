package io.pbft.replica.outcome;

import io.pbft.crypto.Bytes;
import io.pbft.replica.core.Input;
import java.util.Optional;
import java.util.SortedMap;
import java.util.zip.CRC32C;

/**
 * Computes a checksum of the writes, results and events of a batch. It is never replicated, but a replica compares it with
 * checksums that it stored under an earlier release. Not thread-safe.
 */
public final class OutcomeChecksum {
    private final CRC32C content = new CRC32C();

    /** Covers the lengths and codes, which separate the parts of the content. */
    private int structure;

    public void addWrites(SortedMap<Bytes, Optional<Bytes>> writes) {
        writes.forEach((key, value) -> {
            add(key, 0);
            add(value.orElse(Bytes.EMPTY), value.isPresent() ? 1 : 2);
        });
    }

    /** Returns the checksum of the batch, and starts the next one. */
    public long finish(Input.Executed executed) {
        executed.timers().forEach(timer -> add(timer.result()));
        executed.results().forEach(this::add);
        long checksum = ((long) structure << Integer.SIZE) | content.getValue();
        content.reset();
        structure = 0;
        return checksum;
    }

    private void add(Input.Result result) {
        add(result.content(), result.outcome().code());
        for (Input.Event event : result.events()) {
            add(event.key(), 0);
            add(event.body(), 0);
        }
    }

    private void add(Bytes bytes, int code) {
        bytes.addTo(content);
        structure = 31 * (31 * structure + bytes.size()) + code;
    }
}
