package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Eventually;
import io.pbft.cli.service.BuggyPayments;
import io.pbft.cli.service.BuggyPayments.Bug;
import io.pbft.cli.service.BuggyPayments.ListPayments;
import io.pbft.cli.service.BuggyPayments.Pay;
import io.pbft.cli.service.BuggyPayments.Payment;
import io.pbft.client.ClientConfig;
import io.pbft.client.Follower;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Page;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Makes payments, increments a counter of the key-value service, and watches the payments. Each of the three has one client
 * for its whole life, and none of them retries anything itself.
 */
final class PaymentLoad implements AutoCloseable {
    static final String SUSPENDED = "a repair has suspended it";

    private static final Bytes COUNTER = Bytes.utf8("counter");

    /** Limits the rate, so that the load leaves CPU time for the commands. */
    private static final Duration PAUSE = Duration.ofMillis(40);

    private final List<PbftClient> clients;
    private final TypedClient payments;
    private final KvClient counter;
    private final List<CompletableFuture<Void>> writers;
    private final CompletableFuture<Void> watchEnd = new CompletableFuture<>();
    private final AtomicLong lastId = new AtomicLong();
    private final AtomicLong increments = new AtomicLong();
    private final Queue<Long> acknowledged = new ConcurrentLinkedQueue<>();
    private final Queue<Long> watched = new ConcurrentLinkedQueue<>();
    private volatile boolean stopped;

    PaymentLoad(ClientConfig config) {
        clients = List.of(PbftClient.connect(config), PbftClient.connect(config), PbftClient.connect(config));
        payments = new TypedClient(clients.get(0), BuggyPayments.NAME);
        counter = new KvClient(clients.get(1));
        new TypedClient(clients.get(2), BuggyPayments.NAME).follow(Bytes.EMPTY, Place.START, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                events.forEach(event -> watched.add(Long.valueOf(event.key().toUtf8())));
            }

            @Override
            public void onEnd(PbftException cause) {
                watchEnd.completeExceptionally(cause);
            }
        });
        writers = List.of(repeat(this::payUnlessSuspended), repeat(this::increment));
    }

    private CompletableFuture<Void> repeat(Runnable write) {
        return CompletableFuture.runAsync(
                () -> {
                    while (!stopped) {
                        write.run();
                        LockSupport.parkNanos(PAUSE.toNanos());
                    }
                },
                task -> new Thread(task, "load").start());
    }

    /** Sends a payment through the load's own client. It counts as acknowledged if it succeeds. */
    CompletableFuture<?> pay(Bug bug) {
        long id = lastId.incrementAndGet();
        return payments.submit(new Pay(id, bug)).thenRun(() -> acknowledged.add(id));
    }

    TypedClient payments() {
        return payments;
    }

    private void payUnlessSuspended() {
        try {
            PbftClient.await(pay(Bug.NONE));
        } catch (OperationFailedException e) {
            assertThat(e).hasMessageContaining(SUSPENDED);
        }
    }

    /** A lost or repeated increment changes the result of the next one. */
    private void increment() {
        assertThat(counter.increment(COUNTER, 1)).isEqualTo(increments.get() + 1);
        increments.incrementAndGet();
    }

    void awaitIncrements() {
        long target = increments.get() + 5;
        await("the counter advances", () -> increments.get() >= target);
    }

    void awaitProgress() {
        awaitIncrements();
        int target = acknowledged.size() + 5;
        await("the watch sees new payments", () -> acknowledged.size() >= target && watched.size() >= target);
    }

    /** Waits for a condition, but fails as soon as a writer or the watch has failed. */
    void await(String description, BooleanSupplier condition) {
        Eventually.holds(description, () -> {
            watchEnd.getNow(null);
            writers.forEach(writer -> writer.getNow(null));
            return condition.getAsBoolean();
        });
    }

    /** Stops writing, and checks that exactly the acknowledged operations took effect, each of them once. */
    void stopAndVerify() {
        stopped = true;
        writers.forEach(CompletableFuture::join);
        assertThat(counter.increment(COUNTER, 0)).isEqualTo(increments.get());
        await("all timers fire", () -> readPayments().stream().allMatch(payment -> payment.settlements() > 0));
        List<Payment> stored = readPayments();
        assertThat(stored).extracting(Payment::id).containsExactlyInAnyOrderElementsOf(acknowledged);
        assertThat(stored).allMatch(payment -> payment.executions() == 1 && payment.settlements() == 1);
        await("the watch catches up", () -> watched.containsAll(acknowledged));
        assertThat(watched).containsExactlyInAnyOrderElementsOf(acknowledged);
    }

    private List<Payment> readPayments() {
        List<Payment> all = new ArrayList<>();
        Optional<String> cursor = Optional.empty();
        do {
            Page<Payment> page = payments.query(new ListPayments(cursor));
            all.addAll(page.rows());
            cursor = page.next();
        } while (cursor.isPresent());
        return all;
    }

    @Override
    public void close() {
        stopped = true;
        clients.forEach(client -> client.close(Duration.ZERO));
    }
}
