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
 * Which requests each backup has said that it holds: the last {@link #REMEMBERED_MAX}. Its word may come before the request. One
 * that lies gets less than it needs, and nobody else does. NOT thread-safe.
 */
public final class Holders {
    public static final int REMEMBERED_MAX = 1_024;

    private static final class Said {
        final Set<Digest> all = new TreeSet<>();
        final Deque<Digest> inOrder = new ArrayDeque<>();
    }

    private final TreeMap<Integer, Said> byBackup = new TreeMap<>();

    public void add(int backup, Digest request) {
        Said said = byBackup.computeIfAbsent(backup, first -> new Said());
        if (said.all.add(request)) {
            said.inOrder.add(request);
        }
        if (said.inOrder.size() > REMEMBERED_MAX) {
            said.all.remove(said.inOrder.remove());
        }
    }

    /** Its connection has closed: it may come back without its memory. */
    public void forget(int backup) {
        byBackup.remove(backup);
    }

    public boolean holds(int backup, Digest request) {
        Said said = byBackup.get(backup);
        return said != null && said.all.contains(request);
    }

    /** For each backup that holds requests of {@code batch}, their digests. */
    public Map<Integer, Set<Digest>> of(Batch batch) {
        Map<Integer, Set<Digest>> held = new TreeMap<>();
        for (int backup : byBackup.keySet()) {
            for (Signed<Request> request : batch.requests()) {
                Digest digest = request.statement().digest();
                if (holds(backup, digest)) {
                    held.computeIfAbsent(backup, first -> new TreeSet<>()).add(digest);
                }
            }
        }
        return held;
    }
}
