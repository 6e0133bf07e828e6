package io.pbft.replica.kv;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.kv.KvEvent;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The built-in key-value service. Its keys map directly to keys of the state, and every change emits a {@link KvEvent}.
 * A malformed operation or an increment of a non-numeric value fails with an error and changes nothing.
 */
public final class KvStateMachine implements StateMachine {
    /** The number of entries read at a time, because a scan may reach the result size limit before its entry limit. */
    private static final int SCAN_CHUNK_ENTRIES = 16;

    private static final int NUMBER_DIGITS_MAX = 20;

    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        KvResult result = switch (permitted(operation, KvOperation.view(operation.payloadView()))) {
            case KvOperation.Put(Bytes key, Bytes value) -> {
                putAndEmit(key, value, state);
                yield new KvResult.Done();
            }
            case KvOperation.Get(Bytes key) -> new KvResult.Value(state.get(key));
            case KvOperation.Delete(Bytes key) -> {
                boolean existed = state.delete(key);
                if (existed) {
                    state.emit(key, KvEvent.body(Optional.empty()));
                }
                yield new KvResult.Deleted(existed);
            }
            case KvOperation.CompareAndSet(Bytes key, Optional<Bytes> expected, Bytes value) -> {
                boolean equal = state.get(key).equals(expected);
                if (equal) {
                    putAndEmit(key, value, state);
                }
                yield new KvResult.Swapped(equal);
            }
            case KvOperation.Increment increment -> increment(increment, state);
            case KvOperation.Scan scan -> scan(scan, state);
        };
        return result.encode();
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        KvResult result = switch (KvOperation.view(operation.payloadView())) {
            case KvOperation.Get get ->
                new KvResult.Value(state.get(permitted(operation, get).key()));
            case KvOperation.Scan scan -> scan(permitted(operation, scan), state);
            case KvOperation.Put _, KvOperation.Delete _, KvOperation.CompareAndSet _, KvOperation.Increment _ ->
                throw new IllegalArgumentException(
                        "this operation changes the state, so it must be ordered: send it as a write");
        };
        return result.encode();
    }

    /** Returns {@code decoded} if the client's permissions allow it, and throws otherwise. */
    private static <O extends KvOperation> O permitted(Operation operation, O decoded) {
        if (operation.rights().readOnly() && !decoded.isRead()) {
            throw new IllegalStateException("client " + operation.client() + " may only read");
        }
        if (!operation.rights().cover(decoded.covers())) {
            throw new IllegalStateException(
                    "client " + operation.client() + " may not use keys that begin like this one");
        }
        return decoded;
    }

    private static void putAndEmit(Bytes key, Bytes value, State state) {
        // The event ends with a copy of the value. Share it with the state to avoid a second copy.
        Bytes event = KvEvent.body(Optional.of(value));
        state.put(key, event.view(event.size() - value.size(), event.size()));
        state.emit(key, event);
    }

    private static KvResult increment(KvOperation.Increment increment, State state) {
        long before =
                state.get(increment.key()).map(KvStateMachine::parseNumber).orElse(0L);
        long by = increment.by();
        long sum = before + by;
        // The addition overflowed if the sign of the sum differs from the signs of both operands.
        if (((before ^ sum) & (by ^ sum)) < 0) {
            throw new IllegalStateException(before + " + " + by + " leaves the range of a 64-bit number");
        }
        putAndEmit(increment.key(), Bytes.utf8(Long.toString(sum)), state);
        return new KvResult.Incremented(sum);
    }

    private static long parseNumber(Bytes value) {
        boolean digits = !value.isEmpty() && value.size() <= NUMBER_DIGITS_MAX;
        for (int i = 0; digits && i < value.size(); i++) {
            byte c = value.get(i);
            digits = (c >= '0' && c <= '9') || (c == '-' && i == 0 && value.size() > 1);
        }
        if (!digits) {
            throw new IllegalStateException("the value is not a number in decimal digits");
        }
        try {
            return Long.parseLong(value.toUtf8());
        } catch (NumberFormatException e) {
            throw new IllegalStateException("the value leaves the range of a 64-bit number", e);
        }
    }

    private static KvResult scan(KvOperation.Scan scan, StateView state) {
        List<KvResult.Entry> found = new ArrayList<>();
        int bytesLeft = Limits.RESULT_BYTES_MAX - KvResult.Entries.HEADER_BYTES;
        Optional<Bytes> after = scan.after();
        while (true) {
            // Read one entry beyond the limit to detect whether there are more.
            int wanted = Math.min(SCAN_CHUNK_ENTRIES - 1, scan.limit() - found.size()) + 1;
            List<StateView.Entry> chunk = state.scan(
                    scan.prefix(), after.map(KvStateMachine::keyPlusZeroByte).orElse(Bytes.EMPTY), wanted);
            CallWork.ofThisThread().addScanned(chunk.size());
            for (StateView.Entry entry : chunk) {
                KvResult.Entry result = new KvResult.Entry(entry.key(), entry.value());
                bytesLeft -= result.encodedBytes();
                if (found.size() == scan.limit() || bytesLeft < 0) {
                    return new KvResult.Entries(found, true);
                }
                found.add(result);
            }
            if (chunk.size() < wanted) {
                return new KvResult.Entries(found, false);
            }
            after = Optional.of(chunk.get(chunk.size() - 1).key());
        }
    }

    /** Returns the immediate successor of {@code key} in sort order. */
    private static Bytes keyPlusZeroByte(Bytes key) {
        return key.concat(Bytes.wrap(new byte[1]));
    }
}
