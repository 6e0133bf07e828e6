package io.pbft.replica.ledger;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the ledger of a replica over the protocol's connection. It limits its reads in flight, so that the responses fit
 * into the replica's send queue and delay other frames only briefly. Thread-safe.
 */
public final class RemoteLedgerSource implements LedgerSource {
    /** The limits on the reads in flight. */
    static final int READS_MAX = 32;

    static final int BYTES_MAX = 2 * READ_BYTES_MAX;

    /** The time after which all reads fail if one that was sent has no response. */
    static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private record PendingRead(LedgerFrames.Read read, CompletableFuture<Bytes> result) {}

    private record SentRead(PendingRead pending, long sentNanos) {}

    private final String name;
    private final Predicate<Bytes> send;
    private final LongSupplier nanoClock;

    @GuardedBy("this")
    private final Deque<PendingRead> unsent = new ArrayDeque<>();

    @GuardedBy("this")
    private final TreeMap<Long, SentRead> sentById = new TreeMap<>();

    @GuardedBy("this")
    private int sentBytes;

    @GuardedBy("this")
    private long nextId;

    /** @param send queues a frame for the replica without blocking, and returns false if there is no connection */
    public RemoteLedgerSource(String name, Predicate<Bytes> send, LongSupplier nanoClock) {
        this.name = name;
        this.send = send;
        this.nanoClock = nanoClock;
        // The connection may still deliver responses to an earlier instance.
        this.nextId = nanoClock.getAsLong() >>> 2;
    }

    @Override
    public CompletableFuture<Bytes> read(String file, long offset, int length) {
        CompletableFuture<Bytes> result = new CompletableFuture<>();
        synchronized (this) {
            unsent.add(new PendingRead(new LedgerFrames.Read(nextId++, file, offset, length), result));
        }
        sendMore();
        return result;
    }

    /** Handles a frame from the replica for which {@link LedgerFrames#isResponse} is true. */
    public void onResponse(Bytes frame) {
        LedgerFrames.decodeResponse(frame).ifPresent(response -> {
            if (!response.permitted()) {
                failAll("serves its ledger only to observers. Register one with: pbft client add --observer");
                return;
            }
            removeSent(response).ifPresent(read -> read.result().complete(response.content()));
            sendMore();
        });
    }

    /** Fails all reads if the replica has stopped responding. Call it a few times per second. */
    public void expire() {
        if (isOverdue()) {
            failAll("did not respond within " + TimeUnit.NANOSECONDS.toSeconds(TIMEOUT_NANOS) + " seconds");
        }
    }

    private synchronized boolean isOverdue() {
        return !sentById.isEmpty()
                && nanoClock.getAsLong() - sentById.firstEntry().getValue().sentNanos() > TIMEOUT_NANOS;
    }

    private synchronized Optional<PendingRead> removeSent(LedgerFrames.Response response) {
        SentRead sent = sentById.get(response.id());
        if (sent == null || response.content().size() > sent.pending().read().length()) {
            return Optional.empty();
        }
        sentById.remove(response.id());
        sentBytes -= sent.pending().read().length();
        return Optional.of(sent.pending());
    }

    private void sendMore() {
        for (LedgerFrames.Read read = nextToSend(); read != null; read = nextToSend()) {
            if (!send.test(read.encode())) {
                failAll("is not connected");
            }
        }
    }

    private synchronized LedgerFrames.@Nullable Read nextToSend() {
        PendingRead next = unsent.peek();
        if (next == null
                || sentById.size() == READS_MAX
                || sentBytes + next.read().length() > BYTES_MAX) {
            return null;
        }
        sentById.put(next.read().id(), new SentRead(unsent.remove(), nanoClock.getAsLong()));
        sentBytes += next.read().length();
        return next.read();
    }

    private void failAll(String reason) {
        List<PendingRead> failed = new ArrayList<>();
        synchronized (this) {
            sentById.values().forEach(sent -> failed.add(sent.pending()));
            failed.addAll(unsent);
            sentById.clear();
            unsent.clear();
            sentBytes = 0;
        }
        failed.forEach(read -> read.result().completeExceptionally(new IOException("it " + reason)));
    }

    @Override
    public String toString() {
        return name;
    }
}
