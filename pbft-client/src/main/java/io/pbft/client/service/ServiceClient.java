package io.pbft.client.service;

import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.client.WrongServiceException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A typed client of an application's own service. It fails as {@link PbftClient} says, and with {@link WrongServiceException}
 * where an answer is not one of this service. Thread-safe; closing it is closing the {@link PbftClient}, which is the caller's.
 *
 * @param <Q> what the service is asked
 * @param <R> what it answers
 */
public final class ServiceClient<Q, R> {
    private final PbftClient client;
    private final Service<Q, R> service;

    /** @param client may serve others at the same time */
    public ServiceClient(PbftClient client, Service<Q, R> service) {
        this.client = client;
        this.service = service;
    }

    /** Executes an operation, and waits for the result. */
    public R call(Q operation) {
        return answer(client.call(service.encode(operation))).value();
    }

    /** Executes an operation. */
    public CompletableFuture<Answer<R>> submit(Q operation) {
        return client.submit(service.encode(operation)).thenApply(this::answer);
    }

    /** Asks a question with a fast read, which is linearizable, and waits for the answer. */
    public R query(Q question) {
        return answer(client.query(service.encode(question), ReadMode.FAST)).value();
    }

    /** Asks a question. */
    public CompletableFuture<Answer<R>> read(Q question, ReadMode mode) {
        return client.read(service.encode(question), mode).thenApply(this::answer);
    }

    /**
     * Executes all of these operations or, if one fails, none, and waits for the results. The replicas have the layer {@code
     * Bundles}.
     */
    public List<R> callAll(List<Q> operations) {
        return results(client.call(bundle(operations)));
    }

    /** Asks several questions of one state with a fast read, and waits for the answers. As {@link #callAll} otherwise. */
    public List<R> queryAll(List<Q> questions) {
        return results(client.query(bundle(questions), ReadMode.FAST));
    }

    /**
     * Follows the events that this service emits; see {@link PbftClient#follow(Bytes, Place, Follower)}. The prefix and the
     * keys of the delivered events are the service's own keys, without its name.
     */
    public Following follow(Bytes prefix, Place after, Follower<Emitted> follower) {
        Bytes name = service.name().isEmpty() ? Bytes.EMPTY : Service.prefix(service.name());
        Bytes wanted = name.concat(prefix);
        // The keys of all named services sort after those of the unnamed service.
        Bytes below = wanted.isEmpty() ? Bytes.wrap(new byte[] {Service.NAMED}) : Bytes.EMPTY;
        return client.follow(wanted, below, after, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                follower.onEvents(
                        events.stream().map(event -> without(name, event)).toList());
            }

            @Override
            public void onQuiet(Place place, Instant asOf) {
                follower.onQuiet(place, asOf);
            }

            @Override
            public void onEnd(PbftException why) {
                follower.onEnd(why);
            }
        });
    }

    private static Emitted without(Bytes name, Emitted event) {
        Bytes key = event.key().slice(name.size(), event.key().size());
        return new Emitted(event.place(), event.timeMillis(), event.client(), key, event.body());
    }

    private Bytes bundle(List<Q> operations) {
        return Bundle.of(operations.stream().map(service::encode).toList());
    }

    private List<R> results(Reply reply) {
        try {
            return Bundle.results(reply.result()).stream()
                    .map(service.results()::decode)
                    .toList();
        } catch (IllegalArgumentException e) {
            throw wrongService(e);
        }
    }

    /**
     * Waits for an answer, so that its failure is thrown as it is.
     *
     * @throws PbftException as {@link PbftClient#await}
     */
    public static <R> Answer<R> await(CompletableFuture<Answer<R>> answer) {
        return PbftClient.await(answer);
    }

    private Answer<R> answer(Reply reply) {
        try {
            return new Answer<>(service.results().decode(reply.result()), reply);
        } catch (IllegalArgumentException e) {
            throw wrongService(e);
        }
    }

    private static WrongServiceException wrongService(IllegalArgumentException cause) {
        return new WrongServiceException("the cluster answered what is no result of this service", cause);
    }
}
