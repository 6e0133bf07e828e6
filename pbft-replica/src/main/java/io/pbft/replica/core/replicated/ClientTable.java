package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ResultBudget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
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
 * request evicts its own client's sessions that were idle for {@link #SESSION_IDLE_MILLIS} if more than half of the client's
 * limit or of the pool is in use. A checkpoint evicts sessions that were idle for {@link #SESSION_LONG_IDLE_MILLIS} from the
 * clients that exceed their shares, if more than half of the pool is in use.
 *
 * <p>Not thread-safe.
 */
public final class ClientTable {
    /** The number of random low bits in an epoch. The remaining bits are a timestamp in milliseconds. */
    public static final int EPOCH_RANDOM_BITS = 20;

    /** A client's other sessions are evicted if its cached replies would exceed this many session windows. */
    public static final int CACHED_WINDOWS_MAX = 2;

    /**
     * The idle time after which a request of the same client may evict a session under memory pressure. A process that
     * has had no outstanding request for this long opens a new session anyway, so it does not miss the old one.
     */
    static final long SESSION_IDLE_MILLIS = 1_000;

    /**
     * The idle time after which a session may be evicted even if its process might be waiting for a reply. It is much
     * longer than a client needs to collect a result that is available.
     */
    static final long SESSION_LONG_IDLE_MILLIS = 60_000;

    /** The cached reply to an executed operation. */
    public record CachedReply(long seq, long timeMillis, Digest operationDigest, Outcome outcome, Bytes result) {}

    /** An operation of an admitted request. It is executed unless {@code rejection} already determines its outcome. */
    public record PlannedOperation(
            Request request,
            long number,
            Bytes operation,
            @Nullable Outcome rejection) {}

    static final class Session {
        long lowWaterMark = 1;
        long lastUsedSeq;
        long lastUsedMillis;

        /**
         * The highest operation number of this session that was deferred to a later batch. It is 0 if there is none,
         * and returns to 0 as soon as a deferred request is ordered again. See {@link DeferredOperations}.
         */
        long deferredUpTo;

        /** No executed or running operation has a higher number, so a new one is recognized without a search. */
        long highestNumber;

        /** Whether {@link #changedSessions} contains this session. */
        boolean changed;

        final NumberMap<CachedReply> replies = new NumberMap<>();
        final NumberMap<Boolean> executingNumbers = new NumberMap<>();
        /** The operation numbers whose replies are stored in the last checkpoint. */
        final TreeSet<Long> checkpointedNumbers = new TreeSet<>();

        void putReply(long number, CachedReply reply) {
            replies.put(number, reply);
            highestNumber = Math.max(highestNumber, number);
        }

        boolean isCachedOrRunning(long number) {
            return number <= highestNumber && (replies.containsKey(number) || executingNumbers.containsKey(number));
        }

        boolean hasChargedResults() {
            return replies.anyMatch(
                    reply -> ResultBudget.chargedBytes(reply.result().size()) > 0);
        }
    }

    private static final class ClientSessions {
        /** The highest epoch that can no longer open a session. */
        long epochFloor = -1;

        /** The number of cached replies plus running operations. */
        int replyCount;

        final TreeMap<Long, Session> byEpoch = new TreeMap<>();

        /** The last result of {@link #find}. Most clients use one session at a time. */
        @Nullable
        Session recent;

        long recentEpoch;

        @Nullable
        Session find(long epoch) {
            if (recent == null || recentEpoch != epoch) {
                recent = byEpoch.get(epoch);
                recentEpoch = epoch;
            }
            return recent;
        }
    }

    private record SessionKey(int client, long epoch) implements Comparable<SessionKey> {
        @Override
        public int compareTo(SessionKey other) {
            int byClient = Integer.compare(client, other.client);
            return byClient != 0 ? byClient : Long.compare(epoch, other.epoch);
        }
    }

    public final DeferredOperations deferred = new DeferredOperations(this);
    public final LogBindings logs = new LogBindings();

    private ExecutionParameters executionParameters;
    private boolean settlesProbes;
    private final ClientMap<ClientSessions> clients = new ClientMap<>();
    private final ResultUsage resultUsage;

    /** The changes since the last checkpoint: modified sessions, evicted sessions and clients whose floor rose. */
    private final TreeSet<SessionKey> changedSessions = new TreeSet<>();

    private final TreeMap<SessionKey, TreeSet<Long>> evictedSessions = new TreeMap<>();
    private final TreeSet<Integer> clientsWithRaisedFloor = new TreeSet<>();

    public ClientTable(ExecutionParameters executionParameters) {
        this.executionParameters = executionParameters;
        this.resultUsage = new ResultUsage(executionParameters.resultBytesMax(), executionParameters.clients());
    }

    /** Sets the parameters for subsequent operations. */
    public void setParameters(ExecutionParameters next) {
        if (!next.equals(executionParameters)) {
            executionParameters = next;
            resultUsage.setLimits(next.resultBytesMax(), next.clients());
        }
    }

    /** Sets the feature level of the executed state, and returns whether that changes which requests are settled. */
    public boolean setFeatureLevel(int level) {
        logs.isActive = Feature.LOG_BINDINGS.isActiveAt(level);
        boolean before = settlesProbes;
        settlesProbes = Feature.SETTLED_PROBES.isActiveAt(level);
        return settlesProbes != before;
    }

    /**
     * Returns whether {@code request} is settled, which means that each of its operations was executed or never will
     * be.
     */
    public boolean isSettled(Request request) {
        return isSettledProbe(request)
                || isSettled(request.client(), request.epoch(), request.firstNumber(), request.lastNumber());
    }

    /**
     * Returns whether the request is a probe that needs no further ordering (rule: settled probes).
     *
     * <p>A client process starts with a <i>probe</i> to learn whether the replicas accept its session. The probe's
     * operation number is beyond the window, so it opens the session and is then rejected. It leaves no cached reply,
     * so the usual check would never consider it settled. Backups extend their deadlines when the primary orders an
     * unsettled request. A faulty primary could therefore replay old probes to delay the client's writes without being
     * replaced.
     */
    private boolean isSettledProbe(Request request) {
        return settlesProbes && request.isProbe() && findSession(request.client(), request.epoch()) != null;
    }

    public boolean isSettled(RequestNotice notice) {
        return isSettled(
                notice.client(),
                notice.epoch(),
                notice.firstNumber(),
                notice.firstNumber() + notice.operationCount() - 1);
    }

    private boolean isSettled(int client, long epoch, long first, long last) {
        ClientSessions sessions = clients.get(client);
        if (sessions == null) {
            return false;
        }
        Session session = sessions.find(epoch);
        if (session == null) {
            return epoch <= sessions.epochFloor;
        }
        for (long number = first; number <= last; number++) {
            if (number >= session.lowWaterMark
                    && (number > session.highestNumber || !session.replies.containsKey(number))) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the request's session has expired permanently. */
    public boolean isSessionExpired(Request request) {
        return isSessionExpired(request.client(), request.epoch());
    }

    public boolean isSessionExpired(int client, long epoch) {
        ClientSessions sessions = clients.get(client);
        return sessions != null && epoch <= sessions.epochFloor && !sessions.byEpoch.containsKey(epoch);
    }

    /**
     * Returns whether a cached reply shows that a different operation was executed under one of the request's numbers.
     */
    public boolean conflictsWithCached(Request request) {
        Session session = findSession(request.client(), request.epoch());
        if (session == null) {
            return false;
        }
        for (int i = 0; i < request.operations().size(); i++) {
            CachedReply reply = session.replies.get(request.firstNumber() + i);
            if (reply != null && !reply.operationDigest().equals(Digest.of(request.operation(i)))) {
                return true;
            }
        }
        return false;
    }

    /** Returns the cached reply to an operation, or null if there is none. */
    public @Nullable CachedReply cachedReply(int client, long epoch, long number) {
        Session session = findSession(client, epoch);
        return session == null ? null : session.replies.get(number);
    }

    /**
     * Rebuilds the reply to a probe for a client that has not received it. Rejections are not cached, but the session
     * records the sequence number and time of its last request, which is the probe until the client sends operations.
     * Returns null if there is no such session, if the probe's batch is still executing, or if the client has used the
     * session since.
     */
    public @Nullable CachedReply probeReply(Request probe, long lastExecuted) {
        Session session = findSession(probe.client(), probe.epoch());
        if (session == null
                || session.lastUsedSeq > lastExecuted
                || session.lowWaterMark > 1
                || !session.replies.isEmpty()) {
            return null;
        }
        return new CachedReply(
                session.lastUsedSeq,
                session.lastUsedMillis,
                Digest.of(Bytes.EMPTY),
                Outcome.OUT_OF_WINDOW,
                Bytes.EMPTY);
    }

    @Nullable
    Session findSession(int client, long epoch) {
        ClientSessions sessions = clients.get(client);
        return sessions == null ? null : sessions.find(epoch);
    }

    /**
     * Determines which operations of {@code request} are executed or rejected at {@code seq}, and marks the former as
     * running.
     */
    public List<PlannedOperation> planOperations(long seq, long timeMillis, Request request) {
        List<PlannedOperation> planned = new ArrayList<>(request.operations().size());
        ClientSessions sessions = sessionsOf(request.client());
        Outcome refusal = openSession(sessions, request, timeMillis);
        if (refusal != null) {
            for (int i = 0; i < request.operations().size(); i++) {
                planned.add(new PlannedOperation(request, request.firstNumber() + i, request.operation(i), refusal));
            }
            return planned;
        }
        Session session =
                InvariantViolation.checkNotNull(sessions.find(request.epoch()), "an admitted request has no session");
        session.lastUsedSeq = seq;
        session.lastUsedMillis = timeMillis;
        dropAcknowledgedReplies(request, sessions, session);
        evictForRequest(request, sessions, timeMillis);
        markChanged(request, session);
        for (int i = 0; i < request.operations().size(); i++) {
            long number = request.firstNumber() + i;
            if (number < session.lowWaterMark || session.isCachedOrRunning(number)) {
                continue;
            }
            boolean within = number - session.lowWaterMark < executionParameters.sessionWindow();
            if (within) {
                session.executingNumbers.put(number, true);
                session.highestNumber = Math.max(session.highestNumber, number);
                sessions.replyCount++;
            }
            planned.add(
                    new PlannedOperation(request, number, request.operation(i), within ? null : Outcome.OUT_OF_WINDOW));
        }
        return planned;
    }

    /**
     * Returns the rejected operations of a request that would neither open a session nor execute anything, or null for any
     * other request. A primary can order such a request any number of times. This method does not change the table.
     */
    public @Nullable List<PlannedOperation> planWithoutEffect(long timeMillis, Request request) {
        Session session = findSession(request.client(), request.epoch());
        Outcome outcome;
        if (session != null) {
            outcome = Outcome.OUT_OF_WINDOW;
        } else if (isSessionExpired(request)) {
            outcome = Outcome.SESSION_EXPIRED;
        } else if (isInFuture(request.epoch(), timeMillis)) {
            outcome = Outcome.SESSION_IN_FUTURE;
        } else {
            return null;
        }
        List<PlannedOperation> rejected = new ArrayList<>();
        for (int i = 0; i < request.operations().size(); i++) {
            long number = request.firstNumber() + i;
            if (session != null) {
                long offset = number - Math.max(session.lowWaterMark, request.lowestUnacked());
                if (offset < 0 || session.isCachedOrRunning(number)) {
                    continue;
                }
                if (offset < executionParameters.sessionWindow()) {
                    return null;
                }
            }
            rejected.add(new PlannedOperation(request, number, request.operation(i), outcome));
        }
        // A repeated probe gets no new reply. The reply would name this batch, and the client would let it replace the
        // same replica's earlier reply. The session does not record this batch, so probeReply could only resend the
        // earlier reply. If some of the new replies were lost, the client might never have f + 1 that match.
        return isSettledProbe(request) ? List.of() : rejected;
    }

    /**
     * Returns whether the timestamp in an epoch is too far ahead to open a session. Evicting such a session would raise
     * the epoch floor into the future, and the client could open no session with the correct time until then.
     *
     * <p>The tolerance is twice the clock skew. A correct client's clock may be ahead by one skew, while a Byzantine
     * primary holds the agreed time back by another.
     */
    private boolean isInFuture(long epoch, long timeMillis) {
        return epoch >>> EPOCH_RANDOM_BITS > timeMillis + 2L * executionParameters.clockSkewMillis();
    }

    /**
     * Opens the request's session if necessary. Returns null on success, and otherwise the reason for the rejection.
     */
    private @Nullable Outcome openSession(ClientSessions sessions, Request request, long timeMillis) {
        long epoch = request.epoch();
        if (sessions.find(epoch) != null) {
            return null;
        }
        if (epoch <= sessions.epochFloor) {
            return Outcome.SESSION_EXPIRED;
        }
        if (isInFuture(epoch, timeMillis)) {
            return Outcome.SESSION_IN_FUTURE;
        }
        if (sessions.byEpoch.size() >= executionParameters.sessionsPerClient()) {
            OptionalLong oldest = leastRecentlyUsed(sessions, session -> true);
            if (oldest.isEmpty() || oldest.getAsLong() > epoch) {
                // No session can be evicted, because each is running an operation or the least recently used session is
                // newer than the requested one. The client may react to the rejection by resubmitting its operations in
                // a new session. If a replay of this request could open the session later, they would run twice.
                // Raising the floor prevents that.
                raiseEpochFloor(request.client(), sessions, epoch);
                return Outcome.SESSION_EXPIRED;
            }
            evictSession(request.client(), sessions, oldest.getAsLong());
        }
        sessions.byEpoch.put(epoch, new Session());
        return null;
    }

    /** Discards the results that the client has acknowledged. */
    private void dropAcknowledgedReplies(Request request, ClientSessions sessions, Session session) {
        session.lowWaterMark = Math.max(session.lowWaterMark, request.lowestUnacked());
        releaseReplies(request.client(), sessions, session.replies.removeBelow(session.lowWaterMark));
    }

    private void releaseReplies(int client, ClientSessions sessions, Collection<CachedReply> replies) {
        for (CachedReply reply : replies) {
            resultUsage.remove(client, reply.result().size());
        }
        sessions.replyCount -= replies.size();
    }

    /** Evicts other sessions of the same client to make room for this request's replies. */
    private void evictForRequest(Request request, ClientSessions sessions, long timeMillis) {
        Session ownSession = sessions.find(request.epoch());
        int repliesMax = CACHED_WINDOWS_MAX * executionParameters.sessionWindow();
        boolean more = true;
        while (more && sessions.replyCount + request.operations().size() > repliesMax) {
            more = evictOneSession(request.client(), sessions, session -> session != ownSession);
        }
        more = true;
        while (more && resultUsage.isUnderPressure(request.client())) {
            boolean mayWait = DeferredOperations.mayWait(sessions.byEpoch.values());
            long idleMillis = mayWait ? SESSION_LONG_IDLE_MILLIS : SESSION_IDLE_MILLIS;
            more = evictOneSession(
                    request.client(),
                    sessions,
                    session -> session != ownSession
                            && session.lastUsedMillis <= timeMillis - idleMillis
                            && session.hasChargedResults());
        }
    }

    /** Permanently evicts all sessions and the binding of {@code client}, which must have no running operation. */
    public void evictClient(int client) {
        logs.remove(client);
        ClientSessions sessions = clients.get(client);
        if (sessions != null) {
            List.copyOf(sessions.byEpoch.keySet()).forEach(epoch -> evictSession(client, sessions, epoch));
        }
    }

    private boolean evictOneSession(int client, ClientSessions sessions, Predicate<Session> filter) {
        OptionalLong epoch = leastRecentlyUsed(sessions, filter);
        epoch.ifPresent(oldest -> evictSession(client, sessions, oldest));
        return epoch.isPresent();
    }

    private void evictSession(int client, ClientSessions sessions, long epoch) {
        Session gone = InvariantViolation.checkNotNull(
                sessions.byEpoch.remove(epoch), "the session to evict is not in the client table");
        sessions.recent = null;
        releaseReplies(client, sessions, gone.replies.values());
        SessionKey key = new SessionKey(client, epoch);
        changedSessions.remove(key);
        evictedSessions.put(key, gone.checkpointedNumbers);
        raiseEpochFloor(client, sessions, epoch);
    }

    private void raiseEpochFloor(int client, ClientSessions sessions, long epoch) {
        sessions.epochFloor = Math.max(sessions.epochFloor, epoch);
        clientsWithRaisedFloor.add(client);
    }

    /** Returns the epoch of the least recently used session that matches {@code filter} and has no running operation. */
    private static OptionalLong leastRecentlyUsed(ClientSessions sessions, Predicate<Session> filter) {
        OptionalLong epoch = OptionalLong.empty();
        long seq = Long.MAX_VALUE;
        for (Map.Entry<Long, Session> entry : sessions.byEpoch.entrySet()) {
            Session session = entry.getValue();
            if (session.executingNumbers.isEmpty() && session.lastUsedSeq < seq && filter.test(session)) {
                seq = session.lastUsedSeq;
                epoch = OptionalLong.of(entry.getKey());
            }
        }
        return epoch;
    }

    /** Returns the result budget for the operations that were just admitted for these clients. */
    public ResultBudget resultBudget(Set<Integer> clientsOfThem) {
        return resultUsage.budget(clientsOfThem);
    }

    void markChanged(Request request, Session session) {
        if (!session.changed) {
            session.changed = true;
            changedSessions.add(new SessionKey(request.client(), request.epoch()));
        }
    }

    /** Caches the reply to an admitted operation. */
    public void cacheReply(PlannedOperation planned, CachedReply reply) {
        endExecution(planned).putReply(planned.number(), reply);
        resultUsage.add(planned.request().client(), reply.result().size());
    }

    /** Reverses the admission of an operation, and returns its session. */
    Session cancelExecution(PlannedOperation planned) {
        Session session = endExecution(planned);
        sessionsOf(planned.request().client()).replyCount--;
        return session;
    }

    private Session endExecution(PlannedOperation planned) {
        Session session = InvariantViolation.checkNotNull(
                findSession(planned.request().client(), planned.request().epoch()),
                "an executed operation has no session");
        InvariantViolation.check(
                session.executingNumbers.remove(planned.number()) != null, "an executed operation was never admitted");
        return session;
    }

    /**
     * Evicts long-idle sessions if the pool is under pressure, and returns the entries changed since the last
     * checkpoint.
     */
    public Map<Bytes, Optional<Bytes>> evictIdleAndDrainChanges(long timeMillis) {
        for (int client : resultUsage.evictionCandidates()) {
            ClientSessions sessions = sessionsOf(client);
            boolean more = true;
            while (more) {
                more = evictOneSession(
                        client,
                        sessions,
                        session -> session.lastUsedMillis <= timeMillis - SESSION_LONG_IDLE_MILLIS
                                && session.hasChargedResults());
            }
        }
        return drainChanges();
    }

    /**
     * Returns the entries changed since the last checkpoint without evicting any session. An extra checkpoint, which is
     * one between the regular checkpoints, must use this method. Only some replicas may take it, so an eviction would
     * make their client tables differ from those of their peers.
     */
    public Map<Bytes, Optional<Bytes>> drainChanges() {
        TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        for (Map.Entry<SessionKey, TreeSet<Long>> gone : evictedSessions.entrySet()) {
            SessionKey key = gone.getKey();
            changes.put(sessionKey(key.client(), key.epoch()), Optional.empty());
            for (long number : gone.getValue()) {
                changes.put(replyKey(key.client(), key.epoch(), number), Optional.empty());
            }
        }
        for (int client : clientsWithRaisedFloor) {
            changes.put(epochFloorKey(client), Optional.of(encodeLongs(sessionsOf(client).epochFloor)));
        }
        for (SessionKey key : changedSessions) {
            drainSessionChanges(key, changes);
        }
        logs.drainChanges(changes);
        evictedSessions.clear();
        clientsWithRaisedFloor.clear();
        changedSessions.clear();
        return changes;
    }

    private void drainSessionChanges(SessionKey key, Map<Bytes, Optional<Bytes>> changes) {
        Session session = InvariantViolation.checkNotNull(
                findSession(key.client(), key.epoch()), "a modified session is missing from the client table");
        Bytes entry = encodeLongs(session.lowWaterMark, session.lastUsedSeq, session.lastUsedMillis);
        changes.put(
                sessionKey(key.client(), key.epoch()),
                Optional.of(session.deferredUpTo == 0 ? entry : entry.concat(encodeLongs(session.deferredUpTo))));
        for (long number : session.checkpointedNumbers) {
            if (!session.replies.containsKey(number)) {
                changes.put(replyKey(key.client(), key.epoch(), number), Optional.empty());
            }
        }
        List<Long> numbers = session.replies.numbers();
        for (long number : numbers) {
            if (!session.checkpointedNumbers.contains(number)) {
                CachedReply reply = Objects.requireNonNull(session.replies.get(number));
                changes.put(replyKey(key.client(), key.epoch(), number), Optional.of(encode(reply)));
            }
        }
        session.changed = false;
        session.checkpointedNumbers.clear();
        session.checkpointedNumbers.addAll(numbers);
    }

    /** Replaces the table with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        logs.load(entries);
        clients.clear();
        resultUsage.clear();
        changedSessions.clear();
        evictedSessions.clear();
        clientsWithRaisedFloor.clear();
        for (StateView.Entry entry : entries) {
            // Skip the first byte of the key, which identifies the kind of entry.
            ByteBuffer key = entry.key().asReadOnlyBuffer().position(1);
            ByteBuffer value = entry.value().asReadOnlyBuffer();
            if (SystemEntry.EPOCH_FLOOR.matches(entry.key())) {
                sessionsOf(key.getInt()).epochFloor = value.getLong();
            } else if (SystemEntry.SESSION.matches(entry.key())) {
                Session session = getOrCreateSession(key.getInt(), key.getLong());
                session.lowWaterMark = value.getLong();
                session.lastUsedSeq = value.getLong();
                session.lastUsedMillis = value.getLong();
                session.deferredUpTo = value.hasRemaining() ? value.getLong() : 0;
            } else if (SystemEntry.REPLY.matches(entry.key())) {
                int client = key.getInt();
                Session session = getOrCreateSession(client, key.getLong());
                long number = key.getLong();
                CachedReply reply = decode(entry.value());
                session.putReply(number, reply);
                session.checkpointedNumbers.add(number);
                sessionsOf(client).replyCount++;
                resultUsage.addFromCheckpoint(client, reply.result().size());
            }
        }
    }

    private ClientSessions sessionsOf(int client) {
        return clients.getOrCreate(client, ClientSessions::new);
    }

    private Session getOrCreateSession(int client, long epoch) {
        return sessionsOf(client).byEpoch.computeIfAbsent(epoch, e -> new Session());
    }

    private static Bytes epochFloorKey(int client) {
        return SystemEntry.EPOCH_FLOOR.key(ByteBuffer.allocate(4).putInt(client).array());
    }

    private static Bytes sessionKey(int client, long epoch) {
        return SystemEntry.SESSION.key(
                ByteBuffer.allocate(12).putInt(client).putLong(epoch).array());
    }

    private static Bytes replyKey(int client, long epoch, long number) {
        return SystemEntry.REPLY.key(ByteBuffer.allocate(20)
                .putInt(client)
                .putLong(epoch)
                .putLong(number)
                .array());
    }

    public static Bytes encodeLongs(long... numbers) {
        ByteBuffer buffer = ByteBuffer.allocate(Long.BYTES * numbers.length);
        for (long number : numbers) {
            buffer.putLong(number);
        }
        return Bytes.wrap(buffer.array());
    }

    private static final int CACHED_REPLY_HEADER_BYTES = 8 + 8 + Digest.SIZE + 1;

    private static Bytes encode(CachedReply reply) {
        ByteBuffer buffer =
                ByteBuffer.allocate(CACHED_REPLY_HEADER_BYTES + reply.result().size());
        buffer.putLong(reply.seq()).putLong(reply.timeMillis());
        reply.operationDigest().copyTo(buffer.array(), 16);
        buffer.position(16 + Digest.SIZE);
        buffer.put(reply.outcome().code());
        reply.result().copyTo(buffer.array(), CACHED_REPLY_HEADER_BYTES);
        return Bytes.wrap(buffer.array());
    }

    private static CachedReply decode(Bytes entry) {
        ByteBuffer buffer = entry.asReadOnlyBuffer();
        long seq = buffer.getLong();
        long timeMillis = buffer.getLong();
        byte[] digest = new byte[Digest.SIZE];
        buffer.get(digest);
        byte code = buffer.get();
        for (Outcome outcome : Outcome.values()) {
            if (outcome.code() == code) {
                return new CachedReply(
                        seq,
                        timeMillis,
                        Digest.copyOf(digest, 0, digest.length),
                        outcome,
                        entry.slice(CACHED_REPLY_HEADER_BYTES, entry.size()));
            }
        }
        throw new InvariantViolation("the client table holds an outcome with code " + code);
    }

    /** Returns the bytes of all cached results, excluding small results that the budget does not count. */
    public long resultBytes() {
        return resultUsage.totalBytes();
    }

    /** Returns the number of cached replies plus running operations, for all clients. */
    public int replyCount() {
        int count = 0;
        for (ClientSessions sessions : clients.values()) {
            count += sessions.replyCount;
        }
        return count;
    }

    int sessionCount() {
        int count = 0;
        for (ClientSessions sessions : clients.values()) {
            count += sessions.byEpoch.size();
        }
        return count;
    }
}
