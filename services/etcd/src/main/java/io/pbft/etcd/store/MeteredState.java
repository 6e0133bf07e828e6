package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;

/** Charges every access to a budget. It also lets queries, whose view cannot write, use the same code as operations. */
record MeteredState(StateView view, CommandBudget budget) implements State {
    @Override
    public Optional<Bytes> get(Bytes key) {
        Optional<Bytes> value = view.get(key);
        budget.chargeEntryAccess(key.size() + value.orElse(Bytes.EMPTY).size());
        return value;
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        List<Entry> entries = view.scan(prefix, from, limit);
        budget.chargeEntryAccess(0);
        for (Entry entry : entries) {
            budget.chargeEntryAccess(entry.key().size() + entry.value().size());
        }
        return entries;
    }

    @Override
    public void put(Bytes key, Bytes value) {
        budget.chargeEntryAccess(key.size() + value.size());
        ((State) view).put(key, value);
    }

    @Override
    public boolean delete(Bytes key) {
        budget.chargeEntryAccess(key.size());
        return ((State) view).delete(key);
    }
}
