package io.pbft.replica;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.Optional;
import java.util.function.Supplier;

/** Measures the net growth of the state during one operation, and checks it against the size limit. Not thread-safe. */
final class GrowthMeter implements SizeLimit {
    private final StoredSettings initialSettings;

    /** The net growth of all writes. */
    private long growthBytes;

    /** The net growth of the writes that are not exempt. */
    private long chargedBytes;

    /** The net growth of the keys that the stored size includes. */
    private long measuredGrowthBytes;

    GrowthMeter(StoredSettings initialSettings) {
        this.initialSettings = initialSettings;
    }

    /** Records a write. An empty value means that the key is absent. */
    void recordWrite(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {
        long bytes = SizeLimit.growth(key, before, after);
        growthBytes += bytes;
        chargedBytes += bytes;
        if (initialSettings.sizeIncludes(key)) {
            measuredGrowthBytes += bytes;
        }
    }

    /** Returns the settings with the size that the state has if the operation's writes are kept. */
    StoredSettings updatedSettings() {
        return measuredGrowthBytes == 0
                ? initialSettings
                : initialSettings.withSize(
                        initialSettings.settings().stateBytes() + measuredGrowthBytes,
                        initialSettings.settings().measuring(),
                        initialSettings.nextUnmeasuredKey());
    }

    @Override
    public long availableBytes() {
        return initialSettings.settings().limitBytes()
                - Math.max(0, initialSettings.settings().stateBytes() + growthBytes);
    }

    @Override
    public void require(long bytes) {
        if (bytes > 0 && bytes > availableBytes()) {
            throw limitExceededException(bytes);
        }
    }

    @Override
    public <T> T enforce(Supplier<T> work) {
        long before = chargedBytes;
        T result = work.get();
        if (chargedBytes > before && availableBytes() < 0) {
            throw limitExceededException(chargedBytes - before);
        }
        return result;
    }

    @Override
    public <T> T exempt(Supplier<T> work) {
        long before = chargedBytes;
        try {
            return work.get();
        } finally {
            chargedBytes = before;
        }
    }

    /** The message becomes a replicated result. Rewording it makes replicas diverge during a rolling upgrade. */
    private IllegalStateException limitExceededException(long bytes) {
        return new IllegalStateException("the state's size limit is exceeded: the operation needs " + bytes
                + " bytes, and " + initialSettings.settings().stateBytes() + " of "
                + initialSettings.settings().limitBytes()
                + " are in use. Delete data, or ask an administrator to raise the limit with pbft limit");
    }
}
