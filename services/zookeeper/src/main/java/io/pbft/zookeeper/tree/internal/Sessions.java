package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.replica.frontend.Upload;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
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
    private static final long SESSION_ID_PREFIX = 1L << 56;

    /**
     * How long a front end may respond to clients after it sent a heartbeat. This is added to each session timeout, so
     * that the front end has stopped responding before a session expires.
     */
    private static final int LEASE_MILLIS = 2_000;

    private static final Ed25519 SCHEME = new Ed25519();
    private static final Bytes EMPTY_VALUE = Bytes.EMPTY;

    private final StateBuffer stateBuffer;
    private final SessionClock clock;
    private final Tree tree;

    Sessions(StateBuffer stateBuffer, SessionClock clock, Tree tree) {
        this.stateBuffer = stateBuffer;
        this.clock = clock;
        this.tree = tree;
    }

    /** Derives a session's signing key from its password. */
    public static Signer deriveSigner(Bytes password) {
        WireWriter seed = new WireWriter();
        seed.bytes(Bytes.utf8("pbft zookeeper session"));
        seed.bytes(password);
        return SCHEME.signer(seed.digest().toBytes());
    }

    /** Returns the message that a session's key signs to move the session to a cluster client. */
    public static byte[] movePayload(long session, int client) {
        WireWriter out = new WireWriter();
        out.bytes(Bytes.utf8("pbft zookeeper move"));
        out.i64(session);
        out.u32(client);
        return out.toByteArray();
    }

    /** Opens a session and returns its ID. */
    long open(Write.OpenSession open, long frontEndId, int client, long zxid) {
        requireFrontEnd(frontEndId, client);
        long id = SESSION_ID_PREFIX | zxid;
        store(id, new SessionRecord(client, frontEndId, 1, open.timeoutMillis(), open.key()));
        return id;
    }

    /** @throws TreeError if the session does not exist or the caller has not proved that it may own it */
    void move(Write.MoveSession move, long id, long frontEndId, int client) {
        requireFrontEnd(frontEndId, client);
        SessionRecord session = get(id);
        boolean allowed = session.publicKey().equals(move.key())
                && (session.client() == client || hasValidMoveProof(move, session.publicKey(), id, client));
        if (!allowed) {
            throw new TreeError(Errors.SESSION_EXPIRED);
        }
        stateBuffer.delete(Keys.sessionTimeout(session.frontEndId(), session.timeoutMillis(), id));
        store(
                id,
                new SessionRecord(
                        client, frontEndId, session.generation() + 1, move.timeoutMillis(), session.publicKey()));
    }

    private static boolean hasValidMoveProof(Write.MoveSession move, Bytes key, long id, int client) {
        return key.size() == PublicKey.SIZE && SCHEME.verify(new PublicKey(key), movePayload(id, client), move.proof());
    }

    private void requireFrontEnd(long frontEndId, int client) {
        if (!clock.isRegistered(frontEndId, client)) {
            throw new TreeError(Errors.SESSION_MOVED);
        }
    }

    private void store(long id, SessionRecord session) {
        stateBuffer.put(Keys.session(id), TreeCodec.encode(session));
        stateBuffer.put(Keys.sessionTimeout(session.frontEndId(), session.timeoutMillis(), id), EMPTY_VALUE);
    }

    /**
     * @throws TreeError if the session has ended, has a different owner, or has reconnected since the write was sent
     */
    void requireOwner(TreeRequest.SessionWrite write, long frontEndId, int client) {
        SessionRecord session = get(write.session());
        if (session.client() != client || session.frontEndId() != frontEndId || session.generation() != write.turn()) {
            throw new TreeError(Errors.SESSION_MOVED);
        }
    }

    private SessionRecord get(long id) {
        Optional<Bytes> known = stateBuffer.get(Keys.session(id));
        return TreeCodec.decodeSession(known.orElseThrow(() -> new TreeError(Errors.SESSION_EXPIRED)));
    }

    /** Closes a session and deletes its ephemeral nodes. */
    List<WriteOutcome> end(long id, Tree.WriteStamp now) {
        SessionRecord session = get(id);
        List<WriteOutcome> outcomes = new ArrayList<>();
        Bytes prefix = Keys.ephemeralsPrefix(id);
        for (Bytes key : stateBuffer.keys(prefix, prefix, Integer.MAX_VALUE)) {
            String path = Keys.decodePath(key, prefix.size());
            outcomes.add(tree.remove(path, tree.node(path), now));
        }
        stateBuffer.delete(Keys.session(id));
        stateBuffer.delete(Keys.sessionTimeout(session.frontEndId(), session.timeoutMillis(), id));
        return outcomes;
    }

    /**
     * Returns up to {@code limit} expired sessions. A session's idle time is that of its speaker. Also evicts speakers
     * that have no sessions and have been idle for a minute.
     */
    List<Long> findExpiredAndEvict(int limit) {
        List<Long> expired = new ArrayList<>();
        for (SessionClock.FrontEndIdleTime idle : clock.frontEndIdleTimes()) {
            if (idle.idleMillis() <= LEASE_MILLIS) {
                continue;
            }
            Bytes timeouts = Keys.sessionTimeoutPrefix(idle.frontEndId());
            List<Bytes> next = stateBuffer.keys(timeouts, timeouts, 1);
            boolean hasSessions = !next.isEmpty();
            // The shortest timeout sorts first, so the first session that has not expired ends the search.
            while (!next.isEmpty()
                    && expired.size() < limit
                    && idle.idleMillis() > Keys.decodeNumber(next.get(0), 1) + LEASE_MILLIS) {
                expired.add(Keys.decodeNumber(next.get(0), 2));
                next = stateBuffer.keys(timeouts, StateBuffer.keyPlusZeroByte(next.get(0)), 1);
            }
            if (idle.idleMillis() > SessionClock.EVICTION_MILLIS && !hasSessions) {
                clock.evictFrontEnd(idle.frontEndId());
                new Upload(stateBuffer, Keys.UPLOADS, idle.frontEndId()).discard();
            }
        }
        return expired;
    }
}
