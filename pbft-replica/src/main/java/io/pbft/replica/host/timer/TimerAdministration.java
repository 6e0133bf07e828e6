package io.pbft.replica.host.timer;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.membership.TimerInfo;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.timer.TimerTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Lists and cancels timers for administrators, within one ordered operation.
 *
 * <p>It accesses the timer tables directly, because an operation that passes through the timer layer first fires the
 * timers that are due, including those that it is meant to cancel. NOT thread-safe.
 */
public final class TimerAdministration {
    /** Limits the bytes that one operation reads. A timer can hold an operation of 256 KiB. */
    private static final int READ_BYTES_MAX = 4 << 20;

    private static final int TIMERS_READ_MAX = 1_024;
    private static final int SCAN_CHUNK_ENTRIES = 16;

    /** Limits the search for named services in a state where clients can create arbitrary keys. */
    private static final int SERVICES_MAX = 1_024;

    private static final Bytes NAMED_SERVICE_PREFIX = Bytes.wrap(new byte[] {Service.NAMED});

    /** A timer table. Its keys start with {@code prefix}, which is empty for the table that wraps all services. */
    private record Table(String service, Bytes prefix) {}

    private record StoredTimer(Bytes key, TimerInfo info) {}

    private final StateMachine machine;
    private final State state;
    private int bytesRead;
    private int timersRead;

    public TimerAdministration(StateMachine machine, State state) {
        this.machine = machine;
        this.state = state;
    }

    /**
     * Returns the page that starts at {@code from}.
     *
     * @param pageBytes the approximate size of the page; it has at least one timer if any is left
     */
    public AdminResult.TimerPage list(Bytes from, long pageBytes) {
        List<TimerInfo> page = new ArrayList<>();
        WireWriter encoded = new WireWriter();
        Predicate<StoredTimer> addToPage = timer -> {
            timer.info().put(encoded);
            return (page.isEmpty() || encoded.size() + timer.key().size() <= pageBytes) && page.add(timer.info());
        };
        Optional<Bytes> next = Optional.empty();
        for (Table table : findTimerTables()) {
            next = next.or(() -> visitTimers(table, TimerTable.BY_NAME_PREFIX, from, addToPage));
        }
        if (next.isEmpty() && state.timers() instanceof TimerSchedule schedule) {
            next = visit(schedule.state(), TimerSchedule.BY_NAME_PREFIX, from, entry -> {
                ScheduledTimer timer = ScheduledTimer.decode(entry.value());
                TimerInfo info = new TimerInfo(
                        timer.service(), TimerInfo.SERVICE_CLIENT, timer.name(), timer.failed(), timer.timeMillis());
                return (timer.isAlarm() && !timer.failed()) || addToPage.test(new StoredTimer(entry.key(), info));
            });
        }
        return new AdminResult.TimerPage(page, next.orElse(Bytes.EMPTY));
    }

    /** Prepares a state for the {@link TimerSchedule}, and gives each table an alarm. It runs no code of a service. */
    public static void activate(State state) {
        // A state machine without Services may have let its clients write any key, and thus forge a timer.
        state.scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, Integer.MAX_VALUE)
                .forEach(entry -> state.delete(entry.key()));
        updateAlarms(state);
    }

    /** Sets the alarm of each table to its earliest timer, or cancels the alarm if no timer is waiting. */
    public static void updateAlarms(State state) {
        State withTimers = new StateWithTimers(new TimerSchedule(state));
        for (Table table : possibleTables(state)) {
            try {
                TimerTable.updateAlarm(withTimers, table.prefix());
            } catch (MalformedMessage e) {
                // The key belongs to a service without a timer layer, so there is nothing to take over.
            }
        }
    }

    /**
     * Cancels matching timers up to the limits of one operation and returns their number, which is 0 if none is left.
     */
    public int cancel(TimerCancellation order) {
        Bytes keys = TimerTable.key(order.client(), order.name());
        int cancelled = 0;
        for (Table table : findTimerTables()) {
            List<StoredTimer> found = new ArrayList<>();
            // The scan also finds longer names that start with the given one. They sort after it.
            visitTimers(
                    table,
                    keys,
                    Bytes.EMPTY,
                    timer -> (order.name().isEmpty()
                                    || order.name().equals(timer.info().name()))
                            && found.add(timer));
            for (StoredTimer timer : found) {
                TimerInfo info = timer.info();
                state.delete(timer.key());
                state.delete(table.prefix()
                        .concat(new TimerTable.DueTimer(info.timeMillis(), info.client(), info.name()).key()));
            }
            if (!found.isEmpty()) {
                TimerTable.updateAlarm(state, table.prefix());
            }
            cancelled += found.size();
        }
        return cancelled;
    }

    /**
     * Passes timers to {@code visitor} in key order, until it declines one or the limits of this operation are reached.
     *
     * @return the key of the first timer that was not accepted, if there is one
     */
    private Optional<Bytes> visitTimers(Table table, Bytes keys, Bytes from, Predicate<StoredTimer> visitor) {
        return visit(state, table.prefix().concat(keys), from, entry -> visitor.test(parse(table, entry)));
    }

    private Optional<Bytes> visit(StateView source, Bytes prefix, Bytes from, Predicate<StateView.Entry> visitor) {
        Bytes next = from;
        while (true) {
            List<StateView.Entry> chunk = source.scan(prefix, next, SCAN_CHUNK_ENTRIES);
            for (StateView.Entry entry : chunk) {
                if (timersRead == TIMERS_READ_MAX || bytesRead >= READ_BYTES_MAX || !visitor.test(entry)) {
                    return Optional.of(entry.key());
                }
                timersRead++;
                bytesRead += entry.value().size();
                next = entry.key().concat(Bytes.wrap(new byte[1]));
            }
            if (chunk.size() < SCAN_CHUNK_ENTRIES) {
                return Optional.empty();
            }
        }
    }

    private static StoredTimer parse(Table table, StateView.Entry entry) {
        Bytes key = entry.key();
        int clientAt = table.prefix().size() + TimerTable.BY_NAME_PREFIX.size();
        int client = key.asReadOnlyBuffer().getInt(clientAt);
        String name = key.slice(clientAt + Integer.BYTES, key.size()).toUtf8();
        TimerTable.Entry timer = TimerTable.Entry.decode(entry.value());
        return new StoredTimer(key, new TimerInfo(table.service(), client, name, timer.failed(), timer.timeMillis()));
    }

    /** Returns the tables that contain timers, in key order. */
    private List<Table> findTimerTables() {
        return possibleTables(state).stream().filter(this::hasTimers).toList();
    }

    private static List<Table> possibleTables(StateView state) {
        List<Table> candidates = new ArrayList<>();
        Bytes from = NAMED_SERVICE_PREFIX.concat(Bytes.wrap(new byte[] {1}));
        for (int i = 0; i < SERVICES_MAX; i++) {
            List<StateView.Entry> first = state.scan(NAMED_SERVICE_PREFIX, from, 1);
            if (first.isEmpty() || first.get(0).key().startsWith(TimerTable.KEY_PREFIX)) {
                break;
            }
            Bytes key = first.get(0).key();
            Bytes prefix = key.slice(0, Math.min(key.size(), 2 + Byte.toUnsignedInt(key.get(1))));
            candidates.add(new Table(prefix.slice(2, prefix.size()).toUtf8(), prefix));
            // Service names are ASCII, so their last byte does not overflow.
            byte[] beyond = prefix.toByteArray();
            beyond[beyond.length - 1]++;
            from = Bytes.wrap(beyond);
        }
        candidates.add(new Table("", Bytes.EMPTY));
        return candidates;
    }

    /** Without a timer layer the same keys belong to the application, so the layer must identify itself. */
    private boolean hasTimers(Table table) {
        if (state.scan(table.prefix().concat(TimerTable.BY_NAME_PREFIX), Bytes.EMPTY, 1)
                .isEmpty()) {
            return false;
        }
        Bytes probe = table.prefix().concat(Timer.SERVICE.encode(new Timer.Ask("probe")));
        try {
            return Timer.SERVICE
                            .results()
                            .decode(machine.query(Operation.of(probe), state))
                            .phase()
                    != null;
        } catch (RuntimeException e) {
            MachineErrors.rethrow(e);
            return false;
        }
    }
}
