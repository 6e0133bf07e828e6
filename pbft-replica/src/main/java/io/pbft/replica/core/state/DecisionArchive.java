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
 * Stores executed decisions. It retains all decisions above the stable checkpoint for the next view change, and some
 * below it for slightly lagging replicas. Decisions are rarely read and turn over at the rate of operations, so they
 * are stored in encoded form in a {@link ByteQueue}. Not thread-safe.
 */
public final class DecisionArchive {
    /** The size limit for decisions at or below the stable checkpoint. */
    static final long BYTES_MAX = 16L << 20;

    private record Entry(Digest batchDigest, long position, int bytes) {}

    private final TreeMap<Long, Entry> entries = new TreeMap<>();
    private final ByteQueue encodedDecisions = new ByteQueue();

    /** Adds the decision for a new sequence number. Decisions arrive in order, except around a state transfer. */
    void add(Decision decision) {
        long from = encodedDecisions.endPosition();
        Codec.encode(decision, encodedDecisions::add);
        Entry entry = new Entry(decision.certificate().digest(), from, (int) (encodedDecisions.endPosition() - from));
        InvariantViolation.check(
                entries.putIfAbsent(decision.certificate().seq(), entry) == null,
                "a second decision was archived for one sequence number");
    }

    /**
     * Drops the decisions up to {@code floor}, and then the oldest ones until those up to {@code stable} fit into
     * {@link #BYTES_MAX}.
     */
    public void dropUpTo(long floor, long stable) {
        long bytes = 0;
        for (Entry entry : entries.headMap(stable, true).values()) {
            bytes += entry.bytes();
        }
        while (!entries.isEmpty() && (entries.firstKey() <= floor || bytes > BYTES_MAX)) {
            bytes -= entries.pollFirstEntry().getValue().bytes();
        }
        long needed = encodedDecisions.endPosition();
        for (Entry entry : entries.values()) {
            needed = Math.min(needed, entry.position());
        }
        encodedDecisions.removeBefore(needed);
    }

    public @Nullable Decision decision(long seq) {
        Entry entry = entries.get(seq);
        return entry == null ? null : read(entry);
    }

    /** Returns the encoded size of the archived decisions in ({@code above}, {@code end}]. */
    public long bytesBetween(long above, long end) {
        return entries.subMap(Math.min(above, end), false, end, true).values().stream()
                .mapToLong(Entry::bytes)
                .sum();
    }

    @Nullable
    Batch batch(Digest digest) {
        for (Map.Entry<Long, Entry> entry : entries.entrySet()) {
            if (entry.getValue().batchDigest().equals(digest)) {
                return read(entry.getValue()).batch();
            }
        }
        return null;
    }

    /** Removes the digests of all archived batches from {@code digests}. */
    void removeHeldDigestsFrom(Set<Digest> digests) {
        entries.values().forEach(entry -> digests.remove(entry.batchDigest()));
    }

    private Decision read(Entry entry) {
        return (Decision) Codec.decode(Bytes.wrap(encodedDecisions.copy(entry.position(), entry.bytes())));
    }
}
