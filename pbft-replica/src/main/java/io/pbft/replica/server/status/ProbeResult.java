package io.pbft.replica.server.status;

import org.jspecify.annotations.Nullable;

/**
 * One replica as seen by whoever asked it.
 *
 * @param address where it was looked for
 * @param news its answer; null: it gave none, and {@code problem} says why
 * @param silent whether there is a connection with it and it still gave no answer: a build before {@link Inquiry} gives none
 * @param clockAheadMillis how far its clock is ahead of the asker's, as exact as half of {@code roundTripMillis}
 */
public record ProbeResult(
        int id,
        String address,
        @Nullable ReplicaNews news,
        String problem,
        boolean silent,
        long clockAheadMillis,
        long roundTripMillis) {
    /** The problem of one whose machine takes a connection that its process never looks at. */
    public static final String HELD_UP =
            "its machine takes the connection, and nobody speaks: the replica is paused, or starved of"
                    + " processor time or memory, or another program listens there";

    /** The problem of one whose machine does not even refuse a connection. */
    public static final String NO_MACHINE =
            "no answer at all: its machine is down, or a firewall or the network is between";

    public static final String NOBODY_LISTENS = "nobody listens there: the replica does not run, or listens elsewhere";

    public static final String NO_SUCH_HOST = "the host name cannot be resolved here";

    /** The problem of one whose address somebody else has. */
    public static final String OTHER_KEY =
            "the process there has another key than cluster.json says: it runs with the cluster.json, or the"
                    + " key, of another cluster";

    /** The same, where that is not even a replica. */
    public static final String NO_REPLICA =
            "the process there breaks off the handshake: it is no replica, or has another cluster.json";

    /** The problem of one that refuses the asker. */
    public static final String STRANGER =
            "it rejects this client's key: the client was revoked, its key was rotated, or the replica uses a"
                    + " different cluster.json";

    /** Of one that gave no answer. */
    public static ProbeResult none(int id, String address, String problem) {
        return new ProbeResult(id, address, null, problem, false, 0, 0);
    }

    /** Of one that is connected and does not answer. */
    public static ProbeResult silent(int id, String address) {
        String problem = "it is connected, but does not report its status: it is busy, or runs an earlier version";
        return new ProbeResult(id, address, null, problem, true, 0, 0);
    }

    /** Of one that answered. */
    public static ProbeResult of(
            int id, String address, ReplicaNews news, long clockAheadMillis, long roundTripMillis) {
        return new ProbeResult(id, address, news, "", false, clockAheadMillis, roundTripMillis);
    }

    /** How far its clock is ahead at least, however long the answer took: one that was paused answers late. */
    public long surelyAheadMillis() {
        long open = roundTripMillis / 2 + 1;
        return clockAheadMillis > 0 ? Math.max(0, clockAheadMillis - open) : Math.min(0, clockAheadMillis + open);
    }

    /** Whether it answered, and is in a later era than this one. */
    public boolean isOfLaterEra(long era) {
        return news != null && news.status().era() > era;
    }

    /** Whether it answered and has not halted. */
    public boolean works() {
        return news != null && news.status().halted() == null;
    }
}
