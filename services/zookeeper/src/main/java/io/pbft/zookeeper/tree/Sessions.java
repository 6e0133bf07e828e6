package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.replica.frontend.Upload;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Opens, moves and closes sessions, and enforces their ownership.
 *
 * <p>A session belongs to one cluster client and one speaker, and writes from any other are rejected. To move a
 * session, its ZooKeeper client presents the password to the new front end, which derives a signing key from it.
 * Replicas see only the public key and a signature that names the new owner, so a Byzantine replica cannot help another
 * client steal the session. Not thread-safe.
 */
public final class Sessions {
    /** The length of a session password, which is the same as in ZooKeeper. */
    public static final int PASSWORD_BYTES = 16;

    /** The high byte of every session ID. It distinguishes session IDs from the special owners of a {@link Node}. */
    private static final long ID = 1L << 56;

    /**
     * How long a front end may respond to clients after it sent a heartbeat. This is added to each session timeout, so
     * that the front end has stopped responding before a session expires.
     */
    private static final int LEASE_MILLIS = 2_000;

    private static final Ed25519 SCHEME = new Ed25519();
    private static final Bytes NO_KEY = Bytes.EMPTY;

    private final StateBuffer draft;
    private final SessionClock clock;
    private final Tree tree;

    Sessions(StateBuffer draft, SessionClock clock, Tree tree) {
        this.draft = draft;
        this.clock = clock;
        this.tree = tree;
    }

    /** Derives a session's signing key from its password. */
    public static Signer key(Bytes password) {
        WireWriter seed = new WireWriter();
        seed.bytes(Bytes.utf8("pbft zookeeper session"));
        seed.bytes(password);
        return SCHEME.signer(seed.digest().toBytes());
    }

    /** Returns the message that a session's key signs to move the session to a cluster client. */
    public static byte[] proofOf(long session, int client) {
        WireWriter out = new WireWriter();
        out.bytes(Bytes.utf8("pbft zookeeper move"));
        out.i64(session);
        out.u32(client);
        return out.toByteArray();
    }

    /** Opens a session and returns its ID. */
    long open(Write.OpenSession open, long speaker, int client, long zxid) {
        requireFrontEnd(speaker, client);
        long id = ID | zxid;
        store(id, new SessionRecord(client, speaker, 1, open.timeoutMillis(), open.key()));
        return id;
    }

    /** @throws TreeError if the session does not exist or the caller has not proved that it may own it */
    void move(Write.MoveSession move, long id, long speaker, int client) {
        requireFrontEnd(speaker, client);
        SessionRecord session = get(id);
        boolean allowed = session.key().equals(move.key())
                && (session.client() == client || isProven(move, session.key(), id, client));
        if (!allowed) {
            throw new TreeError(Errors.SESSION_EXPIRED);
        }
        draft.delete(Keys.timeout(session.frontEndId(), session.timeoutMillis(), id));
        store(id, new SessionRecord(client, speaker, session.generation() + 1, move.timeoutMillis(), session.key()));
    }

    private static boolean isProven(Write.MoveSession move, Bytes key, long id, int client) {
        return key.size() == PublicKey.SIZE && SCHEME.verify(new PublicKey(key), proofOf(id, client), move.proof());
    }

    private void requireFrontEnd(long speaker, int client) {
        if (!clock.isRegistered(speaker, client)) {
            throw new TreeError(Errors.SESSION_MOVED);
        }
    }

    private void store(long id, SessionRecord session) {
        draft.put(Keys.session(id), TreeCodec.encode(session));
        draft.put(Keys.timeout(session.frontEndId(), session.timeoutMillis(), id), NO_KEY);
    }

    /**
     * @throws TreeError if the session has ended, has a different owner, or has reconnected since the write was sent
     */
    void require(TreeRequest.SessionWrite write, long speaker, int client) {
        SessionRecord session = get(write.session());
        if (session.client() != client || session.frontEndId() != speaker || session.generation() != write.turn()) {
            throw new TreeError(Errors.SESSION_MOVED);
        }
    }

    private SessionRecord get(long id) {
        Optional<Bytes> known = draft.get(Keys.session(id));
        return TreeCodec.session(known.orElseThrow(() -> new TreeError(Errors.SESSION_EXPIRED)));
    }

    /** Closes a session and deletes its ephemeral nodes. */
    List<WriteOutcome> end(long id, Tree.WriteStamp now) {
        SessionRecord session = get(id);
        List<WriteOutcome> gone = new ArrayList<>();
        Bytes prefix = Keys.ephemerals(id);
        for (Bytes key : draft.keys(prefix, prefix, Integer.MAX_VALUE)) {
            String path = Keys.path(key, prefix.size());
            gone.add(tree.remove(path, tree.node(path), now));
        }
        draft.delete(Keys.session(id));
        draft.delete(Keys.timeout(session.frontEndId(), session.timeoutMillis(), id));
        return gone;
    }

    /**
     * Returns up to {@code limit} expired sessions. A session's idle time is that of its speaker. Also evicts speakers
     * that have no sessions and have been idle for a minute.
     */
    List<Long> expired(int limit) {
        List<Long> expired = new ArrayList<>();
        for (SessionClock.FrontEndIdleTime idle : clock.frontEnds()) {
            if (idle.idleMillis() <= LEASE_MILLIS) {
                continue;
            }
            Bytes timeouts = Keys.timeouts(idle.frontEndId());
            List<Bytes> next = draft.keys(timeouts, timeouts, 1);
            boolean hasSessions = !next.isEmpty();
            // The shortest timeout sorts first, so the first session that has not expired ends the search.
            while (!next.isEmpty()
                    && expired.size() < limit
                    && idle.idleMillis() > Keys.number(next.get(0), 1) + LEASE_MILLIS) {
                expired.add(Keys.number(next.get(0), 2));
                next = draft.keys(timeouts, StateBuffer.successor(next.get(0)), 1);
            }
            if (idle.idleMillis() > SessionClock.EVICTION_MILLIS && !hasSessions) {
                clock.evict(idle.frontEndId());
                new Upload(draft, Keys.UPLOADS, idle.frontEndId()).discard();
            }
        }
        return expired;
    }
}
