package io.pbft.replica.outcome;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Holds the responses to clients until the state that they reveal is confirmed (rule: confirm before revealing). A response
 * beyond the limits is dropped, because clients repeat their requests. Not thread-safe.
 */
public final class HeldResponses {
    /** The account of the replies that follow the execution of a batch. It has a separate limit. */
    public static final int NEW_REPLIES = -1;

    /** One client may fill the total limit divided by this value. */
    static final int CLIENT_DIVISOR = 4;

    private static final int OVERHEAD_BYTES = 256;

    private record Response(int client, long bytes, Runnable send) {}

    private final TreeMap<Long, List<Response>> bySeq = new TreeMap<>();
    private final Map<Integer, Long> bytesByClient = new HashMap<>();
    private final long bytesMax;
    private long bytes;

    public HeldResponses(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Holds a response that reveals the state after {@code seq}. */
    public void add(long seq, int client, long contentBytes, Runnable send) {
        long charge = contentBytes + OVERHEAD_BYTES;
        long ownBytes = bytesByClient.getOrDefault(client, 0L);
        if (client == NEW_REPLIES ? ownBytes < bytesMax : (bytes < bytesMax && ownBytes < bytesMax / CLIENT_DIVISOR)) {
            bySeq.computeIfAbsent(seq, first -> new ArrayList<>()).add(new Response(client, charge, send));
            charge(client, charge);
        }
    }

    public void sendBefore(long firstHeldSeq) {
        while (!bySeq.isEmpty() && bySeq.firstKey() < firstHeldSeq) {
            for (Response response : bySeq.pollFirstEntry().getValue()) {
                charge(response.client(), -response.bytes());
                response.send().run();
            }
        }
    }

    private void charge(int client, long more) {
        bytes += client == NEW_REPLIES ? 0 : more;
        bytesByClient.merge(client, more, Long::sum);
        bytesByClient.remove(client, 0L);
    }

    public void clear() {
        bySeq.clear();
        bytesByClient.clear();
        bytes = 0;
    }
}
