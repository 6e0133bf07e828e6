package io.pbft.replica;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.Optional;
import java.util.function.Supplier;

/** Measures the net growth of the state during one operation, and checks it against the size limit. Not thread-safe. */
final class GrowthMeter implements SizeLimit {
    private final StoredSettings start;

    /** The net growth of all writes. */
    private long growth;

    /** The net growth of the writes that are not exempt. */
    private long charged;

    /** The net growth of the keys that the stored size includes. */
    private long covered;

    GrowthMeter(StoredSettings start) {
        this.start = start;
    }

    /** Records a write. An empty value means that the key is absent. */
    void record(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {
        long bytes = SizeLimit.growth(key, before, after);
        growth += bytes;
        charged += bytes;
        if (start.covers(key)) {
            covered += bytes;
        }
    }

    /** Returns the settings with the size that the state has if the operation's writes are kept. */
    StoredSettings result() {
        return covered == 0
                ? start
                : start.withSize(
                        start.settings().stateBytes() + covered,
                        start.settings().measuring(),
                        start.cursor());
    }

    @Override
    public long availableBytes() {
        return start.settings().limitBytes() - Math.max(0, start.settings().stateBytes() + growth);
    }

    @Override
    public void require(long bytes) {
        if (bytes > 0 && bytes > availableBytes()) {
            throw exceeded(bytes);
        }
    }

    @Override
    public <T> T enforce(Supplier<T> work) {
        long before = charged;
        T result = work.get();
        if (charged > before && availableBytes() < 0) {
            throw exceeded(charged - before);
        }
        return result;
    }

    @Override
    public <T> T exempt(Supplier<T> work) {
        long before = charged;
        try {
            return work.get();
        } finally {
            charged = before;
        }
    }

    /** The message becomes a replicated result. Rewording it makes replicas diverge during a rolling upgrade. */
    private IllegalStateException exceeded(long bytes) {
        return new IllegalStateException("the state's size limit is exceeded: the operation needs " + bytes
                + " bytes, and " + start.settings().stateBytes() + " of "
                + start.settings().limitBytes()
                + " are in use. Delete data, or ask an administrator to raise the limit with pbft limit");
    }
}
