package io.pbft.replica.core.state;

import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Notice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientTable;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Queues the requests that this replica has received but not executed. Not thread-safe.
 *
 * <p>Each client's requests are kept in arrival order, and clients are served round-robin, so a greedy client delays
 * the rest by at most one request per round. While other clients are active, a client has at most {@link
 * #UNDER_WAY_MAX} requests in flight (rule: equal turns). Its remaining requests wait, and neither fill nor trigger a
 * batch.
 *
 * <p>Each client has a quota, and requests beyond it are rejected. If the queue as a whole is full, the newest request
 * of the client with the most bytes is evicted in favor of smaller clients. A client resends an evicted request if it
 * still needs it.
 */
public final class RequestQueue {
    /**
     * The maximum number of proposed but unexecuted requests per client while other clients are active. Every request
     * costs the same signatures regardless of its size, so a correct client keeps half as many in flight and batches
     * its operations.
     */
    static final int UNDER_WAY_MAX = 8;

    /**
     * A client counts as active for this many ticks after its last request, because it is likely to send another soon.
     */
    static final int ACTIVE_TICKS = 10;

    /** The quota per client, in requests and in bytes. */
    public static final int CLIENT_REQUESTS_MAX = 4_096;

    static final long CLIENT_BYTES_MAX = 16L << 20;

    /** The size limit of the whole queue. */
    static final long BYTES_MAX = 96L << 20;

    /** The result of offering a request. */
    public enum Offer {
        TAKEN,
        KNOWN,
        /** A different request from the same client with the same number is already queued. */
        CONTRADICTS,
        REFUSED
    }

    /** The progress of a queued request. */
    public enum Stage {
        UNPROPOSED,
        PROPOSED,
        /** The request was executed or evicted. */
        GONE
    }

    private record Key(int client, long epoch, long first) implements Comparable<Key> {
        static Key of(Request request) {
            return new Key(request.client(), request.epoch(), request.first());
        }

        @Override
        public int compareTo(Key other) {
            int order = Integer.compare(client, other.client);
            if (order == 0) {
                order = Long.compare(epoch, other.epoch);
            }
            return order != 0 ? order : Long.compare(first, other.first);
        }
    }

    private static final class Pending {
        final Signed<Request> request;
        /** The ID of the replica that forwarded the request, or {@link #CLIENT}. */
        final int source;

        final long arrival;
        final long bytes;
        long sinceTick;
        /**
         * When the request was first forwarded to the primary, on the clock of {@link
         * io.pbft.replica.core.monitor.PrimaryPace}, or -1 if it was not.
         */
        long toldAt = NEVER_TOLD;

        boolean proposed;

        Pending(Signed<Request> request, int source, long arrival, long bytes, long tick) {
            this.request = request;
            this.source = source;
            this.arrival = arrival;
            this.bytes = bytes;
            this.sinceTick = tick;
        }

        /** Compares digests, because a different request may have the same number. */
        boolean isFor(Request other) {
            return request.statement().digest().equals(other.digest());
        }

        int operations() {
            return request.statement().operations().size();
        }
    }

    private static final class ClientQueue {
        final TreeMap<Long, Pending> byArrival = new TreeMap<>();
        /** The number of queued requests from each source. */
        final TreeMap<Integer, Integer> bySource = new TreeMap<>();

        long bytes;
        /** When an operation of this client was last executed. A client that is being served is not starved. */
        long servedTick;

        /** The number of proposed requests, followed by the operations and bytes of the unproposed ones. */
        int underWay;

        long unproposedOperations;
        long unproposedBytes;
    }

    /** The work that is eligible for the next batch, before the batch limits are applied. */
    public record Ready(long operations, long bytes) {}

    static final long NEVER_TOLD = -1;

    private static final int NOBODY = -1;

    /** The source of a request that came directly from its client. */
    public static final int CLIENT = -1;

    private final TreeMap<Key, Pending> byKey = new TreeMap<>();
    private final TreeMap<Integer, ClientQueue> clients = new TreeMap<>();
    private long arrivals;
    private long bytes;

    // The number of unproposed requests, and their operations and bytes.
    private int unproposed;
    private long unproposedOperations;
    private long unproposedBytes;

    /** The client ID at which the next round-robin scan starts. */
    private int turn;

    /** The clients with more than {@link #UNDER_WAY_MAX} queued requests. */
    private final TreeSet<Integer> greedy = new TreeSet<>();

    /** The client of the latest request, its arrival tick, and the latest arrival tick of any other client. */
    private int lastClient = NOBODY;

    private long lastTick = Long.MIN_VALUE / 2;
    private long otherTick = Long.MIN_VALUE / 2;

    /**
     * The highest arrival number executed in this view. A request that was executed without being queued here counts as
     * later than all queued requests.
     */
    private long executedArrival = -1;

    public Offer offer(Signed<Request> request, long tick) {
        return offer(request, CLIENT, tick);
    }

    /**
     * Offers a request to the queue.
     *
     * @param source the replica that forwarded the request, or {@link #CLIENT}
     */
    public Offer offer(Signed<Request> request, int source, long tick) {
        Key key = Key.of(request.statement());
        Pending known = byKey.get(key);
        if (known != null) {
            return known.isFor(request.statement()) ? Offer.KNOWN : Offer.CONTRADICTS;
        }
        long size = size(request.statement());
        while (!fits(key.client(), size)) {
            if (!evictFromLargestSource(key.client(), source)) {
                return Offer.REFUSED;
            }
        }
        // Create the client's queue only once the request is accepted, so that no client queue is ever empty.
        ClientQueue queue = clients.computeIfAbsent(key.client(), client -> new ClientQueue());
        Pending pending = new Pending(request, source, arrivals++, size, tick);
        byKey.put(key, pending);
        queue.byArrival.put(pending.arrival, pending);
        queue.bySource.merge(source, 1, Integer::sum);
        queue.bytes += size;
        bytes += size;
        count(pending, queue, 1);
        if (queue.byArrival.size() > UNDER_WAY_MAX) {
            greedy.add(key.client());
        }
        asked(key.client(), tick);
        return Offer.TAKEN;
    }

    private void asked(int client, long tick) {
        if (client != lastClient) {
            otherTick = lastTick;
            lastClient = client;
        }
        lastTick = tick;
    }

    /** Returns whether a different client has queued requests or was recently active. */
    private boolean hasOthers(int client) {
        long tick = client == lastClient ? otherTick : lastTick;
        return clients.size() > 1 || lastTick - tick < ACTIVE_TICKS;
    }

    /** Returns how many more requests of {@code client} may be proposed now. */
    private int room(int client, ClientQueue queue) {
        return hasOthers(client) ? Math.max(0, UNDER_WAY_MAX - queue.underWay) : Integer.MAX_VALUE;
    }

    private boolean fits(int client, long size) {
        ClientQueue known = clients.get(client);
        long own = known == null ? 0 : known.bytes;
        return own + size <= CLIENT_BYTES_MAX
                && (known == null || known.byArrival.size() < CLIENT_REQUESTS_MAX)
                && makeRoom(size, own + size);
    }

    /**
     * Makes room within a client's full quota by evicting a request from the source that supplied the most. A backup
     * that forwards a request would suspect a primary that rejects it. Without this rule, a client could fill its own
     * quota on the primary, even with useless requests, and get a correct primary replaced.
     */
    private boolean evictFromLargestSource(int client, int source) {
        ClientQueue queue = clients.get(client);
        if (queue == null) {
            return false;
        }
        int most = queue.bySource.getOrDefault(source, 0) + 1;
        // Reject a flood without scanning the queue, because this runs on the core thread.
        if (Collections.max(queue.bySource.values()) <= most) {
            return false;
        }
        TreeMap<Integer, Pending> newest = new TreeMap<>();
        for (Pending pending : queue.byArrival.values()) {
            if (!pending.proposed) {
                newest.put(pending.source, pending);
            }
        }
        Pending victim = null;
        for (Map.Entry<Integer, Pending> candidate : newest.entrySet()) {
            int count = queue.bySource.getOrDefault(candidate.getKey(), 0);
            if (count > most) {
                most = count;
                victim = candidate.getValue();
            }
        }
        if (victim == null) {
            return false;
        }
        remove(victim.request.statement());
        return true;
    }

    /**
     * Evicts the newest unproposed requests of the largest clients until {@code size} more bytes fit. Only clients with
     * more than {@code own} bytes are considered.
     */
    private boolean makeRoom(long size, long own) {
        while (bytes + size > BYTES_MAX) {
            Pending victim = null;
            long most = own;
            for (ClientQueue queue : clients.values()) {
                Pending newest = queue.byArrival.lastEntry().getValue();
                if (queue.bytes > most && !newest.proposed) {
                    most = queue.bytes;
                    victim = newest;
                }
            }
            if (victim == null) {
                return false;
            }
            remove(victim.request.statement());
        }
        return true;
    }

    private static long size(Request request) {
        return 64L + io.pbft.crypto.Signature.SIZE + 4L * request.operations().size() + request.operationBytes();
    }

    /** Returns all queued requests, each client's in arrival order. */
    public List<Signed<Request>> all() {
        return clients.values().stream()
                .flatMap(queue -> queue.byArrival.values().stream())
                .map(pending -> pending.request)
                .toList();
    }

    /** Returns the number of queued requests that came directly from {@code client}. */
    public int broughtBy(int client) {
        ClientQueue queue = clients.get(client);
        return queue == null ? 0 : queue.bySource.getOrDefault(CLIENT, 0);
    }

    public boolean isEmpty() {
        return byKey.isEmpty();
    }

    public int size() {
        return byKey.size();
    }

    long bytes() {
        return bytes;
    }

    public boolean hasUnproposed() {
        return unproposed > 0;
    }

    /**
     * Returns the size of the unproposed requests that may be proposed now. It can include requests that are already
     * settled.
     */
    public Ready ready() {
        long operations = unproposedOperations;
        long size = unproposedBytes;
        for (int client : greedy) {
            ClientQueue queue = queue(client);
            int room = room(client, queue);
            if (room == Integer.MAX_VALUE) {
                continue;
            }
            operations -= queue.unproposedOperations;
            size -= queue.unproposedBytes;
            Iterator<Pending> each = queue.byArrival.values().iterator();
            while (room > 0 && each.hasNext()) {
                Pending pending = each.next();
                if (!pending.proposed) {
                    room--;
                    operations += pending.operations();
                    size += pending.bytes;
                }
            }
        }
        return new Ready(operations, size);
    }

    private ClientQueue queue(int client) {
        return InvariantViolation.present(clients.get(client), "the client of a queued request has no queue");
    }

    /**
     * Selects the requests for the next batch round-robin and marks them as proposed. The result is never empty if an
     * unsettled, unproposed request exists and nothing is in flight.
     */
    public List<Signed<Request>> take(int operationsMax, int bytesMax, ClientTable table) {
        List<Signed<Request>> taken = new ArrayList<>();
        long operations = 0;
        long size = 0;
        while (unproposed > 0 && taken.size() < Limits.BATCH_REQUESTS_MAX) {
            Pending next = nextInTurn(table);
            if (next == null) {
                break;
            }
            int count = next.operations();
            boolean fits = operations + count <= operationsMax && size + next.bytes <= bytesMax;
            if (!fits && !taken.isEmpty()) {
                break;
            }
            propose(next);
            turn = next.request.statement().client() + 1;
            operations += count;
            size += next.bytes;
            taken.add(next.request);
        }
        return taken;
    }

    private @Nullable Pending nextInTurn(ClientTable table) {
        Pending next = firstUnproposed(clients.tailMap(turn, true), table);
        return next != null ? next : firstUnproposed(clients.headMap(turn, false), table);
    }

    private boolean hasNoRoom(ClientQueue queue) {
        int client = queue.byArrival.firstEntry().getValue().request.statement().client();
        return room(client, queue) == 0;
    }

    private @Nullable Pending firstUnproposed(Map<Integer, ClientQueue> queues, ClientTable table) {
        List<Request> settled = new ArrayList<>();
        Pending found = null;
        for (ClientQueue queue : queues.values()) {
            if (hasNoRoom(queue)) {
                continue;
            }
            for (Pending pending : queue.byArrival.values()) {
                if (pending.proposed) {
                    continue;
                }
                if (table.settled(pending.request.statement())) {
                    settled.add(pending.request.statement());
                    continue;
                }
                found = pending;
                break;
            }
            if (found != null) {
                break;
            }
        }
        settled.forEach(this::remove);
        return found;
    }

    /**
     * Marks {@code request} as proposed in the current view. Returns when it was forwarded to the primary, or {@link
     * #NEVER_TOLD} if it was not forwarded, is not queued or was already proposed.
     */
    public long proposed(Request request) {
        Pending pending = byKey.get(Key.of(request));
        if (pending == null || pending.proposed || !pending.isFor(request)) {
            return NEVER_TOLD;
        }
        propose(pending);
        return pending.toldAt;
    }

    /** Returns the queued request with the number that {@code notice} names, or null. */
    public @Nullable Signed<Request> at(Notice notice) {
        Pending pending = byKey.get(new Key(notice.client(), notice.epoch(), notice.first()));
        return pending == null ? null : pending.request;
    }

    public Stage stage(Request request) {
        Pending pending = byKey.get(Key.of(request));
        if (pending == null || !pending.isFor(request)) {
            return Stage.GONE;
        }
        return pending.proposed ? Stage.PROPOSED : Stage.UNPROPOSED;
    }

    /** Records that {@code request} was forwarded to the primary. Only the first time is kept. */
    public void onForwarded(Request request, long now) {
        Pending pending = byKey.get(Key.of(request));
        if (pending != null && pending.toldAt == NEVER_TOLD) {
            pending.toldAt = now;
        }
    }

    private void propose(Pending pending) {
        ClientQueue queue = queue(pending.request.statement().client());
        pending.proposed = true;
        queue.underWay++;
        count(pending, queue, -1);
    }

    private void count(Pending pending, ClientQueue queue, int sign) {
        long operations = (long) sign * pending.operations();
        long size = sign * pending.bytes;
        unproposed += sign;
        unproposedOperations += operations;
        unproposedBytes += size;
        queue.unproposedOperations += operations;
        queue.unproposedBytes += size;
    }

    /** Returns whether a different request with the same number is queued. */
    public boolean contradicts(Request request) {
        Pending pending = byKey.get(Key.of(request));
        return pending != null && !pending.isFor(request);
    }

    /** Records that an operation of {@code client} was executed, whether or not its request was queued here. */
    public void served(int client, long tick) {
        ClientQueue queue = clients.get(client);
        if (queue != null) {
            queue.servedTick = tick;
        }
    }

    /**
     * Removes an executed request, even if it was already settled, and returns whether it was queued. If it was, its
     * client counts as served, even if the outcome was a rejection.
     */
    public boolean executed(Request request, long tick) {
        Pending pending = byKey.get(Key.of(request));
        executedArrival = Math.max(executedArrival, pending == null ? arrivals : pending.arrival);
        if (pending == null) {
            return false;
        }
        served(request.client(), tick);
        remove(request);
        return true;
    }

    private void remove(Request request) {
        Pending pending = byKey.remove(Key.of(request));
        if (pending == null) {
            return;
        }
        ClientQueue queue = queue(request.client());
        if (pending.proposed) {
            queue.underWay--;
        } else {
            count(pending, queue, -1);
        }
        bytes -= pending.bytes;
        queue.byArrival.remove(pending.arrival);
        queue.bySource.computeIfPresent(pending.source, (who, count) -> count == 1 ? null : count - 1);
        queue.bytes -= pending.bytes;
        if (queue.byArrival.size() <= UNDER_WAY_MAX) {
            greedy.remove(request.client());
        }
        if (queue.byArrival.isEmpty()) {
            clients.remove(request.client());
        }
    }

    /** Drops the requests of a client whose key was changed or revoked. */
    public void forget(int client) {
        ClientQueue queue = clients.get(client);
        if (queue != null) {
            List.copyOf(queue.byArrival.values()).forEach(pending -> remove(pending.request.statement()));
        }
    }

    /** Marks all requests as unproposed and restarts their waiting times for a new view. */
    public void viewBegins(long tick) {
        executedArrival = -1;
        for (Pending pending : byKey.values()) {
            if (pending.proposed) {
                ClientQueue queue = queue(pending.request.statement().client());
                pending.proposed = false;
                queue.underWay--;
                count(pending, queue, 1);
            }
            pending.toldAt = NEVER_TOLD;
            pending.sinceTick = tick;
        }
    }

    /** Drops the settled requests at the head of each client's queue. */
    public void dropSettledFirsts(ClientTable table) {
        for (ClientQueue queue : List.copyOf(clients.values())) {
            while (!queue.byArrival.isEmpty()) {
                Request first = queue.byArrival.firstEntry().getValue().request.statement();
                if (!table.settled(first)) {
                    break;
                }
                remove(first);
            }
        }
    }

    /** Drops all settled requests, for example after a state transfer. */
    public void dropSettled(ClientTable table) {
        List<Request> settled = new ArrayList<>();
        for (Pending pending : byKey.values()) {
            if (table.settled(pending.request.statement())) {
                settled.add(pending.request.statement());
            }
        }
        settled.forEach(this::remove);
    }

    /**
     * Returns whether the primary is starving a client (Aardvark, NSDI'09, section 4.3, on fairness). A client is
     * starved if it has waited {@code ticksMax} without being served, although a request that arrived after its oldest
     * one was executed.
     */
    public boolean passedOver(long tick, long ticksMax, ClientTable table) {
        List<Request> settled = new ArrayList<>();
        boolean passedOver = false;
        for (ClientQueue queue : clients.values()) {
            Pending first = queue.byArrival.firstEntry().getValue();
            long since = Math.max(first.sinceTick, queue.servedTick);
            if (tick - since < ticksMax || first.arrival >= executedArrival) {
                continue;
            }
            if (table.settled(first.request.statement())) {
                settled.add(first.request.statement());
            } else {
                passedOver = true;
            }
        }
        settled.forEach(this::remove);
        return passedOver;
    }

    /**
     * Returns each client's oldest request if it is still unproposed after {@code ticks}, up to {@code max} requests in
     * total.
     */
    public List<Signed<Request>> overdue(long tick, long ticks, int max) {
        List<Signed<Request>> overdue = new ArrayList<>();
        for (ClientQueue queue : clients.values()) {
            Pending first = queue.byArrival.firstEntry().getValue();
            if (!first.proposed && tick - first.sinceTick >= ticks && overdue.size() < max) {
                overdue.add(first.request);
            }
        }
        return overdue;
    }

    /** Returns the unproposed requests ordered by client, for forwarding to a new primary. */
    public List<Signed<Request>> unproposed() {
        List<Signed<Request>> waiting = new ArrayList<>(unproposed);
        for (Pending pending : byKey.values()) {
            if (!pending.proposed) {
                waiting.add(pending.request);
            }
        }
        return waiting;
    }
}
