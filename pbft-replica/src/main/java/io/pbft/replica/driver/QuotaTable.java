package io.pbft.replica.driver;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The clients' quotas with their usage. Each is a system entry, {@code 'Q' | client (4)}, and a checkpoint writes only those
 * that have changed.
 *
 * <p>Only {@link #fullest} is thread-safe.
 */
final class QuotaTable {

    private final Map<Integer, ClientQuota> quotas = new ConcurrentHashMap<>();
    private final Set<Integer> changedClients = new HashSet<>();
    private final Set<Integer> changedInOutcome = new HashSet<>();

    /** Replaces the table with the contents of a checkpoint. Unrelated entries are skipped. */
    void load(List<StateView.Entry> system) {
        quotas.clear();
        changedClients.clear();
        for (StateView.Entry entry : system) {
            if (SystemEntry.QUOTA.matches(entry.key())) {
                ClientQuota quota = ClientQuota.read(new WireReader(entry.value()));
                quotas.put(quota.client(), quota);
            }
        }
    }

    /** Adds the entries that changed since the last checkpoint to {@code changes}. */
    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        addEntries(changedClients, changes);
        changedClients.clear();
    }

    void startOutcome() {
        changedInOutcome.clear();
    }

    /** Adds the entries that changed since {@link #startOutcome} to {@code changes}. */
    void addOutcome(Map<Bytes, Optional<Bytes>> changes) {
        addEntries(changedInOutcome, changes);
    }

    /** Applies an entry of {@link #addOutcome}. */
    void apply(Bytes key, Optional<Bytes> value) {
        int client = SystemEntry.QUOTA.suffix(key).asReadOnlyBuffer().getInt();
        value.ifPresentOrElse(
                present -> quotas.put(client, ClientQuota.read(new WireReader(present))), () -> quotas.remove(client));
        markChanged(client);
    }

    private void addEntries(Set<Integer> clients, Map<Bytes, Optional<Bytes>> changes) {
        for (int client : clients) {
            WireWriter key = new WireWriter();
            key.raw(SystemEntry.QUOTA.key());
            key.u32(client);
            changes.put(key.toBytes(), Optional.ofNullable(get(client)).map(QuotaTable::encode));
        }
    }

    private void markChanged(int client) {
        changedClients.add(client);
        changedInOutcome.add(client);
    }

    private static Bytes encode(ClientQuota quota) {
        WireWriter out = new WireWriter();
        quota.put(out);
        return out.toBytes();
    }

    boolean isEmpty() {
        return quotas.isEmpty();
    }

    @Nullable
    ClientQuota get(int client) {
        return quotas.get(client);
    }

    /** Sets a client's limit and keeps its usage, or removes both if the limit is 0. */
    void setLimit(int client, long limitBytes) {
        ClientQuota old = quotas.remove(client);
        if (limitBytes > 0) {
            quotas.put(client, new ClientQuota(client, limitBytes, old == null ? 0 : old.usedBytes()));
        }
        markChanged(client);
    }

    /** Adds to the usage of a client that has a quota. Deleting more than it has written earns the client no credit. */
    void addUsage(ClientQuota quota, long bytes) {
        long usedBytes = Math.max(0, quota.usedBytes() + bytes);
        if (usedBytes != quota.usedBytes()) {
            quotas.put(quota.client(), new ClientQuota(quota.client(), quota.limitBytes(), usedBytes));
            markChanged(quota.client());
        }
    }

    /** Returns the quotas from a client ID on. The page has about {@code pageBytes}, but one quota always fits. */
    AdminResult.QuotaPage page(int fromId, long pageBytes) {
        List<ClientQuota> rest = quotas.values().stream()
                .filter(quota -> quota.client() >= fromId)
                .sorted(Comparator.comparingInt(ClientQuota::client))
                .toList();
        int count = (int) Math.min(rest.size(), Math.max(1, pageBytes / ClientQuota.ENCODED_BYTES));
        return new AdminResult.QuotaPage(rest.subList(0, count), count < rest.size());
    }

    /** Returns the quotas with the highest used fraction, in descending order. */
    List<ClientQuota> fullest(int count) {
        return quotas.values().stream()
                .sorted(Comparator.comparingDouble(quota -> -(double) quota.usedBytes() / quota.limitBytes()))
                .limit(count)
                .toList();
    }
}
