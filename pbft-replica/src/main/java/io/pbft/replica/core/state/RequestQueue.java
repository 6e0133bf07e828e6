package io.pbft.replica.core.state;

import io.pbft.protocol.Limits;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientMap;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Queues the requests that this replica has received but not executed. A request is <em>in flight</em> from its
 * proposal until its execution. It is <em>settled</em> once each of its operations was executed or never will be. Not
 * thread-safe.
 *
 * <p>Clients are served round-robin, with one request per <em>turn</em>. While other clients are active, a client has
 * at most {@link #CLIENT_IN_FLIGHT_MAX} requests in flight (rule: equal turns). Its remaining requests neither fill nor
 * trigger a batch.
 *
 * <p>A request can come from its client or from a backup that forwards it. These are its <em>sources</em>, and they
 * share the client's turns round-robin (rule: sources take turns). A backup suspects the primary if a request that it
 * has forwarded waits too long. With one queue per client, a faulty client could bury that request behind a backlog
 * that only the primary has, and get a correct primary replaced.
 *
 * <p>Each source has a quota, and requests beyond it are rejected. If the queue as a whole is full, the source with the
 * most bytes loses its newest request. A client resends an evicted request if it still needs it. Only the limit of the
 * whole queue follows the heap, because a backup must not queue and time a request that exceeds the primary's quota.
 */
public final class RequestQueue {
    /**
     * The maximum number of proposed but unexecuted requests per client while other clients are active. Every request
     * costs the same signatures regardless of its size, so a correct client keeps fewer in flight and batches
     * its operations.
     */
    public static final int CLIENT_IN_FLIGHT_MAX = 8;

    /**
     * A client counts as active for this many ticks after its last request, because it is likely to send another soon.
     */
    static final int CLIENT_ACTIVE_TICKS = 10;

    /** The quota per client and source, in requests and in bytes. */
    public static final int CLIENT_REQUESTS_MAX = 4_096;

    static final long CLIENT_BYTES_MAX = 16L << 20;

    /** The memory of the objects for a queued request. It counts only for the whole queue. */
    private static final int REQUEST_OVERHEAD_BYTES = 512;

    /** The result of offering a request. */
    public enum OfferResult {
        ADDED,
        DUPLICATE,
        /** A different request from the same client with the same number is already queued. */
        CONFLICT,
        REJECTED
    }

    record Key(long epoch, long firstNumber) implements Comparable<Key> {
        static Key of(Request request) {
            return new Key(request.epoch(), request.firstNumber());
        }

        @Override
        public int compareTo(Key other) {
            int order = Long.compare(epoch, other.epoch);
            return order != 0 ? order : Long.compare(firstNumber, other.firstNumber);
        }
    }

    static final class QueuedRequest {
        final Signed<Request> request;
        final long arrivalNumber;
        final long bytes;
        long waitStartTick;
        boolean receivedFromClient;
        boolean proposed;

        QueuedRequest(Signed<Request> request, long arrivalNumber, long bytes, long tick) {
            this.request = request;
            this.arrivalNumber = arrivalNumber;
            this.bytes = bytes;
            this.waitStartTick = tick;
        }

        /** Compares digests, because a different request may have the same number. */
        boolean matches(Request other) {
            return request.statement().digest().equals(other.digest());
        }

        int operationCount() {
            return request.statement().operations().size();
        }
    }

    /** The requests of one client that one sender is waiting for. A request can have several sources. */
    private static final class Source {
        final int sender;
        final Deque<QueuedRequest> requests = new ArrayDeque<>(4);
        long bytes;

        Source(int sender) {
            this.sender = sender;
        }

        void remove(QueuedRequest pending) {
            bytes -= requests.remove(pending) ? pending.bytes : 0;
        }
    }

    static final class ClientQueue {
        final TreeMap<Key, QueuedRequest> byKey = new TreeMap<>();
        final TreeMap<Long, QueuedRequest> byArrival = new TreeMap<>();
        final DeferredTurns deferred = new DeferredTurns();

        /** The value of {@link #batchCount} at the client's last turn. */
        private long lastBatch;

        /** The sources in the order of their next turns. */
        private final Deque<Source> sources = new ArrayDeque<>(4);

        /** When an operation of this client was last executed. A client that is being served is not starved. */
        long servedTick;

        /** The number of proposed requests, followed by the operations and bytes of the unproposed ones. */
        int inFlightCount;

        long unproposedOperations;
        long unproposedBytes;
    }

    /** The work that is eligible for the next batch, before the batch limits are applied. */
    public record EligibleWork(long operations, long bytes) {}

    private static final int NO_CLIENT = -1;

    /** The source of a request that came directly from its client. */
    public static final int FROM_CLIENT = -1;

    public final DeferredRequests deferred = new DeferredRequests(this);

    private final ClientMap<ClientQueue> clientQueues = new ClientMap<>();

    /** The clients whose oldest request may have become settled since {@link #dropLeadingSettled} last ran. */
    private final TreeSet<Integer> clientsToRecheck = new TreeSet<>();

    private int requestCount;
    private long nextArrivalNumber;
    private long bytes;

    // The number of unproposed requests, and their operations and bytes.
    private int unproposedCount;
    private long unproposedOperations;
    private long unproposedBytes;

    /** The client ID at which the next round-robin scan starts. */
    private int roundRobinClient;

    /** The clients with more than {@link #CLIENT_IN_FLIGHT_MAX} queued requests. */
    private final TreeSet<Integer> backloggedClients = new TreeSet<>();

    /** The client of the latest request, its arrival tick, and the latest arrival tick of any other client. */
    private int lastClient = NO_CLIENT;

    private long lastArrivalTick = Long.MIN_VALUE / 2;
    private long otherClientArrivalTick = Long.MIN_VALUE / 2;

    private final StarvationChecks starvation = new StarvationChecks(clientQueues);
    private final ClientPacing pacing;
    private final long bytesMax;
    private long batchCount;

    RequestQueue(ClientPacing pacing, long bytesMax) {
        this.bytesMax = bytesMax;
        this.pacing = pacing;
    }

    /**
     * Offers a request from a batch that a view change dropped, unless it needs many signature checks for its
     * approvals. Replicas limit the rate of such requests when they arrive, but a request inside a batch has bypassed
     * that limit. If a backup queued and forwarded it, the next primary might drop it for exceeding the limit, and the
     * backup would suspect a correct primary. Such a request is therefore left for its client to resend.
     */
    public OfferResult offer(Signed<Request> request, long tick) {
        boolean isExpensive = ApprovalVerifier.countChecks(request.statement()) > ApprovalVerifier.FREE_CHECKS_MAX;
        return isExpensive ? OfferResult.REJECTED : offer(request, FROM_CLIENT, tick);
    }

    /**
     * Offers a request to the queue.
     *
     * @param sender the replica that forwarded or announced the request, or {@link #FROM_CLIENT}
     */
    public OfferResult offer(Signed<Request> request, int sender, long tick) {
        int client = request.statement().client();
        Source source = sourceOrNew(client, sender);
        // A faulty client can sign different requests with the same number. Only the first one is queued, and the
        // sender of a later one becomes a source of that first request. This serves the sender equally well, because it
        // stops waiting as soon as any request with that number is executed.
        QueuedRequest known = withSameNumber(request.statement());
        long size = known == null ? size(request.statement()) : known.bytes;
        if (known != null && source.requests.contains(known)) {
            // A backup periodically forwards the oldest request that it has from each client, and suspects the primary
            // if that request keeps waiting. A repeated request therefore goes first among the requests from that
            // backup.
            if (sender != FROM_CLIENT && source.requests.remove(known)) {
                source.requests.addFirst(known);
            }
        } else if (source.requests.size() < CLIENT_REQUESTS_MAX
                && source.bytes + size <= CLIENT_BYTES_MAX
                && (known != null || evictToFit(size + REQUEST_OVERHEAD_BYTES, source.bytes + size))) {
            source.requests.add(known == null ? add(request, size, tick) : known);
            source.bytes += size;
            if (!clientQueue(client).sources.contains(source)) {
                clientQueue(client).sources.add(source);
            }
        } else {
            return OfferResult.REJECTED;
        }
        if (known == null) {
            return OfferResult.ADDED;
        }
        return known.matches(request.statement()) ? OfferResult.DUPLICATE : OfferResult.CONFLICT;
    }

    private Source sourceOrNew(int client, int sender) {
        ClientQueue queue = clientQueues.get(client);
        for (Source source : queue == null ? List.<Source>of() : queue.sources) {
            if (source.sender == sender) {
                return source;
            }
        }
        return new Source(sender);
    }

    private QueuedRequest add(Signed<Request> request, long size, long tick) {
        int client = request.statement().client();
        // Create the client's queue only once the request is accepted, so that no client queue is ever empty.
        ClientQueue queue = clientQueues.getOrCreate(client, ClientQueue::new);
        QueuedRequest pending = new QueuedRequest(request, nextArrivalNumber++, size, tick);
        requestCount++;
        queue.byKey.put(Key.of(request.statement()), pending);
        queue.byArrival.put(pending.arrivalNumber, pending);
        bytes += size + REQUEST_OVERHEAD_BYTES;
        adjustUnproposedTotals(pending, queue, 1);
        if (queue.byArrival.size() > CLIENT_IN_FLIGHT_MAX) {
            backloggedClients.add(client);
        }
        recordArrival(client, tick);
        return pending;
    }

    @Nullable
    QueuedRequest withSameNumber(Request request) {
        return find(request.client(), Key.of(request));
    }

    private @Nullable QueuedRequest find(int client, Key key) {
        ClientQueue queue = clientQueues.get(client);
        return queue == null ? null : queue.byKey.get(key);
    }

    /** Returns all queued requests, ordered by client and arrival. */
    private List<QueuedRequest> inArrivalOrder() {
        List<QueuedRequest> all = new ArrayList<>(requestCount);
        clientQueues.values().forEach(queue -> all.addAll(queue.byArrival.values()));
        return all;
    }

    private void recordArrival(int client, long tick) {
        if (client != lastClient) {
            otherClientArrivalTick = lastArrivalTick;
            lastClient = client;
        }
        lastArrivalTick = tick;
    }

    /** Returns whether a different client has queued requests or was recently active. */
    private boolean hasOtherActiveClients(int client) {
        long tick = client == lastClient ? otherClientArrivalTick : lastArrivalTick;
        return clientQueues.size() > 1 || lastArrivalTick - tick < CLIENT_ACTIVE_TICKS;
    }

    /** Returns how many more requests of {@code client} may be proposed now. */
    private int inFlightCapacity(int client, ClientQueue queue) {
        if (pacing.isPaused(client)
                || (pacing.isLimitedToOneBatch(client) && queue.inFlightCount > 0 && queue.lastBatch != batchCount)) {
            return 0;
        }
        if (!queue.deferred.requests.isEmpty() || pacing.isLimitedToOneRequest(client)) {
            return Math.max(0, 1 - queue.inFlightCount);
        }
        return hasOtherActiveClients(client)
                ? Math.max(0, CLIENT_IN_FLIGHT_MAX - queue.inFlightCount)
                : Integer.MAX_VALUE;
    }

    /** Evicts unproposed requests from the largest sources above {@code ownBytes} until {@code size} more bytes fit. */
    private boolean evictToFit(long size, long ownBytes) {
        while (size > freeBytes()) {
            Source largest = null;
            QueuedRequest newest = null;
            for (ClientQueue queue : clientQueues.values()) {
                for (Source source : queue.sources) {
                    QueuedRequest last = firstUnproposed(source.requests.descendingIterator());
                    if (last != null && source.bytes > (largest == null ? ownBytes : largest.bytes)) {
                        largest = source;
                        newest = last;
                    }
                }
            }
            if (largest == null || newest == null) {
                return false;
            }
            largest.remove(newest);
            removeIfWithoutSource(newest);
        }
        return true;
    }

    private void removeIfWithoutSource(QueuedRequest pending) {
        Request request = pending.request.statement();
        if (clientQueue(request.client()).sources.stream().noneMatch(source -> source.requests.contains(pending))) {
            remove(request);
        }
    }

    private static long size(Request request) {
        return 64L + io.pbft.crypto.Signature.SIZE + 4L * request.operations().size() + request.operationBytes();
    }

    /** Returns all queued requests, each client's in arrival order. */
    public List<Signed<Request>> all() {
        return inArrivalOrder().stream().map(pending -> pending.request).toList();
    }

    /** Returns the number of queued requests that came directly from {@code client}. */
    public int directRequestCount(int client) {
        return sourceOrNew(client, FROM_CLIENT).requests.size();
    }

    /** Returns the number of queued requests of {@code client} from all sources. */
    public int requestCount(int client) {
        ClientQueue queue = clientQueues.get(client);
        return queue == null ? 0 : queue.byArrival.size();
    }

    public boolean isEmpty() {
        return requestCount == 0;
    }

    /** Returns whether a request is waiting that no correct primary would pause (rule: paced clients). */
    public boolean hasDueRequest(long tick) {
        int client = clientQueues.ceilingId(0);
        while (client != ClientMap.NONE && tick < pacing.excusedUntilTick(client)) {
            client = clientQueues.ceilingId(client + 1);
        }
        return client != ClientMap.NONE;
    }

    public int size() {
        return requestCount;
    }

    long freeBytes() {
        return bytesMax - bytes;
    }

    public boolean hasUnproposed() {
        return unproposedCount > 0;
    }

    /**
     * Returns the size of the unproposed requests that may be proposed now. It can include requests that are already
     * settled.
     */
    public EligibleWork eligibleWork() {
        long operations = unproposedOperations;
        long size = unproposedBytes;
        for (int client : backloggedClients) {
            ClientQueue queue = clientQueue(client);
            int capacity = inFlightCapacity(client, queue);
            if (capacity == Integer.MAX_VALUE) {
                continue;
            }
            operations -= queue.unproposedOperations;
            size -= queue.unproposedBytes;
            Iterator<QueuedRequest> each = queue.byArrival.values().iterator();
            while (capacity > 0 && each.hasNext()) {
                QueuedRequest pending = each.next();
                if (!pending.proposed) {
                    capacity--;
                    operations += pending.operationCount();
                    size += pending.bytes;
                }
            }
        }
        return new EligibleWork(operations, size);
    }

    ClientQueue clientQueue(int client) {
        return InvariantViolation.checkNotNull(clientQueues.get(client), "the client of a queued request has no queue");
    }

    /**
     * Selects the requests for the next batch round-robin and marks them as proposed. The result is never empty if an
     * unsettled, unproposed request exists, nothing is in flight, and {@link ClientPacing} has not paused the request's
     * client for its expensive calls.
     */
    public List<Signed<Request>> takeBatch(int operationsMax, int bytesMax, ClientTable table) {
        List<Signed<Request>> taken = new ArrayList<>();
        long operations = 0;
        long size = 0;
        int checks = 0;
        batchCount++;
        while (unproposedCount > 0 && taken.size() < Limits.BATCH_REQUESTS_MAX) {
            Turn turn = nextTurn(roundRobinClient);
            if (turn == null) {
                break;
            }
            QueuedRequest next = turn.request();
            if (table.isSettled(next.request.statement())) {
                remove(next.request.statement());
                continue;
            }
            int count = next.operationCount();
            checks += ApprovalVerifier.countChecks(next.request.statement());
            boolean fits = operations + count <= operationsMax
                    && size + next.bytes <= bytesMax
                    && checks <= ApprovalVerifier.CHECKS_MAX;
            if (!fits && !taken.isEmpty()) {
                break;
            }
            markProposed(next);
            turn.queue().deferred.onTurn(next);
            turn.queue().lastBatch = batchCount;
            turn.queue().sources.remove(turn.source());
            turn.queue().sources.addLast(turn.source());
            roundRobinClient = next.request.statement().client() + 1;
            operations += count;
            size += next.bytes;
            taken.add(next.request);
        }
        return taken;
    }

    public void startNextBatchWith(int client) {
        roundRobinClient = client;
    }

    private record Turn(ClientQueue queue, Source source, QueuedRequest request) {}

    private @Nullable Turn nextTurn(int fromClient) {
        for (int client = clientQueues.ceilingId(fromClient);
                client != ClientMap.NONE;
                client = clientQueues.ceilingId(client + 1)) {
            ClientQueue queue = clientQueue(client);
            if (queue.unproposedBytes == 0 || inFlightCapacity(client, queue) == 0) {
                continue;
            }
            if (!queue.deferred.requests.isEmpty()) {
                return new Turn(queue, queue.sources.getLast(), queue.deferred.next(queue.byArrival.values()));
            }
            for (Source source : queue.sources) {
                QueuedRequest first = firstUnproposed(source.requests.iterator());
                if (first != null) {
                    return new Turn(queue, source, first);
                }
            }
        }
        return fromClient == 0 ? null : nextTurn(0);
    }

    private static @Nullable QueuedRequest firstUnproposed(Iterator<QueuedRequest> requests) {
        while (requests.hasNext()) {
            QueuedRequest pending = requests.next();
            if (!pending.proposed) {
                return pending;
            }
        }
        return null;
    }

    /** Marks {@code request} as proposed in the current view, if it is queued. */
    public void onProposed(Request request) {
        QueuedRequest pending = withSameNumber(request);
        if (pending != null && !pending.proposed && pending.matches(request)) {
            markProposed(pending);
        }
    }

    /** Returns the queued request with the number that {@code notice} names, or null. */
    public @Nullable Signed<Request> find(RequestNotice notice) {
        QueuedRequest pending = find(notice.client(), new Key(notice.epoch(), notice.firstNumber()));
        return pending == null ? null : pending.request;
    }

    /** Like {@link #find(RequestNotice)}, but returns null if the request is proposed. */
    public @Nullable Signed<Request> findUnproposed(RequestNotice notice) {
        QueuedRequest pending = find(notice.client(), new Key(notice.epoch(), notice.firstNumber()));
        return pending == null || pending.proposed ? null : pending.request;
    }

    /** Returns a number that identifies the entry of {@code request} in the queue, or -1 if there is none. */
    public long arrivalNumber(Request request) {
        QueuedRequest pending = withSameNumber(request);
        return pending == null || !pending.matches(request) ? -1 : pending.arrivalNumber;
    }

    /** Returns whether {@code request} is queued, and this is the first copy that its client has sent to this replica. */
    public boolean markReceivedFromClient(Request request) {
        QueuedRequest pending = withSameNumber(request);
        if (pending == null || pending.receivedFromClient || !pending.matches(request)) {
            return false;
        }
        pending.receivedFromClient = true;
        return true;
    }

    private void markProposed(QueuedRequest pending) {
        ClientQueue queue = clientQueue(pending.request.statement().client());
        pending.proposed = true;
        queue.inFlightCount++;
        adjustUnproposedTotals(pending, queue, -1);
    }

    private void adjustUnproposedTotals(QueuedRequest pending, ClientQueue queue, int sign) {
        long operations = (long) sign * pending.operationCount();
        long size = sign * pending.bytes;
        unproposedCount += sign;
        unproposedOperations += operations;
        unproposedBytes += size;
        queue.unproposedOperations += operations;
        queue.unproposedBytes += size;
    }

    /** Returns whether a different request with the same number is queued. */
    public boolean conflictsWithQueued(Request request) {
        QueuedRequest pending = withSameNumber(request);
        return pending != null && !pending.matches(request);
    }

    /** Records that an operation of {@code client} was executed, whether or not its request was queued here. */
    public void markServed(int client, long tick) {
        ClientQueue queue = clientQueues.get(client);
        if (queue != null) {
            queue.servedTick = tick;
        }
    }

    /**
     * Removes an executed request, even if it was already settled, and returns whether it was queued.
     *
     * <p>The client counts as served, which restarts its fairness timer, if the request was its oldest or if the client
     * itself sent it to this replica. That holds even if execution rejected the request. Other requests do not count
     * here. A faulty primary can relay and order a rejected request any number of times, and could otherwise keep
     * restarting the timer while it ignores the request that the client is waiting for.
     */
    public boolean onExecuted(Request request, long tick) {
        QueuedRequest pending = withSameNumber(request);
        starvation.onExecuted(pending == null ? nextArrivalNumber : pending.arrivalNumber);
        if (pending == null) {
            if (clientQueues.get(request.client()) != null) {
                clientsToRecheck.add(request.client());
            }
            return false;
        }
        long oldest = clientQueue(request.client()).byArrival.firstKey();
        if (pending.receivedFromClient || pending.arrivalNumber == oldest) {
            markServed(request.client(), tick);
        }
        remove(request);
        return true;
    }

    /** Makes a request eligible again after it has had a turn. */
    void requeue(QueuedRequest pending) {
        // A client counts as starved only if a request that arrived after its own was executed. An early request that
        // is deferred repeatedly would never meet that condition, so a faulty primary could order only that request and
        // ignore all other clients. Each of its turns therefore counts as a new arrival.
        starvation.onExecuted(nextArrivalNumber);
        markUnproposed(pending);
        clientsToRecheck.add(pending.request.statement().client());
    }

    private void markUnproposed(QueuedRequest pending) {
        if (pending.proposed) {
            ClientQueue queue = clientQueue(pending.request.statement().client());
            pending.proposed = false;
            queue.inFlightCount--;
            adjustUnproposedTotals(pending, queue, 1);
        }
    }

    private void remove(Request request) {
        ClientQueue queue = clientQueues.get(request.client());
        QueuedRequest pending = queue == null ? null : queue.byKey.remove(Key.of(request));
        if (queue == null || pending == null) {
            return;
        }
        requestCount--;
        if (pending.proposed) {
            queue.inFlightCount--;
        } else {
            adjustUnproposedTotals(pending, queue, -1);
        }
        bytes -= pending.bytes + REQUEST_OVERHEAD_BYTES;
        queue.byArrival.remove(pending.arrivalNumber);
        queue.deferred.requests.remove(pending);
        queue.sources.forEach(source -> source.remove(pending));
        if (queue.byArrival.size() <= CLIENT_IN_FLIGHT_MAX) {
            backloggedClients.remove(request.client());
        }
        if (queue.byArrival.isEmpty()) {
            clientQueues.remove(request.client());
            clientsToRecheck.remove(request.client());
        } else {
            clientsToRecheck.add(request.client());
        }
    }

    /** Drops the requests of a client whose key was changed or revoked. */
    public void removeClient(int client) {
        ClientQueue queue = clientQueues.get(client);
        if (queue != null) {
            List.copyOf(queue.byArrival.values()).forEach(pending -> remove(pending.request.statement()));
        }
    }

    /** Marks all requests as unproposed and restarts their waiting times for a new view. */
    public void onViewStarted(long tick) {
        starvation.onViewStarted();
        pacing.onViewStarted();
        for (QueuedRequest pending : inArrivalOrder()) {
            markUnproposed(pending);
            pending.waitStartTick = tick;
        }
    }

    /**
     * Drops the settled requests at the head of each client's queue. This runs on every tick, so it visits only the
     * clients that had a request executed or removed. Any other change of the table is followed by {@link #dropSettled}
     * or {@link #removeClient}, and a request is unsettled when it is offered.
     */
    public void dropLeadingSettled(ClientTable table) {
        while (!clientsToRecheck.isEmpty()) {
            int client = clientsToRecheck.first();
            ClientQueue queue = clientQueue(client);
            while (!queue.byArrival.isEmpty()) {
                Request first = queue.byArrival.firstEntry().getValue().request.statement();
                if (!table.isSettled(first)) {
                    break;
                }
                remove(first);
            }
            clientsToRecheck.remove(client);
        }
    }

    /** Drops all settled requests, for example after a state transfer. */
    public void dropSettled(ClientTable table) {
        all().stream().map(Signed::statement).filter(table::isSettled).forEach(this::remove);
    }

    /** See {@link StarvationChecks#hasStarvedClient}. */
    public boolean hasStarvedClient(long tick, long ticksMax) {
        return starvation.hasStarvedClient(tick, ticksMax, pacing);
    }

    /**
     * Keeps the current tick from counting against the primary, which may still be busy with a long batch or a
     * checkpoint. The waiting time of each client does not grow, and the excused pauses last one tick longer
     * (rule: execution grace).
     */
    public void excuseTick(long tick) {
        starvation.excuseTick(tick, pacing);
        pacing.excuseTick();
    }

    /** See {@link StarvationChecks#overdueRequests}. */
    public List<Signed<Request>> overdueRequests(long tick, long ticks, int max) {
        return starvation.overdueRequests(tick, ticks, max);
    }

    /** Returns the unproposed requests ordered by client, for forwarding to a new primary. */
    public List<Signed<Request>> unproposedRequests() {
        List<Signed<Request>> waiting = new ArrayList<>(unproposedCount);
        for (QueuedRequest pending : inArrivalOrder()) {
            if (!pending.proposed) {
                waiting.add(pending.request);
            }
        }
        return waiting;
    }
}
