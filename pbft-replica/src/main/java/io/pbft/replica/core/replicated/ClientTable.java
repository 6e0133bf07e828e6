package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Notice;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ResultBudget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Records which operations of each session were executed, and caches the results that clients may still request. The
 * table makes execution exactly-once across retransmissions, view changes, restarts and state transfers. It is
 * therefore part of the replicated state: only execution changes it, and every checkpoint digest covers its entries.
 *
 * <p>A client has sessions, which are identified by their epochs, and each session numbers its operations. The client
 * has acknowledged all operations below the session's low watermark, so their results are discarded. In the window
 * above the watermark, an operation was executed if it has a cached result.
 *
 * <p>If a client opens too many sessions, its least recently used session is evicted. From then on, no epoch up to the
 * evicted one can open a session, so a replayed request of an evicted session is rejected instead of executed again.
 * All of these decisions depend only on the order of operations and the agreed time.
 *
 * <h2>Bounds</h2>
 *
 * <p>A client that never acknowledges results must not exhaust the replicas' memory. Its sessions cache at most twice
 * {@link ProtocolParameters#sessionWindow} replies in total, plus those of the running batch. Beyond that, its least
 * recently used sessions are evicted. {@link ResultBudget} limits the bytes of results before an operation takes
 * effect.
 *
 * <p>A finished session leaves its last results unacknowledged, so idle sessions are evicted under memory pressure. A
 * request evicts its own client's sessions that were idle for {@link #IDLE_MILLIS} if more than half of the client's
 * limit or of the pool is in use. A checkpoint evicts sessions that were idle for {@link #LONG_IDLE_MILLIS} from the
 * clients that exceed their shares, if more than half of the pool is in use.
 *
 * <p>Not thread-safe.
 */
public final class ClientTable {
    /** The number of random low bits in an epoch. The remaining bits are a timestamp in milliseconds. */
    public static final int EPOCH_RANDOM_BITS = 20;

    /** A client opens a new session after it has had no outstanding request for this long. */
    static final long IDLE_MILLIS = 1_000;

    /** No client takes this long to collect an available result. */
    static final long LONG_IDLE_MILLIS = 60_000;

    static final byte FLOOR = 'F';
    private static final byte SESSION = 'S';
    private static final byte REPLY = 'R';

    /** The cached reply to an executed operation. */
    public record Cached(long seq, long timeMillis, Digest operation, Outcome outcome, Bytes result) {}

    /** An operation of an admitted request. It is executed unless {@code refused} already determines its outcome. */
    public record Planned(
            Request request,
            long number,
            Bytes operation,
            @Nullable Outcome refused) {}

    private static final class Session {
        long low = 1;
        long lastUsedSeq;
        long lastUsedMillis;
        final TreeMap<Long, Cached> replies = new TreeMap<>();
        final TreeSet<Long> executing = new TreeSet<>();
        /** The operation numbers whose replies are stored in the last checkpoint. */
        final TreeSet<Long> persisted = new TreeSet<>();

        boolean holdsResults() {
            for (Cached reply : replies.values()) {
                if (ResultBudget.charge(reply.result().size()) > 0) {
                    return true;
                }
            }
            return false;
        }
    }

    private static final class Sessions {
        /** The highest epoch that can no longer open a session. */
        long floor = -1;

        /** The number of cached replies plus running operations. */
        int answers;

        final TreeMap<Long, Session> byEpoch = new TreeMap<>();
    }

    private record SessionKey(int client, long epoch) implements Comparable<SessionKey> {
        @Override
        public int compareTo(SessionKey other) {
            int byClient = Integer.compare(client, other.client);
            return byClient != 0 ? byClient : Long.compare(epoch, other.epoch);
        }
    }

    private ExecutionParameters terms;
    private final TreeMap<Integer, Sessions> clients = new TreeMap<>();
    private final KeptResults results;

    /** The changes since the last checkpoint: modified sessions, evicted sessions and clients whose floor rose. */
    private final TreeSet<SessionKey> changedSessions = new TreeSet<>();

    private final TreeMap<SessionKey, TreeSet<Long>> forgotten = new TreeMap<>();
    private final TreeSet<Integer> raisedFloors = new TreeSet<>();

    /** Creates an empty table for at most {@code registered} clients. */
    public ClientTable(ProtocolParameters parameters, int registered) {
        this(ExecutionParameters.of(0, registered, parameters));
    }

    public ClientTable(ExecutionParameters terms) {
        this.terms = terms;
        this.results = new KeptResults(terms.resultBytesMax(), terms.clients());
    }

    /** Sets the parameters for subsequent operations. */
    public void under(ExecutionParameters next) {
        if (!next.equals(terms)) {
            terms = next;
            results.bounds(next.resultBytesMax(), next.clients());
        }
    }

    /**
     * Returns whether {@code request} is settled, which means that each of its operations was executed or never will
     * be.
     */
    public boolean settled(Request request) {
        return settled(request.client(), request.epoch(), request.first(), request.last());
    }

    public boolean settled(Notice notice) {
        return settled(notice.client(), notice.epoch(), notice.first(), notice.first() + notice.operations() - 1);
    }

    private boolean settled(int client, long epoch, long first, long last) {
        Sessions sessions = clients.get(client);
        if (sessions == null) {
            return false;
        }
        Session session = sessions.byEpoch.get(epoch);
        if (session == null) {
            return epoch <= sessions.floor;
        }
        for (long number = first; number <= last; number++) {
            if (number >= session.low && !session.replies.containsKey(number)) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the request's session has expired permanently. */
    public boolean expired(Request request) {
        Sessions sessions = clients.get(request.client());
        return sessions != null && request.epoch() <= sessions.floor && !sessions.byEpoch.containsKey(request.epoch());
    }

    /**
     * Returns whether a cached reply shows that a different operation was executed under one of the request's numbers.
     */
    public boolean contradicts(Request request) {
        Session session = find(request.client(), request.epoch());
        if (session == null) {
            return false;
        }
        for (int i = 0; i < request.operations().size(); i++) {
            Cached reply = session.replies.get(request.first() + i);
            if (reply != null && !reply.operation().equals(Digest.of(request.operation(i)))) {
                return true;
            }
        }
        return false;
    }

    /** Returns the cached reply to an operation, or null if there is none. */
    public @Nullable Cached cached(int client, long epoch, long number) {
        Session session = find(client, epoch);
        return session == null ? null : session.replies.get(number);
    }

    private @Nullable Session find(int client, long epoch) {
        Sessions sessions = clients.get(client);
        return sessions == null ? null : sessions.byEpoch.get(epoch);
    }

    /**
     * Determines which operations of {@code request} are executed or rejected at {@code seq}, and marks the former as
     * running.
     */
    public List<Planned> admit(long seq, long timeMillis, Request request) {
        List<Planned> planned = new ArrayList<>(request.operations().size());
        Sessions sessions = clients.computeIfAbsent(request.client(), client -> new Sessions());
        Outcome refusal = open(sessions, request, timeMillis);
        if (refusal != null) {
            for (int i = 0; i < request.operations().size(); i++) {
                planned.add(new Planned(request, request.first() + i, request.operation(i), refusal));
            }
            return planned;
        }
        Session session =
                InvariantViolation.present(sessions.byEpoch.get(request.epoch()), "an admitted request has no session");
        session.lastUsedSeq = seq;
        session.lastUsedMillis = timeMillis;
        acknowledge(request, sessions, session);
        makeRoom(request, sessions, timeMillis);
        changedSessions.add(new SessionKey(request.client(), request.epoch()));
        for (int i = 0; i < request.operations().size(); i++) {
            long number = request.first() + i;
            if (number < session.low || session.replies.containsKey(number) || session.executing.contains(number)) {
                continue;
            }
            boolean within = number - session.low < terms.sessionWindow();
            if (within) {
                session.executing.add(number);
                sessions.answers++;
            }
            planned.add(new Planned(request, number, request.operation(i), within ? null : Outcome.OUT_OF_WINDOW));
        }
        return planned;
    }

    /**
     * Opens the request's session if necessary. Returns null on success, and otherwise the reason for the rejection.
     */
    private @Nullable Outcome open(Sessions sessions, Request request, long timeMillis) {
        long epoch = request.epoch();
        if (sessions.byEpoch.containsKey(epoch)) {
            return null;
        }
        if (epoch <= sessions.floor) {
            return Outcome.SESSION_EXPIRED;
        }
        // Allow twice the skew. The client's clock may be ahead by the skew, and a Byzantine primary may hold the
        // agreed time back by the same amount.
        if (epoch >>> EPOCH_RANDOM_BITS > timeMillis + 2L * terms.clockSkewMillis()) {
            return Outcome.SESSION_IN_FUTURE;
        }
        if (sessions.byEpoch.size() >= terms.sessionsPerClient()) {
            OptionalLong oldest = leastRecentlyUsed(sessions, session -> true);
            if (oldest.isEmpty() || oldest.getAsLong() > epoch) {
                // The rejection must be permanent, because the client may resubmit the operation in a new session.
                raiseFloor(request.client(), sessions, epoch);
                return Outcome.SESSION_EXPIRED;
            }
            forget(request.client(), sessions, oldest.getAsLong());
        }
        sessions.byEpoch.put(epoch, new Session());
        return null;
    }

    /** Discards the results that the client has acknowledged. */
    private void acknowledge(Request request, Sessions sessions, Session session) {
        session.low = Math.max(session.low, request.lowest());
        // Usually all results are acknowledged, and clearing the whole map takes constant time.
        boolean all = session.replies.ceilingKey(session.low) == null;
        SortedMap<Long, Cached> below = all ? session.replies : session.replies.headMap(session.low);
        release(request.client(), sessions, below.values());
        below.clear();
    }

    private void release(int client, Sessions sessions, Collection<Cached> replies) {
        for (Cached reply : replies) {
            results.remove(client, reply.result().size());
        }
        sessions.answers -= replies.size();
    }

    /** Evicts other sessions of the same client to make room for this request's replies. */
    private void makeRoom(Request request, Sessions sessions, long timeMillis) {
        Session own = sessions.byEpoch.get(request.epoch());
        int answersMax = 2 * terms.sessionWindow();
        boolean more = true;
        while (more && sessions.answers + request.operations().size() > answersMax) {
            more = forgetOne(request.client(), sessions, session -> session != own);
        }
        more = true;
        while (more && results.isPressed(request.client())) {
            more = forgetOne(
                    request.client(),
                    sessions,
                    session -> session != own
                            && session.lastUsedMillis <= timeMillis - IDLE_MILLIS
                            && session.holdsResults());
        }
    }

    /** Permanently evicts all sessions of {@code client}, which must have no running operation. */
    public void forgetClient(int client) {
        Sessions sessions = clients.get(client);
        if (sessions != null) {
            List.copyOf(sessions.byEpoch.keySet()).forEach(epoch -> forget(client, sessions, epoch));
        }
    }

    private boolean forgetOne(int client, Sessions sessions, Predicate<Session> which) {
        OptionalLong epoch = leastRecentlyUsed(sessions, which);
        epoch.ifPresent(oldest -> forget(client, sessions, oldest));
        return epoch.isPresent();
    }

    private void forget(int client, Sessions sessions, long epoch) {
        Session gone = InvariantViolation.present(
                sessions.byEpoch.remove(epoch), "the session to evict is not in the client table");
        release(client, sessions, gone.replies.values());
        SessionKey key = new SessionKey(client, epoch);
        changedSessions.remove(key);
        forgotten.put(key, gone.persisted);
        raiseFloor(client, sessions, epoch);
    }

    private void raiseFloor(int client, Sessions sessions, long epoch) {
        sessions.floor = Math.max(sessions.floor, epoch);
        raisedFloors.add(client);
    }

    /** Returns the epoch of the least recently used session that matches {@code which} and has no running operation. */
    private static OptionalLong leastRecentlyUsed(Sessions sessions, Predicate<Session> which) {
        OptionalLong epoch = OptionalLong.empty();
        long seq = Long.MAX_VALUE;
        for (Map.Entry<Long, Session> entry : sessions.byEpoch.entrySet()) {
            Session session = entry.getValue();
            if (session.executing.isEmpty() && session.lastUsedSeq < seq && which.test(session)) {
                seq = session.lastUsedSeq;
                epoch = OptionalLong.of(entry.getKey());
            }
        }
        return epoch;
    }

    /** Returns the result budget for the operations that were just admitted for these clients. */
    public ResultBudget room(Set<Integer> clientsOfThem) {
        return results.room(clientsOfThem);
    }

    /** Caches the reply to an admitted operation. */
    public void executed(Planned planned, Cached reply) {
        Session session = InvariantViolation.present(
                find(planned.request().client(), planned.request().epoch()), "an executed operation has no session");
        InvariantViolation.check(
                session.executing.remove(planned.number()), "an executed operation was never admitted");
        session.replies.put(planned.number(), reply);
        results.add(planned.request().client(), reply.result().size());
    }

    /**
     * Evicts long-idle sessions if the pool is under pressure, and returns the entries changed since the last
     * checkpoint.
     */
    public Map<Bytes, Optional<Bytes>> checkpoint(long timeMillis) {
        for (int client : results.pressing()) {
            Sessions sessions = sessionsOf(client);
            boolean more = true;
            while (more) {
                more = forgetOne(
                        client,
                        sessions,
                        session -> session.lastUsedMillis <= timeMillis - LONG_IDLE_MILLIS && session.holdsResults());
            }
        }
        return drainChanges();
    }

    /**
     * Returns the entries changed since the last checkpoint without evicting any session. This makes it safe for an
     * extra checkpoint, which some replicas may not take.
     */
    public Map<Bytes, Optional<Bytes>> drainChanges() {
        TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        for (Map.Entry<SessionKey, TreeSet<Long>> gone : forgotten.entrySet()) {
            SessionKey key = gone.getKey();
            changes.put(sessionKey(key.client(), key.epoch()), Optional.empty());
            for (long number : gone.getValue()) {
                changes.put(replyKey(key.client(), key.epoch(), number), Optional.empty());
            }
        }
        for (int client : raisedFloors) {
            changes.put(floorKey(client), Optional.of(numbers(sessionsOf(client).floor)));
        }
        for (SessionKey key : changedSessions) {
            drainSession(key, changes);
        }
        forgotten.clear();
        raisedFloors.clear();
        changedSessions.clear();
        return changes;
    }

    private void drainSession(SessionKey key, Map<Bytes, Optional<Bytes>> changes) {
        Session session = InvariantViolation.present(
                find(key.client(), key.epoch()), "a modified session is missing from the client table");
        changes.put(
                sessionKey(key.client(), key.epoch()),
                Optional.of(numbers(session.low, session.lastUsedSeq, session.lastUsedMillis)));
        for (long number : session.persisted) {
            if (!session.replies.containsKey(number)) {
                changes.put(replyKey(key.client(), key.epoch(), number), Optional.empty());
            }
        }
        for (Map.Entry<Long, Cached> reply : session.replies.entrySet()) {
            if (!session.persisted.contains(reply.getKey())) {
                changes.put(replyKey(key.client(), key.epoch(), reply.getKey()), Optional.of(encode(reply.getValue())));
            }
        }
        session.persisted.clear();
        session.persisted.addAll(session.replies.keySet());
    }

    /** Replaces the table with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        clients.clear();
        results.clear();
        changedSessions.clear();
        forgotten.clear();
        raisedFloors.clear();
        for (StateView.Entry entry : entries) {
            ByteBuffer key = entry.key().asReadOnlyBuffer();
            ByteBuffer value = entry.value().asReadOnlyBuffer();
            byte kind = key.get();
            if (kind == FLOOR && !entry.key().equals(StoredSettings.KEY)) {
                sessionsOf(key.getInt()).floor = value.getLong();
            } else if (kind == SESSION) {
                Session session = session(key.getInt(), key.getLong());
                session.low = value.getLong();
                session.lastUsedSeq = value.getLong();
                session.lastUsedMillis = value.getLong();
            } else if (kind == REPLY) {
                int client = key.getInt();
                Session session = session(client, key.getLong());
                long number = key.getLong();
                Cached reply = decode(entry.value());
                session.replies.put(number, reply);
                session.persisted.add(number);
                sessionsOf(client).answers++;
                results.addLoaded(client, reply.result().size());
            }
        }
    }

    private Sessions sessionsOf(int client) {
        return clients.computeIfAbsent(client, c -> new Sessions());
    }

    private Session session(int client, long epoch) {
        return sessionsOf(client).byEpoch.computeIfAbsent(epoch, e -> new Session());
    }

    private static Bytes floorKey(int client) {
        return Bytes.wrap(ByteBuffer.allocate(5).put(FLOOR).putInt(client).array());
    }

    private static Bytes sessionKey(int client, long epoch) {
        return Bytes.wrap(ByteBuffer.allocate(13)
                .put(SESSION)
                .putInt(client)
                .putLong(epoch)
                .array());
    }

    private static Bytes replyKey(int client, long epoch, long number) {
        return Bytes.wrap(ByteBuffer.allocate(21)
                .put(REPLY)
                .putInt(client)
                .putLong(epoch)
                .putLong(number)
                .array());
    }

    public static Bytes numbers(long... numbers) {
        ByteBuffer buffer = ByteBuffer.allocate(Long.BYTES * numbers.length);
        for (long number : numbers) {
            buffer.putLong(number);
        }
        return Bytes.wrap(buffer.array());
    }

    private static final int CACHED_HEADER_BYTES = 8 + 8 + Digest.SIZE + 1;

    private static Bytes encode(Cached reply) {
        ByteBuffer buffer =
                ByteBuffer.allocate(CACHED_HEADER_BYTES + reply.result().size());
        buffer.putLong(reply.seq()).putLong(reply.timeMillis());
        reply.operation().copyTo(buffer.array(), 16);
        buffer.position(16 + Digest.SIZE);
        buffer.put(reply.outcome().code());
        reply.result().copyTo(buffer.array(), CACHED_HEADER_BYTES);
        return Bytes.wrap(buffer.array());
    }

    private static Cached decode(Bytes entry) {
        ByteBuffer buffer = entry.asReadOnlyBuffer();
        long seq = buffer.getLong();
        long timeMillis = buffer.getLong();
        byte[] digest = new byte[Digest.SIZE];
        buffer.get(digest);
        byte code = buffer.get();
        for (Outcome outcome : Outcome.values()) {
            if (outcome.code() == code) {
                return new Cached(
                        seq,
                        timeMillis,
                        Digest.copyOf(digest, 0, digest.length),
                        outcome,
                        entry.slice(CACHED_HEADER_BYTES, entry.size()));
            }
        }
        throw new InvariantViolation("the client table holds an outcome with code " + code);
    }

    /** Returns the bytes of all cached results, excluding small results that the budget does not count. */
    public long resultBytes() {
        return results.total();
    }

    /** Returns the number of cached replies plus running operations, for all clients. */
    public int answers() {
        int count = 0;
        for (Sessions sessions : clients.values()) {
            count += sessions.answers;
        }
        return count;
    }

    /** Returns the number of sessions of all clients. */
    int sessions() {
        int count = 0;
        for (Sessions sessions : clients.values()) {
            count += sessions.byEpoch.size();
        }
        return count;
    }
}
