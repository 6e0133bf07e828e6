package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.service.TypedOperations;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Manages the queued and in-flight unordered reads. A read that cannot get enough matching replies in time is handed
 * back for ordering. Not thread-safe.
 *
 * <p>Any f replicas may stay silent, so a read waits for them only briefly (rule: late results). If the result is agreed
 * but the designated replica has not sent its bytes, the client fetches them from a replica that sent the digest. If a
 * quorum has replied without an agreement, the read is ordered.
 *
 * <p>A replica cannot distinguish an ordered read from a write, so ordering would execute the command of a typed service that was
 * sent as a query by mistake. A read that may be such a command is therefore ordered only after f + 1 replicas, and thus a
 * correct one, have replied without rejecting it as a command. If the failed read lacks these replies, a stale read collects
 * them, which waits for no agreement. That check never times out, because the query may simply be slower than the timeout.
 */
final class UnorderedReads {
    /** Receives the reads that fall back to ordering. */
    interface OrderingFallback {
        void order(long ticket, Bytes operation);
    }

    private record QueuedRead(Bytes operation, boolean linearizable, boolean needsExactSeq) {}

    /** @param timeouts the number of attempts that have waited in vain for the remaining replicas */
    private record NeverOrderedRead(QueuedRead read, int timeouts) {}

    /** The longest interval between the repetitions of a read, in read timeouts. */
    private static final int BACKOFF_MAX = 8;

    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ResultBufferBudget resultBuffers;
    private final OrderingFallback orderingFallback;
    private final ImmediateReads immediateReads;
    private final ResultDelays resultDelays = new ResultDelays();

    private final TreeMap<Long, QueuedRead> queue = new TreeMap<>();

    /** The reads that lack connections and cannot be ordered yet. They return to the queue when either changes. */
    private final TreeMap<Long, QueuedRead> blocked = new TreeMap<>();

    /** The reads by nonce. If a read has an immediate query, that query has the preceding nonce. */
    private final TreeMap<Long, ReadInFlight> inFlight = new TreeMap<>();

    private final TreeMap<Long, Long> nonceOfTicket = new TreeMap<>();

    /** The reads that must not be ordered, by ticket. They are blocked instead, and so are sent again. */
    private final TreeMap<Long, NeverOrderedRead> neverOrdered = new TreeMap<>();

    /** The tickets whose current stale read only checks that they are queries. */
    private final TreeSet<Long> checking = new TreeSet<>();

    private long lastNonce;
    private long fallbackCount;

    UnorderedReads(
            Supplier<ClientCoreConfig> config,
            long nonceBefore,
            ReplicaTracker replicas,
            ResultBufferBudget resultBuffers,
            OrderingFallback orderingFallback) {
        this.config = config;
        this.lastNonce = nonceBefore;
        this.replicas = replicas;
        this.resultBuffers = resultBuffers;
        this.orderingFallback = orderingFallback;
        this.immediateReads = new ImmediateReads(config, replicas, resultBuffers);
    }

    int queuedCount() {
        return queue.size() + blocked.size();
    }

    int inFlightCount() {
        return inFlight.size();
    }

    long fallbackCount() {
        return fallbackCount;
    }

    void submit(Input.Read read) {
        submit(read.ticket(), read.operation(), read.linearizable(), read.needsExactSeq());
        if (!read.mayBeOrdered()) {
            neverOrdered.put(read.ticket(), new NeverOrderedRead(Objects.requireNonNull(queue.get(read.ticket())), 0));
        }
    }

    void submit(long ticket, Bytes operation, boolean upToDate, boolean needsExactSeq) {
        queue.put(ticket, new QueuedRead(operation, upToDate, needsExactSeq && !isAdministrator()));
    }

    /** Administrators only read the active era, and must succeed while the cluster cannot order requests. */
    private boolean isAdministrator() {
        return config.get().client() >= Administrators.FIRST_ID;
    }

    /** Abandons a read, and returns whether the ticket belonged to one. */
    boolean abandon(long ticket) {
        neverOrdered.remove(ticket);
        checking.remove(ticket);
        Long sent = nonceOfTicket.get(ticket);
        if (sent != null) {
            removeInFlight(sent);
        }
        return queue.remove(ticket) != null || blocked.remove(ticket) != null || sent != null;
    }

    private void unblock() {
        queue.putAll(blocked);
        blocked.clear();
    }

    /** Until the session is open, ordering is no faster than waiting for connections, and a ledger budget may prevent it. */
    void sendQueued(long tick, boolean sessionOpen, Effects out) {
        int reachable = replicas.connectedIds().size();
        if (sessionOpen || reachable >= replicas.quorum().quorum()) {
            unblock();
        }
        while (!queue.isEmpty() && inFlight.size() < config.get().readsInFlightMax()) {
            Map.Entry<Long, QueuedRead> entry = queue.pollFirstEntry();
            QueuedRead read = entry.getValue();
            int needed = read.linearizable()
                    ? replicas.quorum().quorum()
                    : replicas.quorum().weak();
            boolean isCheck = checking.contains(entry.getKey());
            if (reachable < needed && (isCheck || (!sessionOpen && !isAdministrator()))) {
                blocked.put(entry.getKey(), read);
                continue;
            }
            if (reachable < needed) {
                order(entry.getKey(), read.operation(), false);
                continue;
            }
            int fullResultReplica = isCheck ? -1 : replicas.nextFullResultReplica(resultDelays);
            if (read.linearizable() && immediateReads.isUseful(tick)) {
                sendToAll(
                        immediateReads.start(
                                ++lastNonce, entry.getKey(), read.operation(), read.needsExactSeq(), fullResultReplica),
                        out);
            }
            lastNonce++;
            ReadInFlight flight = new ReadInFlight(
                    lastNonce,
                    entry.getKey(),
                    read.operation(),
                    read.linearizable() ? ReadInFlight.Kind.FAST : ReadInFlight.Kind.STALE,
                    read.needsExactSeq(),
                    fullResultReplica,
                    tick,
                    replicas.members(),
                    resultBuffers);
            inFlight.put(lastNonce, flight);
            nonceOfTicket.put(flight.ticket, lastNonce);
            sendToAll(flight, out);
        }
    }

    private void sendToAll(ReadInFlight read, Effects out) {
        for (int replica : replicas.connectedIds()) {
            send(read, replica, out);
        }
    }

    private void send(ReadInFlight read, int replica, Effects out) {
        boolean upToDate = read.kind == ReadInFlight.Kind.FAST;
        out.add(new Effect.SendUnsigned(
                replica,
                new ReadRequest(read.nonce, upToDate, read.sendsFullResult(replica), read.operation, replicas.era())));
    }

    /** Processes a replica's reply, and returns the reason if it was ignored. */
    Optional<Ignored> onReply(int from, ReadReply reply, long tick, Effects out) {
        ReadInFlight read = inFlight.getOrDefault(reply.nonce(), immediateReads.get(reply.nonce()));
        if (read == null) {
            replicas.outvoted.check(from, reply);
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        Optional<Ignored> ignored = read.recordReply(from, reply);
        Optional<AgreedRead> agreed = read.agreedRead(replicas.quorum());
        boolean immediate = read.kind == ReadInFlight.Kind.IMMEDIATE;
        if (checking.contains(read.ticket) && read.provesQuery(replicas.quorum())) {
            fallBackToOrdering(read);
        } else if (agreed.isPresent()) {
            checking.remove(read.ticket);
            neverOrdered.remove(read.ticket);
            reportReplies(read);
            immediateReads.onCompleted(read, agreed.get(), tick);
            removeInFlight(immediate ? read.nonce + 1 : read.nonce);
            replicas.recordResultSize(agreed.get().result().size());
            out.add(new Effect.CompleteRead(read.ticket, agreed.get()));
        } else if (!immediate && read.cannotComplete(replicas.connected)) {
            fallBackToOrdering(read);
        } else if (!immediate && read.waitingSinceTick < 0 && dependsOnStragglers(read)) {
            read.waitingSinceTick = tick;
        }
        return ignored;
    }

    /** Fails a stale read if a correct replica has refused it and at most f replicas remain. Ordering would wait as well. */
    void onRefusal(int from, long unsignedNonce, Effects out) {
        ReadInFlight read = inFlight.getOrDefault(unsignedNonce, inFlight.get(unsignedNonce | Long.MIN_VALUE));
        if (read == null || read.kind != ReadInFlight.Kind.STALE || checking.contains(read.ticket)) {
            return;
        }
        read.refusedReplicaBits |= 1 << from;
        int refusals = Integer.bitCount(read.refusedReplicaBits);
        int faulty = replicas.quorum().faulty();
        long remaining = replicas.connectedIds().stream()
                .filter(id -> (read.refusedReplicaBits & (1 << id)) == 0)
                .count();
        if (refusals > faulty && remaining <= faulty) {
            abandon(read.ticket);
            out.add(new Effect.FailCall(read.ticket, CallFailure.READ_UNCONFIRMED));
        }
    }

    /** An administrator's query is not part of a service, and its result may depend on the replica's release. */
    private void reportReplies(ReadInFlight read) {
        if (!isAdministrator()) {
            read.reportReplies(replicas.quorum(), replicas.outvoted);
        }
    }

    private boolean dependsOnStragglers(ReadInFlight read) {
        return read.replyCount() >= replicas.quorum().quorum()
                || read.supportedReply(replicas.quorum()).isPresent();
    }

    void tick(long tick, Effects out) {
        resultDelays.tick();
        // A distant read travels for one round trip, and may wait almost as long for a batch that is being committed.
        long timeoutTicks = config.get().readTimeoutTicks()
                + 2L * replicas.distanceMillis() / config.get().tickMillis();
        for (ReadInFlight read : List.copyOf(inFlight.values())) {
            NeverOrderedRead repeated = neverOrdered.get(read.ticket);
            if (repeated != null) {
                awaitLateReplies(read, repeated, timeoutTicks, tick, out);
            } else if (checking.contains(read.ticket)) {
                repeatWhenDue(read, timeoutTicks, tick, out);
            } else if (read.sentAtTick + timeoutTicks <= tick) {
                fallBackToOrdering(read);
            } else if (read.waitingSinceTick >= 0) {
                limitWait(read, tick, out);
            }
        }
    }

    /**
     * Restarts a read that is never ordered only while it depends on replicas that may be faulty. A restart discards their
     * late replies, which a false reply makes necessary, so the timeout doubles until it covers every correct replica.
     */
    private void awaitLateReplies(
            ReadInFlight read, NeverOrderedRead repeated, long timeoutTicks, long tick, Effects out) {
        if (read.waitingSinceTick < 0) {
            repeatWhenDue(read, timeoutTicks, tick, out);
        } else if (read.waitingSinceTick + (timeoutTicks << repeated.timeouts()) <= tick) {
            neverOrdered.put(read.ticket, new NeverOrderedRead(repeated.read(), repeated.timeouts() + 1));
            fallBackToOrdering(read);
        } else if (read.supportedReply(replicas.quorum()).isPresent()) {
            limitWait(read, tick, out);
        }
    }

    /** Replicas may drop a read. The nonce stays the same so that late replies count, and the interval doubles. */
    private void repeatWhenDue(ReadInFlight read, long timeoutTicks, long tick, Effects out) {
        long intervalTicks = Math.min(read.repeatedAtTick - read.sentAtTick, BACKOFF_MAX * timeoutTicks);
        if (tick - read.repeatedAtTick >= Math.max(timeoutTicks, intervalTicks)) {
            read.repeatedAtTick = tick;
            replicas.connectedIds().stream()
                    .filter(replica -> !read.hasReplyFrom(replica))
                    .forEach(replica -> send(read, replica, out));
        }
    }

    private void limitWait(ReadInFlight read, long tick, Effects out) {
        long waitedTicks = tick - read.waitingSinceTick;
        Optional<ReadReply> supported = read.supportedReply(replicas.quorum());
        if (supported.isPresent()) {
            resultDelays.recordWait(read.fullResultReplica, waitedTicks);
            fetchWhenDue(read, supported.get(), tick, out);
        } else if (!isAdministrator()
                && waitedTicks >= Math.max(config.get().fetchDelayTicks(), read.waitingSinceTick - read.sentAtTick)) {
            fallBackToOrdering(read);
        }
    }

    /** Asks up to f more replicas for the bytes. If all replicas are slow, it waits longer, because copies add load. */
    private void fetchWhenDue(ReadInFlight read, ReadReply supported, long tick, Effects out) {
        if (read.fetchCount() >= replicas.quorum().faulty()) {
            return;
        }
        long waitedTicks = tick - (read.fetchCount() == 0 ? read.waitingSinceTick : read.fetchedAtTick);
        replicas.connectedIds().stream()
                .filter(replica -> read.canFetchFrom(replica, supported))
                .min(Comparator.comparingInt(resultDelays::penaltyTicks))
                .filter(replica ->
                        waitedTicks >= config.get().fetchDelayTicks() + resultDelays.recentWaitTicks(replica))
                .ifPresent(replica -> {
                    read.markFetched(replica, tick);
                    send(read, replica, out);
                });
    }

    void onHandshake() {
        immediateReads.reset(lastNonce);
    }

    void onReplicaConnected(int replica, Effects out) {
        unblock();
        for (ReadInFlight read : inFlight.values()) {
            if (!read.hasReplyFrom(replica)) {
                send(read, replica, out);
            }
        }
    }

    void onReplicaDisconnected() {
        for (ReadInFlight read : List.copyOf(inFlight.values())) {
            if (read.cannotComplete(replicas.connected)) {
                fallBackToOrdering(read);
            }
        }
    }

    /** Restarts all reads in flight, because replies from different memberships must not be combined. */
    void switchMembership() {
        for (ReadInFlight read : List.copyOf(inFlight.values())) {
            removeInFlight(read.nonce);
            submit(read.ticket, read.operation, read.kind == ReadInFlight.Kind.FAST, read.needsExactSeq);
        }
        immediateReads.reset(lastNonce);
    }

    private void fallBackToOrdering(ReadInFlight read) {
        reportReplies(read);
        // The designated replica may have caused this extra round trip with a false or outdated result.
        resultDelays.recordWait(
                read.fullResultReplica,
                1 + replicas.distanceMillis() / config.get().tickMillis());
        removeInFlight(read.nonce);
        order(read.ticket, read.operation, read.provesQuery(replicas.quorum()));
    }

    private void order(long ticket, Bytes operation, boolean isQuery) {
        NeverOrderedRead repeated = neverOrdered.get(ticket);
        if (repeated != null) {
            blocked.put(ticket, repeated.read());
        } else if (!isQuery && !isAdministrator() && TypedOperations.mayBeCommand(operation)) {
            checking.add(ticket);
            submit(ticket, operation, false, false);
        } else {
            checking.remove(ticket);
            fallbackCount++;
            orderingFallback.order(ticket, operation);
        }
    }

    private void removeInFlight(long readNonce) {
        ReadInFlight read = inFlight.remove(readNonce);
        if (read != null) {
            read.releaseBuffers();
            immediateReads.remove(readNonce - 1);
            nonceOfTicket.remove(read.ticket);
        }
    }

    /** Returns whether every read in flight has a ticket and their number is within the limit. */
    boolean isConsistent() {
        return inFlight.size() == nonceOfTicket.size()
                && inFlight.size() <= config.get().readsInFlightMax();
    }
}
