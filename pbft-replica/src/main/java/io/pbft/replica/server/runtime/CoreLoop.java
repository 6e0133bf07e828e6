package io.pbft.replica.server.runtime;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Message;
import io.pbft.replica.ReplicaDriver;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * One pass of the core's thread takes what waits, up to a limit and for a tick's time at most; then counts a tick, when
 * one is due; and sometimes publishes a report for observers. A late pass brings one tick, however much time went by: a
 * process that was paused does not know what the others did meanwhile, and so does not accuse them (rule: a pause is
 * one tick).
 *
 * <p>One thread calls {@link #pass} and {@link #waitAndPass}; any thread may read {@link #report}.
 */
final class CoreLoop {
    /** Messages that one pass takes at most, so that a flood delays a tick by no more than these. */
    static final int MESSAGES_PER_PASS_MAX = 256;

    static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * A client that brought so many requests that still wait is not read from until half of them are done. Each more would cost a
     * signature, and then wait too. A correct client has four under way.
     */
    static final int WAITING_MAX = 256;

    private final ReplicaDriver driver;
    private final Consumer<Message> guard;
    private final Inbox inbox;
    private final Admission admission;
    private final Consumer<NodeId> greedy;
    private final LongSupplier nanoClock;
    private final LongSupplier wallClock;
    private final long tickNanos;

    private final List<Runnable> completions = new ArrayList<>();
    private final Set<NodeId> held = new HashSet<>();
    private long tickDue;
    private long reportDue;
    private volatile ReplicaReport report;
    private volatile Optional<TransferReport> transfer = Optional.empty();

    /**
     * @param guard sees each message before the driver does; what it throws leaves {@link #pass}
     * @param greedy told of a client each time that it is held back
     * @param nanoClock monotonic, in nanoseconds
     * @param wallClock milliseconds since 1970
     */
    CoreLoop(
            ReplicaDriver driver,
            Consumer<Message> guard,
            Inbox inbox,
            Admission admission,
            Consumer<NodeId> greedy,
            int tickMillis,
            LongSupplier nanoClock,
            LongSupplier wallClock) {
        this.driver = driver;
        this.guard = guard;
        this.inbox = inbox;
        this.admission = admission;
        this.greedy = greedy;
        this.nanoClock = nanoClock;
        this.wallClock = wallClock;
        this.tickNanos = TimeUnit.MILLISECONDS.toNanos(tickMillis);
        this.tickDue = nanoClock.getAsLong() + tickNanos;
        this.reportDue = nanoClock.getAsLong() + REPORT_NANOS;
        this.report = driver.report();
    }

    /** How long nothing need be done unless something comes. */
    long untilTickNanos() {
        return Inbox.untilNanos(tickDue, nanoClock.getAsLong());
    }

    /** One pass; waits until the next tick at most. */
    void waitAndPass() {
        pass(untilTickNanos());
    }

    /** One pass over what is there. */
    void pass() {
        pass(0);
    }

    private void pass(long waitNanos) {
        inbox.drain(completions, waitNanos);
        for (Runnable completion : completions) {
            completion.run();
        }
        completions.clear();
        long now = nanoClock.getAsLong();
        long enough = now + tickNanos;
        // What a core that has ended leaves there may be another one's.
        for (int i = 0; i < MESSAGES_PER_PASS_MAX && !driver.halted(); i++) {
            Inbox.Arrival arrival = inbox.next();
            if (arrival == null) {
                break;
            }
            try {
                Verified<?> message = arrival.message();
                if (message != null) {
                    guard.accept(message.message());
                    driver.handle(new Input.Received(message));
                    holdBack(arrival.from());
                }
            } finally {
                admission.release(arrival.from(), arrival.bytes());
            }
            now = nanoClock.getAsLong();
            if (now - enough >= 0) {
                // Some messages take milliseconds to verify. The next pass takes the rest.
                break;
            }
        }
        if (!held.isEmpty()) {
            held.removeIf(this::goesOn);
        }
        if (now - tickDue >= 0) {
            driver.handle(new Input.Tick(wallClock.getAsLong()));
            admission.letIn(now);
            tickDue = now + tickNanos;
        }
        // A core that halted may be broken: its last report stays.
        if (now - reportDue >= 0 && !driver.halted()) {
            report = driver.report();
            transfer = driver.transfer();
            reportDue = now + REPORT_NANOS;
        }
    }

    private void holdBack(NodeId from) {
        if (from.isClient() && driver.waitingOf(from.index()) >= WAITING_MAX && held.add(from)) {
            admission.hold(from);
            greedy.accept(from);
        }
    }

    private boolean goesOn(NodeId client) {
        if (driver.waitingOf(client.index()) >= WAITING_MAX / 2) {
            return false;
        }
        admission.letGo(client);
        return true;
    }

    /** What the core last reported, at most some hundred milliseconds old. */
    ReplicaReport report() {
        return report;
    }

    /** The state transfer under way, as old. */
    Optional<TransferReport> transfer() {
        return transfer;
    }
}
