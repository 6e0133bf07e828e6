package io.pbft.replica.core.replicated;

import io.pbft.protocol.Limits;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ResultBudget;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/**
 * Tracks the bytes of cached results against the limits of {@link ResultBudget}. The counts are derived from the {@link
 * ClientTable} and are rebuilt when it is loaded. Not thread-safe.
 */
public final class ResultUsage {
    private long shareBytes;
    private long clientBytesMax;
    private long poolBytes;
    private final TreeMap<Integer, Long> usedByClient = new TreeMap<>();
    private long poolBytesUsed;
    private long totalBytes;

    /**
     * Creates an empty account.
     *
     * @param bytesMax the limit for all clients together
     * @param clients the number of registered clients
     */
    public ResultUsage(int bytesMax, int clients) {
        setLimits(bytesMax, clients);
    }

    /**
     * Changes the limits. If the usage exceeds the new limits, further results are rejected until enough are released.
     */
    public void setLimits(int bytesMax, int clients) {
        poolBytes = bytesMax / 2;
        shareBytes = poolBytes / Math.max(1, Math.min(clients, Limits.CLIENTS_MAX));
        clientBytesMax = Math.max(shareBytes, poolBytes / 2);
        poolBytesUsed = 0;
        usedByClient.values().forEach(bytes -> poolBytesUsed += bytesBeyondShare(bytes));
    }

    /** Adds a result that fit the budget. */
    public void add(int client, int size) {
        long bytes = ResultBudget.chargedBytes(size);
        adjustUsage(client, bytes);
        long now = usedBytes(client);
        InvariantViolation.check(
                bytes == 0 || now <= shareBytes || (now <= clientBytesMax && poolBytesUsed <= poolBytes),
                "the cached results exceed their budget");
    }

    /**
     * Adds a result from a checkpoint without checking it, because different limits may have applied when it was
     * cached.
     */
    void addFromCheckpoint(int client, int size) {
        adjustUsage(client, ResultBudget.chargedBytes(size));
    }

    public void remove(int client, int size) {
        adjustUsage(client, -ResultBudget.chargedBytes(size));
    }

    private void adjustUsage(int client, long bytes) {
        if (bytes == 0) {
            return;
        }
        long before = usedBytes(client);
        long after = before + bytes;
        InvariantViolation.check(after >= 0, "more result bytes were released than were cached");
        poolBytesUsed += bytesBeyondShare(after) - bytesBeyondShare(before);
        totalBytes += bytes;
        if (after == 0) {
            usedByClient.remove(client);
        } else {
            usedByClient.put(client, after);
        }
    }

    private long usedBytes(int client) {
        return usedByClient.getOrDefault(client, 0L);
    }

    private long bytesBeyondShare(long bytes) {
        return Math.max(0, bytes - shareBytes);
    }

    void clear() {
        usedByClient.clear();
        poolBytesUsed = 0;
        totalBytes = 0;
    }

    long totalBytes() {
        return totalBytes;
    }

    /**
     * Returns whether the client's cached results may crowd out its next ones. That is the case if it uses more than
     * half of its limit, or if more than half of the pool is in use.
     */
    boolean isUnderPressure(int client) {
        return usedBytes(client) > clientBytesMax / 2 || (usedBytes(client) > 0 && isPoolUnderPressure());
    }

    private boolean isPoolUnderPressure() {
        return poolBytesUsed > poolBytes / 2;
    }

    /** Returns the clients that exceed their shares, in ascending order, if more than half of the pool is in use. */
    List<Integer> evictionCandidates() {
        List<Integer> clients = new ArrayList<>();
        if (isPoolUnderPressure()) {
            usedByClient.forEach((client, bytes) -> {
                if (bytes > shareBytes) {
                    clients.add(client);
                }
            });
        }
        return clients;
    }

    /** Returns the current budget for these clients. */
    public ResultBudget budget(Set<Integer> clients) {
        TreeMap<Integer, Long> clientUsage = new TreeMap<>();
        for (int client : clients) {
            if (usedBytes(client) > 0) {
                clientUsage.put(client, usedBytes(client));
            }
        }
        return new ResultBudget(shareBytes, clientBytesMax, poolBytes, poolBytesUsed, clientUsage);
    }
}
