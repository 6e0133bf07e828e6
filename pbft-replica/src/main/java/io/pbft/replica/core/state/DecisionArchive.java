package io.pbft.replica.core.state;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Decision;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ByteQueue;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What was executed: all above the stable checkpoint, for the next view, and some below it, for replicas that are a little
 * behind. Decisions are kept as they are encoded: hardly any is ever asked for, and all come and go at the rate at which
 * operations do, which is what a {@link ByteQueue} is for. NOT thread-safe.
 */
public final class DecisionArchive {
    /** What it may hold up to the stable checkpoint. */
    static final long BYTES_MAX = 16L << 20;

    private record Entry(Digest batch, long from, int bytes) {}

    private final TreeMap<Long, Entry> entries = new TreeMap<>();
    private final ByteQueue encodings = new ByteQueue();

    /** Takes one for a number that it has none for. Mostly they come in order, but not where a state from elsewhere was ahead. */
    void add(Decision decision) {
        long from = encodings.end();
        Codec.encode(decision, encodings::add);
        Entry entry = new Entry(decision.certificate().digest(), from, (int) (encodings.end() - from));
        InvariantViolation.check(
                entries.putIfAbsent(decision.certificate().seq(), entry) == null, "a number is decided once");
    }

    /** Lets those up to {@code floor} go, and the oldest while those up to {@code stable} have more than {@link #BYTES_MAX}. */
    public void dropUpTo(long floor, long stable) {
        long bytes = 0;
        for (Entry entry : entries.headMap(stable, true).values()) {
            bytes += entry.bytes();
        }
        while (!entries.isEmpty() && (entries.firstKey() <= floor || bytes > BYTES_MAX)) {
            bytes -= entries.pollFirstEntry().getValue().bytes();
        }
        long needed = encodings.end();
        for (Entry entry : entries.values()) {
            needed = Math.min(needed, entry.from());
        }
        encodings.removeBefore(needed);
    }

    public @Nullable Decision decision(long seq) {
        Entry entry = entries.get(seq);
        return entry == null ? null : read(entry);
    }

    @Nullable
    Batch batch(Digest digest) {
        for (Map.Entry<Long, Entry> entry : entries.entrySet()) {
            if (entry.getValue().batch().equals(digest)) {
                return read(entry.getValue()).batch();
            }
        }
        return null;
    }

    /** Takes away the digests of the batches that it has. */
    void forgetHeld(Set<Digest> digests) {
        entries.values().forEach(entry -> digests.remove(entry.batch()));
    }

    private Decision read(Entry entry) {
        return (Decision) Codec.decode(Bytes.wrap(encodings.copy(entry.from(), entry.bytes())));
    }
}
