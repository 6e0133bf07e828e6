package io.pbft.replica.timer;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Timer.Standing;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.Operation;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Supplier;

/**
 * Stores the timers that clients set through a timer layer. From feature level 4 on, each table has an <i>alarm</i>, which is a
 * timer of the host's schedule with the table's earliest deadline. Each call of the alarm fires one timer. Not thread-safe.
 *
 * <pre>
 * OWN 'n' client name          -> the due time, and the operation or its error
 * OWN 'd' time client name     -> empty; an index of pending timers by due time
 * OWN 'e'                      -> the last batch in which timers emitted events, and the bytes emitted
 * </pre>
 */
public final class TimerTable {
    /** The prefix of all entries. It cannot collide with a named service, because no name is 255 bytes long. */
    public static final Bytes KEY_PREFIX = Bytes.wrap(new byte[] {Service.NAMED, Service.NAMED});

    public static final Bytes BY_NAME_PREFIX = KEY_PREFIX.concat(Bytes.utf8("n"));
    private static final Bytes BY_DUE_TIME_PREFIX = KEY_PREFIX.concat(Bytes.utf8("d"));

    private static final Bytes EMITTED_BYTES_KEY = KEY_PREFIX.concat(Bytes.utf8("e"));

    /** The prefix of an alarm's payload when it reaches the layer. */
    public static final Bytes ALARM_ROUTE = KEY_PREFIX.concat(Bytes.utf8("pbft.alarm"));

    /** Precedes the error text in the call that follows a failed alarm. The alarm's own payload is UTF-8. */
    public static final Bytes ALARM_FAILED = Bytes.wrap(new byte[] {Service.NAMED});

    private static final String ALARM_NAME = "client timers";

    private final State state;

    /** An entry of the index by due time. */
    public record DueTimer(long timeMillis, int client, String name) {
        public Bytes key() {
            WireWriter out = new WireWriter();
            out.raw(BY_DUE_TIME_PREFIX);
            out.i64(timeMillis);
            out.u32(client);
            out.raw(Bytes.utf8(name));
            return out.toBytes();
        }

        private static DueTimer of(Bytes key) {
            Bytes rest = key.slice(BY_DUE_TIME_PREFIX.size(), key.size());
            WireReader in = new WireReader(rest);
            long timeMillis = in.i64("timeMillis");
            int client = in.u32("client", Integer.MAX_VALUE);
            return new DueTimer(
                    timeMillis, client, rest.slice(in.position(), rest.size()).toUtf8());
        }
    }

    /** A stored timer: either its operation and the client's permissions, or the error of the failed operation. */
    public record Entry(boolean failed, long timeMillis, Rights rights, Bytes content) {
        private Bytes encode() {
            WireWriter out = new WireWriter();
            out.bool(failed);
            out.i64(timeMillis);
            out.u8(Registration.flagsOf(rights));
            out.list(rights.prefixes(), out::bytes);
            Registration.putOperations(out, rights);
            out.bytes(content);
            return out.toBytes();
        }

        public static Entry decode(Bytes bytes) {
            WireReader in = new WireReader(bytes);
            boolean failed = in.bool("failed");
            long timeMillis = in.i64("timeMillis");
            int flags = Registration.readFlags(in);
            List<Bytes> prefixes =
                    in.list("prefixes", bytes.size(), Integer.BYTES, () -> in.bytes("prefix", Limits.KEY_BYTES_MAX));
            return new Entry(
                    failed,
                    timeMillis,
                    Registration.readRights(in, flags, prefixes),
                    in.bytes("content", Limits.VALUE_BYTES_MAX));
        }
    }

    public TimerTable(State state) {
        this.state = state;
    }

    /** Returns the status of a client's timer. */
    public static Standing status(StateView state, int client, String name) {
        return state.get(key(client, name))
                .map(Entry::decode)
                .map(TimerTable::status)
                .orElse(Standing.NONE);
    }

    private static Standing status(Entry entry) {
        return status(entry.failed(), entry.timeMillis(), entry.content());
    }

    public static Standing status(boolean failed, long timeMillis, Bytes content) {
        return failed
                ? new Standing(Timer.Phase.FAILED, timeMillis, content.toUtf8())
                : new Standing(Timer.Phase.WAITING, timeMillis, "");
    }

    /** Returns the client if this entry is in the index of waiting timers of any table. */
    public static OptionalInt waitingClient(Bytes key, Supplier<Bytes> value) {
        OptionalInt client = clientAfter(BY_DUE_TIME_PREFIX, Long.BYTES, key);
        return client.isPresent() && value.get().isEmpty() ? client : OptionalInt.empty();
    }

    /** Returns the client if this entry stores or indexes a timer of any table. */
    public static OptionalInt owningClient(Bytes key, Supplier<Bytes> value) {
        OptionalInt client = clientAfter(BY_NAME_PREFIX, 0, key);
        return client.isPresent() ? client : waitingClient(key, value);
    }

    /** The range check excludes the keys of a service without a timer layer, such as hashes, that have the prefix by chance. */
    private static OptionalInt clientAfter(Bytes prefix, int skippedBytes, Bytes key) {
        boolean inService = key.size() > 1 && key.get(0) == Service.NAMED && key.get(1) != Service.NAMED;
        int start = inService ? 2 + Byte.toUnsignedInt(key.get(1)) : 0;
        int clientAt = start + prefix.size() + skippedBytes;
        if (key.size() < clientAt + Integer.BYTES || !key.view(start, clientAt).startsWith(prefix)) {
            return OptionalInt.empty();
        }
        int client = key.asReadOnlyBuffer().getInt(clientAt);
        return client >= 0 && client < Limits.CLIENTS_MAX ? OptionalInt.of(client) : OptionalInt.empty();
    }

    public boolean hasWaitingAlarm() {
        return state.timers().within(ALARM_ROUTE).status(ALARM_NAME).phase() == Timer.Phase.WAITING;
    }

    /** Sets or cancels the alarm of the table whose keys start with {@code prefix}, if the state supports timers. */
    public static void updateAlarm(State state, Bytes prefix) {
        ServiceTimers timers = state.timers().within(prefix).within(ALARM_ROUTE);
        if (timers.equals(ServiceTimers.UNAVAILABLE)) {
            return;
        }
        List<StateView.Entry> first = state.scan(prefix.concat(BY_DUE_TIME_PREFIX), Bytes.EMPTY, 1);
        state.sizeLimit().chargeTo(SizeLimit.NO_CLIENT, () -> {
            if (first.isEmpty()) {
                return timers.cancel(ALARM_NAME);
            }
            Bytes key = first.get(0).key();
            DueTimer due = DueTimer.of(key.slice(prefix.size(), key.size()));
            timers.set(ALARM_NAME, due.timeMillis(), Bytes.utf8(due.name() + " of client " + due.client()));
            return true;
        });
    }

    public static Bytes key(int client, String name) {
        WireWriter out = new WireWriter();
        out.raw(BY_NAME_PREFIX);
        out.u32(client);
        out.raw(Bytes.utf8(name));
        return out.toBytes();
    }

    public Standing set(Timer.Set set, Operation operation) {
        remove(operation.client(), set.name());
        // Clamp the delay so that the due time does not overflow.
        long after = Math.min(set.after().toMillis(), Long.MAX_VALUE - operation.timeMillis());
        DueTimer due = new DueTimer(operation.timeMillis() + after, operation.client(), set.name());
        Entry entry = new Entry(false, due.timeMillis(), operation.rights(), set.operation());
        state.put(key(due.client(), due.name()), entry.encode());
        state.put(due.key(), Bytes.EMPTY);
        return status(entry);
    }

    public void remove(int client, String name) {
        Optional<Entry> entry = state.get(key(client, name)).map(Entry::decode);
        if (entry.isPresent()) {
            state.delete(key(client, name));
            state.delete(new DueTimer(entry.get().timeMillis(), client, name).key());
        }
    }

    /** Returns the timers that are due, earliest first. */
    public List<DueTimer> dueTimers(long timeMillis, int limit) {
        return state.scan(BY_DUE_TIME_PREFIX, BY_DUE_TIME_PREFIX, limit).stream()
                .map(entry -> DueTimer.of(entry.key()))
                .filter(due -> due.timeMillis() <= timeMillis)
                .toList();
    }

    /** Removes and returns a timer. Returns empty if an earlier timer has cancelled or rescheduled it. */
    public Optional<Entry> removeDue(DueTimer due) {
        if (state.get(due.key()).isEmpty()) {
            return Optional.empty();
        }
        Optional<Entry> entry = state.get(key(due.client(), due.name())).map(Entry::decode);
        remove(due.client(), due.name());
        return entry;
    }

    /** Returns the bytes that timers have emitted so far in the given batch. */
    public int emittedBytes(long seq) {
        Optional<Bytes> last = state.get(EMITTED_BYTES_KEY);
        if (last.isEmpty()) {
            return 0;
        }
        WireReader in = new WireReader(last.get());
        return in.i64("seq") == seq ? in.u32("bytes", Integer.MAX_VALUE) : 0;
    }

    public void emittedBytes(long seq, int bytes) {
        WireWriter out = new WireWriter();
        out.i64(seq);
        out.u32(bytes);
        state.put(EMITTED_BYTES_KEY, out.toBytes());
    }

    /**
     * Stores the error of a timer's operation until the client sets the timer again or cancels it. If the error would exceed
     * a quota or the size limit, it is cut so that it needs no more space than the removed timer did.
     */
    public void recordFailure(DueTimer due, String failure) {
        putFailure(due, Bytes.utf8(failure));
        if (state.sizeLimit().availableBytes() < 0) {
            ByteBuffer cut = ByteBuffer.allocate((int) SizeLimit.sizeOf(due.key(), Bytes.EMPTY));
            StandardCharsets.UTF_8.newEncoder().encode(CharBuffer.wrap(failure), cut, true);
            putFailure(due, Bytes.copyOf(cut.array(), 0, cut.position()));
        }
    }

    private void putFailure(DueTimer due, Bytes failure) {
        state.put(key(due.client(), due.name()), new Entry(true, due.timeMillis(), Rights.ALL, failure).encode());
    }
}
