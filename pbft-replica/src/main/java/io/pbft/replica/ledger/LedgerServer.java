package io.pbft.replica.ledger;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves a replica's ledger files to other replicas and to observers. Readers take turns within one byte budget, and
 * nothing is retained for a reader except its queued requests, so a stalled or hostile reader costs a bounded amount of
 * memory and time. Thread-safe.
 */
final class LedgerServer {
    /** The budget for all readers together, which equals that of state transfers. */
    static final int BYTES_PER_TICK = (32 << 20) / 1_000 * VoterLedger.TICK_MILLIS;

    /** The charge for each request, in addition to the bytes of its response. */
    static final int READ_COST_BYTES = 16 << 10;

    /** The queue limit for one reader, which suffices for several processes with one key. */
    static final int QUEUED_READS_MAX = 4 * RemoteLedgerSource.READS_MAX;

    /** The key of the queue that all clients without the permission share. */
    private static final NodeId UNAUTHORIZED = NodeId.client(Limits.CLIENTS_MAX);

    private record QueuedRead(NodeId from, LedgerFrames.Read read, Consumer<Bytes> respond) {}

    private final LedgerSource files;
    private final Executor executor;

    private volatile Set<Integer> observers = Set.of();

    /** The queued reads of each reader, in the order of the readers' turns. */
    @GuardedBy("this")
    private final Map<NodeId, Deque<QueuedRead>> queues = new LinkedHashMap<>();

    @GuardedBy("this")
    private long budgetBytes = BYTES_PER_TICK;

    /** @param executor runs the reads, which block */
    LedgerServer(LedgerSource files, Executor executor) {
        this.files = files;
        this.executor = executor;
    }

    void setObservers(List<Integer> clients) {
        observers = Set.copyOf(clients);
    }

    private boolean isPermitted(NodeId reader) {
        return reader.isReplica() || observers.contains(reader.index());
    }

    /** Queues a read without blocking. Returns false if the reader has too many. */
    synchronized boolean offer(NodeId from, LedgerFrames.Read read, Consumer<Bytes> respond) {
        boolean idle = queues.isEmpty();
        Deque<QueuedRead> queue =
                queues.computeIfAbsent(isPermitted(from) ? from : UNAUTHORIZED, reader -> new ArrayDeque<>());
        if (queue.size() == QUEUED_READS_MAX) {
            return false;
        }
        queue.add(new QueuedRead(from, read, respond));
        if (idle) {
            executor.execute(this::serveWithinBudget);
        }
        return true;
    }

    /** Renews the budget. Must be called on the executor. */
    void tick() {
        charge(-BYTES_PER_TICK);
        serveWithinBudget();
    }

    private synchronized void charge(long bytes) {
        budgetBytes = Math.min(BYTES_PER_TICK, budgetBytes - bytes);
    }

    private void serveWithinBudget() {
        for (QueuedRead next = poll(); next != null; next = poll()) {
            LedgerFrames.Read read = next.read();
            boolean permitted = isPermitted(next.from());
            // An unreadable file looks absent, so the reader switches to another source.
            Bytes content = permitted
                    ? files.read(read.file(), read.offset(), read.length())
                            .exceptionally(failure -> Bytes.EMPTY)
                            .join()
                    : Bytes.EMPTY;
            charge(READ_COST_BYTES + content.size());
            next.respond().accept(new LedgerFrames.Response(read.id(), permitted, content).encode());
        }
    }

    private synchronized @Nullable QueuedRead poll() {
        if (queues.isEmpty() || budgetBytes <= 0) {
            return null;
        }
        Iterator<Map.Entry<NodeId, Deque<QueuedRead>>> turns = queues.entrySet().iterator();
        Map.Entry<NodeId, Deque<QueuedRead>> turn = turns.next();
        turns.remove();
        QueuedRead next = turn.getValue().remove();
        if (!turn.getValue().isEmpty()) {
            queues.put(turn.getKey(), turn.getValue());
        }
        return next;
    }
}
