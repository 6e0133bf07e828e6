package io.pbft.examples.shop;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.service.TypedStateMachine;

/** Counts the units sold of each item. */
public final class Till extends TypedStateMachine<Order, Integer> {
    public Till() {
        super(Order.SHOP);
    }

    @Override
    protected Integer apply(Order asked, Operation operation, State state) {
        if (asked instanceof Order.Buy buy) {
            int sold = sold(buy.thing(), state) + buy.count();
            state.put(Bytes.utf8(buy.thing()), Bytes.utf8(Integer.toString(sold)));
            return sold;
        }
        return query(asked, operation, state);
    }

    @Override
    protected Integer query(Order asked, Operation operation, StateView state) {
        return sold(((Order.Sold) asked).thing(), state);
    }

    private static int sold(String thing, StateView state) {
        return state.get(Bytes.utf8(thing))
                .map(count -> Integer.parseInt(count.toUtf8()))
                .orElse(0);
    }
}
