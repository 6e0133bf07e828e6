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
public final class KeptResults {
    private long share;
    private long max;
    private long pool;
    private final TreeMap<Integer, Long> kept = new TreeMap<>();
    private long pooled;
    private long total;

    /**
     * Creates an empty account.
     *
     * @param bytesMax the limit for all clients together
     * @param clients the number of registered clients
     */
    public KeptResults(int bytesMax, int clients) {
        bounds(bytesMax, clients);
    }

    /**
     * Changes the limits. If the usage exceeds the new limits, further results are rejected until enough are released.
     */
    public void bounds(int bytesMax, int clients) {
        pool = bytesMax / 2;
        share = pool / Math.max(1, Math.min(clients, Limits.CLIENTS_MAX));
        max = Math.max(share, pool / 2);
        pooled = 0;
        kept.values().forEach(bytes -> pooled += beyondShare(bytes));
    }

    /** Adds a result that fit the budget. */
    public void add(int client, int size) {
        long bytes = ResultBudget.charge(size);
        move(client, bytes);
        long now = kept(client);
        InvariantViolation.check(
                bytes == 0 || now <= share || (now <= max && pooled <= pool), "the cached results exceed their budget");
    }

    /**
     * Adds a result from a checkpoint without checking it, because different limits may have applied when it was
     * cached.
     */
    void addLoaded(int client, int size) {
        move(client, ResultBudget.charge(size));
    }

    public void remove(int client, int size) {
        move(client, -ResultBudget.charge(size));
    }

    private void move(int client, long bytes) {
        if (bytes == 0) {
            return;
        }
        long before = kept(client);
        long after = before + bytes;
        InvariantViolation.check(after >= 0, "more result bytes were released than were cached");
        pooled += beyondShare(after) - beyondShare(before);
        total += bytes;
        if (after == 0) {
            kept.remove(client);
        } else {
            kept.put(client, after);
        }
    }

    private long kept(int client) {
        return kept.getOrDefault(client, 0L);
    }

    private long beyondShare(long bytes) {
        return Math.max(0, bytes - share);
    }

    void clear() {
        kept.clear();
        pooled = 0;
        total = 0;
    }

    /** Returns the bytes in use by all clients. */
    long total() {
        return total;
    }

    /**
     * Returns whether the client's cached results may crowd out its next ones. That is the case if it uses more than
     * half of its limit, or if more than half of the pool is in use.
     */
    boolean isPressed(int client) {
        return kept(client) > max / 2 || (kept(client) > 0 && isPoolPressed());
    }

    private boolean isPoolPressed() {
        return pooled > pool / 2;
    }

    /** Returns the clients that exceed their shares, in ascending order, if more than half of the pool is in use. */
    List<Integer> pressing() {
        List<Integer> clients = new ArrayList<>();
        if (isPoolPressed()) {
            kept.forEach((client, bytes) -> {
                if (bytes > share) {
                    clients.add(client);
                }
            });
        }
        return clients;
    }

    /** Returns the current budget for these clients. */
    public ResultBudget room(Set<Integer> clients) {
        TreeMap<Integer, Long> theirs = new TreeMap<>();
        for (int client : clients) {
            if (kept(client) > 0) {
                theirs.put(client, kept(client));
            }
        }
        return new ResultBudget(share, max, pool, pooled, theirs);
    }
}
