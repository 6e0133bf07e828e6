package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.CompactionRequest;
import io.pbft.etcd.api.Kv.CompactionResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Status;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.Limits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.testing.InMemoryState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Connects a front end to one copy of the state machine, in virtual time. */
final class LocalCluster {
    record SentCommand(long id, Effects.Mode mode, Bytes command) {}

    private static final Bytes NOT_YET = Bytes.wrap(new byte[] {2});

    final InMemoryState state = new InMemoryState();
    final ArrayDeque<SentCommand> sent = new ArrayDeque<>();
    final FrontEnd core;

    /** Assign a different version to activate it. */
    EtcdMachine machine;

    /** The state entries that commands have accessed: in total, and in the most expensive command. */
    long entries;

    long commandEntriesMax;

    /** The state from which stale reads are answered. */
    InMemoryState staleState = state;

    /** Selects the commands that stay in {@link #sent} instead of being answered. */
    Predicate<SentCommand> held = command -> false;

    /** The difference between the agreed time and the front end's clock. */
    long agreedOffsetMillis = 1_000_000;

    long nowMillis;
    int commands;

    /** The commands that a ledger would record. */
    int orderedCommands;

    LocalCluster() {
        this(new EtcdMachine(), settings(1, 16 << 20, 1 << 20));
    }

    LocalCluster(EtcdMachine machine, FrontEnd.Settings settings) {
        this.machine = machine;
        this.core = new FrontEnd(settings, (id, mode, command) -> sent.add(new SentCommand(id, mode, command)));
        core.setSubscribed(true);
        core.tick(nowMillis);
        settle();
    }

    /** Returns settings with which complete headers equal the model's, except for the term. */
    static FrontEnd.Settings settings(long speaker, long bufferBytes, long windowBytes) {
        return new FrontEnd.Settings(
                0, 0, speaker, 5_000, 0, 0, 64 << 20, bufferBytes, windowBytes, 16 << 20, 64 << 20);
    }

    /** Answers commands until the front end sends no more. Time passes while commands only wait for heartbeats. */
    void settle() {
        core.flush();
        for (List<SentCommand> due = due(); !due.isEmpty(); due = due()) {
            sent.removeAll(due);
            boolean waiting = true;
            for (SentCommand command : due) {
                Bytes result = execute(command);
                waiting &= command.mode() != Effects.Mode.STALE && (result.isEmpty() || result.equals(NOT_YET));
                core.onResponse(command.id(), result);
            }
            if (waiting) {
                nowMillis += 20;
                core.tick(nowMillis);
            }
            core.flush();
        }
    }

    private List<SentCommand> due() {
        return sent.stream().filter(held.negate()).toList();
    }

    Bytes execute(SentCommand command) {
        assertThat(command.command().size()).isLessThan(Limits.OPERATION_BYTES_MAX - 64);
        commands++;
        orderedCommands += command.mode() == Effects.Mode.ORDERED ? 1 : 0;
        Operation operation =
                Operation.of(command.command()).withSeq(commands).withTimeMillis(nowMillis + agreedOffsetMillis);
        AccessCounter counter = new AccessCounter();
        StateMachine counted = new StateMachine() {
            @Override
            public Bytes apply(Operation same, State target) {
                return machine.apply(same, counter.wrap(target));
            }

            @Override
            public Bytes query(Operation same, StateView target) {
                return machine.query(same, counter.wrapView(target));
            }
        };
        Bytes result = switch (command.mode()) {
            case ORDERED -> state.apply(counted, operation);
            case FAST -> state.query(counted, operation);
            case STALE -> staleState.query(counted, operation);
        };
        entries += counter.entriesAccessed + counter.scanCount;
        commandEntriesMax = Math.max(commandEntriesMax, counter.entriesAccessed + counter.scanCount);
        return result;
    }

    void advance(long millis) {
        for (long end = nowMillis + millis; nowMillis < end; ) {
            nowMillis += Math.min(100, end - nowMillis);
            core.tick(nowMillis);
            settle();
        }
    }

    /** Starts a request, and returns the list that receives its response or its {@link EtcdError}. */
    <T> List<Object> start(Consumer<Callback<T>> request) {
        List<Object> outcome = new ArrayList<>();
        request.accept(Callback.of(outcome::add, error -> outcome.add(error.error())));
        return outcome;
    }

    /** Runs a request, and returns its response or throws its error. */
    @SuppressWarnings("unchecked")
    <T> T call(Consumer<Callback<T>> request) {
        List<Object> outcome = start(request);
        settle();
        assertThat(outcome).hasSize(1);
        if (outcome.get(0) instanceof EtcdError error) {
            throw new EtcdException(error);
        }
        return (T) outcome.get(0);
    }

    TxnResponse txn(TxnRequest request) {
        return call(callback -> core.txn(request, callback));
    }

    TxnResponse txn(List<RequestOp> ops) {
        return txn(new TxnRequest(List.of(), ops, List.of()));
    }

    /** Returns the revision of the put. */
    long put(String key, Bytes value, long lease) {
        PutResponse response = call(callback -> core.put(PutRequest.of(Bytes.utf8(key), value, lease), callback));
        return response.header().revision();
    }

    long put(String key, String value) {
        return put(key, Bytes.utf8(value), 0);
    }

    /** Puts the keys {@code k000000}, {@code k000001} and so on, 100 in each revision. */
    void fill(int keys, int valueBytes, long lease) {
        for (int first = 0; first < keys; first += 100) {
            List<RequestOp> puts = new ArrayList<>();
            for (int i = first; i < Math.min(keys, first + 100); i++) {
                Bytes key = Bytes.utf8("k" + Integer.toString(1_000_000 + i).substring(1));
                puts.add(PutRequest.of(key, Bytes.wrap(new byte[valueBytes]), lease));
            }
            txn(puts);
        }
    }

    RangeResponse range(RangeRequest request) {
        return call(callback -> core.range(request, callback));
    }

    RangeResponse get(String key) {
        return range(RangeRequest.of(Bytes.utf8(key)));
    }

    void compact(long revision) {
        this.<CompactionResponse>call(callback -> core.compact(new CompactionRequest(revision, false), callback));
    }

    Status status() {
        return call(core::status);
    }

    Client watch() {
        return new Client();
    }

    /** The client of a watch stream. It acknowledges responses only when the test takes them. */
    final class Client implements Watch.Listener {
        final List<WatchResponse> unread = new ArrayList<>();
        final List<EtcdError> errors = new ArrayList<>();
        final Watch.Stream stream = core.watch(this);

        @Override
        public void onResponse(WatchResponse response) {
            unread.add(response);
        }

        @Override
        public void onError(EtcdException error) {
            errors.add(error.error());
        }

        /** Sends a request and returns all responses that follow. */
        List<WatchResponse> send(Watch.WatchRequest request) {
            stream.send(request);
            return drain();
        }

        /** Reads responses until there are no more. */
        List<WatchResponse> drain() {
            List<WatchResponse> all = new ArrayList<>();
            for (settle(); !unread.isEmpty(); settle()) {
                all.addAll(unread);
                unread.forEach(response -> stream.acknowledge());
                unread.clear();
            }
            return all;
        }

        List<Event> events() {
            return drain().stream()
                    .flatMap(response -> response.events().stream())
                    .toList();
        }
    }
}
