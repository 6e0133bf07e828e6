package io.pbft.client.service;

import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.TypedOperations;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Calls a typed service. It needs only the records of the operations and results. A rejected call throws an {@link
 * io.pbft.client.OperationFailedException} with a code, and other calls fail as described in {@link ServiceClient}.
 *
 * <p>This class is thread-safe. The caller owns the {@link PbftClient} and must close it.
 */
public final class TypedClient {
    private final ServiceClient<Bytes, Bytes> raw;

    /** Creates a client for the service with this name. */
    public TypedClient(PbftClient client, String service) {
        this.raw = new ServiceClient<>(
                client, Service.of(Format.bytes(), Format.bytes()).named(service));
    }

    /** Orders and executes a command or query, and waits for the result. */
    public <R> R call(TypedOperation<R> operation) {
        Format<R> results = TypedOperations.results(operation);
        return decode(results, raw.call(encode(operation)));
    }

    /** Submits a command or query asynchronously. The answer has a receipt. */
    public <R> CompletableFuture<Answer<R>> submit(TypedOperation<R> operation) {
        Format<R> results = TypedOperations.results(operation);
        return raw.submit(encode(operation)).thenApply(answer -> answer.with(decode(results, answer.value())));
    }

    /** Runs a query as a fast read, which is linearizable, and waits for the result. */
    public <R> R query(Query<R> query) {
        return decode(TypedOperations.results(query), raw.query(encode(query)));
    }

    /** Submits a query asynchronously. */
    public <R> CompletableFuture<Answer<R>> read(Query<R> query, ReadMode mode) {
        Format<R> results = TypedOperations.results(query);
        return raw.read(encode(query), mode).thenApply(answer -> answer.with(decode(results, answer.value())));
    }

    /** Executes operations atomically, like {@link ServiceClient#callAll}. */
    public <R> List<R> callAll(List<? extends TypedOperation<? extends R>> operations) {
        return decodeAll(operations, raw.callAll(encodeAll(operations)));
    }

    /** Runs queries against the same state, like {@link ServiceClient#queryAll}. */
    public <R> List<R> queryAll(List<? extends Query<? extends R>> queries) {
        return decodeAll(queries, raw.queryAll(encodeAll(queries)));
    }

    /** Follows the service's events, like {@link ServiceClient#follow}. Decode them with {@link Format#tolerantExactJson}. */
    public Following follow(Bytes prefix, Place after, Follower<Emitted> follower) {
        return raw.follow(prefix, after, follower);
    }

    private static Bytes encode(Object operation) {
        return BoundedEncoding.encodeOperation(TypedOperations.formatOf(operation), operation);
    }

    private static List<Bytes> encodeAll(List<?> operations) {
        return ServiceClient.encodeAll(operations, TypedClient::encode);
    }

    private static <R> List<R> decodeAll(List<? extends TypedOperation<? extends R>> operations, List<Bytes> results) {
        return IntStream.range(0, results.size())
                .<R>mapToObj(i -> decode(TypedOperations.results(operations.get(i)), results.get(i)))
                .toList();
    }

    private static <R> R decode(Format<R> format, Bytes result) {
        try {
            return format.decode(result);
        } catch (IllegalArgumentException e) {
            throw ServiceClient.wrongServiceException(e);
        }
    }
}
