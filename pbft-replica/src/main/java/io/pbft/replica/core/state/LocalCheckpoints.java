package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The state digests of this replica's durable checkpoints at or above the stable checkpoint. Not thread-safe. */
public final class LocalCheckpoints {
    private final TreeMap<Long, Digest> roots = new TreeMap<>();

    public void add(long seq, Digest root) {
        roots.put(seq, root);
    }

    /** Adds the checkpoint from which execution resumes, and discards the later checkpoints of the replaced state. */
    public void resumeFrom(long seq, Digest root) {
        roots.tailMap(seq, false).clear();
        roots.put(seq, root);
    }

    public void discardFrom(long seq) {
        roots.tailMap(seq).clear();
    }

    /** Discards the checkpoints above {@code seq}, except for those in {@code kept}. */
    public void discardAbove(long seq, Map<Long, Digest> kept) {
        roots.tailMap(seq, false).entrySet().retainAll(kept.entrySet());
    }

    public void discardBelow(long seq) {
        roots.headMap(seq, false).clear();
    }

    public @Nullable Digest root(long seq) {
        return roots.get(seq);
    }

    /** Returns the root of the latest checkpoint, or {@link Digest#ZERO} if there is none. */
    public Digest latestRoot() {
        return roots.isEmpty() ? Digest.ZERO : roots.lastEntry().getValue();
    }

    public boolean hasAbove(long seq) {
        return roots.higherKey(seq) != null;
    }

    public void forEachAbove(long seq, BiConsumer<Long, Digest> action) {
        roots.tailMap(seq, false).forEach(action);
    }
}
