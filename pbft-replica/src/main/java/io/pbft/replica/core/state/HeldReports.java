package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Tracks the last {@link #PER_BACKUP_MAX} requests that each backup reported having. A report may arrive before the
 * request itself. A false report harms only its sender, which then receives an outline that it cannot complete. Not
 * thread-safe.
 */
public final class HeldReports {
    public static final int PER_BACKUP_MAX = 1_024;

    private static final class HeldDigests {
        final Set<Digest> digests = new TreeSet<>();
        final Deque<Digest> arrivalOrder = new ArrayDeque<>();
    }

    private final TreeMap<Integer, HeldDigests> byBackup = new TreeMap<>();

    public void add(int backup, Digest request) {
        HeldDigests held = byBackup.computeIfAbsent(backup, first -> new HeldDigests());
        if (held.digests.add(request)) {
            held.arrivalOrder.add(request);
        }
        if (held.arrivalOrder.size() > PER_BACKUP_MAX) {
            held.digests.remove(held.arrivalOrder.remove());
        }
    }

    /** Discards the reports of a disconnected backup, because it may have restarted and lost the requests. */
    public void removeBackup(int backup) {
        byBackup.remove(backup);
    }

    public boolean hasRequest(int backup, Digest request) {
        HeldDigests held = byBackup.get(backup);
        return held != null && held.digests.contains(request);
    }

    /** Returns, for each backup, the digests of the requests in {@code batch} that it already has. */
    public Map<Integer, Set<Digest>> heldRequestsByBackup(Batch batch) {
        Map<Integer, Set<Digest>> held = new TreeMap<>();
        for (int backup : byBackup.keySet()) {
            for (Signed<Request> request : batch.requests()) {
                Digest digest = request.statement().digest();
                if (hasRequest(backup, digest)) {
                    held.computeIfAbsent(backup, first -> new TreeSet<>()).add(digest);
                }
            }
        }
        return held;
    }
}
