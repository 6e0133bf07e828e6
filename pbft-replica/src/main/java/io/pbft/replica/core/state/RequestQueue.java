package io.pbft.replica.core.state;

import io.pbft.protocol.Limits;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientMap;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Queues the requests that this replica has received but not executed. Not thread-safe.
 *
 * <p>Each client's sessions are served in arrival order, and each session in the order of its numbers. Clients are
 * served round-robin, so a greedy client delays the rest by at most one request per round. While other clients are active, a
 * client has at most {@link #CLIENT_IN_FLIGHT_MAX} requests in flight (rule: equal turns). Its remaining requests wait, and
 * neither fill nor trigger a batch.
 *
 * <p>Each client has a quota, and requests beyond it are rejected. If the queue as a whole is full, a recent request
 * of the client with the most bytes is evicted in favor of smaller clients. A client resends an evicted request if it
 * still needs it.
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

    /** The quota per client, in requests and in bytes. */
    public static final int CLIENT_REQUESTS_MAX = 4_096;

    static final long CLIENT_BYTES_MAX = 16L << 20;

    /** The size limit of the whole queue. */
    static final long BYTES_MAX = 96L << 20;

    /** The result of offering a request. */
    public enum OfferResult {
        ADDED,
        DUPLICATE,
        /** A different request from the same client with the same number is already queued. */
        CONFLICT,
        REJECTED
    }

    /** The progress of a queued request. */
    public enum Stage {
        UNPROPOSED,
        PROPOSED,
        /** The request was executed or evicted. */
        REMOVED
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
        /** The ID of the replica that forwarded the request, or {@link #FROM_CLIENT}. */
        final int sourceReplica;

        final long arrivalNumber;
        final long bytes;
        long waitStartTick;
        boolean receivedFromClient;
        boolean proposed;

        QueuedRequest(Signed<Request> request, int sourceReplica, long arrivalNumber, long bytes, long tick) {
            this.request = request;
            this.sourceReplica = sourceReplica;
            this.arrivalNumber = arrivalNumber;
            this.bytes = bytes;
            this.waitStartTick = tick;
        }

        /** Compares digests, because a different request may have the same number. */
        boolean matches(Request other) {
            return request.statement().digest().equals(other.digest());
        }

        /** Returns the share of its client's quota of bytes or of requests that it uses, whichever is larger, as bytes. */
        long load() {
            return loadOf(bytes);
        }

        int operationCount() {
            return request.statement().operations().size();
        }
    }

    static final class ClientQueue {
        final TreeMap<Key, QueuedRequest> byKey = new TreeMap<>();
        final TreeMap<Long, QueuedRequest> byArrival = new TreeMap<>();
        /** The {@link QueuedRequest#load} of the queued requests from each source. */
        final TreeMap<Integer, Long> loadBySource = new TreeMap<>();

        int directCount;
        long bytes;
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

    private final StarvationChecks starvation = new StarvationChecks(clientQueues, this::remove);

    /**
     * Offers a request from a batch that a view change dropped. It has bypassed the limits on approvals, so the next primary
     * might reject it and be suspected. An expensive request is therefore left for its client to resend.
     */
    public OfferResult offer(Signed<Request> request, long tick) {
        boolean isExpensive = ApprovalVerifier.countChecks(request.statement()) > ApprovalVerifier.FREE_CHECKS_MAX;
        return isExpensive ? OfferResult.REJECTED : offer(request, FROM_CLIENT, tick);
    }

    /**
     * Offers a request to the queue.
     *
     * @param source the replica that forwarded the request, or {@link #FROM_CLIENT}
     */
    public OfferResult offer(Signed<Request> request, int source, long tick) {
        int client = request.statement().client();
        QueuedRequest known = withSameNumber(request.statement());
        if (known != null) {
            return known.matches(request.statement()) ? OfferResult.DUPLICATE : OfferResult.CONFLICT;
        }
        long size = size(request.statement());
        while (!ensureCapacity(client, size)) {
            ClientQueue full = clientQueues.get(client);
            if (full == null
                    || !evictFromLargestSource(full, full.loadBySource.getOrDefault(source, 0L) + loadOf(size))) {
                return OfferResult.REJECTED;
            }
        }
        // Create the client's queue only once the request is accepted, so that no client queue is ever empty.
        ClientQueue queue = clientQueues.getOrCreate(client, ClientQueue::new);
        QueuedRequest pending = new QueuedRequest(request, source, nextArrivalNumber++, size, tick);
        requestCount++;
        queue.byKey.put(Key.of(request.statement()), pending);
        queue.byArrival.put(pending.arrivalNumber, pending);
        queue.loadBySource.merge(source, pending.load(), Long::sum);
        queue.directCount += source == FROM_CLIENT ? 1 : 0;
        queue.bytes += size;
        bytes += size;
        adjustUnproposedTotals(pending, queue, 1);
        if (queue.byArrival.size() > CLIENT_IN_FLIGHT_MAX) {
            backloggedClients.add(client);
        }
        recordArrival(client, tick);
        return OfferResult.ADDED;
    }

    private @Nullable QueuedRequest withSameNumber(Request request) {
        return find(request.client(), Key.of(request));
    }

    private @Nullable QueuedRequest find(int client, Key key) {
        ClientQueue queue = clientQueues.get(client);
        return queue == null ? null : queue.byKey.get(key);
    }

    /** Returns all queued requests, ordered by client and number. */
    private List<QueuedRequest> inKeyOrder() {
        List<QueuedRequest> all = new ArrayList<>(requestCount);
        clientQueues.values().forEach(queue -> all.addAll(queue.byKey.values()));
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
        return hasOtherActiveClients(client)
                ? Math.max(0, CLIENT_IN_FLIGHT_MAX - queue.inFlightCount)
                : Integer.MAX_VALUE;
    }

    private boolean ensureCapacity(int client, long size) {
        ClientQueue known = clientQueues.get(client);
        long ownBytes = known == null ? 0 : known.bytes;
        return ownBytes + size <= CLIENT_BYTES_MAX
                && (known == null || known.byArrival.size() < CLIENT_REQUESTS_MAX)
                && evictToFit(size, ownBytes + size);
    }

    private static long loadOf(long bytes) {
        return Math.max(bytes, CLIENT_BYTES_MAX / CLIENT_REQUESTS_MAX);
    }

    /**
     * Returns whether the queued requests of {@code client} use so little of its quota that the primary admits them all from
     * this replica, whatever the other {@code sources} supply.
     */
    public boolean isWithinSourceShare(int client, int sources) {
        ClientQueue queue = clientQueues.get(client);
        return queue != null
                && queue.loadBySource.values().stream()
                                        .mapToLong(Long::longValue)
                                        .sum()
                                * sources
                        < CLIENT_BYTES_MAX;
    }

    /**
     * Evicts a request from the source that supplied the most, if its load exceeds {@code loadMin}. A backup that forwards a
     * request would suspect a primary that rejects it. Without this rule, a client could fill its own quota on the primary,
     * even with useless requests, and get a correct primary replaced.
     */
    private boolean evictFromLargestSource(ClientQueue queue, long loadMin) {
        List<Map.Entry<Integer, Long>> sources = new ArrayList<>(queue.loadBySource.entrySet());
        sources.removeIf(source -> source.getValue() <= loadMin);
        sources.sort(Map.Entry.comparingByValue(Comparator.reverseOrder()));
        for (Map.Entry<Integer, Long> source : sources) {
            for (QueuedRequest pending : queue.byArrival.descendingMap().values()) {
                if (!pending.proposed && pending.sourceReplica == source.getKey()) {
                    remove(pending.request.statement());
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Evicts unproposed requests of the largest clients until {@code size} more bytes fit. Only clients with
     * more than {@code ownBytes} bytes are considered.
     */
    private boolean evictToFit(long size, long ownBytes) {
        while (bytes + size > BYTES_MAX) {
            ClientQueue largest = null;
            long most = ownBytes;
            for (ClientQueue queue : clientQueues.values()) {
                if (queue.bytes > most && queue.unproposedBytes > 0) {
                    most = queue.bytes;
                    largest = queue;
                }
            }
            if (largest == null || !evictFromLargestSource(largest, 0)) {
                return false;
            }
        }
        return true;
    }

    private static long size(Request request) {
        return 64L + io.pbft.crypto.Signature.SIZE + 4L * request.operations().size() + request.operationBytes();
    }

    /** Returns all queued requests, each client's in arrival order. */
    public List<Signed<Request>> all() {
        return clientQueues.values().stream()
                .flatMap(queue -> queue.byArrival.values().stream())
                .map(pending -> pending.request)
                .toList();
    }

    /** Returns the number of queued requests that came directly from {@code client}. */
    public int directRequestCount(int client) {
        ClientQueue queue = clientQueues.get(client);
        return queue == null ? 0 : queue.directCount;
    }

    public boolean isEmpty() {
        return requestCount == 0;
    }

    public int size() {
        return requestCount;
    }

    long bytes() {
        return bytes;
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

    private ClientQueue clientQueue(int client) {
        return InvariantViolation.checkNotNull(clientQueues.get(client), "the client of a queued request has no queue");
    }

    /**
     * Selects the requests for the next batch round-robin and marks them as proposed. The result is never empty if an
     * unsettled, unproposed request exists and nothing is in flight.
     */
    public List<Signed<Request>> takeBatch(int operationsMax, int bytesMax, ClientTable table) {
        List<Signed<Request>> taken = new ArrayList<>();
        long operations = 0;
        long size = 0;
        int checks = 0;
        while (unproposedCount > 0 && taken.size() < Limits.BATCH_REQUESTS_MAX) {
            QueuedRequest next = nextRequestToPropose(table);
            if (next == null) {
                break;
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
            roundRobinClient = next.request.statement().client() + 1;
            operations += count;
            size += next.bytes;
            taken.add(next.request);
        }
        return taken;
    }

    private @Nullable QueuedRequest nextRequestToPropose(ClientTable table) {
        QueuedRequest next = firstUnproposed(roundRobinClient, Integer.MAX_VALUE, table);
        return next != null ? next : firstUnproposed(0, roundRobinClient, table);
    }

    private @Nullable QueuedRequest firstUnproposed(int fromClient, int toClient, ClientTable table) {
        List<Request> settled = new ArrayList<>();
        QueuedRequest found = null;
        for (int client = clientQueues.ceilingId(fromClient);
                client != ClientMap.NONE && client < toClient;
                client = clientQueues.ceilingId(client + 1)) {
            ClientQueue queue = clientQueue(client);
            if (queue.unproposedBytes == 0 || inFlightCapacity(client, queue) == 0) {
                continue;
            }
            for (QueuedRequest pending : queue.byArrival.values()) {
                if (pending.proposed) {
                    continue;
                }
                if (table.isSettled(pending.request.statement())) {
                    settled.add(pending.request.statement());
                    continue;
                }
                found = lowestUnproposedOfSession(queue, pending, table);
                break;
            }
            if (found != null) {
                break;
            }
        }
        settled.forEach(this::remove);
        return found;
    }

    /** Backups expect each session's requests in the order of their numbers (rule: slow primary). */
    private static QueuedRequest lowestUnproposedOfSession(ClientQueue queue, QueuedRequest oldest, ClientTable table) {
        Key key = Key.of(oldest.request.statement());
        for (QueuedRequest lower :
                queue.byKey.subMap(new Key(key.epoch(), Long.MIN_VALUE), key).values()) {
            if (!lower.proposed && !table.isSettled(lower.request.statement())) {
                return lower;
            }
        }
        return oldest;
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

    /** Returns a number that identifies the entry of {@code request} in the queue, or -1 if there is none. */
    public long arrivalNumber(Request request) {
        QueuedRequest pending = withSameNumber(request);
        return pending == null || !pending.matches(request) ? -1 : pending.arrivalNumber;
    }

    public Stage stage(Request request) {
        QueuedRequest pending = withSameNumber(request);
        if (pending == null || !pending.matches(request)) {
            return Stage.REMOVED;
        }
        return pending.proposed ? Stage.PROPOSED : Stage.UNPROPOSED;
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
     * Removes an executed request, even if it was already settled, and returns whether it was queued. If it was its
     * client's oldest, the client counts as served, even by a rejection. A later request does not count, because a primary
     * can relay and order a rejected request any number of times.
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
        if (pending.arrivalNumber == clientQueue(request.client()).byArrival.firstKey()) {
            markServed(request.client(), tick);
        }
        remove(request);
        return true;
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
        bytes -= pending.bytes;
        queue.byArrival.remove(pending.arrivalNumber);
        queue.loadBySource.merge(pending.sourceReplica, -pending.load(), Long::sum);
        queue.directCount -= pending.sourceReplica == FROM_CLIENT ? 1 : 0;
        queue.bytes -= pending.bytes;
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
        for (QueuedRequest pending : inKeyOrder()) {
            if (pending.proposed) {
                ClientQueue queue = clientQueue(pending.request.statement().client());
                pending.proposed = false;
                queue.inFlightCount--;
                adjustUnproposedTotals(pending, queue, 1);
            }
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
        List<Request> settled = new ArrayList<>();
        for (QueuedRequest pending : inKeyOrder()) {
            if (table.isSettled(pending.request.statement())) {
                settled.add(pending.request.statement());
            }
        }
        settled.forEach(this::remove);
    }

    /** See {@link StarvationChecks#hasStarvedClient}. */
    public boolean hasStarvedClient(long tick, long ticksMax, ClientTable table) {
        return starvation.hasStarvedClient(tick, ticksMax, table);
    }

    /** See {@link StarvationChecks#overdueRequests}. */
    public List<Signed<Request>> overdueRequests(long tick, long ticks, int max) {
        return starvation.overdueRequests(tick, ticks, max);
    }

    /** Returns the unproposed requests ordered by client, for forwarding to a new primary. */
    public List<Signed<Request>> unproposedRequests() {
        List<Signed<Request>> waiting = new ArrayList<>(unproposedCount);
        for (QueuedRequest pending : inKeyOrder()) {
            if (!pending.proposed) {
                waiting.add(pending.request);
            }
        }
        return waiting;
    }
}
