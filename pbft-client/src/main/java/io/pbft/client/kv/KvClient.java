package io.pbft.client.kv;

import io.pbft.client.Certificate;
import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.Reply;
import io.pbft.client.WrongServiceException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Place;
import io.pbft.protocol.kv.KvEvent;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.service.Service;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A typed client for the built-in key-value service. Operations have an asynchronous and a blocking form. Both fail as
 * described in {@link PbftClient}, or with a {@link WrongServiceException} if the cluster runs a different service.
 * Arguments that violate the limits of {@link KvOperation} immediately cause an {@link IllegalArgumentException}.
 *
 * <p>This class is thread-safe. The caller owns the {@link PbftClient} and must close it.
 */
public final class KvClient {
    private final PbftClient client;

    /**
     * Creates a key-value client.
     *
     * @param client a client of a cluster that runs the key-value service; it may be shared
     */
    public KvClient(PbftClient client) {
        this.client = client;
    }

    /**
     * A result with its position in the cluster's history.
     *
     * @param seq the sequence number of the result; see {@link Reply#seq()}
     * @param timeMillis the cluster's agreed time at that point
     * @param receipt the proof of execution, or empty for an unordered read
     * @param certificate the proof of a {@link ReadMode#CERTIFIED} read, or empty for any other call
     */
    public record Answer<T>(
            T value, long seq, long timeMillis, Optional<Receipt> receipt, Optional<Certificate> certificate) {
        /** Creates an answer without a certificate. */
        public Answer(T value, long seq, long timeMillis, Optional<Receipt> receipt) {
            this(value, seq, timeMillis, receipt, Optional.empty());
        }
    }

    /** Sets {@code key} to {@code value}. */
    public CompletableFuture<Answer<KvResult.Done>> putAsync(Bytes key, Bytes value) {
        return submit(new KvOperation.Put(key, value), KvResult.Done.class, done -> done);
    }

    /** Sets {@code key} to {@code value}. */
    public void put(Bytes key, Bytes value) {
        call(new KvOperation.Put(key, value), KvResult.Done.class);
    }

    /** Reads the value of {@code key}, which is empty if the key does not exist. */
    public CompletableFuture<Answer<Optional<Bytes>>> getAsync(Bytes key, ReadMode mode) {
        return read(new KvOperation.Get(key), mode, KvResult.Value.class, KvResult.Value::value);
    }

    /** Returns the value of {@code key}, or empty if it does not exist. Uses a fast read, which is linearizable. */
    public Optional<Bytes> get(Bytes key) {
        return query(new KvOperation.Get(key), KvResult.Value.class).value();
    }

    /** Deletes {@code key}. The result indicates whether the key existed. */
    public CompletableFuture<Answer<Boolean>> deleteAsync(Bytes key) {
        return submit(new KvOperation.Delete(key), KvResult.Deleted.class, KvResult.Deleted::existed);
    }

    /** Deletes {@code key} and returns whether it existed. */
    public boolean delete(Bytes key) {
        return call(new KvOperation.Delete(key), KvResult.Deleted.class).existed();
    }

    /** The asynchronous form of {@link #compareAndSet}. */
    public CompletableFuture<Answer<Boolean>> compareAndSetAsync(Bytes key, Optional<Bytes> expected, Bytes value) {
        KvOperation operation = new KvOperation.CompareAndSet(key, expected, value);
        return submit(operation, KvResult.Swapped.class, KvResult.Swapped::done);
    }

    /**
     * Sets {@code key} to {@code value} if its current value is {@code expected}. An empty {@code expected} requires
     * that the key does not exist.
     *
     * @return whether the key was set
     */
    public boolean compareAndSet(Bytes key, Optional<Bytes> expected, Bytes value) {
        return call(new KvOperation.CompareAndSet(key, expected, value), KvResult.Swapped.class)
                .done();
    }

    /** The asynchronous form of {@link #increment}. */
    public CompletableFuture<Answer<Long>> incrementAsync(Bytes key, long by) {
        return submit(new KvOperation.Increment(key, by), KvResult.Incremented.class, KvResult.Incremented::value);
    }

    /**
     * Adds {@code by} to the decimal number at {@code key}. A missing key counts as 0.
     *
     * @return the new value
     * @throws io.pbft.client.OperationFailedException if the value is not a number or the sum overflows a long
     */
    public long increment(Bytes key, long by) {
        return call(new KvOperation.Increment(key, by), KvResult.Incremented.class)
                .value();
    }

    /**
     * Reads one page of the entries whose keys start with {@code prefix}, in ascending key order.
     *
     * @param after the exclusive lower bound, typically the last key of the previous page
     * @param limit the maximum number of entries, from 1 to {@link KvOperation#SCAN_ENTRIES_MAX}
     */
    public CompletableFuture<Answer<KvResult.Entries>> scanAsync(
            Bytes prefix, Optional<Bytes> after, int limit, ReadMode mode) {
        return read(new KvOperation.Scan(prefix, after, limit), mode, KvResult.Entries.class, entries -> entries);
    }

    /** Returns one page of entries, like {@link #scanAsync}. Uses a fast read, which is linearizable. */
    public KvResult.Entries scan(Bytes prefix, Optional<Bytes> after, int limit) {
        return query(new KvOperation.Scan(prefix, after, limit), KvResult.Entries.class);
    }

    /**
     * Watches the keys that start with {@code prefix}, and delivers each change once and in order. To miss no change
     * after a read, watch from {@code Place.endOf(seq)} with the read's {@link Answer#seq}.
     *
     * @param prefix the key prefix. An empty prefix matches all keys except those that start with byte 255, which
     *     belong to named services
     * @param after the position to start after: the position of the last change that the application processed, {@link
     *     Place#START} or {@link Place#NOW}
     */
    public Following watch(Bytes prefix, Place after, Follower<KvEvent> follower) {
        Bytes below = prefix.isEmpty() ? Bytes.wrap(new byte[] {Service.NAMED}) : Bytes.EMPTY;
        return client.follow(prefix, below, after, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                follower.onEvents(events.stream().map(KvClient::decodeEvent).toList());
            }

            @Override
            public void onQuiet(Place place, Instant asOf) {
                follower.onQuiet(place, asOf);
            }

            @Override
            public void onEnd(PbftException cause) {
                follower.onEnd(cause);
            }
        });
    }

    private static KvEvent decodeEvent(Emitted emitted) {
        try {
            return KvEvent.of(emitted);
        } catch (MalformedMessage e) {
            throw new WrongServiceException(
                    "the replicas do not run the key-value service: they sent an event in a different format", e);
        }
    }

    private <R extends KvResult, T> CompletableFuture<Answer<T>> submit(
            KvOperation operation, Class<R> kind, Function<R, T> value) {
        return client.submit(operation.encode()).thenApply(reply -> toAnswer(reply, kind, value));
    }

    private <R extends KvResult, T> CompletableFuture<Answer<T>> read(
            KvOperation operation, ReadMode mode, Class<R> kind, Function<R, T> value) {
        return client.read(operation.encode(), mode).thenApply(reply -> toAnswer(reply, kind, value));
    }

    private <R extends KvResult> R call(KvOperation operation, Class<R> kind) {
        return decode(client.call(operation.encode()), kind);
    }

    private <R extends KvResult> R query(KvOperation operation, Class<R> kind) {
        return decode(client.query(operation.encode(), ReadMode.FAST_RESULT_ONLY), kind);
    }

    private static <R extends KvResult, T> Answer<T> toAnswer(Reply reply, Class<R> kind, Function<R, T> value) {
        return new Answer<>(
                value.apply(decode(reply, kind)),
                reply.seq(),
                reply.timeMillis(),
                reply.receipt(),
                reply.certificate());
    }

    /** The replicas agree on the result, so a decoding failure means that they run a different service. */
    private static <R extends KvResult> R decode(Reply reply, Class<R> kind) {
        try {
            return kind.cast(KvResult.decode(reply.result()));
        } catch (MalformedMessage | ClassCastException e) {
            throw new WrongServiceException(
                    "the replicas do not run the key-value service: they answered with "
                            + reply.result().size() + " bytes that are not a result of kind "
                            + kind.getSimpleName(),
                    e);
        }
    }

    /**
     * Waits for a future of this client and returns its result.
     *
     * @throws PbftException if the future fails
     */
    public static <T> Answer<T> await(CompletableFuture<Answer<T>> future) {
        return PbftClient.await(future);
    }
}
