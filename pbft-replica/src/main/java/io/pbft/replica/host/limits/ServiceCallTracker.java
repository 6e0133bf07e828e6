package io.pbft.replica.host.limits;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Internal. Publishes the service call that a thread is running, so that a different thread can report a call that does
 * not return. It reads no clock, takes no lock and never affects a result.
 */
public final class ServiceCallTracker {
    private final AtomicReference<@Nullable Call> current = new AtomicReference<>();
    private Consumer<Call> batchCallListener = call -> {};
    private BiConsumer<Call, Boolean> resultListener = (call, succeeded) -> {};
    private long callCount;
    private @Nullable Call exhausted;

    /** The reason for a call. */
    public enum Kind {
        OPERATION,
        QUERY,
        TIMER,
        MIGRATION
    }

    /**
     * A running call.
     *
     * @param number identifies the outermost call, which its timers and bundled operations share
     * @param target the name of the service in a migration, and otherwise the payload that starts with its prefix
     */
    public record Call(long number, Kind kind, int client, long seq, Bytes payload, Bytes target) {
        /** Returns the name of the service, which is empty for the unnamed service. */
        public String service() {
            return kind == Kind.MIGRATION ? target.toUtf8() : serviceOf(target);
        }
    }

    ServiceCallTracker() {}

    public static ServiceCallTracker ofThisThread() {
        return HostContext.ofThisThread().tracker;
    }

    /** Returns the name of the service that an operation or key belongs to, which is empty for the unnamed service. */
    public static String serviceOf(Bytes prefixed) {
        int end = prefixed.size() - Service.withoutPrefix(prefixed).size();
        return end == 0 ? "" : prefixed.view(2, end).toUtf8();
    }

    /** Returns the named services that an operation calls, with one element for each part of a bundle. */
    public static List<String> servicesOf(Bytes operation) {
        if (!Bundle.is(operation)) {
            String name = serviceOf(operation);
            return name.isEmpty() ? List.of() : List.of(name);
        }
        try {
            return Bundle.operations(operation).stream()
                    .map(ServiceCallTracker::serviceOf)
                    .filter(name -> !name.isEmpty())
                    .toList();
        } catch (IllegalArgumentException malformed) {
            return List.of();
        }
    }

    /** Sets the listener that receives each finished operation, query and timer, and whether it has succeeded. */
    public void setResultListener(BiConsumer<Call, Boolean> listener) {
        resultListener = listener;
    }

    /** Reports the result of the running call, if there is one. */
    public void onResult(Outcome outcome) {
        Call call = current.getPlain();
        if (call != null) {
            resultListener.accept(call, outcome == Outcome.EXECUTED);
        }
    }

    /** Sets the listener that receives each call of a batch before the call starts or continues. */
    public void setBatchCallListener(Consumer<Call> listener) {
        batchCallListener = listener;
    }

    private void publish(Call call) {
        current.setOpaque(call);
        if (call.kind != Kind.QUERY) {
            batchCallListener.accept(call);
        }
    }

    /** Returns the running call, or null if there is none. Only this method is thread-safe. */
    public @Nullable Call current() {
        return current.getOpaque();
    }

    public void begin(Kind kind, int client, long seq, Bytes payload) {
        publish(new Call(++callCount, kind, client, seq, payload, payload));
    }

    /** Marks the running call as the migration of a service. */
    public void beginMigration(String service) {
        Call call = current.getPlain();
        if (call != null) {
            publish(new Call(call.number, Kind.MIGRATION, call.client, call.seq, call.payload, Bytes.utf8(service)));
        }
    }

    /** Returns the innermost call that has exhausted the heap or the stack, or null if there is none. */
    public @Nullable Call exhaustedCall() {
        return exhausted;
    }

    /** Blames the running call for an error that halts the replica. It allocates nothing. */
    public void onMachineError() {
        if (exhausted == null) {
            exhausted = current.getPlain();
        }
    }

    public void end() {
        current.setOpaque(null);
    }

    <T> T runNested(Operation enclosing, Operation part, boolean isTimer, Supplier<T> code) {
        Call outer = current.getPlain();
        if (outer == null || outer.kind == Kind.MIGRATION) {
            return code.get();
        }
        Bytes payload = part.payloadView();
        // A layer inside a named service sees the payload without the prefix, and its parts stay in that service.
        Bytes target = enclosing.payloadView().size() < outer.payload.size() ? outer.target : payload;
        publish(new Call(outer.number, isTimer ? Kind.TIMER : outer.kind, part.client(), outer.seq, payload, target));
        try {
            return code.get();
        } catch (VirtualMachineError e) {
            onMachineError();
            throw e;
        } finally {
            // The record of the batch must still name the call that has halted the replica.
            publish(exhausted == null ? outer : exhausted);
        }
    }
}
