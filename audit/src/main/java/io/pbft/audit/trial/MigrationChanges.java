package io.pbft.audit.trial;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.service.Service;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.Input;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.support.text.Json;
import io.pbft.support.text.Literal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Summarizes the effects of a migration in constant memory: counts, the first keys of each kind, and a digest. */
final class MigrationChanges {
    private static final int KEYS_SHOWN = 3;

    private static final class Tally {
        final String kind;
        final List<Bytes> firstKeys = new ArrayList<>();
        long count;

        Tally(String kind) {
            this.kind = kind;
        }
    }

    private final Tally added = new Tally("added");
    private final Tally changed = new Tally("changed");
    private final Tally deleted = new Tally("deleted");
    private final int events;
    private long growthBytes;
    private Digest digest = Digest.ZERO;

    MigrationChanges(LmdbStateStore store, List<Input.Event> emitted) {
        this.events = (int) emitted.stream()
                .filter(event -> !Input.Event.isGap(Administrators.FIRST_ID, event.key()))
                .count();
        store.forEachDifference(this::add);
        emitted.forEach(event -> addToDigest(event.key(), Optional.of(event.body())));
    }

    private void add(LmdbStateStore.Difference difference) {
        Bytes key = Service.withoutPrefix(difference.key());
        if (key.equals(VersionedService.ACTIVE_VERSION_KEY) || difference.key().startsWith(ServiceSchema.KEY_PREFIX)) {
            return;
        }
        Tally tally = difference.before().isEmpty() ? added : difference.after().isEmpty() ? deleted : changed;
        if (tally.count++ < KEYS_SHOWN) {
            tally.firstKeys.add(key);
        }
        growthBytes += SizeLimit.growth(difference.key(), difference.before(), difference.after());
        addToDigest(key, difference.after());
    }

    private void addToDigest(Bytes key, Optional<Bytes> value) {
        Digest entry =
                Digest.ofNode((byte) 0, Digest.of(key), value.map(Digest::of).orElse(Digest.ZERO));
        digest = Digest.ofNode((byte) 1, digest, entry);
    }

    Digest digest() {
        return digest;
    }

    long growthBytes() {
        return growthBytes;
    }

    void addTo(TrialReport report, ObjectNode json) {
        json.put("growthBytes", growthBytes).put("events", events).put("digest", digest.toHex());
        report.line(
                "  changes",
                String.format(
                        Locale.ROOT,
                        "keys: %,d added, %,d changed, %,d deleted; bytes: %+,d; events: %,d",
                        added.count,
                        changed.count,
                        deleted.count,
                        growthBytes,
                        events));
        for (Tally tally : List.of(added, changed, deleted)) {
            ArrayNode keys =
                    json.putObject(tally.kind).put("count", tally.count).putArray("firstKeys");
            for (Bytes key : tally.firstKeys) {
                Json.putTextOrHex(keys.addObject(), "key", key);
                report.line("", tally.kind + " " + Literal.of(key));
            }
        }
        report.line("", "digest " + digest.toHex());
    }
}
