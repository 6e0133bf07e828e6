package io.pbft.client.service;

import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.client.WrongServiceException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A typed client for an application-defined service. Calls fail as described in {@link PbftClient}, or with a {@link
 * WrongServiceException} if a result cannot be decoded.
 *
 * <p>This class is thread-safe. The caller owns the {@link PbftClient} and must close it.
 *
 * @param <Q> the type of the service's operations and queries
 * @param <R> the type of its results
 */
public final class ServiceClient<Q, R> {
    /** The key-value service's error for the first byte of a bundle. It is a replicated result, so it never changes. */
    private static final String BUNDLE_AT_KEY_VALUE_SERVICE = "the code of a key-value operation, found 254";

    private final PbftClient client;
    private final Service<Q, R> service;
    private final Bytes namePrefix;

    /**
     * Creates a typed client.
     *
     * @param client the underlying client, which may be shared
     */
    public ServiceClient(PbftClient client, Service<Q, R> service) {
        this.client = client;
        this.service = service;
        this.namePrefix = service.name().isEmpty() ? Bytes.EMPTY : Service.prefix(service.name());
    }

    /** Executes an operation and waits for the result. */
    public R call(Q operation) {
        return toAnswer(client.call(encode(operation))).value();
    }

    /** Submits an operation asynchronously. */
    public CompletableFuture<Answer<R>> submit(Q operation) {
        return client.submit(encode(operation)).thenApply(this::toAnswer);
    }

    /** Runs a query as a fast read, which is linearizable, and waits for the result. */
    public R query(Q query) {
        return toAnswer(client.query(encode(query), ReadMode.FAST_RESULT_ONLY)).value();
    }

    /** Submits a query asynchronously. */
    public CompletableFuture<Answer<R>> read(Q query, ReadMode mode) {
        return client.read(encode(query), mode).thenApply(this::toAnswer);
    }

    /**
     * Executes the operations atomically and waits for the results. If one fails, none takes effect. The service needs a
     * pinned jar and feature level 4, or else the {@code Bundles} layer around the replicas' whole state machine.
     */
    public List<R> callAll(List<Q> operations) {
        return runBundle(operations, client::call);
    }

    /**
     * Runs several queries against the same state as one fast read, and waits for the results. The call fails if any
     * query fails. It has the same requirements as {@link #callAll}.
     */
    public List<R> queryAll(List<Q> queries) {
        return runBundle(queries, bundle -> client.query(bundle, ReadMode.FAST_RESULT_ONLY));
    }

    /**
     * Follows the events that this service emits; see {@link PbftClient#follow(Bytes, Place, Follower)}. The prefix and the
     * keys of the delivered events are the service's own keys, without its name.
     */
    public Following follow(Bytes prefix, Place after, Follower<Emitted> follower) {
        Bytes wanted = namePrefix.concat(prefix);
        // The keys of all named services sort after those of the unnamed service.
        Bytes below = wanted.isEmpty() ? Bytes.wrap(new byte[] {Service.NAMED}) : Bytes.EMPTY;
        return client.follow(wanted, below, after, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                follower.onEvents(events.stream()
                        .map(event -> stripServicePrefix(namePrefix, event))
                        .toList());
            }

            @Override
            public void onQuiet(Place place, Instant asOf) {
                follower.onQuiet(place, asOf);
            }

            @Override
            public void onEnd(PbftException failure) {
                follower.onEnd(failure);
            }
        });
    }

    private static Emitted stripServicePrefix(Bytes name, Emitted event) {
        Bytes key = event.key().slice(name.size(), event.key().size());
        return new Emitted(event.place(), event.timeMillis(), event.client(), key, event.body());
    }

    private Bytes encode(Q operation) {
        Bytes encoded = BoundedEncoding.encodeOperation(service.operations(), operation);
        requireFits((long) namePrefix.size() + encoded.size());
        return namePrefix.concat(encoded);
    }

    /** Encodes the parts of a bundle, and fails as soon as they exceed the size of an operation. */
    static <T> List<Bytes> encodeAll(List<T> operations, Function<T, Bytes> encoder) {
        List<Bytes> parts = new ArrayList<>();
        long size = 0;
        for (T operation : operations) {
            Bytes part = encoder.apply(operation);
            size += part.size();
            requireFits(size);
            parts.add(part);
        }
        return parts;
    }

    private static void requireFits(long size) {
        if (size > Limits.OPERATION_BYTES_MAX) {
            throw new IllegalArgumentException("an operation or bundle may have at most " + Limits.OPERATION_BYTES_MAX
                    + " bytes, but its encoding has at least " + size + ". Split it into several calls");
        }
    }

    private List<R> runBundle(List<Q> operations, Function<Bytes, Reply> send) {
        try {
            return decodeResults(send.apply(Bundle.of(encodeAll(operations, this::encode))));
        } catch (OperationFailedException e) {
            throw String.valueOf(e.getMessage()).endsWith(BUNDLE_AT_KEY_VALUE_SERVICE)
                    ? e.withAdvice("The cluster does not execute bundles for this service. It needs a pinned jar and"
                            + " feature level 4 (see 'pbft upgrade status'), or the Bundles layer")
                    : e;
        }
    }

    private List<R> decodeResults(Reply reply) {
        try {
            return Bundle.results(reply.result()).stream()
                    .map(service.results()::decode)
                    .toList();
        } catch (IllegalArgumentException e) {
            throw wrongServiceException(e);
        }
    }

    /**
     * Waits for a result and throws its failure unwrapped.
     *
     * @throws PbftException as described in {@link PbftClient#await}
     */
    public static <R> Answer<R> await(CompletableFuture<Answer<R>> response) {
        return PbftClient.await(response);
    }

    private Answer<R> toAnswer(Reply reply) {
        try {
            return new Answer<>(service.results().decode(reply.result()), reply);
        } catch (IllegalArgumentException e) {
            throw wrongServiceException(e);
        }
    }

    static WrongServiceException wrongServiceException(IllegalArgumentException cause) {
        return new WrongServiceException(
                "the cluster's reply is not a result of this service, or needs a newer client: " + cause.getMessage(),
                cause);
    }
}
