package io.pbft.testing;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;

/** Credits the account that an operation names. Version 1 counts in euros and version 2 in cents. */
record Ledger(int unit) implements StateMachine {
    static Releases releases(String name) {
        return Releases.of(name, 1, new Ledger(1)).with(2, new Ledger(100), Ledger::toCents);
    }

    static void toCents(State state) {
        for (StateView.Entry account : state.scan(Bytes.utf8("account/"), Bytes.EMPTY, Integer.MAX_VALUE)) {
            state.put(account.key(), account.value().concat(Bytes.utf8("00")));
        }
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        Bytes balance =
                Bytes.utf8("" + (Integer.parseInt(query(operation, state).toUtf8()) + unit));
        state.put(operation.payload(), balance);
        state.emit(operation.payload(), balance);
        return balance;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return state.get(operation.payload()).orElse(Bytes.utf8("0"));
    }
}
