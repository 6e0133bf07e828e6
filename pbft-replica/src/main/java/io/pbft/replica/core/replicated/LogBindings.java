package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.message.client.LogBinding;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Binds each client to the first operation log that it uses, and refuses the operations of any other log (rule: one log per
 * client). A {@link SystemEntry#LOG_BINDING} has the client's ID in its key, and an encoded {@link LogBinding} as its value.
 * Not thread-safe.
 */
public final class LogBindings {
    /** The outcome of an operation that no service receives. Its result is too short to count against the result budget. */
    public record Verdict(Outcome outcome, Bytes result) {}

    private static final Verdict BOUND = new Verdict(Outcome.EXECUTED, Bytes.EMPTY);
    private static final Verdict REFUSED = new Verdict(
            Outcome.FAILED, Bytes.utf8("[" + LogBinding.WRONG_LOG_CODE + "] the client is bound to a different log"));

    private final Map<Integer, LogBinding> byClient = new TreeMap<>();
    private final Map<Bytes, Optional<Bytes>> changes = new TreeMap<>();
    boolean isActive;

    /** Returns whether the rule applies. A client that can only read needs no log, because a repetition changes nothing. */
    public boolean appliesTo(Rights rights) {
        return isActive && !rights.readOnly();
    }

    /** Returns the result of {@link LogBinding#QUERY}, or empty if a service must receive it, as in release 0.10.0. */
    public Optional<Bytes> answer(int client, Rights rights) {
        return isActive ? Optional.of(appliesTo(rights) ? of(client).encode() : Bytes.EMPTY) : Optional.empty();
    }

    private LogBinding of(int client) {
        return byClient.getOrDefault(client, LogBinding.NONE);
    }

    /** Applies an admitted operation to its client's binding, and returns empty if a service must execute it. */
    public Optional<Verdict> apply(int client, long number, Bytes operation) {
        long log = LogBinding.logOf(number);
        Optional<LogBinding> replaced = LogBinding.decode(operation);
        if (log == LogBinding.NO_LOG) {
            return replaced.map(_ -> REFUSED);
        }
        LogBinding current = of(client);
        if (current.log() != log) {
            if (!current.equals(replaced.orElse(LogBinding.NONE))) {
                return Optional.of(REFUSED);
            }
            LogBinding next = new LogBinding(log, current.count() + 1);
            byClient.put(client, next);
            changes.put(key(client), Optional.of(next.encode()));
        }
        return replaced.map(_ -> BOUND);
    }

    void remove(int client) {
        if (byClient.remove(client) != null) {
            changes.put(key(client), Optional.empty());
        }
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> out) {
        out.putAll(changes);
        changes.clear();
    }

    void load(Iterable<StateView.Entry> entries) {
        byClient.clear();
        changes.clear();
        for (StateView.Entry entry : entries) {
            if (SystemEntry.LOG_BINDING.matches(entry.key())) {
                byClient.put(
                        SystemEntry.LOG_BINDING
                                .suffix(entry.key())
                                .asReadOnlyBuffer()
                                .getInt(),
                        LogBinding.decode(entry.value()).orElseThrow());
            }
        }
    }

    private static Bytes key(int client) {
        return SystemEntry.LOG_BINDING.key(
                ByteBuffer.allocate(Integer.BYTES).putInt(client).array());
    }
}
