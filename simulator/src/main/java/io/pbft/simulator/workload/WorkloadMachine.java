package io.pbft.simulator.workload;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.Optional;

/** The state machine that simulated clusters replicate. See {@link CallSemantics}. Stateless. */
public final class WorkloadMachine implements StateMachine {
    @Override
    public boolean checksPermissions() {
        return true;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Call call = decode(operation);
        Bytes key = Bytes.utf8(call.key());
        Optional<String> before = state.get(key).map(Bytes::toUtf8);
        if (call.verb().equals("add")) {
            // Write before the operation can fail, to test that a failed operation is rolled back.
            Bytes corrupted = Bytes.utf8("spoilt by " + call.number());
            state.put(key, corrupted);
            state.emit(key, corrupted);
        }
        CallSemantics.Effect effect = CallSemantics.apply(call, before);
        CallSemantics.write(state, key, before, effect.value());
        if (!effect.value().equals(before)) {
            state.emit(key, Bytes.utf8(effect.value().orElse(CallSemantics.ABSENT_RESULT)));
        }
        return Bytes.utf8(effect.result());
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        Call call = decode(operation);
        if (!call.isRead()) {
            throw new IllegalArgumentException("not a query: " + call.verb());
        }
        return Bytes.utf8(
                CallSemantics.apply(call, state.get(Bytes.utf8(call.key())).map(Bytes::toUtf8))
                        .result());
    }

    private static Call decode(Operation operation) {
        return Call.decode(operation.payload())
                .orElseThrow(() -> new IllegalArgumentException("not an operation of this application"));
    }
}
