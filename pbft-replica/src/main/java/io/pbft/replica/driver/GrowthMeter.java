package io.pbft.replica.driver;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures the net growth of the state during one operation, and checks it against the size limit and the quotas.
 *
 * <p>Every write is charged to one client, and a deletion is credited to the client that deletes, regardless of who
 * wrote the data. A client's usage stops at zero, so it is never less than the net growth that the client has caused.
 * If every writer has a quota, the state therefore grows by at most the sum of their usage.
 *
 * <p>The error messages become replicated results. Rewording them makes replicas diverge during a rolling upgrade. Not
 * thread-safe.
 */
final class GrowthMeter implements SizeLimit {
    /**
     * Exempt writes may exceed a quota by the quota itself plus this many bytes. That leaves capacity for the tombstones of
     * all the client's data, and for the sessions and logs of a front end.
     */
    static final long EXEMPT_BYTES_MAX = 64 << 20;

    /** The growth that this operation has charged to one client. */
    private static final class Account {
        final @Nullable ClientQuota quota;
        long growthBytes;

        /**
         * The part of the growth that counts for the bound on exempt writes ({@link #EXEMPT_BYTES_MAX}). An operation
         * fails on that bound only if it has increased this value. See {@link #chargeTo} for the growth that is left
         * out.
         */
        long boundedBytes;

        Account(@Nullable ClientQuota quota) {
            this.quota = quota;
        }

        long availableBytes() {
            return quota == null ? Long.MAX_VALUE : quota.limitBytes() - Math.max(0, quota.usedBytes() + growthBytes);
        }

        boolean exceedsExemptAllowance() {
            return quota != null
                    && quota.usedBytes() + growthBytes - quota.limitBytes() - EXEMPT_BYTES_MAX > quota.limitBytes();
        }
    }

    private final StoredSettings initialSettings;
    private final QuotaTable quotas;
    private final GrantedClients granted;
    private final boolean isLevel5;
    private final Map<Integer, Account> accounts = new TreeMap<>();

    /** The account that writes are charged to now. */
    private Account account;

    /** The net growth of all writes. */
    private long growthBytes;

    /** The net growth of the writes that are not exempt. */
    private long chargedBytes;

    /** The net growth of the keys that the stored size includes. */
    private long measuredGrowthBytes;

    GrowthMeter(
            StoredSettings initialSettings, QuotaTable quotas, GrantedClients granted, int client, boolean isLevel5) {
        this.isLevel5 = isLevel5;
        this.granted = granted;
        this.initialSettings = initialSettings;
        this.quotas = quotas;
        this.account = accountOf(client);
    }

    private Account accountOf(int client) {
        return accounts.computeIfAbsent(granted.quotaClient(client), id -> new Account(quotas.get(id)));
    }

    private boolean hasSizeLimit() {
        return initialSettings.settings().limitBytes() > 0;
    }

    /** Returns whether the next write must be recorded, which costs a lookup. */
    boolean recordsWrites() {
        return hasSizeLimit() || account.quota != null;
    }

    /** Records a write. An empty value means that the key is absent. */
    void recordWrite(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {
        long bytes = SizeLimit.growth(key, before, after);
        growthBytes += bytes;
        chargedBytes += bytes;
        account.growthBytes += bytes;
        account.boundedBytes += bytes;
        if (hasSizeLimit() && initialSettings.sizeIncludes(key)) {
            measuredGrowthBytes += bytes;
        }
    }

    /** Adds the growth to the clients' usage, and returns the settings with the state's new size. */
    StoredSettings commit(StoredSettings current) {
        for (Account charged : accounts.values()) {
            if (charged.quota != null) {
                quotas.addUsage(charged.quota, charged.growthBytes);
            }
        }
        return measuredGrowthBytes == 0
                ? current
                : current.withSize(
                        current.settings().stateBytes() + measuredGrowthBytes,
                        current.settings().measuring(),
                        current.nextUnmeasuredKey());
    }

    @Override
    public long availableBytes() {
        long belowLimit = initialSettings.settings().limitBytes()
                - Math.max(0, initialSettings.settings().stateBytes() + growthBytes);
        return hasSizeLimit() ? Math.min(belowLimit, account.availableBytes()) : account.availableBytes();
    }

    @Override
    public void require(long bytes) {
        if (bytes > 0 && bytes > availableBytes()) {
            throw bytes > account.availableBytes() ? quotaExceededException() : limitExceededException(bytes);
        }
    }

    @Override
    public <T> T enforce(Supplier<T> work) {
        long before = chargedBytes;
        long accountBefore = account.boundedBytes;
        T result = work.get();
        if (account.boundedBytes > accountBefore && account.exceedsExemptAllowance()) {
            throw quotaExceededException();
        }
        if (chargedBytes > before && availableBytes() < 0) {
            throw account.availableBytes() < 0
                    ? quotaExceededException()
                    : limitExceededException(chargedBytes - before);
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

    @Override
    public <T> T chargeTo(int client, Supplier<T> work) {
        Account enclosing = account;
        long boundedBefore = enclosing.boundedBytes;
        account = accountOf(client);
        try {
            return exempt(work);
        } finally {
            if (isLevel5 && client == NO_CLIENT) {
                // Work for NO_CLIENT is the service's own, but it may charge its writes to a client in a nested call.
                // For example, a guest charges its owner. If that client also sent this operation, the writes would
                // count toward its bound on exempt writes. The operation would fail once the bound is reached, and the
                // guest would stop. The writes are therefore left out of the bound, but still count as the client's
                // usage.
                enclosing.boundedBytes = Math.min(boundedBefore, enclosing.boundedBytes);
            }
            account = enclosing;
        }
    }

    private static IllegalStateException quotaExceededException() {
        return new IllegalStateException(
                "the client's storage quota is exceeded. Delete data, or ask for a larger quota");
    }

    private IllegalStateException limitExceededException(long bytes) {
        return new IllegalStateException("the state's size limit is exceeded: the operation needs " + bytes
                + " bytes, and " + initialSettings.settings().stateBytes() + " of "
                + initialSettings.settings().limitBytes()
                + " are in use. Delete data, or ask an administrator to raise the limit with pbft limit");
    }
}
