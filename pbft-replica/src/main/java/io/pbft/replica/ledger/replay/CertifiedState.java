package io.pbft.replica.ledger.replay;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.proof.LedgerProver;
import java.util.ArrayList;
import java.util.List;

/** The state at a head, in a store that retains that checkpoint. Use it only on the thread that owns the store. */
public final class CertifiedState {
    private final CheckpointCertificate head;
    private final StateStore store;

    public CertifiedState(CheckpointCertificate head, StateStore store) {
        this.head = head;
        this.store = store;
    }

    public CheckpointCertificate head() {
        return head;
    }

    public KeyPath path(Bytes key) {
        return LedgerProver.key(head, key, path -> store.node(head.seq(), path).map(StateNodes.Node::content))
                .path();
    }

    /** Returns the named services that have keys in the store's newest state, with one scan for each of them. */
    public List<String> serviceNames() {
        List<String> names = new ArrayList<>();
        Bytes named = Bytes.wrap(new byte[] {Service.NAMED});
        byte[] from = {Service.NAMED, 1};
        while (true) {
            List<StateView.Entry> next = store.state().scan(named, Bytes.wrap(from), 1);
            Bytes key = next.isEmpty() ? Bytes.EMPTY : next.get(0).key();
            int end = key.size() - Service.withoutPrefix(key).size();
            if (end == 0) {
                return names;
            }
            names.add(key.slice(2, end).toUtf8());
            // Names are ASCII, so the last byte does not overflow.
            from = key.slice(0, end).toByteArray();
            from[end - 1]++;
        }
    }
}
